import type { Transaction } from "@keelson/coordination";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import { type Clock, type LeaseId, type Logger, type Random, silentLogger } from "@keelson/types";
import { LocksmithError } from "./core/errors.ts";
import { type GroupState, type Holder, staleHolders } from "./core/group.ts";
import { planReap, planRelease, planSetMax } from "./core/plan.ts";
import type { QuorumVerdict } from "./core/quorum.ts";
import type { HoldRecord } from "./core/record.ts";
import { checkHolderId, freeSlots, unlockSlot } from "./core/semaphore.ts";
import { GroupStore } from "./group-store.ts";
import type { Hold } from "./hold.ts";
import { Locker, type LockOptions, type QuorumSource, quorumVerdict } from "./locker.ts";
import type { LockStore } from "./store.ts";
import { Backoff } from "./wait.ts";

/** Options of {@link Semaphore}. */
export interface SemaphoreOptions {
  /** `new EtcdStore(client)`. */
  readonly store: LockStore;
  /** Group of machines that share a semaphore. Default "": upstream's default group. */
  readonly group?: string;
  /** Time after which the slot of a machine that is gone is reassigned. Default 15 minutes, enough for a reboot. */
  readonly holdTtlMs?: number;
  /** Time after which a waiter that is gone loses its place in the queue. Default 30 seconds. */
  readonly waiterTtlMs?: number;
  /** For tests. Default: the system's. */
  readonly clock?: Clock;
  /** For tests. Default: the system's. */
  readonly random?: Random;
  /** Receives reassigned slots, among others. Default: nothing is logged. */
  readonly logger?: Logger;
}

/** State of a semaphore. */
export interface SemaphoreStatus {
  /** Number of free slots; negative when the maximum was lowered below the number of holders. */
  readonly available: number;
  /** Number of machines that may reboot at the same time. */
  readonly max: number;
  /** Machines that hold a slot, also those that an operator locked. */
  readonly holders: readonly HolderStatus[];
  /** The queue; the first waiter gets the next free slot. */
  readonly waiters: readonly {
    readonly id: string;
    readonly machine: string | undefined;
    readonly sinceMs: number | undefined;
  }[];
}

/** A holder of a slot. */
export interface HolderStatus {
  /** Holder id, which `unlock` takes. */
  readonly id: string;
  /** `alive`: its lease is valid; `stale`: its lease has ended; `manual`: it has no lease. */
  readonly kind: Holder["kind"];
  /** Undefined for holders of upstream's locksmith, which stores nothing but the id. */
  readonly record: HoldRecord | undefined;
}

const ATTEMPTS_MAX = 20;

/**
 * The cluster-wide reboot semaphore: locksmith's JSON in etcd v3, extended by a fair queue and by holds that expire
 * with their machine. Every change is one conditional transaction. When its outcome is unknown, the semaphore reads
 * the state before it does anything else.
 */
export class Semaphore {
  readonly #store: GroupStore;

  constructor(options: SemaphoreOptions) {
    this.#store = new GroupStore({
      store: options.store,
      clock: options.clock ?? new SystemClock(),
      random: options.random ?? new SystemRandom(),
      logger: options.logger ?? silentLogger,
      group: options.group ?? "",
      holdTtlMs: options.holdTtlMs ?? 15 * 60_000,
      waiterTtlMs: options.waiterTtlMs ?? 30_000,
    });
  }

  /** Name of the group; empty for upstream's default group. */
  get group(): string {
    return this.#store.group.name;
  }

  /** Returns holders and waiters. @throws {StoreUnavailableError} */
  async status(signal?: AbortSignal): Promise<SemaphoreStatus> {
    const { semaphore, holders, waiters } = await this.#store.read(signal);
    return {
      available: freeSlots(semaphore),
      max: semaphore.max,
      holders: holders.map(({ id, kind, record }) => ({ id, kind, record })),
      waiters: waiters.map(({ id, record }) => ({ id, machine: record?.machine, sinceMs: record?.sinceMs })),
    };
  }

  /**
   * Takes a slot for `id`. A holder may lock again (FleetLock's RecursiveLock). When no slot is free it queues up
   * with `wait`, and throws upstream's `semaphore is at 0` without.
   *
   * @throws {LocksmithError} ERR_SEMAPHORE_FULL, ERR_QUORUM, ERR_INVALID_HOLDER, ERR_QUEUE_FULL, ERR_CONTENDED,
   * ERR_STORE_UNAVAILABLE; the signal's reason
   */
  async lock(id: string, options: LockOptions = {}): Promise<Hold> {
    checkHolderId(id);
    return await new Locker(this.#store, id, options).run();
  }

  /**
   * Finds the hold that this machine had before a restart, and renews it from now on. That works also after its lease
   * has expired, until the slot is reassigned. Returns undefined when there is no hold.
   *
   * @throws {StoreUnavailableError}
   */
  async resume(id: string, signal?: AbortSignal): Promise<Hold | undefined> {
    checkHolderId(id);
    const holder = (await this.#store.read(signal)).holders.find((h) => h.id === id);
    if (holder === undefined) return undefined;
    const { machine, version, reason, isDegraded } = holder.record ?? {};
    try {
      return await new Locker(this.#store, id, { machine, version, reason, isDegraded, signal }, true).run();
    } catch (error) {
      if (error instanceof LocksmithError && error.code === "ERR_HOLD_LOST") return undefined;
      throw error;
    }
  }

  /** Releases the slot of any holder. @throws {LocksmithError} ERR_HOLDER_MISSING, with upstream's text */
  async unlock(id: string, signal?: AbortSignal): Promise<void> {
    let lease = 0n;
    await this.#change((state, isRepeated) => {
      const holder = state.holders.find((h) => h.id === id);
      if (holder !== undefined) {
        lease = holder.lease;
        return planRelease(this.#store.group, state, id);
      }
      const refusal = unlockSlot(state.semaphore, id);
      if (!refusal.ok && !isRepeated) throw new LocksmithError(refusal.code, refusal.reason);
      return undefined;
    }, signal);
    await this.#revoke(lease, signal);
  }

  /**
   * Releases the slot of `id` if it was taken with a lease. A manual hold stays: an operator releases it. Returns whether there was one to
   * release. @throws {StoreUnavailableError}
   */
  async unlockLeased(id: string, signal?: AbortSignal): Promise<boolean> {
    let lease: LeaseId | undefined;
    await this.#change((state) => {
      const holder = state.holders.find((h) => h.id === id && h.kind !== "manual");
      if (holder === undefined) return undefined;
      lease = holder.lease;
      return planRelease(this.#store.group, state, id, lease);
    }, signal);
    await this.#revoke(lease, signal);
    return lease !== undefined;
  }

  /** Changes the number of slots at once; holders keep theirs. @throws {LocksmithError} ERR_INVALID_MAX */
  async setMax(max: number, signal?: AbortSignal): Promise<{ readonly oldMax: number; readonly max: number }> {
    let oldMax: number | undefined;
    await this.#change((state) => {
      oldMax ??= state.semaphore.max;
      const isDone = state.semaphore.max === max && state.semaphoreRevision !== 0;
      const plan = planSetMax(this.#store.group, state, max);
      return isDone ? undefined : plan;
    }, signal);
    return { oldMax: oldMax ?? max, max };
  }

  /**
   * Releases the slots of holders whose leases have ended, and denies the versions that they were rebooting into.
   * Waiting machines do the same by themselves.
   */
  async reap(by: string, signal?: AbortSignal): Promise<readonly HolderStatus[]> {
    const reaped = new Map<string, HolderStatus>();
    await this.#change((state) => {
      const holder = staleHolders(state)[0];
      if (holder === undefined) return undefined;
      reaped.set(holder.id, { id: holder.id, kind: holder.kind, record: holder.record });
      return planReap(this.#store.group, state, holder, { by, nowMs: this.#store.context.clock.wallMs() });
    }, signal);
    return [...reaped.values()];
  }

  /** Reports whether etcd keeps its quorum while the machine `id` reboots. @throws {StoreUnavailableError} */
  async checkQuorum(
    id: string,
    quorum: QuorumSource,
    options: { readonly mayLoseQuorum?: boolean; readonly signal?: AbortSignal | undefined } = {},
  ): Promise<QuorumVerdict> {
    const state = await this.#store.read(options.signal);
    return quorumVerdict(this.group, state, id, await quorum.look(options.signal), options.mayLoseQuorum);
  }

  /** @deprecated Use {@link Semaphore.checkQuorum}. */
  judge(...args: Parameters<Semaphore["checkQuorum"]>): Promise<QuorumVerdict> {
    return this.checkQuorum(...args);
  }

  /** Without its lease a holder notices at its next renewal at the latest that its slot was released. */
  async #revoke(lease: LeaseId = 0n, signal?: AbortSignal): Promise<void> {
    if (lease !== 0n) await this.#store.context.store.revoke(lease, signal).catch(() => {});
  }

  /** Commits the transactions that `plan` returns until it returns undefined, which means that the goal is reached. */
  async #change(
    plan: (state: GroupState, isRepeated: boolean) => Transaction | undefined,
    signal?: AbortSignal,
  ): Promise<void> {
    const { clock, random } = this.#store.context;
    const backoff = new Backoff({ clock, random, minMs: 20, maxMs: 2_000 });
    for (let attempt = 0, isRepeated = false; attempt < ATTEMPTS_MAX; attempt++) {
      signal?.throwIfAborted();
      const transaction = plan(await this.#store.read(signal), isRepeated);
      if (transaction === undefined) return;
      const outcome = await this.#store.commit(transaction, signal);
      isRepeated ||= outcome !== "conflict";
      if (outcome !== "done") await backoff.wait(signal);
    }
    throw contended();
  }
}

function contended(): LocksmithError {
  return new LocksmithError("ERR_CONTENDED", `concurrent changes made ${ATTEMPTS_MAX} attempts fail: try again`);
}
