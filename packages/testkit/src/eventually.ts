import { setTimeout as sleep } from "node:timers/promises";
import { TimeoutError } from "./errors.ts";
import { scaled } from "./host-speed.ts";

/** Options of {@link eventually}. */
export interface EventuallyOptions {
  /** The timeout on a fast host. A slower host gets more time. Default: 30 s. */
  readonly timeoutMs?: number;
  /** Pause after the first check; it doubles up to 250 ms. Default 5. */
  readonly pauseMs?: number;
  /** Name of the condition in the error message. */
  readonly what?: string;
}

const PAUSE_MAX_MS = 250;

/**
 * Waits until `check` returns a value other than `false`, `undefined` or `null`, and returns that value. Repeats a check that throws, such as a
 * failed `expect`; its last error is the cause of the {@link TimeoutError}.
 */
export async function eventually<T>(
  check: () => T | Promise<T>,
  options: EventuallyOptions = {},
): Promise<Exclude<T, false | undefined | null>> {
  const timeoutMs = scaled(options.timeoutMs ?? 30_000);
  const deadlineMs = performance.now() + timeoutMs;
  let pauseMs = options.pauseMs ?? 5;
  for (;;) {
    let failure: unknown;
    try {
      const value = await check();
      if (value !== false && value !== undefined && value !== null)
        return value as Exclude<T, false | undefined | null>;
    } catch (error) {
      failure = error;
    }
    if (performance.now() + pauseMs > deadlineMs) {
      const what = options.what ?? "the condition";
      throw new TimeoutError(`${what} did not come true within ${timeoutMs} ms`, { timeoutMs }, { cause: failure });
    }
    await sleep(pauseMs);
    pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
  }
}
