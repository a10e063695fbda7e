import { type Condition, type Entry, LeaseGoneError, type Session, StoreUnavailableError } from "@keelson/coordination";
import { Backoff, type Clock, type Logger, type Random, type Revision, sleep } from "@keelson/types";
import type { Keys } from "../registry/keys.ts";
import { formatMachine, type MachineRecord, parseMachine } from "../registry/records.ts";
import type { FleetStore } from "../store.ts";
import { explainRefusal, NO_STORE, STORE_FULL } from "../store-problem.ts";
import type { Leases } from "./leases.ts";

/** The machine's registration, as of one write of its key. */
export interface Membership {
  readonly session: Session;
  /** Condition that holds until the machine's key is written again or deleted. */
  readonly condition: Condition;
}

/** Options of {@link Registration}. */
export interface RegistrationOptions {
  readonly store: FleetStore;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly machine: MachineRecord;
  readonly leases: Leases;
  /** Called with the membership after each registration, and with undefined when the session is lost. */
  readonly onMembership: (membership: Membership | undefined) => void;
  /** Resolves when the machine's states are attached to the session of the current membership. */
  readonly untilPublished: (signal: AbortSignal) => Promise<void>;
  /** Called when no other fleetd has this machine id, but etcd is too full for the registration. */
  readonly onStoreFull?: () => void;
}

const EARLIER_RUN_PAUSE_MS = 250;

/** Keeps the machine's key in the store, attached to a lease, while the store can be reached. */
export class Registration {
  readonly #options: RegistrationOptions;
  #session: Session | undefined;
  #problem: string | undefined = "not registered yet";
  #refusal: string | undefined;
  /** The time to live of the lease that the machine was last registered with. */
  #ttlMs = 0;
  /** The record of the last registration. */
  #record: MachineRecord;
  /** The time to live of the lease with which another fleetd has registered this machine id, if that lease is extended. */
  #otherTtlMs = 0;
  /** Set from the loss of a session until the machine's key has been read again. */
  #hasLostSession = false;

  constructor(options: RegistrationOptions) {
    this.#options = options;
    this.#record = options.machine;
  }

  /** The session of the machine's key; undefined while it is not registered. */
  get session(): Session | undefined {
    return this.#session;
  }

  /** Why the machine is not registered; undefined when it is. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** The problem, if it is that etcd has refused the registration. */
  get refusal(): string | undefined {
    return this.#problem === this.#refusal ? this.#refusal : undefined;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, random, logger, onMembership } = this.#options;
    const unreachable = new Backoff({ clock, random, minMs: 100, maxMs: 2_000 });
    const duplicate = new Backoff({ clock, random, minMs: 1_000, maxMs: 60_000 });
    let takenSinceMs: number | undefined;
    while (!signal.aborted) {
      try {
        const membership = await this.#register();
        if (membership === undefined) {
          takenSinceMs ??= clock.monotonicMs();
          await this.#waitForOther(clock.monotonicMs() - takenSinceMs, duplicate, signal);
          continue;
        }
        takenSinceMs = undefined;
        unreachable.reset();
        duplicate.reset();
        const { session } = membership;
        this.#session = session;
        this.#problem = undefined;
        logger.info("machine registered", { machineId: this.#options.machine.id, ttlMs: this.#ttlMs });
        onMembership(membership);
        await this.#hold(AbortSignal.any([signal, session.lost]));
        if (signal.aborted) break;
        if (session.lost.aborted) {
          this.#hasLostSession = true;
          throw new LeaseGoneError("machine's lease has ended");
        }
        // The machine's key stays under the outdated lease until the next round has written it again.
        this.#session = undefined;
        onMembership(undefined);
      } catch (error) {
        if (!(error instanceof StoreUnavailableError) && !(error instanceof LeaseGoneError)) throw error;
        if (this.#session !== undefined)
          logger.warn("machine lost connection to the store; its units keep running", { error });
        this.#refusal = explainRefusal(error);
        if (this.#refusal === STORE_FULL) this.#options.onStoreFull?.();
        this.#problem = this.#refusal ?? NO_STORE;
        this.#session = undefined;
        onMembership(undefined);
        await unreachable.wait(signal);
      }
    }
  }

  /**
   * Writes the machine's key again under the same session. Pending requests that depend on an earlier membership are
   * refused from then on. Returns undefined when the machine is no longer registered.
   */
  async renew(): Promise<Membership | undefined> {
    const session = this.#session;
    const old = await this.#read();
    if (session === undefined || session !== this.#session || this.#isTaken(old)) return undefined;
    return await this.#write(session, old?.modRevision ?? 0, this.#record);
  }

  /**
   * Ends the registration. With `keepMs` the machine's key stays for that time, so that a fleetd that starts again,
   * even after a reboot, finds its units still assigned to the machine; without, the key is deleted at once. `onKept`
   * receives the membership of that time, for the keys that are to stay with the machine's.
   */
  async leave(keepMs: number | undefined, onKept: (membership: Membership) => Promise<void>): Promise<void> {
    const [session, { leases }] = [this.#session, this.#options];
    this.#session = undefined;
    this.#problem = "shutting down";
    if (session === undefined) return await leases.close({ revoke: keepMs === undefined });
    if (keepMs === undefined) {
      // Others recognize by the empty instance that the machine was not lost.
      const old = await this.#read().catch(() => undefined);
      const left = { ...this.#options.machine, instance: "" };
      if (old !== undefined && !this.#isTaken(old)) await this.#write(session, old.modRevision, left).catch(() => {});
      return await leases.close({ revoke: true });
    }
    try {
      const { store, machine } = this.#options;
      const late = await store.openSession(keepMs);
      // Conditional, so that a late request cannot take the key from the next fleetd.
      const old = await this.#read();
      const left = { ...machine, instance: "" };
      const membership = this.#isTaken(old) ? undefined : await this.#write(late, old?.modRevision ?? 0, left);
      if (membership !== undefined) await onKept(membership);
      await late.close({ revoke: false });
    } catch (error) {
      this.#options.logger.warn("machine's key may expire early", { error });
    }
    await leases.close({ revoke: false });
  }

  /** Resolves when the signal aborts, or when the lease should be replaced by a longer or a shorter one. */
  async #hold(signal: AbortSignal): Promise<void> {
    const { leases, untilPublished } = this.#options;
    if (leases.hasReplaced) await untilPublished(signal);
    // The time to live may have changed again, and then the current lease is among the replaced ones.
    if (!signal.aborted && leases.ttlMs === this.#ttlMs) leases.revokeReplaced();
    await leases.untilOutdated(this.#ttlMs, signal);
  }

  /**
   * Waits while another fleetd is registered with this machine id. After a power cut that is this machine's own
   * previous run, whose lease expires soon (a new etcd leader restarts it with its full time to live). A registration
   * that stays belongs to another machine.
   */
  async #waitForOther(takenForMs: number, duplicate: Backoff, signal: AbortSignal): Promise<void> {
    const { clock, logger, machine, leases } = this.#options;
    const { id } = machine;
    if (takenForMs < 2 * Math.max(leases.ttlMs, this.#otherTtlMs)) {
      this.#problem = `waiting for the lease of an earlier run with machine id ${id} to end`;
      return await sleep(clock, EARLIER_RUN_PAUSE_MS, signal);
    }
    this.#problem = `another fleetd is registered with machine id ${id}`;
    logger.error("machine id is taken; give this machine one of its own (/etc/machine-id)", { machineId: id });
    await duplicate.wait(signal);
  }

  /** Registers the machine. Returns undefined when another fleetd uses its id. */
  async #register(): Promise<Membership | undefined> {
    const { store, leases, machine } = this.#options;
    const old = await this.#read();
    // The key outlasts an outage of etcd, because a new leader renews all leases. That is no sign of a slow machine.
    if (this.#hasLostSession && old === undefined) leases.noteLoss();
    this.#hasLostSession = false;
    this.#otherTtlMs = parseMachine(old?.value ?? "")?.extendedTtlMs ?? 0;
    if (this.#isTaken(old)) return undefined;
    this.#ttlMs = leases.ttlMs;
    this.#record = leases.isExtended ? { ...machine, extendedTtlMs: leases.ttlMs } : machine;
    return await this.#write(await leases.open(store), old?.modRevision ?? 0, this.#record);
  }

  /** Reads the machine's key. */
  async #read(): Promise<Entry | undefined> {
    const { store, keys, machine } = this.#options;
    const key = keys.machine(machine.id);
    return (await store.read([{ key }])).entries[0];
  }

  /** Reports whether another fleetd is registered with this machine id. */
  #isTaken(old: Entry | undefined): boolean {
    const owner = old === undefined ? "" : parseMachine(old.value)?.instance;
    return owner !== "" && owner !== this.#options.machine.instance;
  }

  /** Writes the machine's key. Returns undefined when it had changed since `modRevision`. */
  async #write(session: Session, modRevision: Revision, machine: MachineRecord): Promise<Membership | undefined> {
    const { store, keys } = this.#options;
    const key = keys.machine(machine.id);
    const { isCommitted, revision } = await store.commit(
      [{ key, modRevision }],
      [{ type: "put", key, value: formatMachine(machine), lease: session.lease }],
    );
    return isCommitted ? { session, condition: { key, modRevision: revision } } : undefined;
  }
}
