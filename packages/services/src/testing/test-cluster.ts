import type { Write } from "@keelson/coordination";
import { Keys, type MachineRecord, type StateRecord } from "@keelson/fleet";
import {
  formatMachine,
  formatPin,
  formatState,
  RegistryView,
  SERVICES_METADATA,
  unitFileWrites,
} from "@keelson/fleet/internal";
import { type OpenKind, replicaOptions, ServiceView } from "@keelson/service-records/core";
import type { Collections, Runtime, ServiceRecord, Singletons } from "@keelson/service-records/schemas";
import { replicaUnit } from "@keelson/service-records/schemas";
import { assert, VERSION } from "@keelson/types";
import type { UnitOption } from "@keelson/unit";
import type { Proposal } from "../core/proposal.ts";
import { type Admitted, admitStep } from "../gate/gate.ts";
import { type DeployOptions, planDeploy } from "../releases/core/commands/deploy.ts";
import { planRestore } from "../releases/core/commands/restore.ts";
import { type Circumstances, type Plan } from "../releases/core/plan.ts";
import { advance } from "../replicas/core/rollout/states.ts";
import { proposalOf, type SimService } from "./sim-services.ts";

export const makeRecipient = (machineId: string): string => `age1${machineId.padEnd(58, "q")}`;
export const makeContentId = (number: number, key = "a"): string =>
  `${key.repeat(8)}-${String(number).padStart(32, "0")}`;

/** Returns a service as it comes from a file. Default: `web`, with three replicas and an HTTP port. */
export function propose(service: Partial<SimService> = {}, runtime: Partial<Runtime> = {}): Proposal {
  const proposal = proposalOf({ version: 1, ...service });
  return { ...proposal, runtime: { ...proposal.runtime, ...runtime }, places: {} };
}

/** A registry with the machines m1 and m2, which a unit test fills by hand. Unlike in `SimServices`, nothing runs. */
export class TestCluster {
  readonly keys = new Keys();
  readonly view = new ServiceView({ view: new RegistryView(this.keys), keys: this.keys });
  readonly #current = new Map<string, Proposal>();
  #revision = 0;

  constructor() {
    for (const id of ["m1", "m2"]) this.setMachine(id);
  }

  /** Writes a key; undefined deletes it. */
  set(key: string, value: string | undefined): this {
    const revisions = { createRevision: 1, modRevision: ++this.#revision };
    if (key.startsWith(this.keys.prefix))
      this.view.fleet.apply(key, value === undefined ? undefined : { key, value, ...revisions, lease: 0n });
    return this;
  }

  apply(...writes: readonly Write[]): this {
    for (const write of writes) if ("key" in write) this.set(write.key, write.type === "put" ? write.value : undefined);
    return this;
  }

  put<K extends keyof Collections>(kind: K, name: string, record: Collections[K] | undefined): this {
    // A test may set up any record of a service, without the gate.
    return this.apply(this.view.put(kind as OpenKind, name, record as Collections[OpenKind]));
  }

  putSingle<N extends keyof Singletons>(name: N, record: Singletons[N]): this {
    return this.apply(this.view.putSingle(name, record));
  }

  setMachine(id: string, changes: Partial<MachineRecord> = {}, proxy: Partial<Collections["proxy"]> = {}): this {
    const [metadata, capacity] = [{ [SERVICES_METADATA]: "1" }, { memoryBytes: 2 ** 30, cpuMillis: 1_000 }];
    const machine = {
      id,
      name: id,
      publicIp: `192.0.2.${id.slice(1)}`,
      version: VERSION,
      instance: id,
      metadata,
      capacity,
    };
    this.set(this.keys.machine(id), formatMachine({ ...machine, ...changes }));
    const state = {
      bootId: "boot",
      recipient: makeRecipient(id),
      peerPort: 49154,
      isEmbedded: false,
      isAnnounced: false,
    };
    return this.put("proxy", id, { ...state, ...proxy });
  }

  /** Deletes what is stored under a machine's lease. */
  loseMachine(id: string): this {
    for (const { name } of this.view.fleet.units()) this.set(this.keys.state(name, id), undefined);
    return this.set(this.keys.machine(id), undefined).put("proxy", id, undefined);
  }

  /** Gives m1 the cluster keys with these letters, the newest first. */
  setKeyring(...letters: string[]): this {
    const keys = letters.map((letter) => ({ id: letter.repeat(8), isExposed: false }));
    return this.putSingle("keyring", { keys, holders: [makeRecipient("m1")], recovery: [], file: "" });
  }

  read(name = "web"): ServiceRecord {
    const record = this.view.get("service", name);
    assert(record !== undefined, "the service exists", { name });
    return record;
  }

  update(changes: Partial<ServiceRecord>, name = "web"): this {
    return this.put("service", name, { ...this.read(name), ...changes });
  }

  /** Records a deploy, as the API does. */
  deploy(given: Proposal | readonly Proposal[], options: Partial<DeployOptions> = {}): Plan {
    const proposals = [given].flat();
    const plan = planDeploy(this.view, proposals, { nowMs: 0, current: this.#current, ...options });
    this.apply(...plan.writes);
    for (const proposal of proposals) this.#current.set(proposal.name, proposal);
    return plan;
  }

  /** Records any other command. */
  command<T extends Admitted>(plan: (view: ServiceView, at: Circumstances) => T): T {
    const planned = plan(this.view, { nowMs: 0, current: this.#current });
    this.apply(...planned.writes);
    return planned;
  }

  /** Records the last step of a project's restore. */
  restore(...proposals: Proposal[]): Plan {
    const command = { id: "restore", cause: "restore" };
    const options = { project: "default", command, together: proposals };
    return this.command((view, at) => planRestore(view, proposals, { ...at, ...options }));
  }

  /** Records that a rollout has succeeded or failed, as its controller does. */
  end(name: string, event: "complete" | "fail"): this {
    this.command((view) => admitStep(view, advance(this.read(name), event, { reason: "it has exited" })));
    return this;
  }

  /** Records a deploy that has succeeded, with all replicas ready on one machine. */
  run(proposal = propose(), machineId = "m1"): this {
    const { name, options, runtime, settings } = proposal;
    this.deploy(proposal);
    const file = replicaOptions(
      { options: [...options], runtime },
      this.read(name).requested,
      runtime.isGlobal ? machineId : undefined,
    );
    for (let i = 1; i <= settings.replicas; i++) this.startUnit(replicaUnit(name, i), file, machineId);
    return this.put("service", name, advance(this.read(name), "complete"));
  }

  /** Adds a unit that is ready, and pinned if it has volumes. */
  startUnit(unit: string, options: readonly UnitOption[], machineId = "m1"): this {
    this.apply(...unitFileWrites(this.keys, unit, options));
    this.set(this.keys.targetState(unit), "launched").set(this.keys.target(unit), machineId);
    const { volumes } = this.view.fleet.unit(unit)?.requirements ?? {};
    if (volumes !== undefined) this.pin(unit, volumes, machineId);
    return this.report(unit);
  }

  pin(unit: string, volumes: readonly string[], machineId = "m1"): this {
    return this.set(this.keys.pin(unit), formatPin({ machineId, volumes, created: volumes }));
  }

  /** Writes the state of a unit, as its agent does. Default: ready. */
  report(unit: string, changes: Partial<StateRecord> = {}): this {
    const { target: machineId = "", hash = "", targetRevision: observedRevision } = this.view.fleet.unit(unit) ?? {};
    const ready = {
      loadState: "loaded",
      activeState: "active",
      subState: "running",
      isLaunched: true,
      health: "healthy",
    } as const;
    const state = { ...ready, machineId, hash, observedRevision, ...changes };
    return this.set(this.keys.state(unit, state.machineId), formatState(state));
  }
}
