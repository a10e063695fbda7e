import { HttpError } from "@keelson/host/http";
import { SystemClock, SystemRandom } from "@keelson/log";
import { Backoff, CoreError, formatErrorChain } from "@keelson/types";

const RETRY_MIN_MS = 200;
const RETRY_MAX_MS = 5_000;

/** A server has a fault that may pass, such as one that is starting. */
export class PassingFault extends CoreError<"ERR_IGNITION_PASSING_FAULT"> {
  readonly code = "ERR_IGNITION_PASSING_FAULT";
}

export interface RepeatOptions {
  readonly signal?: AbortSignal | undefined;
  readonly log: (message: string) => void;
}

/** Repeats a request while its server cannot be reached or has a fault: a machine may start before its network and its servers. */
export async function repeatRequest<T>(
  what: string,
  request: () => Promise<T>,
  { signal, log }: RepeatOptions,
): Promise<T> {
  const backoff = new Backoff({
    clock: new SystemClock(),
    random: new SystemRandom(),
    minMs: RETRY_MIN_MS,
    maxMs: RETRY_MAX_MS,
  });
  for (;;) {
    try {
      return await request();
    } catch (error) {
      signal?.throwIfAborted();
      const isUnreachable =
        error instanceof HttpError && (error.problem === "unreachable" || error.problem === "timeout");
      if (!isUnreachable && !(error instanceof PassingFault)) throw error;
      log(`retrying ${what}: ${formatErrorChain(error)}`);
      await backoff.wait(signal);
    }
  }
}
