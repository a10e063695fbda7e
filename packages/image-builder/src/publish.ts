import { type KeyObject, sign } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import {
  generateDelta,
  initRepo,
  loadCommit,
  OstreeCorruptError,
  OstreeNotFoundError,
  parsePrivateKey,
  pullLocal,
  type Repo,
  signCommit,
  updateSummary,
} from "@keelson/ostree";
import { encodeForAgents } from "@keelson/update/publish";
import {
  addRelease,
  checkNewVersion,
  checkVersion,
  DEFAULT_ARCHITECTURE,
  emptyStream,
  parseReleases,
  type Release,
  type ReleaseUpdate,
  releasesFileName,
  type StreamReleases,
  signatureFileName,
} from "@keelson/update/release";
import { accountsOf, changedIds } from "./accounts.ts";
import { buildCommit } from "./build.ts";
import { imageRef, openBuildRepo } from "./build-repo.ts";
import { copyDebs, lockOf } from "./debs.ts";
import { type Earlier, readEarlier } from "./earlier.ts";
import { ImageBuildError } from "./errors.ts";
import { checkExtensions, extensionsOf } from "./extension.ts";
import { checkTrust, trustedKeysOf } from "./keys.ts";
import type { SourceOptions } from "./prepare.ts";
import { defaultCacheDir } from "./prepare.ts";
import { type Progress, silentProgress } from "./progress.ts";
import { findCommit, versionOf } from "./read-commit.ts";

/** Default number of earlier releases that get a delta to the new one. */
const DELTAS_DEFAULT = 3;

/** How a version is offered as an update. */
export type Offer = Omit<ReleaseUpdate, "version">;

export interface PublishOptions extends SourceOptions {
  /** Directory that an update server serves. `repo/`, `releases/` and `debs/` are created in it. */
  readonly root: string;
  readonly version: string;
  /** An ed25519 private key as text: 64 bytes in base64 (OSTree's format), or PEM. */
  readonly privateKey: string;
  /** Default `stable`. */
  readonly stream?: string | undefined;
  /** An existing commit (`ImageManifest.commit`). Default: a commit is built from the repository. */
  readonly commit?: string | undefined;
  /** Names of extensions of the version before that this one lacks on purpose. */
  readonly droppedExtensions?: readonly string[] | undefined;
  /** Number of earlier releases that get a delta to this one. Default 3. */
  readonly deltas?: number | undefined;
  /** How the version is offered, or a change of that. Default: as before, and a new version to all machines at once. */
  readonly update?: Offer | ((before: Offer) => Offer) | undefined;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

/** Result of {@link publishImage}. */
export interface PublishedRelease {
  readonly version: string;
  readonly commit: string;
  readonly stream: string;
  readonly deltas: readonly { readonly from: string; readonly bytes: number }[];
  /** File names of the public keys that machines trust when they run it. */
  readonly trusts: readonly string[];
  readonly publishMs: number;
}

/**
 * Publishes a version: adds its signed commit and deltas from earlier releases to the archive repository, then updates the signed release metadata of
 * the stream. The metadata is last, so that machines never see an incomplete release. Publishing the same version again changes nothing; a version
 * cannot be published with another commit.
 *
 * @throws {ImageBuildError | FormatError | OstreeSignError} before the release metadata is changed
 */
export async function publishImage(options: PublishOptions): Promise<PublishedRelease> {
  const startedMs = performance.now();
  const { version, privateKey, stream = "stable", deltas = DELTAS_DEFAULT, signal } = options;
  const progress = options.progress ?? silentProgress;
  checkVersion(version, "--version");
  const key = parsePrivateKey(privateKey);
  const root = resolve(options.root);
  const before = await readStream(root, stream);
  checkNewVersion(before, { version });
  const position = before.releases.findIndex((release) => release.version === version);
  const earlier = await findEarlier(root, before, version);
  const commit =
    options.commit === undefined ? (await buildCommit(options, earlier)).commit : await existingCommit(options);
  if (position < 0) await checkSuccessor(options, commit, earlier, key);
  // Checks the limits of the agents before anything is written.
  encodeForAgents(announced(before, options, commit));
  progress.step(`publish ${version} as commit ${commit.slice(0, 12)}`);
  await mkdir(join(root, "releases"), { recursive: true });
  await using repo = await initRepo(join(root, "repo"), { mode: "archive" });
  // An operator publishes a version again to change its rollout, or because machines report a damaged object.
  await takeCommit(repo, options, commit, position >= 0);
  await keepPackages(repo, commit, options);
  await signCommit(repo, commit, privateKey);
  const older = position < 0 ? before.releases : before.releases.slice(0, position);
  const from = deltas > 0 ? older.filter((release) => release.commit !== commit).slice(-deltas) : [];
  const made = await makeDeltas(repo, from, commit, progress, signal);
  if (position < 0 || position === before.releases.length - 1) {
    await using transaction = await repo.transaction();
    transaction.setRef(imageRef("keelson", stream), commit);
    await transaction.commit();
  }
  await updateSummary(repo);
  // The metadata is read again, since another process may have published or retired versions meanwhile.
  await announce(root, announced(await readStream(root, stream), options, commit), key);
  const trusts = (await trustedKeysOf(repo, commit)).map(({ name }) => name);
  return { version, commit, stream, deltas: made, trusts, publishMs: Math.round(performance.now() - startedMs) };
}

/** Returns what a version takes over from the versions of its stream. The first one of a stream follows those of all other streams. */
async function findEarlier(root: string, own: StreamReleases, version: string): Promise<Earlier> {
  const others = await releasesOfOthers(root, own.stream);
  const isSame = (release: Release) => release.version === version;
  // The commit of a known version is built again with its time and keys.
  const same = own.releases.find(isSame) ?? (own.releases.length === 0 ? others.find(isSame) : undefined);
  if (same !== undefined) return { ...(await readEarlier(root, [same])), times: [] };
  const earlier = await readEarlier(root, own.releases.length > 0 ? own.releases : others);
  const twin = await readEarlier(root, others.filter(isSame));
  const notBefore = Math.max(twin.notBefore, earlier.times.length === 0 ? 0 : earlier.notBefore + 1);
  return { ...earlier, notBefore, times: own.releases.length > 0 ? earlier.times : [] };
}

/** Returns the releases of all other streams, in the order of their publication. */
export async function releasesOfOthers(root: string, stream: string): Promise<Release[]> {
  const names = existsSync(join(root, "releases")) ? await readdir(join(root, "releases")) : [];
  const streams = names.filter((name) => name.endsWith(".json")).map((name) => name.slice(0, -".json".length));
  const all = await Promise.all(streams.filter((name) => name !== stream).map((name) => readStream(root, name)));
  return all.flatMap(({ releases }) => releases).toSorted((a, b) => a.timestamp - b.timestamp);
}

/** Keeps the Debian packages of a commit in `debs`, so that the version can be built again when Debian has removed them. */
async function keepPackages(repo: Repo, commit: string, { cacheDir, root, progress }: PublishOptions): Promise<void> {
  const lock = await lockOf(repo, commit);
  if (lock === undefined) return;
  const from = join(cacheDir ?? defaultCacheDir(), "debs");
  const missing = await copyDebs(lock, from, join(root, "debs"));
  if (missing.length > 0)
    progress?.warn(`${missing.length} Debian packages of this version are not in ${from}, and are not kept`);
}

/** Writes deltas from earlier releases. Leaves out damaged ones, so that they do not prevent a new version. */
async function makeDeltas(
  repo: Repo,
  earlier: readonly Release[],
  commit: string,
  progress: Progress,
  signal: AbortSignal | undefined,
): Promise<PublishedRelease["deltas"]> {
  const made: { from: string; bytes: number }[] = [];
  for (const { version, commit: from } of earlier) {
    progress.step(`make a delta from ${version}`);
    try {
      const { bytes } = await generateDelta(repo, from, commit, signal === undefined ? {} : { signal });
      made.push({ from: version, bytes });
    } catch (error) {
      if (!(error instanceof OstreeCorruptError || error instanceof OstreeNotFoundError)) throw error;
      progress.warn(`no delta from ${version}, which is damaged: ${error.message}; publish it again`);
    }
  }
  return made;
}

/** Returns the stream with the new release. @throws FormatError */
function announced(before: StreamReleases, options: PublishOptions, commit: string): StreamReleases {
  const { version, metadata, update } = options;
  const timestamp = before.releases.find((release) => release.commit === commit)?.timestamp ?? nowSeconds();
  const release = { version, commit, timestamp, architecture: DEFAULT_ARCHITECTURE };
  const offered = before.updates.find((known) => known.version === version) ?? { rollout: {} };
  const offer = typeof update === "function" ? update(offered) : (update ?? offered);
  return addRelease(before, metadata === undefined ? release : { ...release, metadata }, { ...offer, version });
}

/** Writes a stream's release metadata and its signature. @throws FormatError when it exceeds the limits of agents */
export async function announce(root: string, stream: StreamReleases, key: KeyObject): Promise<void> {
  const text = encodeForAgents(stream);
  const signature = sign(null, Buffer.from(text), key).toString("base64");
  // The signature is written first. A client that reads old metadata with the new signature retries.
  await replaceFile(join(root, "releases", signatureFileName(stream.stream)), `${signature}\n`);
  await replaceFile(join(root, "releases", releasesFileName(stream.stream)), text);
}

/** Finds the commit in the build repository, and checks that machines will accept it as this version. */
async function existingCommit({ cacheDir, commit = "", version }: PublishOptions): Promise<string> {
  await using built = await openBuildRepo(cacheDir ?? defaultCacheDir());
  const checksum = await findCommit(built, commit);
  if (checksum === undefined) {
    throw new ImageBuildError(`commit ${commit} is not in ${built.path}: run osctl build again`, { commit });
  }
  const own = await versionOf(built, checksum);
  if (own === version) return checksum;
  throw new ImageBuildError(
    `commit ${checksum} is version ${own}, so machines refuse it as ${version}; publish it as ${own}, or build it again with --version ${version}`,
    { commit: checksum, version: own },
  );
}

/**
 * Checks what a commit must have in common with the version before it.
 * @throws {ImageBuildError} machines could not update from it, would lose an extension, or their files would belong to other users
 */
async function checkSuccessor(
  options: PublishOptions,
  commit: string,
  earlier: Earlier,
  key: KeyObject,
): Promise<void> {
  const { cacheDir, version } = options;
  await using built = await openBuildRepo(cacheDir ?? defaultCacheDir());
  checkOrder(options, (await loadCommit(built, commit)).timestamp, earlier.times);
  checkTrust(version, await trustedKeysOf(built, commit), earlier.keys, key);
  checkExtensions(version, await extensionsOf(built, commit), earlier.extensions, options.droppedExtensions ?? []);
  const changed = earlier.accounts === undefined ? [] : changedIds(earlier.accounts, await accountsOf(built, commit));
  if (changed.length === 0) return;
  throw new ImageBuildError(
    `${version} has other ids than the version before it, so files in /var would belong to other users: ${changed.join("; ")}`,
    { version },
  );
}

/** Checks the time of a commit, which is the only order of versions that a server cannot forge. @throws {ImageBuildError} */
function checkOrder({ version, progress }: PublishOptions, timestamp: number, earlier: readonly number[]): void {
  const time = new Date(timestamp * 1_000).toISOString();
  if (earlier.includes(timestamp)) {
    throw new ImageBuildError(
      `${version} is of ${time}, like an earlier version, so machines cannot tell which is newer: publish it without --commit`,
      { version },
    );
  }
  if (earlier.some((other) => other > timestamp))
    progress?.warn(`${version} is of ${time}, before an earlier version: machines that run that one refuse it`);
}

async function takeCommit(repo: Repo, options: PublishOptions, commit: string, repair: boolean): Promise<void> {
  await using built = await openBuildRepo(options.cacheDir ?? defaultCacheDir());
  await pullLocal(repo, built, {
    commits: [commit],
    repair,
    signal: options.signal,
  });
}

/** Reads a stream's release metadata from the server's directory. A missing file is an empty stream. @throws FormatError */
export async function readStream(root: string, stream: string): Promise<StreamReleases> {
  const path = join(root, "releases", releasesFileName(stream));
  const text = await readOptional(path);
  return text === undefined ? emptyStream(stream) : parseReleases(text);
}

function nowSeconds(): number {
  return Math.floor(Date.now() / 1000);
}
