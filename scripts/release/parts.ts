import { existsSync } from "node:fs";
import { cp, mkdir, mkdtempDisposable, readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { findProgram } from "../../packages/image-builder/src/host.ts";
import { formatSbom, npmComponents, SBOM_FILE } from "../../packages/image-builder/src/sbom.ts";
import {
  LIVE_FLAVORS,
  LIVE_MANIFEST,
  type LiveFlavor,
  liveFolderOf,
  parseLiveManifest,
} from "../../packages/install/src/remote/core/manifest.ts";
import type { OwnRelease } from "../../packages/install/src/remote/index.ts";
import { ROOT } from "../lib.ts";
import { LIBRARIES } from "../libraries.ts";
import { stageClient } from "../pack/client.ts";
import { type StagedPackage, stageLibraries } from "../pack/stage.ts";
import { execute } from "../packaging/execute.ts";
import { type Build, runTool } from "./build.ts";
import { listFiles, listTracked, moveFile, putFile } from "./files.ts";
import type { ReleaseOptions } from "./options.ts";
import { buildSite } from "./site.ts";

/** The flavors of Keelson OS, with the part that builds each one and the formats in which it is published. */
const IMAGES = [
  { part: "images", flavor: "vm", architecture: "amd64", formats: ["qcow2", "vmdk", "pxe"] },
  { part: "images", flavor: "metal", architecture: "amd64", formats: ["iso", "pxe"] },
  { part: "arm64-disk", flavor: "arm64", architecture: "arm64", formats: ["qcow2"] },
] as const;

/** Reports what would otherwise fail only at the end of a long build. */
export function checkHost({ parts, updateKeys }: ReleaseOptions): void {
  const hasImages = IMAGES.some(({ part }) => parts.has(part));
  const tools = {
    gpg: "gpg",
    "gpg-agent": "gpg-agent",
    "apt-ftparchive": "apt-utils",
    ...(hasImages ? { "qemu-img": "qemu-utils", xorrisofs: "xorriso" } : {}),
  };
  const missing = Object.entries(tools).filter(([program]) => findProgram(program) === undefined);
  if (missing.length > 0)
    throw new Error(`some tools are missing: apt-get install ${missing.map(([, name]) => name).join(" ")}`);
  if (hasImages && process.getuid?.() !== 0)
    throw new Error("building the images needs root. Run this as root, or name only other parts (see --help)");
  for (const file of updateKeys) if (!existsSync(file)) throw new Error(`--public-key ${file} does not exist`);
}

/** Builds the chosen parts into the stage. The client follows the images, whose checksums it contains, and the manual lists all downloads. */
export async function buildParts(build: Build): Promise<void> {
  const { parts } = build;
  if (parts.has("examples")) await copyExamples(build);
  if (parts.has("libraries")) await buildLibraries(build);
  if (parts.has("archives") || build.debs.length > 0) await buildPackages(build);
  for (const image of IMAGES) if (parts.has(image.part)) await buildImage(image, build);
  if (parts.has("client")) {
    const file = await packForNpm(
      await stageClient(join(build.scratch, "client"), await describeRelease(build)),
      build,
    );
    await cp(file, join(build.stage, "npm/keelson-client.tgz"));
  }
  if (parts.has("manual")) await buildSite(build);
}

async function copyExamples({ stage }: Build): Promise<void> {
  const target = join(stage, "examples");
  for (const file of await listTracked("examples")) await cp(join(ROOT, "examples", file), join(target, file));
  await execute("chmod", ["-R", "u=rwX,go=rX", target]);
  for (const entry of await readdir(target, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    const flags = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"];
    await execute("tar", ["-C", target, ...flags, "-czf", join(target, `${entry.name}.tar.gz`), entry.name]);
  }
}

async function buildLibraries(build: Build): Promise<void> {
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-pack-"));
  const libraries = await stageLibraries(LIBRARIES, work.path);
  if (libraries === undefined) throw new Error("nothing was published, because the libraries have type errors");
  for (const library of libraries) await packForNpm(library, build);
}

/** Stages an npm package with its SBOM, and returns its path. */
async function packForNpm(staged: StagedPackage, { stage, version }: Build): Promise<string> {
  const target = join(stage, "npm", version);
  await mkdir(target, { recursive: true });
  const name = (await execute("npm", ["pack", "--silent", "--pack-destination", target, staged.directory])).trim();
  await putFile(
    join(stage, "sbom", version, `${name}.cdx.json`),
    formatSbom({ name, version }, npmComponents([staged])),
  );
  process.stderr.write(`release: packed ${name}\n`);
  return join(target, name);
}

async function buildPackages(build: Build): Promise<void> {
  const { stage, version, architectures, debs, parts } = build;
  const built = join(build.scratch, "dist");
  const names = [...debs, ...(parts.has("archives") ? ["archive", "image"] : [])];
  await runTool([
    process.execPath,
    "scripts/dist.ts",
    ...formatFlags(build, built),
    `--arch=${architectures.join()}`,
    `--apt-keys=${join(stage, "keelson.asc")}`,
    ...names,
  ]);
  for (const file of await listFiles(built)) {
    if (file === "SHA256SUMS") continue;
    const folder = file.startsWith("sbom/") ? "sbom" : file.endsWith(".deb") ? "apt/pool" : "archives";
    await moveFile(join(built, file), join(stage, folder, version, basename(file)));
  }
}

async function buildImage({ flavor, architecture, formats }: (typeof IMAGES)[number], build: Build): Promise<void> {
  const { stage, version, updateKeys } = build;
  const osctl = [process.execPath, "apps/osctl/src/main.ts"];
  // The root file system has setuid programs and devices, which do not belong below a web server's directory even for a while.
  const built = join(ROOT, "out", `release-${flavor}`);
  await runTool([
    ...osctl,
    "build",
    `--flavor=${flavor}`,
    ...formatFlags(build, built),
    ...updateKeys.map((file) => `--public-key=${file}`),
  ]);
  for (const format of formats) {
    const isLive = format === "pxe" && flavor !== "arm64";
    const path = isLive
      ? liveFolderOf(version, flavor)
      : `images/${version}/keelson-${version}-${architecture}.${format}`;
    await runTool([...osctl, "image", `--from=${built}`, `--format=${format}`, `--output=${join(stage, path)}`]);
    if (isLive) await addUpdateServer(join(stage, path, LIVE_MANIFEST), build);
    await cp(
      join(built, "rootfs/usr/share/keelson", SBOM_FILE),
      join(stage, "sbom", version, `${basename(path)}.cdx.json`),
    );
  }
}

/** Tells `osctl install --ssh` where the machines that it installs get their updates. */
async function addUpdateServer(file: string, { updateServer }: Build): Promise<void> {
  const manifest = parseLiveManifest(await readFile(file, "utf8"), file);
  await putFile(file, `${JSON.stringify({ ...manifest, updateServer })}\n`);
}

/** Returns what the client needs to find and verify the live systems of this version, or undefined if there are none. */
async function describeRelease({ url, version, sumOf }: Build): Promise<OwnRelease | undefined> {
  const manifests: Partial<Record<LiveFlavor, string>> = {};
  for (const flavor of LIVE_FLAVORS) {
    const sum = await sumOf(`${liveFolderOf(version, flavor)}/${LIVE_MANIFEST}`);
    if (sum !== undefined) manifests[flavor] = sum;
  }
  return Object.keys(manifests).length === 0 ? undefined : { url, version, manifests };
}

/** Returns the flags that `npm run dist` and `osctl build` have in common. */
function formatFlags({ version, updatesNode }: Build, output: string): string[] {
  return [`--version=${version}`, `--output=${output}`, ...(updatesNode ? ["--update-node"] : [])];
}
