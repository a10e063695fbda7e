/** Resolves when the signal aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => onAbort(signal, () => resolve()));
}

/**
 * Settles as the promise does, or resolves with undefined as soon as the signal aborts. Leaves no listener on the
 * signal, which may live much longer.
 */
export async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  const ended = Promise.withResolvers<undefined>();
  const end = () => ended.resolve(undefined);
  onAbort(signal, end);
  try {
    return await Promise.race([promise, ended.promise]);
  } finally {
    signal.removeEventListener("abort", end);
  }
}

/** Calls `fn` when the signal aborts, or at once if it has aborted already. */
export function onAbort(signal: AbortSignal, fn: () => void): void {
  if (signal.aborted) fn();
  else signal.addEventListener("abort", fn, { once: true });
}

/** A flag to wait for. Several calls of `raise` before a `wait` count as one. */
export class Signal {
  #isRaised = false;
  #wake: (() => void) | undefined;

  raise(): void {
    this.#isRaised = true;
    this.#wake?.();
  }

  lower(): void {
    this.#isRaised = false;
  }

  /** Resolves when the flag is raised, and lowers it; or when the signal aborts. Only one caller may wait at a time. */
  async wait(signal: AbortSignal): Promise<void> {
    while (!this.#isRaised && !signal.aborted) {
      await new Promise<void>((resolve) => {
        const finish = () => {
          signal.removeEventListener("abort", finish);
          this.#wake = undefined;
          resolve();
        };
        this.#wake = finish;
        signal.addEventListener("abort", finish);
      });
    }
    this.#isRaised = false;
  }
}

/** An event without data, to which loops subscribe. */
export class Trigger {
  readonly #listeners = new Set<() => void>();

  /** Calls `fn` after each `raise` until disposed. */
  subscribe(fn: () => void): Disposable {
    this.#listeners.add(fn);
    return { [Symbol.dispose]: () => void this.#listeners.delete(fn) };
  }

  raise(): void {
    for (const fn of this.#listeners) fn();
  }
}
