import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp, stat, writeFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { keyOf } from "./cache-key.ts";
import { makeCommit } from "./commit.ts";
import { makeDisk } from "./disk.ts";
import { type Earlier, NOTHING_EARLIER } from "./earlier.ts";
import { type Flavor, flavored } from "./flavor.ts";
import { requireBuildHost } from "./host.ts";
import { type ImageManifest, MANIFEST_VERSION, readManifest } from "./manifest.ts";
import { moveDurably } from "./move-durably.ts";
import { defaultCacheDir, type Parts, prepareParts, type SourceOptions } from "./prepare.ts";
import { removeTree } from "./programs.ts";
import { silentProgress } from "./progress.ts";
import { makeRootfs } from "./rootfs.ts";
import { runTool } from "./run-tool.ts";
import { isSourceArchive } from "./source.ts";
import { builtKey, checkOutput, publish, storeOf } from "./store.ts";

export interface BuildOptions extends SourceOptions {
  /** Path of the image. Default `out/image` in the repository. */
  readonly output?: string | undefined;
}

/** Increment when the same inputs give another image. */
const BUILD_VERSION = 7;

/** Returns the default output path of a repository. That of a source archive is in the working directory. */
export function defaultOutput(repository: string, flavor?: Flavor): string {
  return resolve(isSourceArchive(repository) ? "." : repository, flavored("out/image", flavor));
}

/**
 * Builds an image: `disk.img` (for BIOS and UEFI), `vmlinuz` and `initramfs.cpio` for direct boot, `rootfs/` for containers, and
 * `manifest.json`. The output path is a symbolic link, which is switched when the image is complete. If an image of the same inputs exists, it is
 * used.
 * @throws {HostToolsError} when the host lacks something; {@link ImageBuildError} and others when a step fails.
 */
export async function buildImage(options: BuildOptions): Promise<ImageManifest> {
  const startedMs = performance.now();
  const progress = options.progress ?? silentProgress;
  const output = resolve(options.output ?? defaultOutput(resolve(options.repository), options.flavor));
  await checkOutput(output);
  requireBuildHost();
  const store = storeOf(output);
  await mkdir(store, { recursive: true });
  const work = join(store, `${randomBytes(6).toString("hex")}.work-${process.pid}`);
  await mkdir(work, { mode: 0o755 });
  try {
    const parts = await prepareParts(options);
    const key = keyOf(BUILD_VERSION, parts.inputs, parts.node.version);
    if ((await builtKey(output)) === key) {
      progress.step("the image is up to date");
      await removeTree(work);
      return await readManifest(output);
    }
    const rootfs = join(work, "rootfs");
    await makeRootfs(parts, rootfs, "copy");
    const commit = await makeCommit(parts, rootfs, work);
    const disk = await makeDisk(parts, work, commit);
    const manifest: ImageManifest = {
      ...describeParts(parts),
      commit: commit.checksum,
      ...disk,
      sizes: await measure(work),
      setuidFiles: await countSetuid(rootfs),
      inputs: { ...parts.inputs, key },
      buildMs: Math.round(performance.now() - startedMs),
    };
    await writeFile(join(work, "manifest.json"), `${JSON.stringify(manifest, null, 2)}\n`);
    const image = join(store, `${key}-${basename(work).slice(0, 12)}`);
    await moveDurably(work, image);
    await publish(image, output);
    return manifest;
  } catch (error) {
    await removeTree(work);
    throw error;
  }
}

/**
 * Builds only the OSTree commit, in the cached build repository, for an update. Takes seconds. The time of the commit is that of the source, but not
 * before the earlier versions.
 * @throws {HostToolsError} when the host lacks something; {@link ImageBuildError} and others when a step fails.
 */
export async function buildCommit(
  options: SourceOptions,
  { notBefore, keys }: Pick<Earlier, "notBefore" | "keys"> = NOTHING_EARLIER,
): Promise<{ commit: string; version: string }> {
  requireBuildHost();
  const cacheDir = options.cacheDir ?? defaultCacheDir();
  await mkdir(cacheDir, { recursive: true });
  const prepared = await prepareParts(options, keys);
  const parts = { ...prepared, epoch: Math.max(prepared.epoch, notBefore) };
  // In the cache directory, so that hard links to the base are possible.
  const work = await mkdtemp(join(cacheDir, "commit.work-"));
  try {
    const rootfs = join(work, "rootfs");
    await makeRootfs(parts, rootfs, "link");
    const { checksum } = await makeCommit(parts, rootfs, work);
    return { commit: checksum, version: parts.version };
  } finally {
    await removeTree(work);
  }
}

function describeParts({ definition: { settings, flavor }, version, base, node, programs }: Parts) {
  return {
    manifestVersion: MANIFEST_VERSION,
    name: settings.name,
    version,
    flavor,
    suite: settings.suite,
    architecture: settings.architecture,
    kernel: base.kernelVersion,
    node: node.version,
    packages: Object.keys(base.lock.packages).length,
    programs: programs.bundles.map(({ name, bytes }) => ({ name, bytes })),
  };
}

async function measure(work: string): Promise<ImageManifest["sizes"]> {
  const disk = await stat(join(work, "disk.img"));
  const bytes = async (name: string) => (await stat(join(work, name))).size;
  const tree = await runTool(["du", "-s", "--block-size=1", "--apparent-size", join(work, "rootfs")]);
  return {
    rootfsBytes: Number(tree.split("\t")[0]),
    diskBytes: disk.size,
    diskUsedBytes: disk.blocks * 512,
    kernelBytes: await bytes("vmlinuz"),
    initramfsBytes: await bytes("initramfs.cpio"),
  };
}

async function countSetuid(rootfs: string): Promise<number> {
  return (await runTool(["find", rootfs, "-xdev", "-type", "f", "-perm", "/6000"])).split("\n").filter(Boolean).length;
}
