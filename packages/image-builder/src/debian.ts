import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ACCOUNT_FILES } from "./accounts.ts";
import { keyOf } from "./cache-key.ts";
import { hasAccountsOf } from "./create-accounts.ts";
import { debPath, keepDebs } from "./debs.ts";
import type { ImageDefinition } from "./definition.ts";
import { formatLock, isKernel, type PackageLock, parseLock } from "./lock.ts";
import { inheritedAptOptions } from "./mirror.ts";
import { makeDurably } from "./move-durably.ts";
import type { Progress } from "./progress.ts";
import { runTool } from "./run-tool.ts";

/** Increment when the same inputs give another layer, so that cached ones are not used. */
export const LAYER_VERSION = 7;

/** Keys of Debian's archives, for hosts whose apt does not trust them. */
export const KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg";

/**
 * Hook of mmdebstrap that collects all .deb files in the directory `$2`: those installed in the root `$1`, the kernel package `$3`, and the packages
 * after it. If `$3` is a metapackage, the kernel is the package that it depends on.
 */
const FETCH = `
export APT_CONFIG="$MMDEBSTRAP_APT_CONFIG"
cd "$2"
mv "$1"/var/cache/apt/archives/*.deb .
kernel=$(apt-cache depends --important "$3" | sed -n "s/^ *Depends: \\(linux-image-\\)/\\1/p" | head -n 1)
kernel=\${kernel:-$3}
shift 3
apt-get -o APT::Sandbox::User=root download "$kernel" "$@"
`;

/** Where apt gets the packages of a build. */
export interface PackageSource {
  /** Lines of sources.list(5), or the URL of a mirror. */
  readonly sources: readonly string[];
  /** Content of apt_preferences(5). Default: the newest versions. */
  readonly preferences?: string;
  /** Package of the kernel. Default: the metapackage in `image.json`. */
  readonly kernel?: string | undefined;
}

export interface DebianOptions {
  readonly definition: ImageDefinition;
  readonly cacheDir: string;
  /** Packages of the layer to look for in the cache. */
  readonly lock: PackageLock | undefined;
  /** Returns the source of the packages. Called with a temporary directory, and only when the layer is not in the cache. */
  readonly source: (directory: string) => Promise<PackageSource>;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
}

/** The installed Debian packages, in the cache: `rootfs`, and the unpacked `kernel-tree` and `tools-tree`. */
export interface DebianLayer {
  readonly directory: string;
  readonly lock: PackageLock;
}

/** Installs the Debian packages and caches the result, for later changes of the list of removed files. The cache key has the installed versions. */
export async function installDebian(options: DebianOptions): Promise<DebianLayer> {
  const { definition: d, cacheDir, lock } = options;
  const directoryFor = (wanted: PackageLock) =>
    join(cacheDir, `debian-${keyOf(LAYER_VERSION, d.settings, d.packages, d.unpack, wanted)}`);
  const read = async (directory: string) => ({
    directory,
    lock: parseLock(await readFile(join(directory, "layer.json"), "utf8"), "layer.json"),
  });
  const cached = lock === undefined ? undefined : await read(directoryFor(lock)).catch(() => undefined);
  if (cached !== undefined && (await hasAccountsOf(d, join(cached.directory, "rootfs")))) return cached;
  const directory = await makeDurably(join(cacheDir, "debian"), async (work) => {
    const temporary = join(work, "temporary");
    await mkdir(join(temporary, "debs"), { recursive: true });
    await bootstrap(join(work, "rootfs"), temporary, options);
    const { suite, architecture } = d.settings;
    const packages = await keepDebs(join(temporary, "debs"), join(cacheDir, "debs"));
    for (const [name, locked] of Object.entries(packages)) {
      const target = unpackTarget(name, d);
      if (target === undefined) continue;
      await runTool(["dpkg-deb", "-x", debPath(join(cacheDir, "debs"), locked), join(work, target)]);
    }
    await rm(temporary, { recursive: true });
    const text = formatLock({ suite, architecture, packages });
    await writeFile(join(work, "layer.json"), text);
    return directoryFor(parseLock(text, "layer.json"));
  });
  return await read(directory);
}

/** Returns the packages with files for the ESP and the initramfs, and with programs for the build. */
function toolsOf({ settings }: ImageDefinition): string[] {
  const { initramfsTools, uefiShim, uefiLoader, apparmorParser } = settings;
  return [initramfsTools, uefiShim, uefiLoader, apparmorParser].filter((name) => name !== undefined);
}

/** Returns the directory of the layer into which a package is unpacked, or undefined for one that is installed. */
function unpackTarget(name: string, definition: ImageDefinition): string | undefined {
  if (isKernel(name)) return "kernel-tree";
  if (toolsOf(definition).includes(name)) return "tools-tree";
  const prefix = definition.unpack[name];
  return prefix === undefined ? undefined : join("rootfs", prefix);
}

/** Runs mmdebstrap, which creates the root file system and fills `debs` in the temporary directory. */
async function bootstrap(rootfs: string, temporary: string, options: DebianOptions): Promise<void> {
  const { definition: d, progress, signal } = options;
  const { settings } = d;
  const at = (name: string) => join(temporary, name);
  const { sources, preferences = "", kernel = settings.kernel } = await options.source(at("archive"));
  progress.step(`install ${d.packages.length} Debian packages of ${settings.suite} and what they need (a minute)`);
  await writeFile(at("preferences"), preferences);
  await writeFile(at("fetch.sh"), FETCH);
  const unused = ["man", "doc", "locale", "info", "lintian"].map((name) => `path-exclude=/usr/share/${name}/*\n`);
  await writeFile(at("dpkg.cfg"), unused.join(""));
  for (const kind of ACCOUNT_FILES) await writeFile(at(kind), [...d.accounts[kind].values(), ""].join("\n"));
  // The scripts of packages keep existing users and groups, so these get their assigned ids.
  const addAccounts = ACCOUNT_FILES.map((kind) => `cat '${at(kind)}' >> "$1/etc/${kind}"`).join(" && ");
  const fetched = [kernel, ...toolsOf(d), ...Object.keys(d.unpack)].join(" ");
  await runTool(
    [
      "mmdebstrap",
      "--mode=root",
      "--variant=apt",
      "--format=directory",
      "--skip=essential/unlink",
      `--architectures=${settings.architecture}`,
      `--components=${settings.components.join(",")}`,
      `--include=${d.packages.filter((name) => d.unpack[name] === undefined).join(",")}`,
      ...(existsSync(KEYRING) ? [`--keyring=${KEYRING}`] : []),
      ...(await inheritedAptOptions()).map((line) => `--aptopt=${line}`),
      // Not --dpkgopt: mmdebstrap would filter each essential package with a Python program, which takes longer than to unpack it.
      `--extract-hook=cp '${at("dpkg.cfg")}' "$1/etc/dpkg/dpkg.cfg.d/keelson"`,
      `--setup-hook=mkdir -p "$1/etc/apt/preferences.d"; cp '${at("preferences")}' "$1/etc/apt/preferences.d/keelson"`,
      `--essential-hook=${addAccounts}`,
      `--customize-hook=sh -e '${at("fetch.sh")}' "$1" '${at("debs")}' ${fetched}`,
      settings.suite,
      rootfs,
      ...sources,
    ],
    // mmdebstrap mounts /proc, /sys and the host's /dev/shm in the new root.
    { signal, ownMounts: true, onStderrLine: (line) => /^[IE]:/.test(line) && progress.detail(line) },
  );
}
