/**
 * The clock by which leases expire. It runs only while the leader can accept renewals, so it stops while the leader's process is paused, and while no
 * quorum answers the leader. It is never faster than the monotonic clock: a lease may expire late, but never early.
 */
export class LeaseClock {
  #elapsedMs = 0;
  /** Monotonic time of the last reading. */
  #readMs = 0;
  /** Monotonic time at which the clock stops. */
  #untilMs = Number.NEGATIVE_INFINITY;

  /** Returns the time of this clock at the monotonic time `nowMs`. */
  read(nowMs: number): number {
    this.#elapsedMs += Math.max(0, Math.min(nowMs, this.#untilMs) - this.#readMs);
    this.#readMs = nowMs;
    return this.#elapsedMs;
  }

  /** Lets the clock run from `nowMs` to `untilMs`. It does not make up for the time in which it was stopped. */
  runUntil(nowMs: number, untilMs: number): void {
    this.read(nowMs);
    this.#untilMs = untilMs;
  }
}
