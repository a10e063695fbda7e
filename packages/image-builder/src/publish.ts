import type { KeyObject } from "node:crypto";
import { mkdir, mkdtempDisposable } from "node:fs/promises";
import { join, resolve } from "node:path";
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
  architectureOf,
  checkNewVersion,
  checkVersion,
  ofArchitecture,
  type Release,
  type ReleaseUpdate,
  type StreamReleases,
} from "@keelson/update/release";
import { accountsOf, changedIds } from "./accounts.ts";
import { findBaseline, inheritFixes, listDowngrades, listReopened } from "./baseline.ts";
import { buildCommit } from "./build.ts";
import { buildInfoOf } from "./build-info.ts";
import { imageRef, openBuildRepo } from "./build-repo.ts";
import { type Earlier, readEarlier, unlessDamaged } from "./earlier.ts";
import { ImageBuildError } from "./errors.ts";
import { checkExtensions, extensionsOf } from "./extension.ts";
import { FLAVORS, type Flavor, flavored } from "./flavor.ts";
import { selectHeld } from "./held.ts";
import { keepInputs, writeDocuments } from "./keep.ts";
import { checkTrust, trustedKeysOf } from "./keys.ts";
import { type Located, makeNotes, type ReleaseNotes } from "./notes.ts";
import type { SourceOptions } from "./prepare.ts";
import { defaultCacheDir } from "./prepare.ts";
import { type Progress, silentProgress } from "./progress.ts";
import { findCommit, versionOf } from "./read-commit.ts";
import { changeStream, readStream, releasesOfOthers, signingKeys } from "./streams.ts";

/** Default number of earlier releases that get a delta to the new one. */
const DELTAS_DEFAULT = 3;

/** How a version is offered as an update. */
export type Offer = Omit<ReleaseUpdate, "version">;

export interface PublishOptions extends SourceOptions {
  /** Directory that an update server serves. `repo/`, `releases/` and `debs/` are created in it. */
  readonly root: string;
  readonly version: string;
  /** An ed25519 private key as text: 64 bytes in base64 (OSTree's format), or PEM. Former keys can follow it. */
  readonly privateKey: string;
  /** Default `stable`. */
  readonly stream?: string | undefined;
  /** An existing commit (`ImageManifest.commit`). Default: a commit is built from the repository. */
  readonly commit?: string | undefined;
  /** Names of extensions of the version before that this one lacks on purpose. */
  readonly droppedExtensions?: readonly string[] | undefined;
  /** Whether the version may have older Debian packages or an older Node than the version before. */
  readonly allowOlder?: boolean | undefined;
  /** Names of Debian packages that stay as they are in the version before. */
  readonly holds?: readonly string[] | undefined;
  /** Number of earlier releases that get a delta to this one. Default 3. */
  readonly deltas?: number | undefined;
  /** How the version is offered, or a change of that. Default: as before, and a new version to all machines at once. */
  readonly update?: Offer | ((before: Offer) => Offer) | undefined;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** Expiry of the metadata, in seconds since 1970. Default: never. */
  readonly expires?: number | undefined;
  /** Default: the differences to the version before it in the stream. */
  readonly notes?: ReleaseNotes | undefined;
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
export async function publishImage(given: PublishOptions): Promise<PublishedRelease> {
  const options = { ...given, flavor: await flavorOf(given) };
  const architecture = FLAVORS[options.flavor];
  const startedMs = performance.now();
  const { version, privateKey, stream = "stable", deltas = DELTAS_DEFAULT, signal } = options;
  const progress = options.progress ?? silentProgress;
  checkVersion(version, "--version");
  const key = parsePrivateKey(signingKeys(privateKey)[0]);
  const root = resolve(options.root);
  const whole = await readStream(root, stream);
  checkNewVersion(whole, { version, architecture });
  const before = ofArchitecture(whole, architecture);
  const position = before.releases.findIndex((release) => release.version === version);
  const earlier = await findEarlier(root, whole, version, architecture);
  const baseline = await findBaseline(root, whole, { version, architecture });
  const commit =
    options.commit === undefined ? await buildVersion(options, earlier, baseline) : await existingCommit(options);
  if (position < 0) await checkSuccessor(options, commit, earlier, key);
  if (position < 0 && baseline !== undefined) await checkDowngrades(options, commit, baseline);
  // Checks the limits of the agents before anything is written.
  encodeForAgents(announced(whole, options, commit, {}));
  progress.step(`publish ${version} as commit ${commit.slice(0, 12)}`);
  await mkdir(join(root, "releases"), { recursive: true });
  await using repo = await initRepo(join(root, "repo"), { mode: "archive" });
  // An operator publishes a version again to change its rollout, or because machines report a damaged object.
  await takeCommit(repo, options, commit, position >= 0);
  await keepInputs([repo, commit], options.cacheDir ?? defaultCacheDir(), root, progress);
  await signCommit(repo, commit, signingKeys(privateKey)[0]);
  const older = position < 0 ? before.releases : before.releases.slice(0, position);
  const from = deltas > 0 ? older.filter((release) => release.commit !== commit).slice(-deltas) : [];
  const made = await makeDeltas(repo, from, commit, progress, signal);
  const notes = options.notes ?? (await notesSince(older.at(-1), [repo, commit], root));
  if (position < 0) await writeDocuments([repo, commit], flavored(version, options.flavor), notes, root);
  if (position < 0 || position === before.releases.length - 1) await setHead(repo, stream, { commit, architecture });
  await updateSummary(repo);
  // The last release can be a withdrawn one, whose fixes would otherwise count for this version.
  const reopens = await listReopened(root, position < 0 ? [baseline ?? [], older.slice(-1)].flat() : [], [
    repo,
    commit,
  ]);
  // The metadata is read again, since another process may have published or retired versions meanwhile.
  await changeStream(root, stream, privateKey, (now) =>
    announced(now, options, commit, { fixes: notes.fixes, reopens }),
  );
  const trusts = (await trustedKeysOf(repo, commit)).map(({ name }) => name);
  return { version, commit, stream, deltas: made, trusts, publishMs: Math.round(performance.now() - startedMs) };
}

/** Builds a version with the fixes of its baseline. A version that a stream already has is built with its own packages and Node. */
async function buildVersion(options: PublishOptions, earlier: Earlier, baseline: Release | undefined): Promise<string> {
  const { root, version, flavor = "vm", cacheDir = defaultCacheDir() } = options;
  const same = (await releasesOfOthers(root, "")).find(
    (each) => each.version === version && architectureOf(each) === FLAVORS[flavor],
  );
  const previous = same ?? (options.allowOlder ? undefined : baseline);
  await mkdir(cacheDir, { recursive: true });
  await using work = await mkdtempDisposable(join(cacheDir, "node.work-"));
  const inherited = previous && (await inheritFixes(root, previous, work.path));
  const held =
    inherited?.previousLock && (await selectHeld(inherited.previousLock, options.holds ?? [], join(root, "debs")));
  if (held) options.progress?.step(`hold back ${Object.keys(held.lock.packages).join(", ")}`);
  return (await buildCommit({ ...options, ...inherited, held }, earlier)).commit;
}

/** @throws {ImageBuildError} if a commit has older software than its baseline, unless that is allowed */
async function checkDowngrades(options: PublishOptions, commit: string, baseline: Release): Promise<void> {
  const { root, version, cacheDir = defaultCacheDir() } = options;
  await using built = await openBuildRepo(cacheDir);
  const older = await listDowngrades(root, baseline, [built, commit]);
  if (older.length === 0) return;
  const problem = `${version} has older software than ${baseline.version}, and so can lack security fixes: ${older.join("; ")}`;
  if (options.allowOlder) return options.progress?.warn(problem);
  throw new ImageBuildError(
    `${problem}. Publish it from an up-to-date mirror, without --commit, --frozen, --debs and --snapshot, or add --allow-older`,
    { version },
  );
}

/** An existing commit names its own flavor. */
async function flavorOf(options: PublishOptions): Promise<Flavor> {
  if (options.commit === undefined) return options.flavor ?? "vm";
  await using built = await openBuildRepo(options.cacheDir ?? defaultCacheDir());
  const commit = await findCommit(built, options.commit);
  return (commit === undefined ? undefined : await buildInfoOf(built, commit))?.flavor ?? "vm";
}

/** Points the OSTree ref of a stream at a commit, for upstream's `ostree`. */
export async function setHead(
  repo: Repo,
  stream: string,
  { commit, architecture }: Pick<Release, "commit" | "architecture">,
): Promise<void> {
  await using transaction = await repo.transaction();
  transaction.setRef(imageRef("keelson", stream, architecture), commit);
  await transaction.commit();
}

/** A damaged earlier version does not prevent a new one. */
async function notesSince(previous: Release | undefined, built: Located, root: string): Promise<ReleaseNotes> {
  const notes = previous && (await unlessDamaged(makeNotes([built[0], previous.commit], built, [join(root, "debs")])));
  return notes ?? (await makeNotes(undefined, built, []));
}

/** Returns what a version takes over from the versions of its stream. The first one of a stream follows those of all other streams. */
async function findEarlier(
  root: string,
  stream: StreamReleases,
  version: string,
  architecture: string,
): Promise<Earlier> {
  const own = ofArchitecture(stream, architecture);
  const all = [...(await releasesOfOthers(root, own.stream)), ...stream.releases];
  const alike = all.filter((release) => architectureOf(release) === architecture);
  // The first version of a flavor follows those of the other flavors.
  const others = (alike.length > 0 ? alike : all).filter((release) => !own.releases.includes(release));
  const isSame = (release: Release) => release.version === version;
  // The commit of a known version is built again with its time and keys.
  const same = own.releases.find(isSame) ?? (own.releases.length === 0 ? others.find(isSame) : undefined);
  if (same !== undefined) return { ...(await readEarlier(root, [same])), times: [] };
  const earlier = await readEarlier(root, own.releases.length > 0 ? own.releases : others);
  const twin = await readEarlier(root, others.filter(isSame));
  const notBefore = Math.max(twin.notBefore, earlier.times.length === 0 ? 0 : earlier.notBefore + 1);
  return { ...earlier, notBefore, times: own.releases.length > 0 ? earlier.times : [] };
}

/** Writes deltas from earlier releases. Leaves out damaged ones, so that they do not prevent a new version. */
export async function makeDeltas(
  repo: Repo,
  earlier: readonly Pick<Release, "version" | "commit">[],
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
function announced(
  before: StreamReleases,
  options: PublishOptions,
  commit: string,
  { fixes, reopens }: Pick<Release, "fixes" | "reopens">,
): StreamReleases {
  const { version, metadata, update, expires } = options;
  const timestamp = before.releases.find((release) => release.commit === commit)?.timestamp ?? nowSeconds();
  const release = {
    version,
    commit,
    timestamp,
    architecture: FLAVORS[options.flavor ?? "vm"],
    metadata,
    fixes,
    reopens,
  };
  const offered = before.updates.find((known) => known.version === version) ?? { rollout: {} };
  const offer = typeof update === "function" ? update(offered) : (update ?? offered);
  const closed = new Set(fixes);
  const pending = before.pending?.filter((id) => !closed.has(id));
  return addRelease({ ...before, expires, pending }, release, { ...offer, version });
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

function nowSeconds(): number {
  return Math.floor(Date.now() / 1000);
}
