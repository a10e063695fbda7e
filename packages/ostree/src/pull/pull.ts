import { holdProcess, SystemClock } from "@keelson/log/system";
import { assert, type Clock } from "@keelson/types";
import { checkChecksum } from "../core/checksum.ts";
import { decodeCommit, metadataString } from "../core/decode.ts";
import { OstreeSpaceError } from "../core/errors.ts";
import { checkRefName, checkRemoteName } from "../core/names.ts";
import type { Checksum, Commit } from "../core/objects.ts";
import type { Repo, RepoTransaction } from "../repo/port.ts";
import { intactRef } from "../repo/refs.ts";
import { checkCommit, type TrustedCommit, type TrustOptions } from "./check-commit.ts";
import { isNoSpace, OstreeBadObjectError, OstreeFetchError } from "./errors.ts";
import { type FetchCounts, type FetchTreeOptions, fetchTree, readIntact } from "./fetch-tree.ts";
import { HttpSource } from "./http-source.ts";
import type { PullOptions, PullProgress, PullResult } from "./options.ts";
import { fetchDelta } from "./pull-delta.ts";
import { RemoteRepo } from "./remote-repo.ts";
import { repairCommits } from "./repair-commits.ts";
import { decodeSizes } from "./sizes.ts";
import { checkSpace, type MinFreeSpace, SpaceBudget } from "./space.ts";

const PARALLEL_DEFAULT = 8;
const PARALLEL_MAX = 64;
const FILE_BYTES_MAX = 4 * 1024 ** 3;
/** Maximum number of received bytes between two calls of `onProgress`. */
const PROGRESS_BYTES = 256 * 1024;
/** Errors for an object that the server lacks, or for which there is no space. */
const UNAVAILABLE = [OstreeFetchError, OstreeBadObjectError, OstreeSpaceError];

/**
 * Pulls a commit over HTTP from an archive repository. Fetches the commit and checks its signature, then fetches the missing
 * objects of its tree and verifies each while it streams. Updates the ref last. Repeating an interrupted pull resumes it.
 *
 * @throws {OstreeFetchError} the server is unreachable, too slow, or answers with an error
 * @throws {OstreeBadRemoteError} the URL does not serve an archive repository
 * @throws {OstreeBadSignatureError | OstreeBadRefError | OstreeDowngradeError} the commit is not acceptable
 * @throws {OstreeBadObjectError} an object does not match its checksum
 * @throws {OstreeSpaceError} there is not enough free space
 */
export async function pull(repo: Repo, options: PullOptions): Promise<PullResult> {
  checkOptions(options);
  using session = new PullSession(repo, options, options.clock ?? new SystemClock());
  // During the delay before a retry, nothing else keeps the process alive.
  using _hold = holdProcess();
  try {
    return await session.run();
  } catch (error) {
    if (error instanceof OstreeSpaceError || !isNoSpace(error)) throw error;
    throw new OstreeSpaceError(
      `the file system of ${repo.path} became full during the pull; free space, then pull again: fetched objects are kept`,
      { path: repo.path },
      { cause: error },
    );
  }
}

function checkOptions(options: PullOptions): void {
  assert(options.ref !== undefined || options.commit !== undefined, "a pull names a ref or a commit");
  if (options.ref !== undefined) checkRefName(options.ref);
  if (options.commit !== undefined) checkChecksum(options.commit);
  if (options.notBeforeCommit !== undefined) checkChecksum(options.notBeforeCommit);
  if (options.remote !== undefined) checkRemoteName(options.remote);
  const { parallel = PARALLEL_DEFAULT } = options;
  assert(Number.isInteger(parallel) && parallel >= 1 && parallel <= PARALLEL_MAX, "parallel is 1 to 64", { parallel });
}

/** One run of {@link pull}. */
class PullSession implements Disposable {
  readonly #repo: Repo;
  readonly #options: PullOptions;
  readonly #minFree: MinFreeSpace;
  readonly #cancel = new AbortController();
  readonly #source: HttpSource;
  readonly #remote: RemoteRepo;
  readonly #counts: FetchCounts = { known: 0, here: 0, metadataFetched: 0, filesFetched: 0 };
  #phase: PullProgress["phase"] = "resolve";
  #bytes = 0;
  #bytesShown = 0;
  #bytesTotal: number | undefined;

  constructor(repo: Repo, options: PullOptions, clock: Clock) {
    this.#repo = repo;
    this.#options = options;
    this.#minFree = options.minFreeSpace ?? {
      percent: repo.config.minFreeSpaceSize === undefined ? repo.config.minFreeSpacePercent : 0,
      bytes: repo.config.minFreeSpaceSize ?? 0,
    };
    const signals = options.signal === undefined ? [] : [options.signal];
    this.#source = new HttpSource({
      url: options.url,
      headers: options.headers ?? {},
      parallel: options.parallel ?? PARALLEL_DEFAULT,
      retries: options.retries ?? 5,
      retryDelayMs: options.retryDelayMs ?? 500,
      limits: { idleMs: 30_000, bytesPerSecondMin: 1_000, windowMs: 30_000, ...options.speed },
      ...(options.ca !== undefined && { ca: options.ca }),
      clock,
      signal: AbortSignal.any([...signals, this.#cancel.signal]),
      onBytes: (bytes) => this.#count(bytes),
    });
    this.#remote = new RemoteRepo(this.#source);
  }

  [Symbol.dispose](): void {
    this.#source[Symbol.dispose]();
  }

  async run(): Promise<PullResult> {
    const repo = this.#repo;
    await this.#remote.checkConfig();
    const { notBeforeCommit, deltaFrom: bases = [] } = this.#options;
    await repairCommits(repo, this.#remote, [this.#ownCommit(), notBeforeCommit, ...bases]);
    const checksum = this.#options.commit ?? (await this.#remote.resolve(this.#options.ref as string));
    const existing = await readIntact(repo, "commit", checksum);
    const wasComplete = existing !== undefined && !(await repo.isPartial(checksum));
    const bytes = existing ?? (await this.#remote.metadata("commit", checksum));
    const commitmeta = (await this.#remote.commitmeta(checksum)) ?? (await this.#ownCommitmeta(checksum));
    const trusted = checkCommit(checksum, bytes, commitmeta, await this.#trustOptions(checksum), this.#remote.url);
    await repairCommits(repo, this.#remote, [trusted.commit.parent]);
    if (!wasComplete) await this.#ensureSpace(checksum, trusted);
    const deltaFrom = await this.#store(checksum, bytes, commitmeta, wasComplete ? undefined : trusted);
    this.#show("done");
    return this.#result(checksum, trusted, wasComplete, deltaFrom);
  }

  /** Converts `notBeforeCommit` to a time. */
  async #trustOptions(checksum: Checksum): Promise<TrustOptions> {
    const { notBefore = 0, notBeforeCommit, mustBeNewer = false } = this.#options;
    const bytes = notBeforeCommit === undefined ? undefined : await readIntact(this.#repo, "commit", notBeforeCommit);
    if (bytes === undefined) return this.#options;
    const { timestamp } = decodeCommit(bytes);
    const isOther = mustBeNewer && checksum !== notBeforeCommit;
    return { ...this.#options, notBefore: Math.max(notBefore, timestamp), ...(isOther && { notAt: timestamp }) };
  }

  async #ownCommitmeta(checksum: Checksum): Promise<Uint8Array | undefined> {
    if (!(await this.#repo.has("commitmeta", checksum))) return undefined;
    return await this.#repo.readMetadata("commitmeta", checksum);
  }

  /** Collects garbage, then checks that there is enough free space. */
  async #ensureSpace(checksum: Checksum, { commit }: TrustedCommit): Promise<void> {
    this.#show("space");
    const sizes = decodeSizes(commit);
    let needed: number | undefined;
    if (sizes !== undefined) {
      needed = 0;
      let wire = 0;
      for (const { type, checksum: object, archivedBytes, unpackedBytes } of sizes) {
        if (type !== undefined && (await this.#repo.has(type, object))) continue;
        // Files occupy whole blocks.
        needed += Math.ceil(unpackedBytes / 4096) * 4096;
        wire += archivedBytes;
      }
      this.#bytesTotal = wire;
    }
    await this.#options.collectGarbage?.({
      commit: checksum,
      ...(needed !== undefined && { neededBytes: needed }),
      restore: async (commit) => await this.#restore(commit),
    });
    await checkSpace(this.#repo.path, needed ?? 0, this.#minFree);
  }

  async #applyDelta(tx: RepoTransaction, to: Checksum, trusted: TrustedCommit): Promise<Checksum | null | undefined> {
    const { useDeltas = true, signal } = this.#options;
    if (!useDeltas) return undefined;
    this.#show("delta");
    return await fetchDelta({
      repo: this.#repo,
      tx,
      source: this.#source,
      to,
      from: await this.#deltaSources(trusted),
      minFree: this.#minFree,
      onTotal: (bytes) => {
        this.#bytesTotal = this.#bytes + bytes;
      },
      ...(signal && { signal }),
    });
  }

  async #deltaSources({ commit }: TrustedCommit): Promise<Checksum[]> {
    const wanted = [this.#ownCommit(), ...(this.#options.deltaFrom ?? []), commit.parent];
    return [...new Set(wanted.filter((from) => from !== undefined))].slice(0, 4);
  }

  /** Returns the commit that the ref to update points to. A damaged ref does not matter, because the pull sets it. */
  #ownCommit(): Checksum | undefined {
    const ref = this.#refspec();
    return ref === undefined ? undefined : intactRef(this.#repo.path, ref);
  }

  #refspec(): string | undefined {
    const { ref, remote } = this.#options;
    return ref === undefined || remote === undefined ? ref : `${remote}:${ref}`;
  }

  /**
   * Writes the commit, fetches its tree if `trusted` is given, then updates the ref. Returns the base commit of the delta that
   * was used, as {@link fetchDelta} does.
   */
  async #store(
    checksum: Checksum,
    bytes: Uint8Array,
    commitmeta: Uint8Array | undefined,
    trusted: TrustedCommit | undefined,
  ): Promise<Checksum | null | undefined> {
    let deltaFrom: Checksum | null | undefined;
    await using tx = await this.#repo.transaction();
    try {
      if (trusted !== undefined) await tx.setPartial(checksum, true);
      await tx.writeMetadata("commit", bytes, checksum);
      if (commitmeta !== undefined) await tx.writeMetadata("commitmeta", commitmeta, checksum);
      if (trusted !== undefined) {
        deltaFrom = await this.#applyDelta(tx, checksum, trusted);
        this.#show("objects");
        await this.#fetchTree(tx, trusted.commit, {
          counts: this.#counts,
          onObject: () => this.#show("objects"),
          cancel: (error) => this.#cancel.abort(error),
        });
        await tx.setPartial(checksum, false);
      }
      const refspec = this.#refspec();
      if (refspec !== undefined) tx.setRef(refspec, checksum);
      await tx.commit();
      return deltaFrom;
    } catch (error) {
      // Keep complete objects for the next attempt. This fails only if the disk is full; they are lost then.
      await tx.checkpoint().catch(() => {});
      throw error;
    }
  }

  /** Follows {@link GarbageHint.restore}. Its failure does not end the pull. */
  async #restore(checksum: Checksum): Promise<void> {
    const bytes = await readIntact(this.#repo, "commit", checksum);
    if (bytes === undefined) return;
    await using tx = await this.#repo.transaction();
    try {
      const counts = { known: 0, here: 0, metadataFetched: 0, filesFetched: 0 };
      await this.#fetchTree(tx, decodeCommit(bytes), { counts, onObject: () => {}, cancel: () => {} });
    } catch (error) {
      if (!UNAVAILABLE.some((type) => error instanceof type)) throw error;
    }
    await tx.commit();
  }

  async #fetchTree(
    tx: RepoTransaction,
    commit: Commit,
    observer: Pick<FetchTreeOptions, "counts" | "onObject" | "cancel">,
  ): Promise<void> {
    await fetchTree(commit, {
      repo: this.#repo,
      tx,
      remote: this.#remote,
      space: new SpaceBudget(this.#repo.path, this.#minFree),
      parallel: this.#options.parallel ?? PARALLEL_DEFAULT,
      fileBytesMax: this.#options.fileBytesMax ?? FILE_BYTES_MAX,
      ...observer,
    });
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes - this.#bytesShown >= PROGRESS_BYTES) this.#show(this.#phase);
  }

  #show(phase: PullProgress["phase"]): void {
    this.#phase = phase;
    this.#bytesShown = this.#bytes;
    this.#options.onProgress?.({
      phase,
      objects: this.#counts.here,
      objectsKnown: this.#counts.known,
      bytes: this.#bytes,
      ...(this.#bytesTotal !== undefined && { bytesTotal: Math.max(this.#bytesTotal, this.#bytes) }),
    });
  }

  #result(
    checksum: Checksum,
    { commit, signedBy }: TrustedCommit,
    wasComplete: boolean,
    deltaFrom: Checksum | null | undefined,
  ): PullResult {
    const ref = this.#refspec();
    const version = metadataString(commit.metadata, "version");
    return {
      commit: checksum,
      ...(ref !== undefined && { ref }),
      ...(version !== undefined && { version }),
      timestamp: commit.timestamp,
      ...(signedBy !== undefined && { signedBy }),
      wasComplete,
      metadataFetched: this.#counts.metadataFetched,
      filesFetched: this.#counts.filesFetched,
      bytesTransferred: this.#bytes,
      ...(deltaFrom !== undefined && { deltaFrom }),
    };
  }
}
