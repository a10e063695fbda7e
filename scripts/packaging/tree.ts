import { existsSync } from "node:fs";
import { cp, mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { defaultCacheDir, silentProgress } from "../../packages/image-builder/src/index.ts";
import type { Programs } from "../../packages/image-builder/src/programs.ts";
import { installNode, installPrograms } from "../../packages/image-builder/src/rootfs.ts";
import { openSource, packSource, SOURCE_ARCHIVE } from "../../packages/image-builder/src/source.ts";
import { ROOT } from "../lib.ts";
import { execute } from "./execute.ts";
import { writeHelpFiles } from "./help-files.ts";
import { BUILDER, NODE_PACKAGE, type Package } from "./packages.ts";
import type { Sources } from "./sources.ts";

export const MAINTAINER = "Keelson maintainers <maintainers@keelson.example>";

/** Adds the files of a package to a tree. */
export async function fillTree(tree: string, pkg: Package, sources: Sources): Promise<void> {
  const { bundles, folders } = sources.programs;
  if (pkg.name === NODE_PACKAGE) {
    await installNode(tree, sources.node);
    // The native modules of several programs are the same files, and a file can be in one package only.
    await installPrograms(tree, { bundles: [], folders: folders.filter(isNative) });
  }
  if (pkg === BUILDER) {
    await mkdir(join(tree, "usr/lib/keelson"), { recursive: true });
    await packSource(
      await openSource(ROOT, defaultCacheDir(), silentProgress),
      join(tree, "usr/lib/keelson", SOURCE_ARCHIVE),
    );
  }
  const own = bundles.filter(({ name }) => Object.hasOwn(pkg.programs, name));
  await installPrograms(tree, { bundles: own, folders: foldersOf(own, folders) });
  // Wrappers start the bundles, which are not executable and so have no interpreter.
  for (const { name } of own) await execute("sed", ["-i", "1s/^#!.*//", join(tree, `usr/lib/keelson/${name}.mjs`)]);
  // For osctl status, which has to tell two builds of one version apart.
  if (Object.hasOwn(pkg.programs, "fleetd"))
    await writeFile(join(tree, "usr/lib/keelson/fleetd.build"), `${sources.version}\n`);
  const helped = Object.entries(pkg.programs).map(([name, summary]) => writeHelpFiles(tree, name, summary, sources));
  await Promise.all(helped);
  for (const [path, source] of Object.entries(pkg.files)) await copy(join(ROOT, source), join(tree, path));
  const extra = join(ROOT, "packaging", pkg.name, "root");
  if (existsSync(extra)) await copy(extra, tree);
  for (const [path, to] of Object.entries(pkg.links ?? {})) await symlink(to, join(tree, path));
  await execute("find", [tree, "-path", "*/usr/share/man/*", "-type", "f", "-exec", "gzip", "-9n", "{}", "+"]);
  await writeDocuments(tree, pkg.name, sources);
}

/** Writes the documents that Debian's policy requires of each package. */
export async function writeDocuments(tree: string, name: string, sources: Sources): Promise<void> {
  const { version, epoch } = sources;
  const directory = join(tree, "usr/share/doc", name);
  await mkdir(directory, { recursive: true });
  const copyright = await readFile(join(ROOT, "packaging/copyright"), "utf8");
  const ofNode = name === NODE_PACKAGE ? await licenseOfNode(sources) : "";
  await writeFile(join(directory, "copyright"), copyright + ofNode);
  const date = new Date(epoch * 1000).toUTCString().replace("GMT", "+0000");
  const changes = `${name} (${version}) stable; urgency=medium\n
  * The changes are listed in CHANGELOG.md of the source.\n\n -- ${MAINTAINER}  ${date}\n`;
  await writeFile(join(directory, "changelog.gz"), gzipSync(changes, { level: 9 }));
  const overrides = join(ROOT, "packaging", name, "lintian-overrides");
  if (existsSync(overrides)) await copy(overrides, join(tree, "usr/share/lintian/overrides", name));
}

/** Returns the license of Node and of the software in it, as further lines of the last field of `packaging/copyright`. */
async function licenseOfNode({ nodeArm64 }: Sources): Promise<string> {
  const license = (await readFile(join(nodeArm64, "LICENSE"), "utf8")).trimEnd();
  const lines = license.split("\n").map((line) => ` ${line.trimEnd() || "."}\n`);
  return ` .\n${lines.join("")}`;
}

const isNative = (folder: string) => folder.endsWith("/prebuilds");

function foldersOf(bundles: Programs["bundles"], folders: readonly string[]): string[] {
  const apps = new Set(bundles.map(({ file }) => dirname(file)));
  return folders.filter((folder) => !isNative(folder) && apps.has(dirname(folder)));
}

async function copy(source: string, target: string): Promise<void> {
  await mkdir(dirname(target), { recursive: true });
  await cp(source, target, { recursive: true, verbatimSymlinks: true });
}

/** Gives all files of a tree the modes of a package, whatever the umask of this process and of the checkout, and one time. */
export async function normalizeTree(tree: string, epoch: number): Promise<void> {
  await execute("chmod", ["-R", "u=rwX,go=rX", tree]);
  await execute("find", [tree, "-exec", "touch", "-h", "-d", `@${epoch}`, "{}", "+"]);
}

/** Downloads Debian packages with the apt of this host to a new directory, and returns their paths. */
export async function downloadDebian(directory: string, names: readonly string[]): Promise<string[]> {
  await mkdir(directory);
  const script = 'cd "$1" && shift && apt-get -q -o APT::Sandbox::User=root download "$@"';
  await execute("sh", ["-c", script, "-", directory, ...names]);
  return (await readdir(directory)).map((name) => join(directory, name));
}
