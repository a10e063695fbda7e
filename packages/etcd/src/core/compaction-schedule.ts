/** Decides at regular intervals up to which revision to compact. */
export interface CompactionSchedule {
  /** Milliseconds between two calls of `next`. */
  readonly everyMs: number;
  /** Returns the revision to compact to now, if any. Must be called on every member, so that a new leader knows past revisions. */
  next(nowMs: number, revision: number): number | undefined;
  /** Records a finished compaction. */
  done(nowMs: number, revision: number): void;
}

const HOUR_MS = 3_600_000;
const SAMPLES_PER_INTERVAL = 10;
const REVISION_EVERY_MS = 300_000;

/**
 * Keeps the history of the last `periodMs`. Records the revision ten times in each period, or in each hour if the period is longer, and
 * compacts to the oldest recorded one once it is a period old (upstream: server/etcdserver/api/v3compactor/periodic.go).
 */
export class PeriodicSchedule implements CompactionSchedule {
  readonly everyMs: number;
  readonly #intervalMs: number;
  readonly #revisionsMax: number;
  readonly #revisions: number[] = [];
  #lastRevision = 0;
  #dueMs: number;

  constructor(periodMs: number, nowMs: number) {
    this.#intervalMs = Math.min(periodMs, HOUR_MS);
    this.everyMs = this.#intervalMs / SAMPLES_PER_INTERVAL;
    this.#revisionsMax = Math.floor(periodMs / this.everyMs) + 1;
    this.#dueMs = nowMs + periodMs;
  }

  next(nowMs: number, revision: number): number | undefined {
    this.#revisions.push(revision);
    if (this.#revisions.length > this.#revisionsMax) this.#revisions.shift();
    const oldest = this.#revisions[0] as number;
    return nowMs < this.#dueMs || oldest === this.#lastRevision ? undefined : oldest;
  }

  done(nowMs: number, revision: number): void {
    this.#dueMs = nowMs + this.#intervalMs;
    this.#lastRevision = revision;
  }
}

/** Keeps the last `kept` revisions, and checks them every 5 minutes (upstream: v3compactor/revision.go). */
export class RevisionSchedule implements CompactionSchedule {
  readonly everyMs = REVISION_EVERY_MS;
  readonly #kept: number;
  #lastRevision = 0;

  constructor(kept: number) {
    this.#kept = kept;
  }

  next(_nowMs: number, revision: number): number | undefined {
    const target = revision - this.#kept;
    return target <= 0 || target === this.#lastRevision ? undefined : target;
  }

  done(_nowMs: number, revision: number): void {
    this.#lastRevision = revision;
  }
}

/** The size of a member's database, as {@link AdaptiveSchedule} needs it. */
export interface SpaceUsage {
  readonly usedBytes: number;
  /** Whether writes are refused for lack of space, or soon will be. */
  readonly isShort: boolean;
}

/** How long history is kept while space is short. Watchers and paged reads that are under way need a few seconds. */
const SHORT_RETENTION_MS = 5_000;

/**
 * Keeps one to two hours of history, but no more than about `historyBytes`, and only seconds while space is short.
 *
 * The history is divided into generations. When the current generation is an hour old, or has half of the bytes, the previous one is compacted.
 */
export class AdaptiveSchedule implements CompactionSchedule {
  readonly everyMs = 1_000;
  readonly #historyBytes: number;
  readonly #measure: () => SpaceUsage;
  #generation: { readonly startMs: number; readonly revision: number; addedBytes: number } | undefined;
  #usedBytes = 0;
  #lastRevision = 0;

  constructor(historyBytes: number, measure: () => SpaceUsage) {
    this.#historyBytes = historyBytes;
    this.#measure = measure;
  }

  next(nowMs: number, revision: number): number | undefined {
    const { usedBytes, isShort } = this.#measure();
    // After a start, the whole database counts as added, since it may consist of history.
    const generation = (this.#generation ??= { startMs: nowMs, revision, addedBytes: 0 });
    generation.addedBytes += Math.max(0, usedBytes - this.#usedBytes);
    this.#usedBytes = usedBytes;
    const isUrgent = isShort || generation.addedBytes >= this.#historyBytes / 2;
    if (nowMs - generation.startMs < (isUrgent ? SHORT_RETENTION_MS : HOUR_MS)) return undefined;
    this.#generation = { startMs: nowMs, revision, addedBytes: 0 };
    return generation.revision === this.#lastRevision ? undefined : generation.revision;
  }

  done(_nowMs: number, revision: number): void {
    this.#lastRevision = revision;
  }
}
