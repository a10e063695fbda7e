import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { APPARMOR_FILES, keepAppArmorParser } from "./apparmor.ts";
import { keyOf } from "./cache-key.ts";
import { hasAccountsOf } from "./create-accounts.ts";
import { type DebianOptions, installDebian, LAYER_VERSION, type PackageSource } from "./debian.ts";
import { debPath, makeArchive } from "./debs.ts";
import type { ImageDefinition } from "./definition.ts";
import { ImageBuildError } from "./errors.ts";
import { packMicrocode } from "./firmware.ts";
import { EFI_NAMES } from "./flavor.ts";
import { applyHeld, checkHeld, type HeldPackages } from "./held.ts";
import {
  checkChanges,
  compareLock,
  findOlder,
  formatLock,
  isKernel,
  mergeNewest,
  type PackageLock,
  parseLock,
  pinPreferences,
  refuseOlder,
} from "./lock.ts";
import { debianSources, hostSources, type MirrorOptions } from "./mirror.ts";
import { makeDurably } from "./move-durably.ts";
import type { Progress } from "./progress.ts";
import { keptModules, reduceRootfs } from "./reduce.ts";
import { runTool } from "./run-tool.ts";
import { type Component, debianComponents } from "./sbom.ts";

/** The reduced Debian base of an image, in the cache. */
export interface BaseLayer {
  readonly directory: string;
  /** Directory of the root file system. Read-only. */
  readonly rootfs: string;
  readonly kernelVersion: string;
  readonly kernel: string;
  readonly busybox: string;
  /** Debian's signed shim and GRUB, to be copied to the ESP. */
  readonly uefiShim: string;
  readonly uefiLoader: string;
  /** The start of the initramfs; empty without microcode. */
  readonly microcode: string;
  readonly lock: PackageLock;
  /** The packages whose files it has, for the SBOM. */
  readonly components: readonly Component[];
  readonly fromCache: boolean;
}

/** Options that select the Debian packages of a build. */
export interface PackageOptions extends MirrorOptions {
  /** Installs the newest packages, and records them in the lock file. */
  readonly updateLock?: boolean;
  /** Installs exactly the locked packages. Otherwise a build that has to download packages takes the newest ones, with their security fixes. */
  readonly frozen?: boolean;
  /** Directory with the locked .deb files: `debs` in the directory of published versions. Implies `frozen`. */
  readonly debs?: string | undefined;
  /** Takes the place of the lock file. */
  readonly lock?: PackageLock | undefined;
  /** Packages of the previous version. Unless the build is pinned, they replace older ones of the lock file. */
  readonly previousLock?: PackageLock | undefined;
  /** Packages that are not updated. A pinned build ignores them. */
  readonly held?: HeldPackages | undefined;
}

interface BaseOptions extends PackageOptions {
  /** Whether the lock file belongs to a source archive, which no build changes. */
  readonly isReadOnly?: boolean;
  readonly cacheDir: string;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Builds the base from the locked packages and compares the result with the lock file. Writes the lock file when it is missing or an update was
 * requested. `ownSuite` is the suite named in `image/`.
 * @throws {PackageLockError} when the differences are not acceptable
 */
export async function buildBase(
  definition: ImageDefinition,
  ownSuite: string,
  options: BaseOptions,
): Promise<BaseLayer> {
  const { cacheDir, progress } = options;
  const lockPath = definition.lockFile;
  const lockFile = options.lock ?? (await readLock(lockPath));
  // A build with another suite is an experiment, so its versions are neither compared nor recorded.
  const isLockedSuite = definition.settings.suite === (lockFile?.suite ?? ownSuite);
  const frozen = options.frozen === true || options.debs !== undefined;
  const isPinned = frozen || options.snapshot !== undefined;
  const held = isPinned ? undefined : options.held;
  const lock = isLockedSuite && options.updateLock !== true ? lockFile && applyHeld(lockFile, held) : undefined;
  // The newer packages that an earlier build has installed for this lock.
  const successorPath = join(cacheDir, `successor-${keyOf(definition.packages, lock ?? null)}.json`);
  const successor = lock === undefined || isPinned ? undefined : await readLock(successorPath);
  const own = successor ?? lock;
  const wanted = own === undefined || isPinned ? own : applyHeld(keepNewer(own, options), held);
  const base = await reducedLayer({
    definition,
    cacheDir,
    lock: wanted,
    source: (directory) => findSource(definition, isPinned ? lock : undefined, directory, { ...options, held }),
    progress,
    signal: options.signal,
  });
  checkHeld(base.lock, held);
  if (base.fromCache) progress.step("take the Debian packages from the cache");
  if (lock === undefined && isLockedSuite && !options.isReadOnly) {
    await replaceFile(lockPath, formatLock(base.lock));
    progress.detail(`wrote ${lockPath}: ${Object.keys(base.lock.packages).length} packages`);
  } else if (lock !== undefined) {
    const warnings = checkChanges(compareLock(lock, base.lock), { frozen });
    if (warnings.length === 0) return base;
    refuseOlder(lock, base.lock);
    if (!isPinned && !base.fromCache) await replaceFile(successorPath, formatLock(base.lock));
    if (options.isReadOnly) return base;
    for (const warning of warnings) progress.warn(warning);
    progress.warn("to record these versions: osctl build --update-lock");
  }
  return base;
}

/** Raises a lock to the packages of the previous version, so that no cached layer takes its fixes back. */
function keepNewer(lock: PackageLock, { previousLock, progress }: BaseOptions): PackageLock {
  if (previousLock?.suite !== lock.suite) return lock;
  const names = findOlder(previousLock, lock).map(({ name }) => name);
  if (names.length === 0) return lock;
  progress.step(`keep the previous version's updates of ${names.join(", ")}`);
  return mergeNewest(previousLock, lock);
}

/** Returns the source of the newest packages, or of the `pinned` ones: the kept .deb files if all are there, else the mirrors. */
async function findSource(
  { settings }: ImageDefinition,
  pinned: PackageLock | undefined,
  directory: string,
  options: BaseOptions,
): Promise<PackageSource> {
  const mirrors = async () => debianSources(options, await hostSources(), settings);
  if (options.held !== undefined) {
    const { lock, store } = options.held;
    const kept = await makeArchive(lock, [store], directory);
    const sources = [...(await mirrors()), ...(kept === undefined ? [] : [kept])];
    return { sources, preferences: pinPreferences(lock), kernel: Object.keys(lock.packages).find(isKernel) };
  }
  if (pinned === undefined) return { sources: await mirrors() };
  const stores = [options.debs, join(options.cacheDir, "debs")].filter((store) => store !== undefined);
  const archive = await makeArchive(pinned, stores, directory);
  if (archive !== undefined) return { sources: [archive], kernel: Object.keys(pinned.packages).find(isKernel) };
  if (options.debs !== undefined) options.progress.warn(`${options.debs} lacks locked packages: using the mirror`);
  const kernel = Object.entries(pinned.packages).find(([name]) => isKernel(name))?.[1];
  // The metapackage has the version of its kernel.
  const packages = { ...pinned.packages, ...(kernel && { [settings.kernel]: kernel }) };
  return { sources: await mirrors(), preferences: pinPreferences({ ...pinned, packages }) };
}

async function readLock(path: string): Promise<PackageLock | undefined> {
  const text = await readOptional(path);
  return text === undefined ? undefined : parseLock(text, path);
}

/** Returns the layer from the cache, or builds it. */
async function reducedLayer(options: DebianOptions): Promise<BaseLayer> {
  const { definition: d, cacheDir, lock, progress } = options;
  const directoryFor = (wanted: PackageLock) =>
    join(
      cacheDir,
      `base-${keyOf(LAYER_VERSION, d.settings, d.packages, d.unpack, d.drop, d.excludes, keptModules(d), APPARMOR_FILES, wanted)}`,
    );
  const findLayer = async (wanted: PackageLock, fromCache: boolean) => {
    const found = await readLayer(directoryFor(wanted), fromCache).catch(() => undefined);
    return found !== undefined && (await hasAccountsOf(d, found.rootfs)) ? found : undefined;
  };
  const cached = lock && (await findLayer(lock, true));
  if (cached !== undefined) return cached;
  const debian = await installDebian(options);
  // The installed packages can be those of a layer that other builds use at the moment.
  const same = await findLayer(debian.lock, false);
  if (same !== undefined) return same;
  const directory = directoryFor(debian.lock);
  await makeDurably(directory, async (work) => {
    progress.step("remove what a node does not need");
    const at = (name: string) => join(work, name);
    // Hard links are enough, since files are only removed or replaced.
    await runTool(["cp", "-al", join(debian.directory, "rootfs"), at("rootfs")]);
    await runTool(["cp", "-al", join(debian.directory, "kernel-tree"), at("kernel-tree")]);
    await writeFile(at("microcode.cpio"), await packMicrocode(at("rootfs")));
    const kernelVersion = await reduceRootfs(at("rootfs"), at("kernel-tree"), d);
    await rename(at(`kernel-tree/boot/vmlinuz-${kernelVersion}`), at("vmlinuz"));
    await rm(at("kernel-tree"), { recursive: true });
    const tools = join(debian.directory, "tools-tree");
    await runTool(["cp", await findTool(tools, "*/bin/busybox"), at("busybox")]);
    await keepAppArmorParser(tools, work);
    for (const name of ["shim", "grub"])
      await runTool([
        "cp",
        await findTool(tools, `*/${name}${EFI_NAMES[d.settings.architecture]}.efi.signed`),
        at(`${name}.efi`),
      ]);
    const kept = Object.entries(debian.lock.packages).filter(([name]) => !d.drop.includes(name));
    const release = (await readFile(join(debian.directory, "rootfs/etc/debian_version"), "utf8")).trim();
    const components = await debianComponents(
      release,
      kept.map(([, locked]) => debPath(join(cacheDir, "debs"), locked)),
    );
    await writeFile(at("layer.json"), JSON.stringify({ kernelVersion, lock: debian.lock, components }, null, 2));
    return directory;
  });
  return await readLayer(directory, false);
}

async function findTool(tree: string, path: string): Promise<string> {
  const found = (await runTool(["find", tree, "-type", "f", "-path", path])).trim().split("\n")[0];
  if (!found) throw new ImageBuildError(`the unpacked tools have no ${path}`);
  return found;
}

async function readLayer(directory: string, fromCache: boolean): Promise<BaseLayer> {
  const { kernelVersion, lock, components } = JSON.parse(
    await readFile(join(directory, "layer.json"), "utf8"),
  ) as BaseLayer;
  const at = (name: string) => join(directory, name);
  return {
    directory,
    rootfs: at("rootfs"),
    kernel: at("vmlinuz"),
    busybox: at("busybox"),
    uefiShim: at("shim.efi"),
    uefiLoader: at("grub.efi"),
    microcode: at("microcode.cpio"),
    kernelVersion,
    lock,
    components,
    fromCache,
  };
}
