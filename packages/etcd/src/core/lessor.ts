import { keyToBytes } from "@keelson/mvcc";
import type { LeaseId } from "@keelson/types";
import { DeadlineQueue } from "./deadline-queue.ts";

/** The replicated part of a lease. */
export interface LeaseRecord {
  readonly id: LeaseId;
  /** Granted time to live, seconds. */
  readonly ttlS: number;
  /** Time left at the last checkpoint, seconds; 0 means all of it. */
  readonly remainingS: number;
}

interface Lease {
  readonly id: LeaseId;
  readonly ttlS: number;
  remainingS: number;
  /** Attached keys, encoded by `bytesToKey`. */
  readonly keys: Set<string>;
  /** Time of expiry on the leader's `LeaseClock`; infinity on other members. */
  deadlineMs: number;
  /** Whether the lease's revocation is proposed and not applied yet. */
  revoking: boolean;
  /** Cost of the pending revocation: 1 plus the number of keys. */
  cost: number;
  nextCheckpointMs: number;
}

/**
 * Minimum TTL of leases with checkpoints of their remaining time in the log, seconds. The renewal of a shorter lease is late whenever the cluster is
 * overloaded, and would then cost two writes.
 */
const CHECKPOINT_MIN_TTL_S = 60;
/** Remaining share of the TTL at the first checkpoint: a client that renews after a third of the TTL never causes one. */
const FIRST_CHECKPOINT_SHARE = 0.6;
const NEXT_CHECKPOINT_SHARE = 0.2;

/**
 * Leases and their keys. These are replicated (`grant`, `revoke`, `checkpoint`, `attach`, `detach`). Only the leader knows when leases
 * expire, on its own `LeaseClock`, from `promote` to `demote`.
 *
 * Expiry is safe if the caller follows three rules:
 * 1. It promotes the lessor only after an entry of its own term is applied: no revocation by an earlier leader can follow then.
 * 2. It proposes a revocation only as the leader of the same term, never through another member.
 * 3. It confirms a renewal only while the lessor is primary.
 */
export class Lessor {
  readonly #leases = new Map<LeaseId, Lease>();
  readonly #expiry = new DeadlineQueue();
  readonly #checkpoints = new DeadlineQueue();
  #primary = false;
  #renewed = 0;
  #expired = 0;
  #revokingCost = 0;

  get size(): number {
    return this.#leases.size;
  }

  /** Whether this member decides which leases expire. */
  get primary(): boolean {
    return this.#primary;
  }

  /** Number of renewals on this member. */
  get renewed(): number {
    return this.#renewed;
  }

  /** Number of leases that this member has expired. */
  get expired(): number {
    return this.#expired;
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id);
  }

  get(id: LeaseId): LeaseRecord | undefined {
    return this.#leases.get(id);
  }

  ids(): LeaseId[] {
    return [...this.#leases.keys()];
  }

  /** Returns the keys attached to a lease, unordered. */
  keysOf(id: LeaseId): readonly Uint8Array[] {
    return Array.from(this.#leases.get(id)?.keys ?? [], keyToBytes);
  }

  /** Adds a lease. Returns false if the id exists. `nowMs` is used on the primary only. */
  grant(record: LeaseRecord, nowMs: number): boolean {
    if (this.#leases.has(record.id)) return false;
    const lease: Lease = {
      id: record.id,
      ttlS: record.ttlS,
      remainingS: record.remainingS,
      keys: new Set(),
      deadlineMs: Number.POSITIVE_INFINITY,
      revoking: false,
      cost: 0,
      nextCheckpointMs: Number.POSITIVE_INFINITY,
    };
    this.#leases.set(lease.id, lease);
    if (this.#primary) this.#schedule(lease, nowMs, 0);
    return true;
  }

  /** Removes a lease and returns its keys in byte order, or undefined if there is no such lease. */
  revoke(id: LeaseId): string[] | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    this.#leases.delete(id);
    this.#settle(lease);
    return [...lease.keys].sort();
  }

  /** Sets the remaining time in seconds; 0 clears it. Returns the record, or undefined if there is no such lease. */
  checkpoint(id: LeaseId, remainingS: number, nowMs: number): LeaseRecord | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    lease.remainingS = Math.min(remainingS, lease.ttlS);
    // A renewal has cleared the checkpoint: the next one is scheduled as for a new lease.
    if (this.#primary && remainingS === 0)
      this.#scheduleCheckpoint(lease, Math.max(nowMs, this.#firstCheckpointMs(lease)));
    return lease;
  }

  attach(name: string, id: LeaseId): void {
    this.#leases.get(id)?.keys.add(name);
  }

  detach(name: string, id: LeaseId): void {
    this.#leases.get(id)?.keys.delete(name);
  }

  /** Starts the clock of all leases, as the new leader. Each gets its remaining time plus `extendMs` for the duration of the election. */
  promote(nowMs: number, extendMs: number): void {
    this.#primary = true;
    this.#expiry.clear();
    this.#checkpoints.clear();
    for (const lease of this.#leases.values()) {
      this.#settle(lease);
      this.#schedule(lease, nowMs, extendMs);
    }
  }

  /** Stops the clock of all leases: this member no longer leads. */
  demote(): void {
    this.#primary = false;
    this.#expiry.clear();
    this.#checkpoints.clear();
    for (const lease of this.#leases.values()) {
      this.#settle(lease);
      lease.deadlineMs = Number.POSITIVE_INFINITY;
    }
  }

  /**
   * Renews a lease. Returns its TTL in seconds, and whether its checkpoint must be cleared through the log before the renewal is
   * confirmed to the client; or the reason why it cannot be renewed.
   */
  renew(id: LeaseId, nowMs: number): { ttlS: number; clearCheckpoint: boolean } | "not-primary" | "not-found" {
    if (!this.#primary) return "not-primary";
    const lease = this.#leases.get(id);
    // A lease whose revocation is in the log cannot be renewed, although it still exists.
    if (lease === undefined || lease.revoking) return "not-found";
    lease.deadlineMs = nowMs + lease.ttlS * 1000;
    this.#renewed++;
    return { ttlS: lease.ttlS, clearCheckpoint: lease.remainingS > 0 };
  }

  /** Returns the remaining seconds, never negative, or undefined if this member does not know them. */
  remainingS(id: LeaseId, nowMs: number): number | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined || !this.#primary) return undefined;
    return Math.max(0, Math.floor((lease.deadlineMs - nowMs) / 1000));
  }

  /**
   * Returns expired leases and marks them as being revoked; `retry` undoes that. The cost of a revocation is 1 plus the number of keys, and
   * the cost of all pending ones is at most `max`. A lease with more keys is revoked alone, after the others.
   */
  takeExpired(nowMs: number, max: number): LeaseId[] {
    const out: LeaseId[] = [];
    while (this.#primary && this.#revokingCost < max) {
      const item = this.#expiry.popDue(nowMs);
      if (item === undefined) break;
      const lease = this.#leases.get(item.id);
      if (lease === undefined || lease.revoking) continue;
      if (lease.deadlineMs > nowMs) {
        this.#expiry.push(lease.deadlineMs, lease.id); // renewed since
        continue;
      }
      const cost = 1 + lease.keys.size;
      if (this.#revokingCost > 0 && this.#revokingCost + cost > max) {
        this.#expiry.push(lease.deadlineMs, lease.id);
        break;
      }
      lease.revoking = true;
      lease.cost = cost;
      this.#revokingCost += cost;
      this.#expired++;
      out.push(lease.id);
    }
    return out;
  }

  /** Lets a lease expire again after a second, because its revocation could not be proposed or was lost. */
  retry(id: LeaseId, nowMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || !this.#primary) return;
    this.#settle(lease);
    this.#expired--;
    this.#expiry.push(Math.max(lease.deadlineMs, nowMs + 1000), id);
  }

  /** Returns up to `max` leases whose checkpoint is due. */
  takeCheckpoints(nowMs: number, max: number): LeaseRecord[] {
    const out: LeaseRecord[] = [];
    while (this.#primary && out.length < max) {
      const item = this.#checkpoints.popDue(nowMs);
      if (item === undefined) break;
      const lease = this.#leases.get(item.id);
      if (lease === undefined || lease.revoking || lease.nextCheckpointMs > nowMs) continue;
      const leftMs = lease.deadlineMs - nowMs;
      if (leftMs <= 0) continue;
      const firstMs = this.#firstCheckpointMs(lease);
      if (firstMs > nowMs) {
        this.#scheduleCheckpoint(lease, firstMs); // renewed since
        continue;
      }
      this.#scheduleCheckpoint(lease, nowMs + lease.ttlS * 1000 * NEXT_CHECKPOINT_SHARE);
      out.push({ id: lease.id, ttlS: lease.ttlS, remainingS: Math.ceil(leftMs / 1000) });
    }
    return out;
  }

  /** Releases the cost of a revocation that is applied or has failed. */
  #settle(lease: Lease): void {
    lease.revoking = false;
    this.#revokingCost -= lease.cost;
    lease.cost = 0;
  }

  #schedule(lease: Lease, nowMs: number, extendMs: number): void {
    const leftS = lease.remainingS > 0 ? lease.remainingS : lease.ttlS;
    lease.deadlineMs = nowMs + leftS * 1000 + extendMs;
    this.#expiry.push(lease.deadlineMs, lease.id);
    this.#scheduleCheckpoint(lease, Math.max(nowMs, this.#firstCheckpointMs(lease)));
  }

  #firstCheckpointMs(lease: Lease): number {
    return lease.deadlineMs - lease.ttlS * 1000 * FIRST_CHECKPOINT_SHARE;
  }

  #scheduleCheckpoint(lease: Lease, atMs: number): void {
    if (lease.ttlS < CHECKPOINT_MIN_TTL_S) return;
    lease.nextCheckpointMs = atMs;
    this.#checkpoints.push(atMs, lease.id);
  }
}

/** Returns the granted TTL in seconds: a lease must outlive an election (upstream: minLeaseTTL = ceil(1.5 elections)). */
export function effectiveTtlS(requestedS: number, electionTimeoutMs: number): number {
  return Math.max(requestedS, Math.ceil((electionTimeoutMs * 1.5) / 1000));
}
