import { type Session, StoreUnavailableError } from "@keelson/coordination";
import { type Clock, sleep } from "@keelson/types";
import type { FleetStore } from "../store.ts";
import { onAbort, Signal, unlessAborted } from "../time.ts";

export const DEFAULT_TTL_MS = 4_000;
/** A machine is slow if it loses its lease twice within this time. */
const REPEAT_MS = 180_000;
/** The leases of a slow machine last this many times as long, but at most `EXTENDED_MAX_MS`. */
const [EXTENSION, EXTENDED_MAX_MS] = [5, 20_000];
/** Time for which a machine must keep an extended lease before it returns to the configured one. It doubles each time that turns out to be too early. */
const [CALM_MIN_MS, CALM_MAX_MS] = [600_000, 86_400_000];
/** The pause between two attempts to resign, and the time for which a fleetd that stops waits for them. */
const [RESIGN_RETRY_MS, RESIGN_WAIT_MS] = [500, 2_000];

interface Grant {
  readonly ttlMs: number;
  readonly session: Promise<Session>;
  /** Set when the lease could not be granted, or has been lost. */
  hasEnded?: boolean;
}

/**
 * The lease of one machine. Its registration, its states and its places in elections all use the same one, so that a single renewal keeps them.
 *
 * Each lost lease causes work: the machine registers again, its replicas are started elsewhere, and new leaders are elected. On overloaded machines
 * that work makes them lose the next lease, and the cluster never settles. A machine that is slow therefore replaces its lease with a longer one.
 */
export class Leases {
  readonly #clock: Clock;
  readonly #configuredMs: number;
  readonly #changed = new Signal();
  /** Leases that have been replaced. They are renewed until the machine's keys have moved to the current one. */
  readonly #replaced: Grant[] = [];
  #current: Grant | undefined;
  #ttlMs: number;
  #lostMs = Number.NEGATIVE_INFINITY;
  #slowMs = Number.NEGATIVE_INFINITY;
  #shortenedMs = Number.NEGATIVE_INFINITY;
  #calmMs = CALM_MIN_MS;

  constructor(clock: Clock, ttlMs = DEFAULT_TTL_MS) {
    this.#clock = clock;
    this.#configuredMs = ttlMs;
    this.#ttlMs = ttlMs;
  }

  /** The time to live that the lease should have. */
  get ttlMs(): number {
    return this.#ttlMs;
  }

  get isExtended(): boolean {
    return this.#ttlMs > this.#configuredMs;
  }

  /** Returns the machine's lease. It grants a new one if the last one has ended or has another time to live. The caller must not close it. */
  async open(store: Pick<FleetStore, "openSession">): Promise<Session> {
    const last = this.#current;
    if (last !== undefined && last.hasEnded !== true) {
      if (last.ttlMs === this.#ttlMs) return await last.session;
      this.#replaced.push(last);
    }
    const grant: Grant = { ttlMs: this.#ttlMs, session: store.openSession(this.#ttlMs) };
    this.#current = grant;
    const end = () => (grant.hasEnded = true);
    grant.session.then(({ lost }) => onAbort(lost, end), end);
    return await grant.session;
  }

  /** Notes that the cluster has lost the machine while its fleetd was running. */
  noteLoss(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.isExtended || this.#isStillSlow() || nowMs - this.#lostMs < REPEAT_MS) this.noteSlowness();
    this.#lostMs = nowMs;
  }

  /** Notes that the machine is too slow for the configured time to live. */
  noteSlowness(): void {
    this.#slowMs = this.#clock.monotonicMs();
    if (this.isExtended) return;
    this.#ttlMs = Math.max(this.#configuredMs, Math.min(EXTENSION * this.#configuredMs, EXTENDED_MAX_MS));
    this.#calmMs = this.#isStillSlow() ? Math.min(2 * this.#calmMs, CALM_MAX_MS) : CALM_MIN_MS;
    this.#changed.raise();
  }

  /** Resolves when a lease of `ttlMs` should be replaced, because the machine has become slow or calm, or when the signal aborts. */
  async untilOutdated(ttlMs: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && ttlMs === this.#ttlMs) {
      const leftMs = this.#slowMs + this.#calmMs - this.#clock.monotonicMs();
      if (!this.isExtended) await this.#changed.wait(signal);
      else if (leftMs > 0) await sleep(this.#clock, leftMs, signal);
      else [this.#ttlMs, this.#shortenedMs] = [this.#configuredMs, this.#clock.monotonicMs()];
    }
  }

  get hasReplaced(): boolean {
    return this.#replaced.length > 0;
  }

  /** Revokes the leases that have been replaced. That also ends the leaderships which were won with them. */
  revokeReplaced(): void {
    for (const grant of this.#replaced.splice(0)) void close(grant, true);
  }

  /**
   * Gives up the place of a lease in an election. It keeps trying for as long as the lease lasts, since a place that nobody uses would block the
   * election. Once `stop` has aborted, the caller waits for that only briefly.
   */
  async resign(store: FleetStore, election: string, session: Session, stop: AbortSignal): Promise<void> {
    const resigning = this.#deletePlace(store, election, session);
    await unlessAborted(resigning, stop);
    if (!stop.aborted) return;
    const late = new AbortController();
    using _ = this.#clock.after(RESIGN_WAIT_MS, () => late.abort());
    await unlessAborted(resigning, late.signal);
  }

  /** Ends all leases of the machine. See {@link Session.close}. */
  async close({ revoke }: { readonly revoke: boolean }): Promise<void> {
    const grants = [...this.#replaced.splice(0), ...(this.#current === undefined ? [] : [this.#current])];
    this.#current = undefined;
    await Promise.all(grants.map((grant) => close(grant, revoke)));
  }

  /** Reports whether the lease has been shortened only recently. */
  #isStillSlow(): boolean {
    return this.#clock.monotonicMs() - this.#shortenedMs < this.#calmMs;
  }

  async #deletePlace(store: FleetStore, election: string, { lease, lost }: Session): Promise<void> {
    for (; !lost.aborted; await sleep(this.#clock, RESIGN_RETRY_MS, lost)) {
      try {
        const { entries } = await store.read([{ prefix: `${election}/` }]);
        for (const { key, createRevision } of entries.filter((entry) => entry.lease === lease))
          await store.commit([{ key, createRevision }], [{ type: "delete", key }]);
        return;
      } catch (error) {
        if (!(error instanceof StoreUnavailableError)) throw error;
      }
    }
  }
}

/** Never rejects. A grant that has failed was reported to the caller of `open`. */
async function close({ session }: Grant, revoke: boolean): Promise<void> {
  await (await session.catch(() => undefined))?.close({ revoke });
}
