import type { Condition, Write } from "@keelson/coordination";
import type { OpenKind, ServiceView } from "@keelson/service-records/core";
import type {
  BackupSettings,
  Collections,
  ServiceRecord,
  Singletons,
  VolumeRecord,
} from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { changePin } from "../../data/core/pins.ts";
import { admitStep } from "../../gate/gate.ts";
import type { FindZone } from "../../jobs/core/time-zone.ts";

/** Everything on which a decision about volumes depends. */
export interface Situation {
  readonly view: ServiceView;
  readonly nowMs: number;
  /** The machines that the operator has removed from the cluster. */
  readonly removed: readonly MachineId[];
  readonly findZone?: FindZone;
  /** Returns 8 random hexadecimal digits. */
  readonly createId: () => string;
}

/** Collects the writes of one decision. Each is conditional on the record that it replaces, so a decision from an outdated view changes nothing. */
export class Transaction {
  readonly #view: ServiceView;
  readonly #conditions = new Map<string, Condition>();
  readonly #writes = new Map<string, Write>();
  readonly #volumes = new Map<string, VolumeRecord>();

  constructor(view: ServiceView) {
    this.#view = view;
  }

  get conditions(): Condition[] {
    return [...this.#conditions.values()];
  }

  get writes(): Write[] {
    return [...this.#writes.values()];
  }

  require(condition: Condition): void {
    this.#conditions.set(JSON.stringify(condition), condition);
  }

  /** Replaces a record; undefined deletes it. */
  put<Kind extends OpenKind>(kind: Kind, name: string, record: Collections[Kind] | undefined): void {
    this.#add(this.#view.unchanged(kind, name), this.#view.put(kind, name, record));
  }

  /** Replaces the record of a service, together with whatever the gate adds. */
  putService(record: ServiceRecord): void {
    const { conditions, writes } = admitStep(this.#view, record);
    for (const condition of conditions) this.require(condition);
    for (const write of writes) this.#write(write);
  }

  putSingle<Name extends keyof Singletons>(name: Name, record: Singletons[Name]): void {
    this.#add(this.#view.unchanged("cluster", name), this.#view.putSingle(name, record));
  }

  /** Changes some fields of volumes. `change` sees the earlier changes of this transaction. */
  updateVolumes(ids: readonly string[], change: (volume: VolumeRecord) => Partial<VolumeRecord>): void {
    for (const id of ids) {
      const before = this.#volumes.get(id) ?? this.#view.get("volume", id);
      if (before === undefined) continue;
      const after = { ...before, ...change(before) };
      this.#volumes.set(id, after);
      this.put("volume", id, after);
    }
  }

  /** Changes what is known about the backups of the cluster's state. */
  updateState(change: Partial<BackupSettings["state"]>): void {
    const settings = this.#view.single("backup");
    if (settings !== undefined) this.putSingle("backup", { ...settings, state: { ...settings.state, ...change } });
  }

  putPin(unit: UnitName, pin: Parameters<typeof changePin>[2]): void {
    const { condition, write } = changePin(this.#view, unit, pin);
    this.#add(condition, write);
  }

  putLabel(machineId: MachineId, key: string, value: string): void {
    this.#write({ type: "put", key: this.#view.keys.machineMetadata(machineId, key), value });
  }

  /** Schedules a unit on a machine. Without one, the engine chooses again. */
  schedule(unit: UnitName, machineId: MachineId | undefined): void {
    const { keys, fleet } = this.#view;
    const { modRevision = 0, targetRevision = 0, desired = "inactive" } = fleet.unit(unit) ?? {};
    const key = keys.target(unit);
    this.require({ key: keys.jobObject(unit), modRevision });
    this.#add(
      { key, modRevision: targetRevision },
      machineId === undefined || desired === "inactive"
        ? { type: "delete", key }
        : { type: "put", key, value: machineId },
    );
  }

  removeUnit(unit: UnitName): void {
    for (const condition of this.#view.unchangedUnit(unit))
      this.#add(condition, { type: "deletePrefix", prefix: this.#view.keys.job(unit) });
  }

  /** Lets a unit that has no data on a machine run anywhere. */
  unpin(unit: UnitName): void {
    this.putPin(unit, { machineId: "", volumes: [], created: [] });
    this.schedule(unit, undefined);
  }

  #add(condition: Condition, write: Write): void {
    this.require(condition);
    this.#write(write);
  }

  #write(write: Write): void {
    this.#writes.set("key" in write ? write.key : write.prefix, write);
  }
}
