import { assert, type Clock, type LeaseId, type Revision } from "@keelson/types";
import { LeaseGoneError, StoreCompactedError } from "../errors.ts";
import type { CommitResult, Condition, Entry, KeyRange, Snapshot, StoreEvent, WatchBatch, Write } from "../port.ts";

interface Lease {
  readonly id: LeaseId;
  readonly ttlS: number;
  readonly keys: Set<string>;
  expiry: Disposable;
}

/** The part of an etcd cluster that {@link CoordinationStore} needs, in memory: what clients, `MemoryStore`, connect to. */
export class MemoryEtcd {
  /** Number of revisions that were written, by transactions and by leases that ended. */
  writes = 0;
  /** Number of lease renewals. */
  keepAlives = 0;
  readonly clock: Clock;
  readonly #keys = new Map<string, Entry>();
  readonly #leases = new Map<LeaseId, Lease>();
  readonly #observers = new Set<() => void>();
  #history: WatchBatch[] = [];
  #revision: Revision = 1;
  #compacted: Revision = 0;
  #nextLease = 1n;
  #isUp = true;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get revision(): Revision {
    return this.#revision;
  }

  /** Whether the cluster has a quorum. */
  get isUp(): boolean {
    return this.#isUp;
  }

  /** Loses the quorum: clients get no answers, and no lease expires. */
  down(): void {
    this.#isUp = false;
    for (const lease of this.#leases.values()) lease.expiry[Symbol.dispose]();
  }

  /** Regains a quorum. As in etcd, the new leader restarts every lease with its full time to live. */
  up(): void {
    this.#isUp = true;
    for (const lease of this.#leases.values()) this.#arm(lease);
    this.#notify();
  }

  read(ranges: readonly KeyRange[]): Snapshot {
    const isIn = (key: string) =>
      ranges.some((range) => ("key" in range ? key === range.key : key.startsWith(range.prefix)));
    const entries = [...this.#keys.values()].filter(({ key }) => isIn(key));
    return { revision: this.#revision, entries: entries.sort((a, b) => (a.key < b.key ? -1 : 1)) };
  }

  /** @throws LeaseGoneError */
  commit(conditions: readonly Condition[], writes: readonly Write[]): CommitResult {
    if (!conditions.every((condition) => this.#holds(condition))) {
      return { isCommitted: false, revision: this.#revision };
    }
    for (const write of writes) {
      if (write.type === "put" && write.lease !== undefined && !this.#leases.has(write.lease)) {
        throw new LeaseGoneError("requested lease not found");
      }
    }
    this.#apply(writes);
    return { isCommitted: true, revision: this.#revision };
  }

  /** Grants a lease; unlike etcd's, its time to live may be a fraction of a second. */
  grant(ttlS: number): { id: LeaseId; ttlS: number } {
    const lease = { id: this.#nextLease++, ttlS, keys: new Set<string>(), expiry: { [Symbol.dispose]() {} } };
    this.#leases.set(lease.id, lease);
    this.#arm(lease);
    return { id: lease.id, ttlS };
  }

  /** Renews a lease and returns its time to live; 0 when it has ended. */
  keepAlive(id: LeaseId): number {
    this.keepAlives++;
    const lease = this.#leases.get(id);
    if (lease === undefined) return 0;
    this.#arm(lease);
    return lease.ttlS;
  }

  revoke(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    lease.expiry[Symbol.dispose]();
    this.#apply([...lease.keys].map((key) => ({ type: "delete", key })));
  }

  /** Discards the history up to a revision. */
  compact(revision: Revision = this.#revision): void {
    this.#compacted = revision;
    this.#history = this.#history.filter((batch) => batch.revision > revision);
    this.#notify();
  }

  /**
   * Returns the changes below a prefix after a revision, or undefined when the store has not changed since.
   *
   * @throws StoreCompactedError
   */
  since(prefix: string, after: Revision): WatchBatch | undefined {
    if (after < this.#compacted) throw new StoreCompactedError("required revision has been compacted");
    if (after >= this.#revision) return undefined;
    let first = this.#history.length;
    while ((this.#history[first - 1]?.revision ?? 0) > after) first--;
    const events = this.#history
      .slice(first)
      .flatMap((batch) => batch.events)
      .filter((event) => (event.type === "put" ? event.entry.key : event.key).startsWith(prefix));
    return { revision: this.#revision, events };
  }

  /** Calls `observe` after every change until disposed. */
  onChange(observe: () => void): Disposable {
    this.#observers.add(observe);
    return { [Symbol.dispose]: () => void this.#observers.delete(observe) };
  }

  #notify(): void {
    for (const observe of this.#observers) observe();
  }

  #arm(lease: Lease): void {
    lease.expiry[Symbol.dispose]();
    lease.expiry = this.clock.after(lease.ttlS * 1_000, () => this.revoke(lease.id));
  }

  #holds(condition: Condition): boolean {
    if ("prefix" in condition) {
      const { prefix, noneAfter } = condition;
      return [...this.#keys.values()].every((e) => e.createRevision <= noneAfter || !e.key.startsWith(prefix));
    }
    const entry = this.#keys.get(condition.key);
    if ("createRevision" in condition) return (entry?.createRevision ?? 0) === condition.createRevision;
    if ("modRevision" in condition) return (entry?.modRevision ?? 0) === condition.modRevision;
    return (entry?.lease ?? 0n) === condition.lease;
  }

  #apply(writes: readonly Write[]): void {
    const revision = this.#revision + 1;
    const events: StoreEvent[] = [];
    for (const write of writes) {
      if (write.type === "put") events.push(this.#put(write.key, write.value, revision, write.lease ?? 0n));
      else if (write.type === "delete") {
        if (this.#keys.has(write.key)) events.push(this.#delete(write.key, revision));
      } else {
        const hit = [...this.#keys.keys()].filter((key) => key.startsWith(write.prefix));
        for (const key of hit) events.push(this.#delete(key, revision));
      }
    }
    if (events.length === 0) return;
    this.#revision = revision;
    this.writes++;
    this.#history.push({ revision, events });
    this.#notify();
  }

  #put(key: string, value: string, revision: Revision, lease: LeaseId): StoreEvent {
    const old = this.#keys.get(key);
    if (old !== undefined) this.#leases.get(old.lease)?.keys.delete(key);
    this.#leases.get(lease)?.keys.add(key);
    const entry = { key, value, createRevision: old?.createRevision ?? revision, modRevision: revision, lease };
    this.#keys.set(key, entry);
    return { type: "put", entry };
  }

  #delete(key: string, revision: Revision): StoreEvent {
    const old = this.#keys.get(key);
    assert(old !== undefined, "only existing keys are deleted", { key });
    this.#leases.get(old.lease)?.keys.delete(key);
    this.#keys.delete(key);
    return { type: "delete", key, modRevision: revision };
  }
}
