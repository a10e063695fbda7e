import { formatErrorChain, sleep } from "@keelson/types";
import { UpdatePortError } from "../errors.ts";
import type { RebootLock } from "../ports.ts";
import { Drain, type DrainOptions, POLL_MS, type Report } from "./drain.ts";

/** Time between two looks at a budget that allows no drain. */
const BLOCKED_RETRY_MS = 30_000;
/** Time after a drain that was undone, in which other machines can have the lock and this one is left alone. */
const UNDONE_RETRY_MS = 300_000;
/** Time for which `release` waits, below the time that systemd gives the agent to stop. */
const RELEASE_MS = 10_000;

/** The end of a drain, which goes on in the background until the lock is released. */
interface Ending {
  readonly stop: AbortController;
  readonly done: Promise<void>;
}

/**
 * A reboot lock that is granted when the machine is drained, and released when its work runs again. The drain begins only with the lock, or all
 * machines would cordon themselves for the same release.
 */
export class DrainingLock implements RebootLock, Disposable {
  readonly #lock: RebootLock;
  readonly #options: DrainOptions;
  readonly #drain: Drain;
  #ending: Ending | undefined;
  /** What the end of the drain waits for. */
  #note = "";
  /** Whether this process has asked for the lock, so that no reboot has followed the open drain. */
  #hasAsked = false;

  constructor(lock: RebootLock, options: DrainOptions) {
    this.#lock = lock;
    this.#options = options;
    this.#drain = new Drain(options);
  }

  async acquire(options: Parameters<RebootLock["acquire"]>[0]): Promise<void> {
    const { clock, logger } = this.#options;
    const { signal, onWait, ignoreWindow: isForced } = options;
    const report: Report = (note) => onWait({ what: "lock", note });
    const explain = (error: unknown) => {
      signal.throwIfAborted();
      return formatErrorChain(error);
    };
    this.#hasAsked = true;
    await this.#stopEnding();
    if (!isForced && (await this.#drain.isOpen())) await this.#undo(report, signal);
    for (;;) {
      let problem = await this.#drain.blocker({ signal, isForced }).catch(explain);
      if (problem === undefined) {
        await this.#lock.acquire(options);
        problem = await this.#drain.run(report, { signal, isForced }).catch(explain);
        if (problem === undefined) return;
      }
      const wasBegun = await this.#drain.isOpen();
      if (wasBegun) logger.warn("drain is undone", { reason: problem });
      // Also when a budget blocks from the start: the agent before this one may have held the lock.
      await this.#undo(report, signal);
      report(`the machine cannot be drained: ${problem}`);
      await sleep(clock, wasBegun ? UNDONE_RETRY_MS : BLOCKED_RETRY_MS, signal);
      signal.throwIfAborted();
    }
  }

  /** Rejects with what it waits for if that takes long. The lock is then released in the background. */
  async release(): Promise<void> {
    if (this.#ending === undefined && !(await this.#drain.isOpen())) return await this.#lock.release();
    if (!(await this.#endWithin(RELEASE_MS))) throw new UpdatePortError(this.#note);
  }

  resume(signal: AbortSignal): Promise<boolean> {
    return this.#lock.resume(signal);
  }

  confirm(signal: AbortSignal): Promise<void> {
    return this.#lock.confirm(signal);
  }

  onLost(listener: (reason: string) => void): void {
    this.#lock.onLost(listener);
  }

  /** Does not wait for a call that is under way: the next agent repeats it. */
  [Symbol.dispose](): void {
    this.#ending?.stop.abort();
  }

  async #undo(report: Report, signal: AbortSignal): Promise<void> {
    while (!(await this.#endWithin(POLL_MS))) {
      signal.throwIfAborted();
      report(`the drain is being undone: ${this.#note}`);
    }
  }

  /** Begins the end of the drain unless it is under way, and returns whether it is complete in time. */
  async #endWithin(ms: number): Promise<boolean> {
    if (this.#ending === undefined) {
      const stop = new AbortController();
      this.#ending = { stop, done: this.#end(stop.signal).finally(() => (this.#ending = undefined)) };
    }
    const late = Promise.withResolvers<boolean>();
    using _ = this.#options.clock.after(ms, () => late.resolve(false));
    return await Promise.race([this.#ending.done.then(() => true), late.promise]);
  }

  /** Retries until the cordons are gone and the lock is released. Never rejects. */
  async #end(signal: AbortSignal): Promise<void> {
    this.#note = "the drain has not ended yet";
    while (!signal.aborted) {
      try {
        if (this.#hasAsked) return await this.#undoOnce(signal);
        await this.#drain.finish((note) => (this.#note = note), signal);
        return await this.#lock.release();
      } catch (error) {
        this.#note = formatErrorChain(error);
        await sleep(this.#options.clock, POLL_MS, signal);
      }
    }
  }

  async #undoOnce(signal: AbortSignal): Promise<void> {
    try {
      await this.#drain.undo(signal);
    } finally {
      // A machine that has not rebooted is as healthy as before, so a cordon that stays is no reason to hold up the others.
      await this.#lock.release();
    }
  }

  async #stopEnding(): Promise<void> {
    this.#ending?.stop.abort();
    await this.#ending?.done;
  }
}
