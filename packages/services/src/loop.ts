import { type ServicesContext, Signal } from "@keelson/fleet/internal";
import { Backoff, formatErrorChain, sleep } from "@keelson/types";

/** Changes within this time are handled by one round. */
const DEBOUNCE_MS = 10;
const RETRY_MS = 1_000;

/**
 * Runs a round after each change of the registry, until the signal aborts. A round returns the longest time until the next one. An error is
 * logged once, and the round is repeated.
 */
export async function reconcileLoop(
  { registry, clock, logger }: Pick<ServicesContext, "registry" | "clock" | "logger">,
  what: string,
  signal: AbortSignal,
  round: () => Promise<number>,
): Promise<void> {
  const changed = new Signal();
  using _ = registry.subscribe(() => changed.raise());
  let logged = "";
  while (!signal.aborted) {
    try {
      using _timer = clock.after(await round(), () => changed.raise());
      logged = "";
      await changed.wait(signal);
      await sleep(clock, DEBOUNCE_MS, signal);
    } catch (error) {
      const reason = formatErrorChain(error);
      if (reason !== logged && !signal.aborted) logger.warn(`${what} failed, retrying`, { error: reason });
      logged = reason;
      await sleep(clock, RETRY_MS, signal);
    }
  }
}

/** Repeats the start of a part until it succeeds. Rejects when fleetd stops. */
export async function retrying<T>(
  { clock, random, logger, signal }: ServicesContext,
  what: string,
  action: () => Promise<T>,
): Promise<T> {
  for (const backoff = new Backoff({ clock, random, minMs: 200, maxMs: 5_000 }); ; await backoff.wait(signal)) {
    signal.throwIfAborted();
    try {
      return await action();
    } catch (error) {
      logger.warn(`${what} cannot start, retrying`, { error: formatErrorChain(error) });
    }
  }
}
