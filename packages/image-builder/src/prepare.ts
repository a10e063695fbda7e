import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, join, resolve } from "node:path";
import { checkOptions } from "@keelson/boot";
import { checkVersion } from "@keelson/update";
import { type Accounts, withEarlier } from "./accounts.ts";
import { forArm64 } from "./arm64.ts";
import type { BaseLayer, PackageOptions } from "./base.ts";
import { buildBase } from "./base.ts";
import type { BuildInfo } from "./build-info.ts";
import { hashTree, keyOf } from "./cache-key.ts";
import type { NewAccounts } from "./create-accounts.ts";
import { compareVersions } from "./debian-version.ts";
import { type ImageDefinition, readDefinition } from "./definition.ts";
import { findExtensions } from "./extension.ts";
import type { Flavor } from "./flavor.ts";
import { readTrustedKeys, type TrustedKey } from "./keys.ts";
import type { ImageNode, Programs } from "./programs.ts";
import { type Progress, silentProgress } from "./progress.ts";
import { openSource } from "./source.ts";

/** Options that change the content of the image. */
export interface VariantOptions {
  /** Default `vm`. */
  readonly flavor?: Flavor | undefined;
  /** Version of the image. Default: from package.json and git. */
  readonly version?: string | undefined;
  /** Files with trusted public keys for updates (ed25519, base64 or PEM). They are copied to /usr/share/keelson/keys. */
  readonly trust?: readonly string[] | undefined;
  /** Additional kernel arguments for all machines of this version. */
  readonly kernelArguments?: string | undefined;
  /** Extensions that come with this version: files for systemd-sysext(8). */
  readonly extensions?: readonly string[] | undefined;
  /** Directory whose files replace those of the root file system, for tests. */
  readonly overlay?: string | undefined;
  /** File that replaces /init of the initramfs, for tests. */
  readonly initramfsInit?: string | undefined;
}

/** Sources of a build. */
export interface SourceOptions extends VariantOptions, PackageOptions {
  /** Path of the repository, which has `image/`, `apps/`, `scripts/bundle.ts` and the workspace's Node; or that of a source archive. */
  readonly repository: string;
  readonly cacheDir?: string | undefined;
  readonly suite?: string | undefined;
  /** Default: the Node of the source. */
  readonly node?: ImageNode | undefined;
  /** Node of the previous version, which replaces an older one of the source. `extract` returns the path of the program. */
  readonly previousNode?: { readonly version: string; extract(): Promise<string> } | undefined;
  /** Users and groups of an earlier version. Those that the source lacks keep their ids. */
  readonly accounts?: Accounts | undefined;
  readonly progress?: Progress;
  readonly signal?: AbortSignal | undefined;
}

/** Inputs of a root file system. */
export interface Parts {
  readonly cacheDir: string;
  readonly definition: ImageDefinition;
  readonly base: BaseLayer;
  readonly node: ImageNode;
  readonly info: BuildInfo;
  readonly programs: Programs;
  readonly version: string;
  /** Maximum modification time of files, in seconds since 1970. */
  readonly epoch: number;
  readonly overlay: string | undefined;
  readonly trust: readonly TrustedKey[];
  readonly extensions: readonly string[];
  readonly newAccounts: NewAccounts;
  /** Hashes of the inputs. */
  readonly inputs: { base: string; definition: string; programs: string; variant: string };
  readonly progress: Progress;
  readonly signal: AbortSignal | undefined;
}

/** Prepares the inputs of a build. `inherited` are the trusted keys if the options have none. */
export async function prepareParts(options: SourceOptions, inherited: readonly TrustedKey[] = []): Promise<Parts> {
  const progress = options.progress ?? silentProgress;
  // Before the long build, since a commit with another version could not be published.
  if (options.version !== undefined) checkVersion(options.version, "--version");
  const trust = options.trust === undefined ? inherited : await readTrustedKeys(options.trust);
  const extensions = await findExtensions(options.extensions ?? []);
  const cacheDir = options.cacheDir ?? defaultCacheDir();
  const source = await openSource(resolve(options.repository), cacheDir, progress);
  const isReadOnly = source.id !== undefined;
  const read = await readDefinition(join(source.directory, "image"), options.flavor);
  const definition = applyVariant(read, options);
  const native = read.settings.architecture === "arm64" ? await forArm64(source, cacheDir, progress) : source;
  const base = await buildBase(definition, read.settings.suite, { ...options, cacheDir, progress, isReadOnly });
  const node = await chooseNewerNode(options.node ?? (await native.node()), options);
  if (!isReadOnly) progress.step("bundle the programs");
  const programs = await native.programs();
  const info = {
    node: node.version,
    packages: definition.packages,
    drop: definition.drop,
    kernelArguments: options.kernelArguments,
    source: source.id,
    flavor: definition.flavor,
  };
  const overlay = options.overlay === undefined ? undefined : resolve(options.overlay);
  const inputs = {
    base: keyOf(base.lock, definition.settings),
    definition: keyOf(
      await hashTree(definition.directory),
      await Promise.all(definition.overlays.map(({ source }) => hashTree(source))),
    ),
    programs: await hashTree(programs.directory),
    variant: keyOf(
      options.version ?? null,
      overlay === undefined ? null : await hashTree(overlay),
      await readFile(definition.initramfsInit, "utf8"),
      info,
      trust,
      await Promise.all(extensions.map(async (file) => [basename(file), hash("sha256", await readFile(file))])),
    ),
  };
  const { version = source.version, signal } = options;
  const parts = { cacheDir, definition, base, node, info, programs, version, epoch: source.epoch };
  // Builds for tests and experiments assign no ids.
  const isExperiment = overlay !== undefined || definition.settings.suite !== read.settings.suite;
  const newAccounts = isExperiment || isReadOnly ? "ignore" : options.frozen === true ? "refuse" : "record";
  return { ...parts, overlay, trust, extensions, newAccounts, inputs, progress, signal };
}

async function chooseNewerNode(own: ImageNode, { previousNode, progress }: SourceOptions): Promise<ImageNode> {
  if (previousNode === undefined || compareVersions(previousNode.version, own.version) <= 0) return own;
  progress?.step(`keep the previous version's Node ${previousNode.version}`);
  return { version: previousNode.version, path: await previousNode.extract() };
}

function applyVariant(read: ImageDefinition, options: SourceOptions): ImageDefinition {
  const { suite, initramfsInit, kernelArguments } = options;
  if (kernelArguments !== undefined) checkOptions(kernelArguments);
  return {
    ...read,
    accounts: withEarlier(read.accounts, options.accounts),
    ...(suite === undefined ? {} : { settings: { ...read.settings, suite } }),
    ...(initramfsInit === undefined ? {} : { initramfsInit: resolve(initramfsInit) }),
    ...(kernelArguments === undefined ? {} : { kernelArguments: `${read.kernelArguments} ${kernelArguments}` }),
  };
}

export function defaultCacheDir(): string {
  return join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "keelson/image");
}
