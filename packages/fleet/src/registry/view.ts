import type { Entry } from "@keelson/coordination";
import type { MachineId, Revision, UnitName } from "@keelson/types";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { isUnitName, parseRequirements, parseUnitName } from "@keelson/unit";
import { isPressure } from "../core/health/report.ts";
import type { ClusterView, Job, Machine, Pin } from "../core/model.ts";
import { withUnnamedVolumes } from "../core/pins.ts";
import { FEATURES, type Feature, hasFeature } from "../core/versions.ts";
import { ConditionTable } from "./condition-table.ts";
import type { Keys } from "./keys.ts";
import { CONDITIONS_STATE, GUARD_STATE, IMAGES_STATE, PERMIT_PREFIX, PROXY_STATE, VOLUMES_STATE } from "./keys.ts";
import { type Cordons, type MachineEntry, MachineTable } from "./machine-table.ts";
import {
  lastChangeOf,
  type MachineRecord,
  parseDesired,
  parseJobObject,
  parsePin,
  parseState,
  type StateRecord,
  type UnitRecord,
} from "./records.ts";
import { SortedKeys } from "./sorted-keys.ts";
import { StateTable, type UnitState } from "./state-table.ts";
import { UnitFiles } from "./unit-files.ts";
import { UnitPlaces } from "./unit-places.ts";

/** Part of the view that a change affects. `schedule`: the input of the scheduler; `states`: the states of units on machines, and the records of services. */
export type Topic = "schedule" | "states";

/** What a key has changed: a unit with its states and pin, a record of the services, or else the machines or the whole view. */
export interface ViewChange {
  readonly unit?: UnitName;
  readonly record?: { readonly kind: string; readonly name: string };
}

interface Parts {
  object?: Entry;
  targetState?: Entry;
  target?: Entry;
  why?: Entry;
  displacedFrom?: Entry;
}

/** The keys below `job/<n>/`. */
const PART_NAMES = new Map<string, keyof Parts>([
  ["object", "object"],
  ["target-state", "targetState"],
  ["target", "target"],
  ["why", "why"],
  ["displaced-from", "displacedFrom"],
]);

/** The registry's keys as units, states and machines. It is updated key by key. */
export class RegistryView {
  /** @internal */
  readonly conditions = new ConditionTable();
  readonly #keys: Keys;
  readonly #parts = new Map<UnitName, Parts>();
  readonly #files = new UnitFiles();
  readonly #units = new Map<UnitName, UnitRecord>();
  readonly #states = new StateTable();
  readonly #machines = new MachineTable();
  readonly #places = new UnitPlaces();
  readonly #pins = new Map<UnitName, Pin>();
  readonly #pinRevisions = new Map<UnitName, Revision>();
  readonly #serviceEntries = new Map<string, Map<string, Entry>>();
  readonly #engines = new Map<string, MachineId>();
  /** Of the machines that have left while this view existed. */
  readonly #names = new Map<MachineId, string>();
  readonly #unitNames = new SortedKeys();
  readonly #serviceVersions = new Map<string, number>();
  readonly #listeners = new Set<(change: ViewChange) => void>();
  /** The results of {@link listOutdated}, until a machine or an engine changes. */
  readonly #outdated = new Map<Feature, readonly MachineId[]>();
  #version = 0;

  constructor(keys: Keys) {
    this.#keys = keys;
  }

  /** Calls `fn` while each change is applied, until disposed. It is meant for dropping cached results, and must not read the view. @internal */
  onChange(fn: (change: ViewChange) => void): Disposable {
    this.#listeners.add(fn);
    return { [Symbol.dispose]: () => void this.#listeners.delete(fn) };
  }

  /** A number that grows with each change of the view. @internal */
  get version(): number {
    return this.#version;
  }

  #announce(change: ViewChange): void {
    for (const fn of this.#listeners) fn(change);
  }

  unit(name: UnitName): UnitRecord | undefined {
    return this.#units.get(name);
  }

  /** Returns all units, sorted by name. */
  units(): UnitRecord[] {
    return [...this.unitsAfter("")];
  }

  /**
   * Iterates over the units whose name is after `key`, sorted by name. As with all iterables here, finish before the
   * view changes.
   */
  *unitsAfter(key: string): Iterable<UnitRecord> {
    for (const name of this.#unitNames.from((other) => other > key)) {
      const unit = this.#units.get(name);
      if (unit !== undefined) yield unit;
    }
  }

  /** Iterates over all units in no particular order; cheaper than {@link units}. */
  eachUnit(): Iterable<UnitRecord> {
    return this.#units.values();
  }

  /** Iterates over the units that are scheduled to a machine and all global units, in no particular order. */
  *unitsFor(machine: MachineId): Iterable<UnitRecord> {
    for (const name of this.#places.of(machine)) {
      const unit = this.#units.get(name);
      if (unit !== undefined) yield unit;
    }
  }

  /** Returns a number that grows whenever {@link unitsFor} or the metadata of the machine changes. */
  versionFor(machine: MachineId): number {
    return this.#places.versionOf(machine);
  }

  get unitCount(): number {
    return this.#units.size;
  }

  /** Returns the units whose unit file has this hash. */
  refs(hash: string): ReadonlySet<UnitName> {
    return this.#files.users(hash);
  }

  /** Returns the mod revision of the unit file with this hash; 0 when it does not exist. */
  blobRevision(hash: string): Revision {
    return this.#files.get(hash)?.modRevision ?? 0;
  }

  /**
   * Returns the unit files that no unit uses, which remain when two units with the same file are destroyed at the
   * same time.
   */
  unusedBlobs(): { readonly hash: string; readonly modRevision: Revision }[] {
    return this.#files.unused();
  }

  /** Returns the states of a unit, by machine. */
  states(name: UnitName): ReadonlyMap<MachineId, StateRecord> {
    return this.#states.of(name);
  }

  /** Returns the states of a unit, sorted by machine. */
  statesOf(name: UnitName): UnitState[] {
    return this.#states.sortedOf(name);
  }

  /** Returns all states, sorted by unit and machine. */
  allStates(): UnitState[] {
    return [...this.statesAfter("")];
  }

  /** Iterates over the states whose `stateKey` is after `key`, sorted by unit and machine. */
  statesAfter(key: string): Iterable<UnitState> {
    return this.#states.after(key);
  }

  machine(id: MachineId): MachineEntry | undefined {
    return this.#machines.get(id);
  }

  /** Returns the name of a machine, for people. A machine whose name now belongs to another one is marked as replaced. */
  nameOf(id: MachineId): string {
    const [present, former] = [this.machine(id)?.record.name, this.#names.get(id)];
    if (present || former === undefined) return present || id.slice(0, 8);
    return this.machines().some(({ record }) => record.name === former) ? `${former} (replaced)` : former;
  }

  /** Iterates over the machines that have left while this view existed. Some may have returned since. */
  departedMachines(): Iterable<MachineId> {
    return this.#names.keys();
  }

  /** Returns all machines, sorted by id. */
  machines(): MachineEntry[] {
    return [...this.machinesAfter("")];
  }

  /** Iterates over the machines whose id is after `key`, sorted by id. */
  machinesAfter(key: string): Iterable<MachineEntry> {
    return this.#machines.after(key);
  }

  /**
   * Returns the metadata that a machine announced, with the changes made through the API. An empty value removes a
   * key.
   */
  metadata(id: MachineId, announced: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    return this.#machines.metadata(id, announced);
  }

  /** Whether the cluster has ever had a service, a secret or settings for them. */
  get hasServices(): boolean {
    return this.#serviceEntries.size > 0;
  }

  /** Returns the keys `services/<kind>/<name>` by name, or for {@link PROXY_STATE} the states of proxies by machine. `@keelson/services` parses them. */
  serviceEntries(kind: string): ReadonlyMap<string, Entry> {
    return this.#serviceEntries.get(kind) ?? new Map();
  }

  /** Returns a number that grows whenever the {@link serviceEntries} of a kind change. */
  serviceVersion(kind: string): number {
    return this.#serviceVersions.get(kind) ?? 0;
  }

  /** Returns the machines whose engines take part in the election. */
  engines(): MachineId[] {
    return [...this.#engines.values()];
  }

  pin(name: UnitName): Pin | undefined {
    return this.#pins.get(name);
  }

  /** Iterates over all pins, including those of destroyed units. */
  pins(): Iterable<readonly [UnitName, Pin]> {
    return this.#pins;
  }

  /** Returns the mod revisions of the pins, by unit. */
  pinRevisions(): ReadonlyMap<UnitName, Revision> {
    return new Map(this.#pinRevisions);
  }

  /** Returns the volumes of a unit with which it, or another unit, has been active on a machine. */
  createdVolumes(name: UnitName, machine: MachineId): string[] {
    // An engine of an earlier release knows no pins, and may have moved a replica away from its volumes.
    const own = this.#units.get(name)?.requirements.service === undefined ? undefined : this.#pins.get(name);
    const isCreated = (path: string) =>
      own?.created.includes(path) === true ||
      this.#pins.values().some((pin) => pin.machineId === machine && pin.created.includes(path));
    return this.#units.get(name)?.requirements.volumes?.filter(isCreated) ?? [];
  }

  /** Returns who has cordoned a machine. */
  cordonsOf(id: MachineId): Cordons {
    return this.#machines.cordons(id);
  }

  /**
   * Returns the input of the scheduler. `self` replaces the entry of a machine whose key may be missing at the
   * moment.
   */
  cluster(self?: MachineRecord): ClusterView {
    const records = this.machines().map((machine) => machine.record);
    const all = self === undefined ? records : [...records.filter((machine) => machine.id !== self.id), self];
    return {
      ...this.#clusterOf(this.#units.values(), all),
      pins: new Map(this.#pins),
      migrating: this.#listMigrating(),
      avoided: new Map(this.#listAvoided()),
    };
  }

  *#listAvoided(): Iterable<[service: string, machines: MachineId[]]> {
    for (const [service, { value }] of this.serviceEntries("repair")) {
      const moves = parseJsonObject(value)?.["moves"];
      if (Array.isArray(moves) && moves.length > 0)
        yield [service, moves.filter(isJsonObject).map((move) => String(move["machineId"]))];
    }
  }

  /** Returns the release that a machine runs, or ran when it was last online. */
  versionOf(id: MachineId): string | undefined {
    const online = this.machine(id)?.record.version;
    if (online !== undefined) return online;
    const read = (kind: string) => parseJsonObject(this.serviceEntries(kind).get(id)?.value ?? "");
    const [member, holder] = [read("member"), read("holder")];
    const stored = member?.["version"] ?? holder?.["version"];
    if (typeof stored === "string") return stored;
    // Servers have stored their release since 0.5.0. Of a worker we only know that it has been offline since before 0.6.0.
    return holder === undefined ? member && "0.5.0" : "0.4.0";
  }

  /** Returns the machines that keep a feature from being used. Offline machines count, because they may return at any moment. */
  listOutdated(feature: Feature): MachineId[] {
    return [...this.#outdated.getOrInsertComputed(feature, () => this.#findOutdated(feature))];
  }

  #findOutdated(feature: Feature): MachineId[] {
    const servers = [...this.engines(), ...this.serviceEntries("holder").keys()];
    const others =
      FEATURES[feature].on === "servers"
        ? []
        : [...this.machines().map(({ record }) => record.id), ...this.serviceEntries("member").keys()];
    return [...new Set([...servers, ...others])].filter((id) => {
      const version = this.versionOf(id);
      return version !== undefined && !hasFeature(version, feature);
    });
  }

  /** Reports whether all machines that a feature depends on have it. */
  supports(feature: Feature): boolean {
    return this.listOutdated(feature).length === 0;
  }

  #listMigrating(): ReadonlySet<UnitName> | undefined {
    const units = parseJsonObject(this.serviceEntries("cluster").get("migrating")?.value ?? "{}")?.["units"];
    // A controller of 0.4.0 would never move them.
    return Array.isArray(units) && this.supports("migration") ? new Set(units.map(String)) : undefined;
  }

  /** Returns the part of {@link cluster} for one machine, whose key may be missing at the moment. */
  clusterFor(self: MachineRecord): ClusterView {
    return this.#clusterOf(this.unitsFor(self.id), [self]);
  }

  #clusterOf(units: Iterable<UnitRecord>, machines: readonly MachineRecord[]): ClusterView {
    const jobs: Job[] = [];
    for (const unit of units) jobs.push(this.#jobWithState(unit));
    return { jobs, machines: machines.map((machine) => this.#machineOf(machine)) };
  }

  #jobWithState(unit: UnitRecord): Job {
    const { name, hash, desired, target, requirements } = unit;
    const state = desired === "launched" && target !== undefined ? this.#states.of(name).get(target) : undefined;
    if (state?.hash !== hash || (state.activeState !== "active" && state.activeState !== "reloading"))
      return jobOf(unit);
    const isUnhealthy = requirements.service === undefined ? state.health === "unhealthy" : state.health !== "healthy";
    return { ...jobOf(unit), isUp: true, isUnhealthy };
  }

  #machineOf({ id, metadata, capacity }: MachineRecord): Machine {
    const cordons = Object.values(this.cordonsOf(id));
    const cordon = cordons.includes("drain") ? "drain" : cordons[0];
    const isUnderPressure = this.conditions.reports.get(id)?.some(isPressure);
    return { id, metadata: this.metadata(id, metadata), cordon, capacity, isUnderPressure };
  }

  clear(): void {
    // The keys that are read next may lack some of these machines.
    for (const { record } of this.machines()) this.#names.set(record.id, this.nameOf(record.id));
    this.conditions.clear();
    this.#outdated.clear();
    this.#version++;
    this.#announce({});
    for (const [kind, version] of this.#serviceVersions) this.#serviceVersions.set(kind, version + 1);
    for (const part of [this.#parts, this.#units, this.#unitNames, this.#files, this.#serviceEntries, this.#engines])
      part.clear();
    for (const part of [this.#states, this.#machines, this.#places, this.#pins, this.#pinRevisions]) part.clear();
  }

  /** Applies the new value of a key, or its deletion. Returns what it affects; undefined for unknown keys. */
  apply(key: string, entry: Entry | undefined): Topic | undefined {
    const [kind, name, leaf, more] = key.slice(this.#keys.prefix.length).split("/");
    if (name === undefined || name === "") return undefined;
    this.#version++;
    if (kind === "job" && leaf !== undefined) return this.#applyJob(name, leaf, entry);
    if (kind === "unit" && leaf === undefined) return this.#applyBlob(name, entry);
    if (kind === "pins" && leaf === undefined) return this.#applyPin(name, entry);
    if (
      (kind === "services" ||
        (kind === "states" && [GUARD_STATE, PROXY_STATE, VOLUMES_STATE, IMAGES_STATE].includes(name))) &&
      leaf !== undefined
    )
      return this.#applyService(name, leaf, entry);
    if (kind === "states" && name.startsWith(PERMIT_PREFIX))
      return this.#applyService("permit", `${name.slice(PERMIT_PREFIX.length)}/${leaf}`, entry);
    if (key.startsWith(this.#keys.engineElection)) {
      this.#outdated.clear();
      if (entry === undefined) this.#engines.delete(key);
      else this.#engines.set(key, String(parseJsonObject(entry.value)?.["MachineID"]));
    }
    if (kind === "states" && name === CONDITIONS_STATE && leaf !== undefined) {
      this.conditions.setReport(leaf, entry?.value);
      return "states";
    }
    if (kind === "states" && leaf !== undefined) {
      const state = entry === undefined ? undefined : parseState(entry.value);
      // A worker can write only keys with its own id, and must not report for another machine by their value.
      this.#states.set(name, leaf, state?.machineId === leaf ? state : undefined);
      this.#announce({ unit: name });
      return "states";
    }
    if (kind !== "machines") return undefined;
    this.#announce({});
    if (leaf === "object") this.#applyMachine(name, entry);
    else if (leaf === "cordon" && more !== undefined) this.#machines.setCordon(name, more, entry?.value);
    else if (leaf === "metadata" && more !== undefined) {
      this.#machines.override(name, more, entry?.value);
      this.#places.touch(name);
    } else return undefined;
    return "schedule";
  }

  #applyMachine(id: MachineId, entry: Entry | undefined): void {
    if (entry === undefined) this.#names.set(id, this.nameOf(id));
    this.#machines.set(id, entry);
    this.#outdated.clear();
    const record = this.machine(id)?.record;
    if (record !== undefined) this.conditions.noteMachine(record);
  }

  #applyJob(name: UnitName, leaf: string, entry: Entry | undefined): Topic | undefined {
    const field = PART_NAMES.get(leaf);
    if (field === undefined) return undefined;
    const parts = this.#parts.getOrInsertComputed(name, () => ({}));
    if (entry !== undefined) parts[field] = entry;
    else {
      delete parts[field];
      if (Object.keys(parts).length === 0) this.#parts.delete(name);
    }
    this.#assemble(name);
    return field === "why" ? "states" : "schedule";
  }

  #applyService(kind: string, name: string, entry: Entry | undefined): Topic {
    const entries = this.#serviceEntries.getOrInsertComputed(kind, () => new Map());
    if (entry === undefined) entries.delete(name);
    else entries.set(name, entry);
    this.#serviceVersions.set(kind, this.serviceVersion(kind) + 1);
    if (kind === "member" || kind === "holder") this.#outdated.clear();
    this.#announce({ record: { kind, name } });
    return kind === "cluster" && name === "migrating" ? "schedule" : "states";
  }

  #applyPin(name: UnitName, entry: Entry | undefined): Topic {
    const pin = entry === undefined ? undefined : parsePin(entry.value);
    this.#announce({ unit: name });
    if (pin === undefined) this.#pins.delete(name);
    else this.#pins.set(name, pin);
    if (entry === undefined) this.#pinRevisions.delete(name);
    else this.#pinRevisions.set(name, entry.modRevision);
    if (this.#units.get(name)?.requirements.service !== undefined) this.#assemble(name, { hasNewPin: true });
    return "schedule";
  }

  #applyBlob(hash: string, entry: Entry | undefined): Topic {
    const before = this.#files.get(hash)?.raw;
    this.#files.set(hash, entry);
    // Each new user of a file writes it again.
    if (this.#files.get(hash)?.raw !== before) for (const name of this.#files.users(hash)) this.#assemble(name);
    return "schedule";
  }

  #assemble(name: UnitName, { hasNewPin = false } = {}): void {
    this.#announce({ unit: name });
    const old = this.#units.get(name);
    const { object, targetState, target, why, displacedFrom } = this.#parts.get(name) ?? {};
    for (const machine of old?.displacedFrom ?? []) this.#places.touch(machine);
    const isSame = old !== undefined && old.modRevision === object?.modRevision;
    const { hash, replaceOrder } = (isSame ? old : object && parseJobObject(object.value)) ?? {};
    this.#files.use(name, hash);
    const file = hash === undefined ? undefined : this.#files.get(hash);
    const isMissing = object === undefined || hash === undefined || file === undefined;
    // Other programs can write any key, and an invalid name must not stop the cluster.
    if (isMissing || (old === undefined && !isUnitName(name))) {
      this.#units.delete(name);
      this.#unitNames.delete(name);
      this.#places.change(old, undefined);
      return;
    }
    const requirements =
      old?.hash === hash && !hasNewPin
        ? old.requirements
        : withUnnamedVolumes(parseRequirements(file.options, parseUnitName(name)).requirements, this.#pins.get(name));
    if (old === undefined) this.#unitNames.add(name);
    const unit: UnitRecord = {
      name,
      hash,
      createRevision: object.createRevision,
      modRevision: object.modRevision,
      raw: file.raw,
      options: file.options,
      requirements,
      desired: parseDesired(targetState?.value ?? "") ?? "inactive",
      targetRevision: target?.modRevision ?? 0,
      ...(target === undefined ? {} : { target: target.value }),
      ...(replaceOrder === undefined ? {} : { replaceOrder }),
      ...(why === undefined ? {} : { why: why.value }),
      ...(displacedFrom === undefined ? {} : { displacedFrom: displacedFrom.value.split("/") }),
    };
    this.#units.set(name, unit);
    this.#places.change(old, unit);
  }
}

/** Converts a unit to the scheduler's input. */
export function jobOf(unit: UnitRecord): Job {
  const { name, createRevision, desired, requirements, target, displacedFrom } = unit;
  return {
    name,
    order: createRevision,
    changedAt: lastChangeOf(unit),
    desired,
    requirements,
    ...(target === undefined ? {} : { target }),
    ...(displacedFrom === undefined ? {} : { displacedFrom }),
  };
}
