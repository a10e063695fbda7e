import type { Clock } from "@keelson/types";

/** The clock of a process that can be stopped, as by SIGSTOP. Time passes, but its timers fire only when it resumes. */
export class StallingClock implements Clock {
  readonly #clock: Clock;
  #resumesAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  stall(forMs: number): void {
    this.#resumesAtMs = Math.max(this.#resumesAtMs, this.monotonicMs() + forMs);
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  after(delayMs: number, fn: () => void): Disposable {
    const fire = () => {
      const leftMs = this.#resumesAtMs - this.monotonicMs();
      if (leftMs > 0) timer = this.#clock.after(leftMs, fire);
      else fn();
    };
    let timer = this.#clock.after(delayMs, fire);
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  every(periodMs: number, fn: () => void): Disposable {
    return this.#clock.every(periodMs, () => {
      if (this.monotonicMs() >= this.#resumesAtMs) fn();
    });
  }
}
