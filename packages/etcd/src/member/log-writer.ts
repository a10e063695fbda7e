import type { Entry, HardState } from "@keelson/raft";
import type { KvStore, WriteOp } from "@keelson/storage";
import type { Clock, Logger } from "@keelson/types";
import { DISK_SAMPLE_MS, DiskPace } from "../core/disk-pace.ts";
import type { LogPosition } from "../core/records.ts";
import type { TakenChanges } from "./applied-store.ts";
import type { LogStore } from "./log-store.ts";
import type { MemberEvents } from "./member-events.ts";

const SLOW_FSYNC_MS = 1_000;

interface Deps {
  readonly log: LogStore;
  readonly store: KvStore;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly events: MemberEvents;
  /** Ends the member: after a failed write the content of the disk is unknown. */
  readonly fail: (error: unknown) => void;
}

/**
 * Writes the Raft log and the applied state to the store. Batches take effect in the order of the calls, so that a batch that
 * is durable implies all earlier ones.
 */
export class LogWriter {
  readonly #deps: Deps;
  readonly #pace = new DiskPace();
  /** Hard state that is in no batch yet: a new commit index alone is not worth a write. */
  #hardState: HardState | undefined;
  #latest: Promise<void> = Promise.resolve();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Duration of an fsync at present, milliseconds. */
  get fsyncMs(): number {
    return this.#pace.ms;
  }

  /** Resolves when all batches submitted so far are in the store. Rejects if the latest one failed. */
  get written(): Promise<void> {
    return this.#latest;
  }

  /** Keeps a hard state for the next batch. */
  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  /** Appends entries to the log and resolves when they are durable, together with the hard state and `applied`. */
  append(entries: readonly Entry[], applied: TakenChanges | undefined): Promise<void> {
    return this.#submit(this.#deps.log.append(entries, this.#takeHardState()), applied, true);
  }

  /** Restarts the log after the position of a snapshot. `installation` makes the snapshot the state, in the same batch. */
  restart(at: LogPosition, entries: readonly Entry[], installation: readonly WriteOp[]): Promise<void> {
    const { log } = this.#deps;
    const ops = log.restart({ index: at.index, term: at.term });
    ops.push(...installation, ...log.append(entries, this.#takeHardState()));
    return this.#submit(ops, undefined, true);
  }

  /** Writes changes of the applied state, without an fsync. */
  store(applied: TakenChanges): Promise<void> {
    return this.#submit(this.#deps.log.append([], this.#takeHardState()), applied, false);
  }

  #takeHardState(): HardState | undefined {
    const hardState = this.#hardState;
    this.#hardState = undefined;
    return hardState;
  }

  #submit(ops: readonly WriteOp[], applied: TakenChanges | undefined, sync: boolean): Promise<void> {
    const written = this.#write(applied === undefined ? ops : [...ops, ...applied.ops], sync).then(() =>
      applied?.written(),
    );
    written.catch((error: unknown) => this.#deps.fail(error)); // even if no caller awaits it
    this.#latest = written;
    return written;
  }

  async #write(ops: readonly WriteOp[], sync: boolean): Promise<void> {
    const { store, clock, events } = this.#deps;
    const startMs = clock.monotonicMs();
    await (sync ? this.#writeDurably(ops) : store.write(ops, { sync }));
    const tookMs = clock.monotonicMs() - startMs;
    if (sync) events.onFsync?.(tookMs);
    events.onWrite?.(tookMs, ops);
  }

  /** The Raft loop waits for each of these writes, so only one runs at a time. */
  async #writeDurably(ops: readonly WriteOp[]): Promise<void> {
    const { store, clock, logger } = this.#deps;
    using _samples = clock.every(DISK_SAMPLE_MS, () => this.#pace.sample());
    await store.write(ops, { sync: true });
    const tookMs = this.#pace.end();
    if (tookMs > SLOW_FSYNC_MS) {
      logger.warn("slow fdatasync", { took: `${tookMs}ms`, "expected-duration": `${SLOW_FSYNC_MS}ms` });
    }
  }
}
