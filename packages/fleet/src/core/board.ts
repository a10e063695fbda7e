import { assert, type MachineId, type UnitName } from "@keelson/types";
import { metadataMatches } from "@keelson/unit";
import type { Group } from "./group.ts";
import { firstOf } from "./links.ts";
import { type ClusterView, compareText, type Job, SERVICES_METADATA } from "./model.ts";
import { describeHome, Homes } from "./pins.ts";
import { portRefusal } from "./ports.ts";
import type { Relations } from "./relations.ts";
import { Slot } from "./slot.ts";
import type { Steps } from "./steps.ts";

/** Assignment of units to machines while a plan is calculated. */
export class Board {
  /** Machines with their units, by machine id and in the order of the ids. */
  readonly slots: ReadonlyMap<MachineId, Slot>;
  readonly relations: Relations;
  readonly homes: Homes;
  readonly avoided: ClusterView["avoided"];
  readonly #placed = new Map<UnitName, Slot>();
  readonly #replicas = new Map<string | undefined, Map<Slot, number>>();

  constructor(relations: Relations, view: ClusterView) {
    this.homes = new Homes(view, relations);
    this.avoided = view.avoided;
    this.relations = relations;
    const sorted = view.machines.toSorted((a, b) => compareText(a.id, b.id));
    this.slots = new Map(sorted.map((machine) => [machine.id, new Slot(machine, relations)]));
  }

  slotOf(name: UnitName): Slot | undefined {
    return this.#placed.get(name);
  }

  place(name: UnitName, slot: Slot): void {
    assert(!this.#placed.has(name), "a unit is on one machine", { name });
    this.#placed.set(name, slot);
    slot.add(name);
    this.#countReplica(name, slot, 1);
  }

  remove(name: UnitName): void {
    const slot = this.#placed.get(name);
    assert(slot !== undefined, "only a placed unit is removed", { name });
    this.#placed.delete(name);
    slot.remove(name);
    this.#countReplica(name, slot, -1);
  }

  /** Returns the number of a service's replicas by machine, without the surge replica, which will leave. */
  replicasOf(service: string | undefined): ReadonlyMap<Slot, number> | undefined {
    return this.#replicas.get(service);
  }

  #countReplica(name: UnitName, slot: Slot, change: 1 | -1): void {
    const service = this.relations.singles.get(name)?.requirements.service;
    if (service === undefined || name === `${service}@0.service`) return;
    const counts = this.#replicas.getOrInsertComputed(service, () => new Map());
    counts.set(slot, (counts.get(slot) ?? 0) + change);
  }

  /**
   * Places the global units on every machine that takes them, oldest first. They yield to ordinary units that are
   * already there.
   */
  *settleGlobals(): Steps<void> {
    for (const slot of this.slots.values()) {
      for (const job of this.relations.globals) {
        if (this.refusal(job, slot) === undefined) slot.addGlobal(job.name);
      }
      yield;
    }
  }

  /**
   * Returns why a machine cannot run `job`, with fleet's texts and in fleet's order (agent/state.go AbleToRun);
   * undefined when it can.
   */
  refusal(job: Job, slot: Slot): string | undefined {
    return this.ruleRefusal(job, slot) ?? this.homeRefusal(job, slot);
  }

  /** Returns why the unit's volumes, or those of a unit that it is tied to, exclude the machine. */
  homeRefusal(job: Job, { machine }: Slot): string | undefined {
    const home = this.homes.of(job);
    if (home === undefined) return undefined;
    if (home.machineId !== machine.id) return describeHome(home);
    return home.missing && describeHome(home.missing);
  }

  /** Returns the {@link refusal} that holds wherever the volumes are. */
  ruleRefusal(job: Job, slot: Slot): string | undefined {
    const own = this.machineRefusal(job, slot);
    if (own !== undefined) return own;
    if (slot.machine.cordon !== undefined && !job.requirements.global) return "machine is cordoned";
    const lost = job.requirements.machineOf.find((peer) => !slot.has(peer));
    if (lost !== undefined) return `required peer Unit(${lost}) is not scheduled locally`;
    const enemy = this.conflictOn(job.name, slot);
    if (enemy !== undefined) return `found conflict with locally-scheduled Unit(${enemy})`;
    const lack = portRefusal(job, slot, this.relations) ?? slot.lacks(job.requirements.reserve);
    if (lack !== undefined) return lack;
    const foe = this.#enemyAmongPeers(job);
    if (foe !== undefined) return `unresolvable requirements: Unit(${job.name}) conflicts with its peer Unit(${foe})`;
    const replacer = this.replacerOn(job.name, slot);
    if (replacer !== undefined) return `found replace with locally-scheduled Unit(${replacer})`;
    const peer = this.#ownVictim(job.name, slot, () => this.relations.needed([job.name]));
    if (peer !== undefined) return `unresolvable requirements: Unit(${job.name}) replaces its peer Unit(${peer})`;
    const rival = this.#rivalOn(job.name, slot);
    return rival && `Unit(${job.name}) and locally-scheduled Unit(${rival}) would replace each other endlessly`;
  }

  /**
   * Returns the index of the first unit that keeps the machine from taking a peaceful group as a whole; -1 when it
   * can take all.
   */
  refusedAt(group: Group, slot: Slot): number {
    if (slot.lacks(group.reserve) !== undefined) return 0;
    const isNear = (peer: UnitName) => slot.has(peer) || group.names.has(peer);
    return group.jobs.findIndex(
      (job) =>
        this.isUnfit(job, slot) ||
        !job.requirements.machineOf.every(isNear) ||
        this.#ownVictim(job.name, slot, () => group.needed) !== undefined ||
        this.#rivalOn(job.name, slot) !== undefined,
    );
  }

  /** Reports whether the machine, or a unit on it, excludes `job` whatever other units come with it. */
  isUnfit(job: Job, slot: Slot): boolean {
    return (
      slot.machine.cordon !== undefined ||
      this.machineRefusal(job, slot) !== undefined ||
      this.homeRefusal(job, slot) !== undefined ||
      portRefusal(job, slot, this.relations) !== undefined ||
      slot.conflicts.hasOneAgainst(job.name) ||
      slot.conflicts.hasTargetOf(job.name) ||
      slot.replaces.hasOneAgainst(job.name)
    );
  }

  /** Returns why the machine itself does not fit, regardless of the units on it. */
  machineRefusal(job: Job, { machine }: Slot): string | undefined {
    const { machineId, machineMetadata } = job.requirements;
    if (machineId !== undefined && machineId !== machine.id && machineId !== machine.id.slice(0, 8)) {
      return `agent ID ${JSON.stringify(machine.id)} does not match required ${JSON.stringify(machineId)}`;
    }
    if (machineMetadata.has(SERVICES_METADATA) && machine.metadata[SERVICES_METADATA] === undefined)
      return "its fleetd is too old for services";
    if (machineMetadata.size > 0 && !metadataMatches(machineMetadata, machine.metadata)) {
      return "local Machine metadata insufficient";
    }
    return undefined;
  }

  /** Returns the first unit on the machine that replaces `name`. */
  replacerOn(name: UnitName, slot: Slot): UnitName | undefined {
    return slot.replaces.firstAgainst(name);
  }

  /** Returns the first unit on the machine that conflicts with `name`, which is not there. */
  conflictOn(name: UnitName, slot: Slot): UnitName | undefined {
    return firstOf([slot.conflicts.firstAgainst(name), slot.conflicts.firstTargetOf(name)]);
  }

  /**
   * Returns a unit that a global one needs, directly or not, and conflicts with. That one would start as soon as its peers are there, end the
   * unit that they need, and so lose them again.
   */
  #enemyAmongPeers({ name, requirements }: Job): UnitName | undefined {
    if (!requirements.global || requirements.machineOf.length === 0) return undefined;
    const { conflicts } = this.relations;
    const isEnemy = (peer: UnitName) => conflicts.concerns(name, peer) || conflicts.concerns(peer, name);
    return firstOf([...this.relations.needed([name])].filter((peer) => peer !== name && isEnemy(peer)));
  }

  /**
   * Returns a unit that `name` would replace although one of the new units needs it there, so that the new unit would
   * have to leave again.
   */
  #ownVictim(name: UnitName, slot: Slot, needed: () => ReadonlySet<UnitName>): UnitName | undefined {
    if (!slot.replaces.hasTargetOf(name)) return undefined;
    const { replaces } = this.relations;
    return firstOf([...needed()].filter((peer) => slot.units.has(peer) && replaces.concerns(name, peer)));
  }

  /** Returns the first unit on the machine that `name` would replace, and that would then evict `name`. */
  #rivalOn(name: UnitName, slot: Slot): UnitName | undefined {
    if (!slot.replaces.hasTargetOf(name)) return undefined;
    return slot.replaces.targetsOf(name).find((victim) => this.relations.isInRing(name, victim));
  }
}
