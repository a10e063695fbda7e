import type { Session } from "@keelson/coordination";
import { SystemRandom } from "@keelson/log/system";
import type { Clock, Logger, MachineId, Random } from "@keelson/types";
import { type UnitName, VERSION } from "@keelson/types";
import type { Resources, UnitManager } from "@keelson/unit";
import type { Unit, WantedUnit } from "../core/agent/model.ts";
import { isSettled } from "../core/agent/step.ts";
import { SERVICES_METADATA } from "../core/model.ts";
import { globalsOn } from "../core/reconcile.ts";
import { PROXY_STATE } from "../registry/keys.ts";
import type { MachineRecord } from "../registry/records.ts";
import { lastChangeOf } from "../registry/records.ts";
import type { Registry } from "../registry/registry.ts";
import type { FleetStore } from "../store.ts";
import { onAbort } from "../time.ts";
import type { UnitHooks } from "./hooks.ts";
import { Leases } from "./leases.ts";
import { StatePublisher } from "./publisher.ts";
import type { AgentMemoryStore } from "./record.ts";
import { Registration } from "./registration.ts";
import { stateOf } from "./state.ts";
import { awaitTurn } from "./turn.ts";
import { Units } from "./units.ts";

/** A machine's description of itself. */
export interface MachineIdentity {
  readonly id: MachineId;
  readonly publicIp?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  /** Address at which other machines reach the API of this one. */
  readonly apiUrl?: string;
  /** Host name, which fleetctl and the web page show beside the id. */
  readonly name?: string;
  /** What units can reserve. Default: the machine takes no unit with `Reserve=`. */
  readonly capacity?: Resources;
}

/** Options of {@link Agent}. */
export interface AgentOptions {
  readonly store: FleetStore;
  readonly registry: Registry;
  readonly manager: UnitManager;
  readonly memory: AgentMemoryStore;
  /**
   * How the agent recognizes, after a restart of fleetd, that it has already started a unit that does not run, so
   * that a finished job does not run again. `memory`: by its own record, which is right if the record is lost
   * whenever the units end, as in /run. `invocation`: the manager must also know an invocation id of the unit, which
   * is right for a manager whose restart ends the units and which keeps the ids until then. Default `invocation`.
   */
  readonly launchProof?: "memory" | "invocation";
  readonly clock: Clock;
  /** Spreads retries of several machines. Default: the kernel's generator. */
  readonly random?: Random;
  readonly logger: Logger;
  readonly machine: MachineIdentity;
  /** Time without a renewal after which the machine counts as dead. Default 4 s. */
  readonly ttlMs?: number;
  /** Replaces `ttlMs`, so that the agent and the elections of a machine share one lease. */
  readonly leases?: Leases;
  /** Set if the machine runs the replicas of services. */
  readonly hooks?: UnitHooks;
  /** Whether it runs the units of a saved registry, without joining the cluster. Default false. */
  readonly isDetached?: boolean;
}

/** How an agent leaves the cluster. */
export interface LeaveOptions {
  /** Stops and unloads all units and leaves at once, as fleet 1.0 does. Default false: units keep running. */
  readonly drain?: boolean;
  /** Without `drain`: time for which the units stay assigned to this machine until its fleetd returns. Default 30 s. */
  readonly graceMs?: number;
}

/** Keeps a machine registered, runs the units that the registry assigns to it, and publishes their states. */
export class Agent {
  readonly #options: AgentOptions & { readonly random: Random };
  readonly #publisher: StatePublisher;
  readonly #units: Units;
  readonly #registered = Promise.withResolvers<void>();
  #wasRegistered = false;
  #registration: Registration | undefined;
  #machine: MachineRecord | undefined;
  /** Version of the registry's part for this machine at the last update. */
  #version: number | undefined;

  constructor(options: AgentOptions) {
    const { random = new SystemRandom() } = options;
    this.#options = { ...options, random };
    const { store, registry, clock, logger, manager, memory, launchProof = "invocation" } = options;
    this.#publisher = new StatePublisher({
      store,
      keys: registry.keys,
      clock,
      random,
      logger,
      renew: async () => await this.#registration?.renew(),
    });
    this.#units = new Units({
      manager,
      memory,
      launchProof,
      awaitTurn: (name, signal) => awaitTurn(registry.view, clock, options.machine.id, name, signal),
      createdVolumes: (name) => registry.view.createdVolumes(name, options.machine.id),
      clock,
      random,
      logger,
      hooks: options.hooks,
      onChange: (unit) => {
        const isGone = unit.loaded === undefined && unit.wanted === undefined;
        if (isGone || unit.status !== undefined) options.hooks?.onStatus(unit.name, isGone ? undefined : unit.status);
        this.#publish(unit);
      },
      onReady: () => this.#forgetLeftovers(),
    });
  }

  /** Why this machine is not in the cluster; undefined when it is. */
  get problem(): string | undefined {
    return this.#registration === undefined ? "not started" : this.#registration.problem;
  }

  /** Why etcd, although it answers, has refused to register the machine. */
  get storeRefusal(): string | undefined {
    return this.#registration?.refusal;
  }

  /** Whether this machine has been in the cluster. */
  get wasRegistered(): boolean {
    return this.#wasRegistered;
  }

  get session(): Session | undefined {
    return this.#registration?.session;
  }

  /** Whether the states of all units that the unit manager holds have been passed to the publisher. */
  get isReady(): boolean {
    return this.#units.isReady;
  }

  /** Whether all units are in their desired state. */
  get isIdle(): boolean {
    return this.#units.isIdle;
  }

  /** Runs until the signal aborts. Units keep running. */
  async run(signal: AbortSignal): Promise<void> {
    const { store, registry, clock, random, logger, machine, memory } = this.#options;
    const remembered = await memory.load();
    try {
      await memory.save(remembered);
    } catch (error) {
      // Without this fleetd, other machines would start the units that run here.
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
      logger.error("agent's record cannot be written, and no unit can start until it can", { error });
    }
    const { id, publicIp = "", metadata = {}, apiUrl, name, capacity } = machine;
    const record: MachineRecord = {
      id,
      publicIp,
      metadata: this.#options.hooks === undefined ? metadata : { ...metadata, [SERVICES_METADATA]: "1" },
      version: VERSION,
      instance: remembered.instance,
      ...(apiUrl === undefined ? {} : { apiUrl }),
      name,
      capacity,
    };
    this.#machine = record;
    if (this.#options.isDetached === true) {
      this.#registered.resolve();
      return await this.#keep(signal);
    }
    this.#registration = new Registration({
      store,
      keys: registry.keys,
      clock,
      random,
      logger,
      machine: record,
      leases: this.#options.leases ?? new Leases(clock, this.#options.ttlMs),
      untilPublished: (ended) => this.untilPublished(ended),
      // Nothing can be scheduled elsewhere then, so a machine that has booted must start its units.
      onStoreFull: () => this.#registered.resolve(),
      onMembership: (membership) => {
        this.#publisher.setMembership(membership);
        if (membership === undefined) return;
        this.#wasRegistered = true;
        this.#registered.resolve();
      },
    });
    onAbort(signal, () => this.#registered.resolve());
    using _ = registry.subscribe((topics) => topics.has("schedule") && this.#update());
    if (registry.revision > 0) this.#update();
    await Promise.all([this.#registration.run(signal), this.#publisher.run(signal), this.#keep(signal)]);
  }

  /** Publishes the state of a unit again, after a change of its health. */
  republish(name: UnitName): void {
    const unit = this.#units.get(name);
    if (unit !== undefined) this.#publish(unit);
  }

  /** Publishes the state of the machine's proxy. */
  publishProxyState(value: string): void {
    this.publishState(PROXY_STATE, value);
  }

  /** Publishes the state of a part of the machine that is not a unit. */
  publishState(part: string, value: string): void {
    const { registry, machine } = this.#options;
    this.#publisher.setKey(registry.keys.state(part, machine.id), value);
  }

  /** Resolves when the machine is registered and its states are attached to its current lease, or when the signal aborts. */
  async untilPublished(signal: AbortSignal): Promise<void> {
    await this.#publisher.untilPublished(signal);
  }

  /** Asks the hooks again which units are paused, and which extra ones they need. */
  refresh(): void {
    this.#version = undefined;
    this.#update();
  }

  /** Returns the units of this machine. `isAtRest`: the agent has stopped the unit, and is not about to start it. */
  listUnits(): { readonly name: UnitName; readonly isAtRest: boolean }[] {
    return this.#units
      .all()
      .map((unit) => ({ name: unit.name, isAtRest: unit.wanted?.state !== "launched" && isSettled(unit) }));
  }

  /** Leaves the cluster. Call it after {@link run} has returned. */
  async leave({ drain = false, graceMs = 30_000 }: LeaveOptions = {}): Promise<void> {
    if (drain) await this.#units.drain();
    // The units keep running and stay visible until the next fleetd, which may start slowly, publishes their states.
    await this.#registration?.leave(drain ? undefined : graceMs, (kept) => this.#publisher.handOver(kept));
  }

  async #keep(signal: AbortSignal): Promise<void> {
    // A machine whose id another one uses must not run the units of that one.
    await Promise.all([this.#options.registry.loaded(signal), this.#registered.promise]);
    await this.#options.hooks?.loaded();
    if (signal.aborted) return;
    this.refresh();
    await this.#units.run(signal);
  }

  /**
   * Has the publisher delete states that an earlier run published, under a lease that is still valid, of units that
   * are gone.
   */
  #forgetLeftovers(): void {
    const { registry, machine } = this.#options;
    for (const { name, state } of registry.view.allStates()) {
      if (state.machineId === machine.id) this.#publisher.noteLeftover(registry.keys.state(name, machine.id));
    }
  }

  #update(): void {
    if (this.#machine === undefined) return;
    const { view } = this.#options.registry;
    const { id } = this.#machine;
    const version = view.versionFor(id);
    if (version === this.#version) return;
    this.#version = version;
    // The machine's own key may be missing: units keep running while the store is away.
    const globals = globalsOn(view.clusterFor(this.#machine), id);
    const wanted = new Map<string, WantedUnit>(this.#options.hooks?.listExtraUnits?.());
    for (const unit of view.unitsFor(id)) {
      const { name, hash, raw, desired, requirements, target } = unit;
      const isHere = requirements.global ? globals.has(name) : target === id;
      if (isHere && desired !== "inactive")
        wanted.set(name, { hash, raw, state: this.#options.hooks?.isPaused?.(name) ? "loaded" : desired });
    }
    this.#units.setWanted(wanted);
    // A replica whose unit file was changed and changed back has a new revision to confirm.
    for (const { name, requirements } of view.unitsFor(id))
      if (requirements.service !== undefined) this.republish(name);
  }

  #publish(unit: Unit): void {
    const { name, loaded, status } = unit;
    const { machine, registry, hooks } = this.#options;
    if (loaded !== undefined && status === undefined) return;
    const state = stateOf(unit, machine.id, hooks?.healthOf(name));
    const record = registry.view.unit(name);
    const isObserved =
      record?.requirements.service !== undefined &&
      record.hash === loaded &&
      record.target === machine.id &&
      isSettled(unit);
    this.#publisher.set(
      name,
      machine.id,
      state && isObserved ? { ...state, observedRevision: lastChangeOf(record) } : state,
    );
  }
}
