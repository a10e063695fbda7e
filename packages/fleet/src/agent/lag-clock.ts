import type { Clock } from "@keelson/types";

/** A delay counts if it takes this share of the lease's time to live. One of two thirds would end the lease. */
const DELAY_SHARE = 1 / 12;
/** A process is slow if it is delayed this many times within `WINDOW_MS`. A single pause, as in the migration of a VM, says nothing about the next minutes. */
const [DELAYS_MIN, WINDOW_MS] = [3, 60_000];

/**
 * A clock that notices when its process is short of CPU time, because its timers fire late. That warns of a lost lease before it happens, and needs no
 * timer of its own.
 */
export class LagClock implements Clock {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #onSlow: () => void;
  /** The times at which the last delays ended. */
  #delays: number[] = [];

  constructor(clock: Clock, ttlMs: number, onSlow: () => void) {
    this.#clock = clock;
    this.#delayMs = DELAY_SHARE * ttlMs;
    this.#onSlow = onSlow;
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  after(delayMs: number, fn: () => void): Disposable {
    const dueMs = this.monotonicMs() + Math.max(0, delayMs);
    return this.#clock.after(delayMs, () => {
      this.#noteTimer(dueMs);
      fn();
    });
  }

  every(periodMs: number, fn: () => void): Disposable {
    return this.#clock.every(periodMs, fn);
  }

  #noteTimer(dueMs: number): void {
    const nowMs = this.monotonicMs();
    // All timers that were due during one delay fire at its end.
    if (nowMs - Math.max(dueMs, this.#delays.at(-1) ?? dueMs) < this.#delayMs) return;
    this.#delays = [...this.#delays, nowMs].filter((atMs) => nowMs - atMs < WINDOW_MS).slice(-DELAYS_MIN);
    if (this.#delays.length === DELAYS_MIN) this.#onSlow();
  }
}
