import { hash } from "node:crypto";
import { readFile, realpath } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, join, resolve } from "node:path";
import { checkOptions } from "@keelson/boot";
import { checkVersion } from "@keelson/update";
import type { BaseLayer, PackageOptions } from "./base.ts";
import { buildBase } from "./base.ts";
import { hashTree, keyOf } from "./cache-key.ts";
import type { NewAccounts } from "./create-accounts.ts";
import { type ImageDefinition, readDefinition } from "./definition.ts";
import { findExtensions } from "./extension.ts";
import { readTrustedKeys, type TrustedKey } from "./keys.ts";
import { buildNode, bundlePrograms, type Programs } from "./programs.ts";
import { type Progress, silentProgress } from "./progress.ts";
import { runTool } from "./run-tool.ts";

/** Options that change the content of the image. */
export interface VariantOptions {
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
  /** Path of the repository, which has `image/`, `apps/`, `scripts/bundle.ts` and the workspace's Node. */
  readonly repository: string;
  readonly cacheDir?: string | undefined;
  readonly suite?: string | undefined;
  readonly progress?: Progress;
  readonly signal?: AbortSignal | undefined;
}

/** Inputs of a root file system. */
export interface Parts {
  readonly cacheDir: string;
  readonly definition: ImageDefinition;
  readonly base: BaseLayer;
  readonly node: { readonly path: string; readonly version: string };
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
  const repository = resolve(options.repository);
  const cacheDir = options.cacheDir ?? defaultCacheDir();
  const read = await readDefinition(join(repository, "image"));
  const definition = applyVariant(read, options);
  const base = await buildBase(definition, read.settings.suite, { ...options, cacheDir, progress });
  const node = await buildNode(repository, cacheDir, progress);
  progress.step("bundle the programs");
  const programs = await bundlePrograms(repository, cacheDir, progress);
  const source = await describeSource(repository);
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
      definition.kernelArguments,
      trust,
      await Promise.all(extensions.map(async (file) => [basename(file), hash("sha256", await readFile(file))])),
    ),
  };
  const { version = source.version, signal } = options;
  const parts = { cacheDir, definition, base, node, programs, version, epoch: source.epoch };
  // Builds for tests and experiments assign no ids.
  const isExperiment = overlay !== undefined || definition.settings.suite !== read.settings.suite;
  const newAccounts = isExperiment ? "ignore" : options.frozen === true ? "refuse" : "record";
  return { ...parts, overlay, trust, extensions, newAccounts, inputs, progress, signal };
}

function applyVariant(read: ImageDefinition, options: SourceOptions): ImageDefinition {
  const { suite, initramfsInit, kernelArguments } = options;
  if (kernelArguments !== undefined) checkOptions(kernelArguments);
  return {
    ...read,
    ...(suite === undefined ? {} : { settings: { ...read.settings, suite } }),
    ...(initramfsInit === undefined ? {} : { initramfsInit: resolve(initramfsInit) }),
    ...(kernelArguments === undefined ? {} : { kernelArguments: `${read.kernelArguments} ${kernelArguments}` }),
  };
}

export function defaultCacheDir(): string {
  return join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "keelson/image");
}

/** Returns version and time of the source, from git if possible, so that equal commits give equal images. */
async function describeSource(repository: string): Promise<{ epoch: number; version: string }> {
  const { version } = JSON.parse(await readFile(join(repository, "package.json"), "utf8")) as { version: string };
  // Git refuses root the clone of another user. The build runs programs of this clone in any case.
  const trusted = ["-c", `safe.directory=${await realpath(repository)}`, "-C", repository];
  const git = await runTool(["git", ...trusted, "log", "-1", "--format=%ct %h"]).catch(() => "0 unknown");
  const [time = "0", commit = "unknown"] = git.trim().split(" ");
  return { epoch: Number(time), version: `${version}+${commit}` };
}

/** Returns the default version of a build, such as `0.1.0+1a2b3c4`. */
export async function sourceVersion(repository: string): Promise<string> {
  return (await describeSource(resolve(repository))).version;
}
