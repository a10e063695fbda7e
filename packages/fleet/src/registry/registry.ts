import {
  type CommitResult,
  type Condition,
  type Snapshot,
  StoreCompactedError,
  StoreUnavailableError,
  type Write,
} from "@keelson/coordination";
import { SystemRandom } from "@keelson/log/system";
import { Backoff, type Clock, formatErrorChain, type Logger, type Random, type Revision, sleep } from "@keelson/types";
import type { FleetStore } from "../store.ts";
import { Signal } from "../time.ts";
import { Keys } from "./keys.ts";
import { RegistryView, type Topic } from "./view.ts";

/** Options of {@link Registry}. */
export interface RegistryOptions {
  readonly store: FleetStore;
  readonly clock: Clock;
  /** Spreads retries of several machines. Default: the kernel's generator. */
  readonly random?: Random;
  readonly logger: Logger;
  readonly keyPrefix?: string;
}

/** The watch gets this time to deliver a write, in addition to `PATIENCE` times the duration of recent requests, but at most `WATCH_MS_MAX`. */
const [WATCH_MS_MIN, WATCH_MS_MAX, PATIENCE] = [1_000, 15_000, 4];

/**
 * A cached view of fleet's keys, read once and then updated by a single watch. Engine, agent and API of a machine
 * share one. The view always shows one whole revision of the store; {@link sync} makes it include everything written
 * so far.
 */
export class Registry {
  readonly keys: Keys;
  readonly view: RegistryView;
  readonly store: FleetStore;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #listeners = new Set<(topics: ReadonlySet<Topic>) => void>();
  readonly #waiters = new Set<() => void>();
  #revision: Revision = 0;
  #reading: Promise<unknown> | undefined;
  #nextRead: Promise<void> | undefined;
  /** The duration of the last read of all keys. */
  #readMs = 0;

  constructor(options: RegistryOptions) {
    this.store = options.store;
    this.keys = new Keys(options.keyPrefix);
    this.view = new RegistryView(this.keys);
    this.#clock = options.clock;
    this.#random = options.random ?? new SystemRandom();
    this.#logger = options.logger;
  }

  /** Revision of the view; 0 before the first read. */
  get revision(): Revision {
    return this.#revision;
  }

  /** Calls `fn` after each change until disposed. */
  subscribe(fn: (topics: ReadonlySet<Topic>) => void): Disposable {
    this.#listeners.add(fn);
    return { [Symbol.dispose]: () => void this.#listeners.delete(fn) };
  }

  /** Keeps the view up to date until the signal aborts, through failures of the store. */
  async run(signal: AbortSignal): Promise<void> {
    const backoff = new Backoff({ clock: this.#clock, random: this.#random, minMs: 100, maxMs: 2_000 });
    /** The reason that was logged last. A machine may wait for its cluster for days. */
    let logged = "";
    while (!signal.aborted) {
      try {
        await this.sync();
        backoff.reset();
        logged = "";
        for await (const batch of this.store.watch(this.keys.prefix, this.#revision, signal)) {
          // `sync` may have read a later revision than the watch has reached.
          if (batch.revision <= this.#revision) continue;
          const topics = new Set<Topic>();
          for (const event of batch.events) {
            const isPut = event.type === "put";
            const revision = isPut ? event.entry.modRevision : event.modRevision;
            if (revision <= this.#revision) continue;
            const topic = isPut ? this.view.apply(event.entry.key, event.entry) : this.view.apply(event.key, undefined);
            if (topic !== undefined) topics.add(topic);
          }
          this.#advance(batch.revision, topics);
        }
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof StoreCompactedError) && !(error instanceof StoreUnavailableError)) throw error;
        const reason = formatErrorChain(error);
        if (reason !== logged) this.#logger.warn("registry lost its watch, re-reading all keys", { error });
        logged = reason;
        await backoff.wait(signal);
      }
    }
  }

  /**
   * Reads all keys. Afterwards the view includes all writes that completed before the call. Calls during a read share the next one.
   *
   * @throws StoreUnavailableError also when the store has lost all units, which is no reason to stop them
   */
  sync(): Promise<void> {
    if (this.#reading === undefined) {
      const read = this.#read().finally(() => (this.#reading = undefined));
      this.#reading = read.catch(() => {});
      return read;
    }
    this.#nextRead ??= this.#reading.then(() => {
      this.#nextRead = undefined;
      return this.sync();
    });
    return this.#nextRead;
  }

  /** Commits a transaction. If it has written, the view includes it afterwards. @throws StoreUnavailableError, LeaseGoneError */
  async commit(conditions: readonly Condition[], writes: readonly Write[]): Promise<CommitResult> {
    const startMs = this.#clock.monotonicMs();
    const result = await this.store.commit(conditions, writes);
    if (result.isCommitted && writes.length > 0)
      await this.catchUp(result.revision, this.#clock.monotonicMs() - startMs);
    return result;
  }

  /**
   * Makes the view include a revision that a request of `requestMs` has returned. The watch normally delivers it. It does not if its member hangs, or if
   * the revision has changed none of fleet's keys, and only then does reading all keys help. On an overloaded machine that read would add to the load,
   * so the watch gets more time the slower the requests are.
   */
  async catchUp(revision: Revision, requestMs: number): Promise<void> {
    const patienceMs = Math.min(WATCH_MS_MIN + PATIENCE * (requestMs + this.#readMs), WATCH_MS_MAX);
    if (await this.waitFor(revision, patienceMs)) return;
    // After a stall of this process, timers fire before the input that has arrived meanwhile is read.
    if (!(await this.waitFor(revision, 0))) await this.sync();
  }

  async #read(): Promise<void> {
    const [known, startMs] = [this.#revision, this.#clock.monotonicMs()];
    const snapshot = await this.store.read([{ prefix: this.keys.prefix }]);
    this.#readMs = this.#clock.monotonicMs() - startMs;
    // Without a restore, a read includes every revision that was known before it.
    const isRestored = snapshot.revision < known && this.#revision >= known;
    if (!isRestored && snapshot.revision < this.#revision) return;
    const isEmpty = !snapshot.entries.some(({ key }) => key.startsWith(`${this.keys.prefix}job/`));
    if (isRestored && isEmpty && this.view.unitCount > 0)
      throw new StoreUnavailableError("etcd has lost all units; restore a backup, or restart fleetd to stop them");
    this.#take(snapshot);
  }

  /** Waits until the view includes a revision, and returns true; returns false after `timeoutMs`. */
  async waitFor(revision: Revision, timeoutMs = 5_000): Promise<boolean> {
    if (this.#revision >= revision) return true;
    const deadline = new AbortController();
    using _ = this.#clock.after(timeoutMs, () => deadline.abort());
    const wake = new Signal();
    const raise = () => wake.raise();
    this.#waiters.add(raise);
    try {
      while (this.#revision < revision && !deadline.signal.aborted) await wake.wait(deadline.signal);
    } finally {
      this.#waiters.delete(raise);
    }
    return this.#revision >= revision;
  }

  /** Resolves after the first read. */
  async loaded(signal: AbortSignal): Promise<void> {
    while (this.#revision === 0 && !signal.aborted) {
      await Promise.race([this.waitFor(1, 60_000), sleep(this.#clock, 60_000, signal)]);
    }
  }

  #take(snapshot: Snapshot): void {
    this.view.clear();
    for (const entry of snapshot.entries) this.view.apply(entry.key, entry);
    this.#advance(snapshot.revision, new Set(["schedule", "states"]));
  }

  #advance(revision: Revision, topics: ReadonlySet<Topic>): void {
    this.#revision = revision;
    for (const wake of this.#waiters) wake();
    for (const fn of this.#listeners) {
      try {
        fn(topics);
      } catch (error) {
        this.#logger.error("registry listener failed", { error: formatErrorChain(error) });
      }
    }
  }
}
