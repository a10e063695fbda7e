import { type Clock, formatErrorChain, type Logger, sleep } from "@keelson/types";
import type { MachineFinding } from "./core/conditions.ts";
import { Signal } from "./time.ts";

/** Something that announces changes, such as the registry. */
export interface EventSource {
  subscribe(fn: () => void): Disposable;
}

/** A recurring task of fleetd. */
export interface LoopOptions {
  /** Follows "the" in a message, as in "the update of the proxy hangs". */
  readonly name: string;
  /** Does the work once, and returns the longest time until the next round. */
  round(): number | Promise<number>;
  /** The sources of events that start a round before its time. */
  readonly wakeOn?: readonly (EventSource | undefined)[];
  /** Keeps each pause as the round has asked for it, instead of ending it early to wake up with other tasks. */
  readonly isExact?: boolean;
  /** The shortest pause between two rounds. Default 0. */
  readonly restMs?: number;
  /** The pause after a round that has failed. Default 1 s. */
  readonly retryMs?: number;
  /** The time after which a round counts as hanging. Default 5 minutes. */
  readonly hangMs?: number;
}

/** Events within this time are handled by one round. */
const DEBOUNCE_MS = 10;
/** While rounds keep failing and nothing happens, the pause between them doubles up to this limit. */
const RETRY_MS_MAX = 8_000;
/** The time for which a task must hang or fail before the cluster reports it. */
const REPORT_MS = 30_000;

/** Returns the finding about a task that hangs or fails. */
export function describeTrouble(name: string, trouble: string): MachineFinding {
  const message = `the ${name} ${trouble}; look for the cause with osctl logs`;
  return { type: "CheckFailing", detail: name, severity: "problem", message, afterMs: REPORT_MS };
}

/**
 * Runs the recurring tasks of one fleetd, and knows which of them hang.
 *
 * Waking an idle Node process costs more than most rounds do. A round that asks for a pause of N whole seconds is therefore followed by one at the next
 * multiple of N seconds, so that tasks wake up together. That is never later than the round has asked for.
 */
export class Loops {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The start times of the rounds that are under way. */
  readonly #running = new Map<LoopOptions, number>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Repeats a task until the signal aborts. Its rounds never overlap. An error is logged once, and the round is repeated. Never rejects. */
  async run(loop: LoopOptions, signal: AbortSignal): Promise<void> {
    const clock = this.#clock;
    const { name, restMs = 0, retryMs = 1_000 } = loop;
    const woken = new Signal();
    let hasEvent = false;
    const wake = () => {
      hasEvent = true;
      woken.raise();
    };
    using subscriptions = new DisposableStack();
    for (const source of loop.wakeOn ?? []) subscriptions.use(source?.subscribe(wake));
    let [logged, failures, startMs] = ["", 0, Number.NEGATIVE_INFINITY];
    while (!signal.aborted) {
      let [pauseMs, leastMs] = [0, restMs];
      hasEvent = false;
      woken.lower();
      this.#running.set(loop, clock.monotonicMs());
      try {
        pauseMs = await loop.round();
        [logged, failures] = ["", 0];
      } catch (error) {
        const reason = formatErrorChain(error);
        if (reason !== logged && !signal.aborted) this.#logger.warn(`${name} failed, retrying`, { error: reason });
        logged = reason;
        pauseMs = Math.min(retryMs * 2 ** failures++, RETRY_MS_MAX);
        leastMs = Math.max(restMs, retryMs);
      } finally {
        this.#running.delete(loop);
      }
      const endMs = clock.monotonicMs();
      // A timer may fire a moment early, which must not lead to a second round for the same time.
      const wantedMs = loop.isExact ? endMs + pauseMs : align(Math.max(endMs, startMs), pauseMs);
      const dueMs = Math.max(endMs + leastMs, wantedMs);
      using _timer = Number.isFinite(dueMs) ? clock.after(Math.ceil(dueMs - endMs), () => woken.raise()) : undefined;
      await woken.wait(signal);
      if (hasEvent) await sleep(clock, Math.max(DEBOUNCE_MS, endMs + leastMs - clock.monotonicMs()), signal);
      startMs = hasEvent ? endMs : dueMs;
    }
  }

  /** Returns a finding for each round that hangs. */
  listFindings(): MachineFinding[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#running].flatMap(([{ name, hangMs = 300_000 }, startMs]) =>
      nowMs - startMs >= hangMs ? describeTrouble(name, "hangs") : [],
    );
  }
}

/** Returns the time at which a pause ends. */
function align(nowMs: number, pauseMs: number): number {
  return pauseMs > 0 && pauseMs % 1_000 === 0 ? (Math.floor(nowMs / pauseMs) + 1) * pauseMs : nowMs + pauseMs;
}

/** Carries out the duties of a round in order. One that fails does not skip the others: the first error is thrown at the end. */
export async function runDuties<T>(duties: Iterable<T>, carryOut: (duty: T) => unknown): Promise<void> {
  const errors: unknown[] = [];
  for (const duty of duties) {
    try {
      await carryOut(duty);
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
