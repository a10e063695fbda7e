import { LeaseGoneError, StoreUnavailableError, type Write } from "@keelson/coordination";
import { Backoff, type Clock, type Logger, type Random, sleep, type UnitName } from "@keelson/types";
import { type Keys, PROXY_STATE } from "../registry/keys.ts";
import { formatState, type StateRecord } from "../registry/records.ts";
import type { FleetStore } from "../store.ts";
import { Signal, unlessAborted } from "../time.ts";
import type { Membership } from "./registration.ts";

/** Options of {@link StatePublisher}. */
export interface PublisherOptions {
  readonly store: FleetStore;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** See {@link Registration.renew}. */
  readonly renew: () => Promise<Membership | undefined>;
}

/** Maximum number of states in a transaction. */
const BATCH_MAX = 100;
/** Changes within this time are written together, and of each unit only the last one. */
const COLLECT_MS = 20;

/** A state to write. */
interface Change {
  readonly key: string;
  /** Undefined to delete the key. */
  readonly value: string | undefined;
}

/** Stands for a value that is not known: the key may be in the store or not. */
const UNKNOWN = "";

/**
 * Writes the states of this machine's units, attached to the machine's lease, when they change and at no other time.
 * A write without an answer may still be applied after later ones, which would restore an old state. Therefore all
 * writes are conditional on the machine's key, and after a write without an answer that key is written again first.
 */
export class StatePublisher {
  readonly #options: PublisherOptions;
  readonly #wanted = new Map<string, string>();
  /** Keys that may be in the store, with their last known value. */
  readonly #published = new Map<string, string>();
  readonly #changed = new Signal();
  #membership: Membership | undefined;
  /** Resolves after the next successful round of writes. */
  #flushed = Promise.withResolvers<void>();
  /** Whether a write may still be applied. */
  #isDoubtful = false;

  constructor(options: PublisherOptions) {
    this.#options = options;
  }

  /** Sets the state of a unit; undefined deletes it. */
  set(name: UnitName, machineId: string, state: StateRecord | undefined): void {
    this.setKey(this.#options.keys.state(name, machineId), state && formatState(state));
  }

  /** Sets any key that is to end with the machine's lease; undefined deletes it. */
  setKey(key: string, value: string | undefined): void {
    if (value === undefined) this.#wanted.delete(key);
    else this.#wanted.set(key, value);
    this.#changed.raise();
  }

  /** Notes a key that an earlier run of this machine left behind. */
  noteLeftover(key: string): void {
    if (!this.#published.has(key)) this.#published.set(key, UNKNOWN);
    this.#changed.raise();
  }

  /**
   * Sets the current membership. All states are written again under a new session, since those under the old one are
   * deleted with it.
   */
  setMembership(membership: Membership | undefined): void {
    this.#membership = membership;
    this.#isDoubtful = false;
    for (const key of this.#published.keys()) this.#published.set(key, UNKNOWN);
    this.#changed.raise();
  }

  /** Resolves when all states are in the store under the current session, or when the signal aborts. */
  async untilPublished(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && (this.#membership === undefined || this.#listChanges().length > 0))
      await unlessAborted(this.#flushed.promise, signal);
  }

  /** Writes all states once more under a session that outlives this process. Call it after {@link run} has returned. */
  async handOver(membership: Membership): Promise<void> {
    this.setMembership(membership);
    await this.#flush();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#options;
    const backoff = new Backoff({ clock, random, minMs: 100, maxMs: 2_000 });
    while (!signal.aborted) {
      await this.#changed.wait(signal);
      await sleep(clock, COLLECT_MS, signal);
      if (signal.aborted) return;
      try {
        await this.#flush();
        backoff.reset();
        this.#flushed.resolve();
        this.#flushed = Promise.withResolvers();
      } catch (error) {
        if (!(error instanceof StoreUnavailableError) && !(error instanceof LeaseGoneError)) throw error;
        logger.debug("unit states not published, retrying", { error });
        await backoff.wait(signal);
        this.#changed.raise();
      }
    }
  }

  async #flush(): Promise<void> {
    if (this.#isDoubtful && this.#membership !== undefined) await this.#renew(this.#membership);
    const membership = this.#membership;
    if (membership === undefined) return;
    const changes = this.#listChanges();
    // Others conclude from the state of the proxy that a unit without a state is gone, so it is written last.
    const rank = ({ key }: Change) => Number(key.startsWith(this.#options.keys.state(PROXY_STATE, "")));
    changes.sort((a, b) => rank(a) - rank(b));
    for (let i = 0; i < changes.length; i += BATCH_MAX) {
      const batch = changes.slice(i, i + BATCH_MAX);
      for (const { key } of batch) this.#published.set(key, UNKNOWN);
      await this.#write(batch, membership);
      if (this.#membership !== membership) return;
      for (const { key, value } of batch) {
        if (value === undefined) this.#published.delete(key);
        else this.#published.set(key, value);
      }
    }
  }

  #listChanges(): Change[] {
    const changes: Change[] = [];
    for (const [key, value] of this.#wanted) if (this.#published.get(key) !== value) changes.push({ key, value });
    for (const key of this.#published.keys()) if (!this.#wanted.has(key)) changes.push({ key, value: undefined });
    return changes;
  }

  async #write(batch: readonly Change[], { session: { lease }, condition }: Membership): Promise<void> {
    const writes = batch.map(
      ({ key, value }): Write => (value === undefined ? { type: "delete", key } : { type: "put", key, value, lease }),
    );
    this.#isDoubtful = true;
    const { isCommitted } = await this.#options.store.commit([condition], writes);
    if (!isCommitted) throw new LeaseGoneError("machine's key has changed");
    this.#isDoubtful = false;
  }

  async #renew(before: Membership): Promise<void> {
    const renewed = await this.#options.renew();
    if (this.#membership !== before) return;
    if (renewed === undefined) throw new LeaseGoneError("machine is not registered");
    this.#membership = renewed;
    this.#isDoubtful = false;
  }
}
