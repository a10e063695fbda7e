import type { MemberId } from "@keelson/types";

/** Share of an election timeout from which the fsync of a leader counts as slow. */
const SLOW_SHARE = 0.2;
/** Factor by which another member's disk must be faster to become the leader. */
const FASTER = 4;
const WEIGHT = 0.2;
/** Resolution of the duration of an fsync. */
export const DISK_SAMPLE_MS = 25;

/**
 * Duration of an fsync as a moving average, which includes the running one if that takes longer. A single slow fsync must not count as a slow
 * disk: each transfer of the leadership interrupts the writes.
 *
 * The duration is a count of timer events during the fsync, and not the difference of two clock readings. A process that waits for the CPU misses these
 * events, so that wait is not blamed on the disk.
 */
export class DiskPace {
  #averageMs = 0;
  #runningMs = 0;

  /** Must be called every `DISK_SAMPLE_MS` during an fsync, by a timer that does not make up for missed events. */
  sample(): void {
    this.#runningMs += DISK_SAMPLE_MS;
  }

  /** Ends the running fsync, and returns its duration. */
  end(): number {
    const tookMs = this.#runningMs;
    this.#runningMs = 0;
    this.#averageMs += (tookMs - this.#averageMs) * WEIGHT;
    return tookMs;
  }

  get ms(): number {
    return this.#averageMs + Math.max(0, this.#runningMs - this.#averageMs) * WEIGHT;
  }
}

/** Returns the voter that should lead instead of a leader whose fsyncs take `ownMs`, if any. */
export function fasterLeader(
  ownMs: number,
  others: ReadonlyMap<MemberId, number>,
  electionMs: number,
): MemberId | undefined {
  if (ownMs < electionMs * SLOW_SHARE) return undefined;
  const [fastest] = [...others].toSorted(([, a], [, b]) => a - b);
  return fastest !== undefined && fastest[1] * FASTER <= ownMs ? fastest[0] : undefined;
}
