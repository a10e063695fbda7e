// npm run dist [-- [--version VERSION] [--output DIRECTORY] [--arch amd64,arm64] [--update-node] [deb | archive | image | keelson-etcd | ...]]
//
// Makes the packages of the programs in dist/: all, or those of a kind, or single Debian packages.
import { copyFile, glob, mkdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { findProgram } from "../packages/image-builder/src/host.ts";
import { type Component, formatSbom } from "../packages/image-builder/src/sbom.ts";
import { ROOT } from "./lib.ts";
import { buildArchives } from "./packaging/archive.ts";
import { useArm64Node } from "./packaging/arm64.ts";
import { buildDeb } from "./packaging/debian.ts";
import { buildOciImage, PROGRAMS } from "./packaging/oci-image.ts";
import {
  type Architecture,
  BUILDER,
  LOCAL_CLUSTERS,
  NODE_PACKAGE,
  PACKAGES,
  parseArchitectures,
} from "./packaging/packages.ts";
import { componentsOfArchive, componentsOfPackage } from "./packaging/sbom.ts";
import { sha256 } from "./packaging/sha256.ts";
import { prepareSources, type Sources } from "./packaging/sources.ts";
import { fillTree } from "./packaging/tree.ts";

const DEBS = [...PACKAGES, BUILDER];
const PACKAGE_NAMES = DEBS.map(({ name }) => name);

/** Required programs and their Debian packages. */
const TOOLS: Readonly<Record<string, string>> = {
  "aarch64-linux-gnu-strip": "binutils-aarch64-linux-gnu",
  "apt-get": "apt",
  "dpkg-deb": "dpkg",
  patchelf: "patchelf",
  strip: "binutils",
  zstd: "zstd",
};
/** Files of earlier runs, and none of other commands. */
const OURS = /^(keelson-.*\.(deb|tar|tar\.zst|cdx\.json)|SHA256SUMS)$/;

/** Builds what `wanted` names: `archive`, `image` and Debian packages. */
async function build(
  wanted: ReadonlySet<string>,
  output: string,
  sources: Sources,
  { architectures, aptKeys }: { readonly architectures: readonly Architecture[]; readonly aptKeys: string | undefined },
): Promise<void> {
  await mkdir(output, { recursive: true });
  for await (const name of glob("{,builder/,sbom/}*", { cwd: output }))
    if (OURS.test(basename(name))) await rm(join(output, name));
  const sums: string[] = [];
  /** Gives a file its place and name when it is complete, so that an interrupted build leaves no half of one. */
  const add = async (made: string, components: readonly Component[], directory = "") => {
    const file = join(output, directory, basename(made));
    const sbom = join("sbom", `${basename(made)}.cdx.json`);
    for (const each of [directory, "sbom"]) await mkdir(join(output, each), { recursive: true });
    await writeFile(join(output, sbom), formatSbom({ name: basename(made), version: sources.version }, components));
    sums.push(`${await sha256(made)}  ${relative(output, file)}\n`, `${await sha256(join(output, sbom))}  ${sbom}\n`);
    await rename(made, file);
    const megabytes = (await stat(file)).size / 1e6;
    process.stdout.write(`${relative(process.cwd(), file)}  ${megabytes.toFixed(1)} MB\n`);
  };
  // Not in /tmp, which may be in memory. An interrupted build leaves this directory to the next one.
  const work = join(output, ".work");
  await rm(work, { recursive: true, force: true });
  await mkdir(work);
  try {
    const trees = join(work, "trees");
    const made = join(work, "made");
    await mkdir(made);
    const debs = DEBS.filter(({ name }) => wanted.has(name));
    process.stderr.write("dist: write man pages and completions\n");
    for (const pkg of new Set([...debs, ...(wanted.has("archive") ? [...PACKAGES, LOCAL_CLUSTERS] : [])]))
      await fillTree(join(trees, pkg.name), pkg, sources);
    process.stderr.write("dist: pack\n");
    if (wanted.has("archive"))
      for (const file of await buildArchives(trees, work, made, sources))
        await add(file, await componentsOfArchive(sources, join(work, file.includes("-arm64.") ? "arm64" : "amd64")));
    if (wanted.has("image"))
      await add(
        await buildOciImage(work, made, sources),
        await componentsOfArchive(sources, join(work, "debs"), PROGRAMS),
      );
    // The last, since this adds files to the trees.
    if (aptKeys !== undefined && wanted.has(NODE_PACKAGE))
      await copyFile(aptKeys, join(trees, NODE_PACKAGE, "usr/share/keelson/apt-keys.asc"));
    for (const pkg of debs)
      for (const architecture of architectures) {
        // The builder runs on amd64 only.
        if (architecture === "arm64" && pkg === BUILDER) continue;
        if (architecture === "arm64" && pkg.name === NODE_PACKAGE)
          await useArm64Node(join(trees, pkg.name, "usr/lib/keelson"), sources);
        await add(
          await buildDeb(pkg, join(trees, pkg.name), made, sources, architecture),
          componentsOfPackage(pkg, sources),
          pkg === BUILDER ? "builder" : "",
        );
      }
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  await writeFile(join(output, "SHA256SUMS"), sums.join(""));
}

const KINDS: Readonly<Record<string, readonly string[]>> = {
  archive: ["archive"],
  image: ["image"],
  deb: PACKAGE_NAMES,
};
const USAGE = `usage: npm run dist [-- [--version VERSION] [--output DIRECTORY] [--arch amd64,arm64] [--update-node] [--apt-keys FILE] [NAME...]]
names: ${[...Object.keys(KINDS), ...PACKAGE_NAMES].join(", ")}
`;

function parse(argv: readonly string[]) {
  try {
    const options = {
      version: { type: "string" },
      output: { type: "string" },
      arch: { type: "string", default: "amd64" },
      "update-node": { type: "boolean" },
      "apt-keys": { type: "string" },
    } as const;
    const { values, positionals } = parseArgs({ args: [...argv], options, allowPositionals: true });
    const names = positionals.length > 0 ? positionals : Object.keys(KINDS);
    const isKnown = (name: string) => Object.hasOwn(KINDS, name) || PACKAGE_NAMES.includes(name);
    const architectures = parseArchitectures(values.arch);
    return names.every(isKnown) && architectures !== undefined ? { ...values, names, architectures } : undefined;
  } catch {
    return undefined; // An unknown option.
  }
}

const wanted = parse(process.argv.slice(2));
const missing = Object.keys(TOOLS).filter((tool) => findProgram(tool) === undefined);
if (wanted === undefined) {
  process.stderr.write(USAGE);
  process.exitCode = 2;
} else if (missing.length > 0) {
  const packages = missing.map((tool) => TOOLS[tool]).join(" ");
  process.stderr.write(`${missing.join(", ")} not found: apt-get install ${packages}\n`);
  process.exitCode = 1;
} else {
  const files = new Set(wanted.names.flatMap((name) => KINDS[name] ?? name));
  await build(
    files,
    resolve(wanted.output ?? join(ROOT, "dist")),
    await prepareSources(wanted.version, wanted["update-node"]),
    { architectures: wanted.architectures, aptKeys: wanted["apt-keys"] },
  );
}
