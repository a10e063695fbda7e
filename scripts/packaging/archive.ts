import { existsSync } from "node:fs";
import { cp, mkdir, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ROOT } from "../lib.ts";
import { useArm64 } from "./arm64.ts";
import { execute } from "./execute.ts";
import { LOCAL_CLUSTERS, PACKAGES } from "./packages.ts";
import type { Sources } from "./sources.ts";
import { downloadDebian, normalizeTree } from "./tree.ts";

/** Library that Node needs and that minimal systems lack. */
const LIBRARY = "libatomic.so.1";

/** Starts a program of the folder that the archive was unpacked to. */
const wrapper = (name: string) => `#!/bin/sh
lib=$(dirname "$(readlink -f "$0")")/../lib/keelson
exec "$lib/node" "$lib/${name}.mjs" "$@"
`;

/** Builds the archives, which run from any folder, from the files of all packages, and returns their paths. */
export async function buildArchives(
  trees: string,
  work: string,
  output: string,
  sources: Sources,
): Promise<readonly string[]> {
  const tree = join(work, `keelson-${sources.version}`);
  await mkdir(tree);
  for (const pkg of [...PACKAGES, LOCAL_CLUSTERS]) {
    for (const part of ["etc", "usr"]) {
      const source = join(trees, pkg.name, part);
      if (existsSync(source)) await execute("cp", ["-a", source, tree]);
    }
    for (const name of Object.keys(pkg.programs))
      await writeFile(join(tree, "usr/bin", name), wrapper(name), { mode: 0o755 });
  }
  await addLibrary(join(tree, "usr/lib/keelson"), work);
  await cp(join(ROOT, "packaging/archive/install.sh"), join(tree, "install.sh"));
  await cp(join(ROOT, "LICENSE"), join(tree, "LICENSE"));
  const amd64 = await pack(tree, join(output, `keelson-${sources.version}-linux-amd64.tar.zst`), sources);
  await useArm64(join(tree, "usr/lib/keelson"), work, sources);
  return [amd64, await pack(tree, join(output, `keelson-${sources.version}-linux-arm64.tar.zst`), sources)];
}

async function pack(tree: string, file: string, { epoch }: Sources): Promise<string> {
  await normalizeTree(tree, epoch);
  const owner = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"];
  const level = process.env["ZSTD_CLEVEL"] ?? "19";
  await execute("tar", ["-C", dirname(tree), ...owner, "-I", `zstd -${level} -T0`, "-cf", file, basename(tree)]);
  return file;
}

/** Adds {@link LIBRARY} of Debian, and a Node that finds it beside itself. The libraries of the system have priority for all others. */
async function addLibrary(directory: string, work: string): Promise<void> {
  const [deb = ""] = await downloadDebian(join(work, "amd64"), ["libatomic1"]);
  await execute("dpkg-deb", ["-x", deb, join(work, "amd64/root")]);
  const library = join(work, "amd64/root/usr/lib/x86_64-linux-gnu", LIBRARY);
  const own = join(directory, "node");
  await mkdir(join(directory, "lib"));
  await cp(library, join(directory, "lib", LIBRARY), { dereference: true });
  await execute("patchelf", ["--set-rpath", "$ORIGIN/lib", own]);
}
