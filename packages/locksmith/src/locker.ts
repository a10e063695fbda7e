import type { Transaction } from "@keelson/coordination";
import { LeaseGoneError, StoreUnavailableError } from "@keelson/coordination";
import { LocksmithError } from "./core/errors.ts";
import { decideTake, type GroupState, type Holder, staleHolders } from "./core/group.ts";
import { keyOf } from "./core/keys.ts";
import { othersLeaving, planAdopt, planEnqueue, planNote, planReap, planTake, planWithdraw } from "./core/plan.ts";
import { type MemberHealth, mayGoDown, type QuorumVerdict } from "./core/quorum.ts";
import type { HoldRecord } from "./core/record.ts";
import type { GroupStore } from "./group-store.ts";
import { Hold } from "./hold.ts";
import { KeptLease } from "./kept-lease.ts";
import { Backoff } from "./wait.ts";

/** Reports the health of the etcd members. */
export interface QuorumSource {
  /** Queries all members. @throws when the member list cannot be read */
  look(signal?: AbortSignal): Promise<{ readonly members: readonly MemberHealth[]; readonly self: string | undefined }>;
}

/** Options of `Semaphore.lock`. */
export interface LockOptions {
  /** Name of the machine, shown to operators. */
  readonly machine?: string | undefined;
  /** Version that the machine reboots into. It is denied to all machines if this one does not come back. */
  readonly version?: string | undefined;
  /** Why the slot is taken, shown to operators. */
  readonly reason?: string | undefined;
  /** Whether units of the machine have failed already. It is then not expected to be healthier after the reboot. */
  readonly isDegraded?: boolean | undefined;
  /** Waits in the queue for a slot, also while etcd does not answer. Default false: throws when no slot is free. */
  readonly wait?: boolean;
  /**
   * `leased`, the default: the hold expires with its lease. `manual`: it lasts until somebody unlocks it, as
   * upstream's.
   */
  readonly kind?: "leased" | "manual";
  /** Refuses the lock, or waits, while etcd would lose its quorum without this machine. */
  readonly quorum?: QuorumSource | undefined;
  /** See {@link mayGoDown}. */
  readonly mayLoseQuorum?: boolean | undefined;
  /** Aborts the wait; `lock` then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the reason to wait changes. `error` is set while etcd does not answer. */
  readonly onWait?: ((reason: string, error?: unknown) => void) | undefined;
}

const WAITERS_MAX = 10_000;
/** Maximum time between two looks at the queue: a watch does not report everything that ends a wait. */
const LOOK_AGAIN_MS = 60_000;
const CONFLICTS_MAX = 50;

/** Takes a slot for one machine, from the first read to the hold. `core/plan.ts` begins with an example of two machines. */
export class Locker {
  readonly #store: GroupStore;
  readonly #options: LockOptions;
  readonly #isResuming: boolean;
  readonly #record: HoldRecord;
  readonly #backoff: Backoff;
  readonly #quorumBackoff: Backoff;
  readonly #conflictBackoff: Backoff;
  /** Lease of this machine's place in the queue. */
  #place: KeptLease | undefined;
  /**
   * Lease for the hold. It is granted before the first attempt and revoked when the machine gives up, so that a late
   * transaction cannot take a slot.
   */
  #lease: KeptLease | undefined;
  #lastWait: string | undefined;
  #conflicts = 0;

  /** @param isResuming Only finds an existing hold, and throws ERR_HOLD_LOST when there is none. */
  constructor(store: GroupStore, id: string, options: LockOptions, isResuming = false) {
    const { clock, random } = store.context;
    const { machine, version, reason, isDegraded } = options;
    this.#store = store;
    this.#options = options;
    this.#isResuming = isResuming;
    this.#record = {
      id,
      sinceMs: clock.wallMs(),
      ...(machine === undefined ? {} : { machine }),
      ...(version === undefined ? {} : { version }),
      ...(reason === undefined ? {} : { reason }),
      ...(isDegraded === true ? { isDegraded } : {}),
    };
    this.#backoff = new Backoff({ clock, random, minMs: 500, maxMs: 30_000 });
    this.#conflictBackoff = new Backoff({ clock, random, minMs: 5, maxMs: 1_000 });
    this.#quorumBackoff = new Backoff({ clock, random, minMs: 2_000, maxMs: 30_000 });
  }

  /** @throws {LocksmithError} ERR_SEMAPHORE_FULL, ERR_QUORUM, … without `wait` */
  async run(): Promise<Hold> {
    try {
      for (;;) {
        this.#options.signal?.throwIfAborted();
        const hold = await this.#attempt();
        if (hold !== undefined) {
          this.#lease = undefined; // the hold owns it now
          return hold;
        }
      }
    } finally {
      await this.#cleanUp();
    }
  }

  async #attempt(): Promise<Hold | undefined> {
    const { signal } = this.#options;
    try {
      const state = await this.#store.read(signal);
      const hold = await this.#step(state);
      this.#backoff.reset();
      return hold;
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof LeaseGoneError) {
        this.#forgetLeases();
        this.#conflict();
        return undefined;
      }
      const isTrouble = error instanceof StoreUnavailableError;
      if (!isTrouble || (this.#options.wait !== true && !error.isOutcomeUnknown)) throw error;
      this.#conflict();
      this.#report("etcd does not answer", error);
      await this.#backoff.wait(signal);
      return undefined;
    }
  }

  async #step(state: GroupState): Promise<Hold | undefined> {
    const { id } = this.#record;
    const stale = staleHolders(state).find((holder) => holder.id !== id);
    if (stale !== undefined) return await this.#reap(state, stale);
    const decision = decideTake(state, id);
    if (decision.action === "held") return await this.#holdAgain(state, decision.holder);
    if (this.#isResuming) throw new LocksmithError("ERR_HOLD_LOST", "the slot has been reassigned", { id });
    if (decision.action === "take") return await this.#take(state);
    if (this.#options.wait !== true) throw new LocksmithError("ERR_SEMAPHORE_FULL", decision.reason);
    await this.#wait(state, decision.reason);
    return undefined;
  }

  async #reap(state: GroupState, stale: Holder): Promise<undefined> {
    const { clock, logger } = this.#store.context;
    const at = { by: this.#record.machine ?? this.#record.id, nowMs: clock.wallMs() };
    const outcome = await this.#commit(planReap(this.#store.group, state, stale, at));
    if (outcome === "done") logger.warn("reassigned reboot slot of an expired holder", { holder: stale.id });
    return undefined; // read the new state in any case
  }

  /** Returns the hold of a machine that is a holder already: it locks again, or has been restarted. */
  async #holdAgain(state: GroupState, holder: Holder): Promise<Hold | undefined> {
    const { group } = this.#store;
    if (this.#options.kind === "manual") return new Hold(this.#store, holder.record ?? this.#record, undefined);
    const member = (await this.#options.quorum?.look(this.#options.signal))?.self;
    const record = this.#recordAgain(holder.record);
    if (holder.kind !== "alive") {
      const lease = await this.#holdLease();
      const outcome = await this.#commit(planAdopt(group, state, { record, lease: lease.id, member }));
      return outcome === "done" ? new Hold(this.#store, record, lease) : undefined;
    }
    const isOurs = holder.lease === this.#lease?.id;
    const lease = isOurs ? this.#lease : await KeptLease.adopt(holder.lease, this.#store.context, this.#options.signal);
    if (lease === undefined) return undefined;
    // The lease is of this call when the answer to an earlier attempt was lost. Otherwise update the record.
    const outcome = isOurs ? "done" : await this.#commit(planNote(group, state, { record, lease: lease.id, member }));
    if (outcome === "done") return new Hold(this.#store, record, lease);
    lease.stopRenewing();
    return undefined;
  }

  /** Keeps the start of the hold and, after a restart, the mark that the machine was rebooting into the version. */
  #recordAgain(earlier: HoldRecord | undefined): HoldRecord {
    const isGoingDown = this.#isResuming && earlier?.isGoingDown === true;
    const sinceMs = earlier?.sinceMs ?? this.#record.sinceMs;
    return { ...this.#record, sinceMs, ...(isGoingDown ? { isGoingDown } : {}) };
  }

  async #take(state: GroupState): Promise<Hold | undefined> {
    const { quorum, signal } = this.#options;
    const seen = await quorum?.look(signal);
    const verdict = seen === undefined ? OK : this.#checkQuorum(state, seen);
    if (!verdict.ok) {
      if (this.#options.wait !== true) throw new LocksmithError("ERR_QUORUM", verdict.reason);
      return await this.#stepAside(verdict.reason);
    }
    const lease = this.#options.kind === "manual" ? undefined : await this.#holdLease();
    const plan = { record: this.#record, lease: lease?.id, member: seen?.self };
    const outcome = await this.#commit(planTake(this.#store.group, state, plan));
    return outcome === "done" ? new Hold(this.#store, this.#record, lease) : undefined;
  }

  #checkQuorum(state: GroupState, seen: { members: readonly MemberHealth[]; self: string | undefined }): QuorumVerdict {
    return quorumVerdict(this.#store.group.name, state, this.#record.id, seen, this.#options.mayLoseQuorum);
  }

  /** Leaves the queue for a while: a head that may not reboot must not block the waiters after it. */
  async #stepAside(reason: string): Promise<undefined> {
    this.#report(reason);
    await this.#leaveQueue();
    await this.#quorumBackoff.wait(this.#options.signal);
    return undefined;
  }

  async #wait(state: GroupState, reason: string): Promise<void> {
    const { clock, store, waiterTtlMs } = this.#store.context;
    this.#report(reason);
    const mine = state.waiters.find(({ id }) => id === this.#record.id);
    if (this.#place?.isAlive !== true) this.#place = await this.#store.lease(waiterTtlMs, this.#options.signal);
    if (mine?.lease !== this.#place.id) {
      if (state.waiters.length >= WAITERS_MAX) {
        throw new LocksmithError("ERR_QUEUE_FULL", `${WAITERS_MAX} machines wait for the lock already`);
      }
      await this.#commit(planEnqueue(this.#store.group, state, this.#record, this.#place.id));
      return; // read again: the queue may have been short
    }
    const late = new AbortController();
    const signals = [late.signal, this.#place.lost, ...(this.#options.signal ? [this.#options.signal] : [])];
    using _timer = clock.after(LOOK_AGAIN_MS, () => late.abort());
    await store.changed(this.#whatToWatch(state), state.revision, AbortSignal.any(signals));
    late.abort();
    this.#conflicts = 0;
  }

  /**
   * Returns the prefix to watch. The head of the queue watches the whole group, every other waiter only the one
   * before it, so that a released slot wakes one machine.
   */
  #whatToWatch(state: GroupState): string {
    const { keys } = this.#store.group;
    const before = state.waiters[state.waiters.findIndex(({ id }) => id === this.#record.id) - 1];
    return before === undefined ? keys.prefix : keyOf(keys.queue, before.id);
  }

  async #holdLease(): Promise<KeptLease> {
    const { holdTtlMs } = this.#store.context;
    if (this.#lease?.isAlive !== true) this.#lease = await this.#store.lease(holdTtlMs, this.#options.signal);
    return this.#lease;
  }

  /** Throws when the outcome is unknown: the caller then waits and reads the state again. */
  async #commit(transaction: Transaction): Promise<"done" | "conflict"> {
    const outcome = await this.#store.commit(transaction, this.#options.signal);
    if (outcome === "unknown") throw new StoreUnavailableError("etcd has not answered", true);
    if (outcome === "done") this.#conflictBackoff.reset();
    else {
      this.#conflict();
      await this.#conflictBackoff.wait(this.#options.signal);
    }
    return outcome;
  }

  #conflict(): void {
    if (++this.#conflicts < CONFLICTS_MAX || this.#options.wait === true) return;
    throw new LocksmithError("ERR_CONTENDED", `concurrent changes made ${CONFLICTS_MAX} attempts fail: try again`);
  }

  #report(reason: string, error?: unknown): void {
    if (reason === this.#lastWait) return;
    this.#lastWait = reason;
    this.#options.onWait?.(reason, error);
  }

  #forgetLeases(): void {
    for (const lease of [this.#place, this.#lease]) lease?.lose("has ended in the store");
    [this.#place, this.#lease] = [undefined, undefined];
  }

  async #leaveQueue(): Promise<void> {
    const place = this.#place;
    this.#place = undefined;
    if (place === undefined) return;
    place.stopRenewing();
    const { conditions, writes } = planWithdraw(this.#store.group, this.#record.id, place.id);
    await this.#withTimeout((signal) => this.#store.context.store.commit(conditions, writes, signal));
    await this.#withTimeout((signal) => place.revoke(signal));
  }

  /** Leaves the queue and revokes the unused lease. Whatever fails here ends when its lease expires. */
  async #cleanUp(): Promise<void> {
    const lease = this.#lease;
    this.#lease = undefined;
    await Promise.all([this.#leaveQueue(), this.#withTimeout(async (signal) => await lease?.revoke(signal))]);
  }

  async #withTimeout(work: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const late = new AbortController();
    using _timer = this.#store.context.clock.after(CLEAN_UP_MS_MAX, () => late.abort());
    await work(late.signal).catch(() => {});
  }
}

const CLEAN_UP_MS_MAX = 2_000;
const OK: QuorumVerdict = { ok: true };

/** Reports whether etcd keeps its quorum without the machine `id`, given the state of its group. */
export function quorumVerdict(
  group: string,
  state: GroupState,
  id: string,
  seen: { readonly members: readonly MemberHealth[]; readonly self: string | undefined },
  mayLoseQuorum = false,
): QuorumVerdict {
  const leaving = othersLeaving(state, group);
  const known = new Set([...leaving.values()].filter((entry) => entry.group === group).map(({ holder }) => holder));
  const unknownHolders = state.holders
    .filter((holder) => holder.kind === "manual" && holder.id !== id && !known.has(holder.id))
    .map((holder) => holder.id);
  return mayGoDown({ ...seen, leaving, unknownHolders, mayLoseQuorum });
}
