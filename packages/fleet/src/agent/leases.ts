import type { Session } from "@keelson/coordination";
import type { Clock } from "@keelson/types";
import type { FleetStore } from "../store.ts";

/** A machine is slow if it loses its lease twice within this time. */
const REPEAT_MS = 180_000;
/** The leases of a slow machine last this many times as long, but at most `EXTENDED_MAX_MS`. */
const [EXTENSION, EXTENDED_MAX_MS] = [5, 20_000];
/** Time for which a machine must keep an extended lease before it returns to the configured one. It doubles each time that turns out to be too early. */
const [CALM_MIN_MS, CALM_MAX_MS] = [600_000, 86_400_000];

/**
 * Opens the leases of one machine: for its registration, and for the elections in which it takes part.
 *
 * Each lost lease causes work: the machine registers again, its replicas are started elsewhere, and new leaders are elected. On overloaded machines
 * that work makes them lose the next lease, and the cluster never settles. A machine that loses its lease repeatedly therefore asks for longer ones.
 */
export class Leases {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #configuredMs: number;
  readonly #extended = new Set<Session>();
  #ttlMs: number;
  #lostMs = Number.NEGATIVE_INFINITY;
  #shortenedMs = Number.NEGATIVE_INFINITY;
  #calmMs = CALM_MIN_MS;

  constructor(clock: Pick<Clock, "monotonicMs">, ttlMs = 4_000) {
    this.#clock = clock;
    this.#configuredMs = ttlMs;
    this.#ttlMs = ttlMs;
  }

  /** The time to live of new leases. */
  get ttlMs(): number {
    return this.#ttlMs;
  }

  get isExtended(): boolean {
    return this.#ttlMs > this.#configuredMs;
  }

  /** The time without a loss after which extended leases should be shortened. */
  get calmMs(): number {
    return this.#calmMs;
  }

  async open(store: Pick<FleetStore, "openSession">): Promise<Session> {
    const { isExtended } = this;
    const session = await store.openSession(this.#ttlMs);
    if (isExtended) {
      this.#extended.add(session);
      session.lost.addEventListener("abort", () => this.#extended.delete(session), { once: true });
    }
    return session;
  }

  /** Notes that the cluster has lost the machine while its fleetd was running. */
  noteLoss(): void {
    const nowMs = this.#clock.monotonicMs();
    const isStillSlow = nowMs - this.#shortenedMs < this.#calmMs;
    if (!this.isExtended && (isStillSlow || nowMs - this.#lostMs < REPEAT_MS)) {
      this.#ttlMs = Math.max(this.#configuredMs, Math.min(EXTENSION * this.#configuredMs, EXTENDED_MAX_MS));
      this.#calmMs = isStillSlow ? Math.min(2 * this.#calmMs, CALM_MAX_MS) : CALM_MIN_MS;
    }
    this.#lostMs = nowMs;
  }

  /** Returns to the configured time to live. The caller must revoke the returned sessions, so that their owners open new ones. */
  shorten(): Session[] {
    const sessions = [...this.#extended];
    this.#extended.clear();
    this.#ttlMs = this.#configuredMs;
    this.#shortenedMs = this.#clock.monotonicMs();
    return sessions;
  }
}
