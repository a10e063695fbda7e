import { type Clock, TIMER_MS_MAX } from "@keelson/types";

/** The {@link Clock} of real machines. Timers do not keep the process alive on their own; see `holdProcess`. */
export class SystemClock implements Clock {
  monotonicMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  after(delayMs: number, fn: () => void): Disposable {
    if (delayMs > TIMER_MS_MAX) return this.#afterLong(delayMs, fn);
    if (delayMs <= 0) return afterInput(fn);
    const timer = setTimeout(fn, delayMs);
    timer.unref();
    // Node has a list of timers for each delay. If the last one is cancelled without `ref`, the list stays until it is due.
    return { [Symbol.dispose]: () => clearTimeout(timer.ref()) };
  }

  every(periodMs: number, fn: () => void): Disposable {
    if (periodMs > TIMER_MS_MAX) return this.#everyLong(periodMs, fn);
    const timer = setInterval(fn, periodMs);
    timer.unref();
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  #afterLong(delayMs: number, fn: () => void): Disposable {
    let timer = this.after(TIMER_MS_MAX, () => {
      timer = this.after(delayMs - TIMER_MS_MAX, fn);
    });
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  #everyLong(periodMs: number, fn: () => void): Disposable {
    const run = () => {
      timer = this.after(periodMs, run);
      fn();
    };
    let timer = this.after(periodMs, run);
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }
}

/**
 * Calls `fn` after the input that has arrived was processed. A timer would wait for a millisecond. With `unref`, an idle process would wait for its next
 * input or timer.
 */
function afterInput(fn: () => void): Disposable {
  const immediate = setImmediate(fn);
  return { [Symbol.dispose]: () => clearImmediate(immediate) };
}
