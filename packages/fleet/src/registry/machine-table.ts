import type { Entry } from "@keelson/coordination";
import type { MachineId, Revision } from "@keelson/types";
import type { Cordon } from "../core/model.ts";
import { type MachineRecord, parseMachine } from "./records.ts";
import { SortedKeys } from "./sorted-keys.ts";

/** A registered machine. */
export interface MachineEntry {
  readonly record: MachineRecord;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
}

/** Those who cordon machines. Each has a key of its own, so that the end of an update does not lift an operator's cordon. */
export const CORDON_OWNERS = ["operator", "update"] as const;
export type CordonOwner = (typeof CORDON_OWNERS)[number];
/** The cordons of one machine. */
export type Cordons = Readonly<Partial<Record<CordonOwner, Cordon>>>;

/** The registered machines, and the metadata and cordons that were set through the API, also of machines that are not registered. */
export class MachineTable {
  readonly #machines = new Map<MachineId, MachineEntry>();
  readonly #overrides = new Map<MachineId, Map<string, string>>();
  readonly #cordons = new Map<MachineId, Cordons>();
  readonly #ids = new SortedKeys();

  get(id: MachineId): MachineEntry | undefined {
    return this.#machines.get(id);
  }

  /** Iterates over the machines whose id is after `key`, sorted by id. */
  *after(key: string): Iterable<MachineEntry> {
    for (const id of this.#ids.from((other) => other > key)) {
      const machine = this.#machines.get(id);
      if (machine !== undefined) yield machine;
    }
  }

  /** Updates a machine from its key. An invalid record counts as missing. */
  set(id: MachineId, entry: Entry | undefined): void {
    const record = entry === undefined ? undefined : parseMachine(entry.value);
    if (entry === undefined || record?.id !== id) {
      this.#machines.delete(id);
      this.#ids.delete(id);
      return;
    }
    this.#ids.add(id);
    const { createRevision, modRevision } = entry;
    this.#machines.set(id, { record, createRevision, modRevision });
  }

  /** Sets a metadata value of the API; undefined deletes it. */
  override(id: MachineId, key: string, value: string | undefined): void {
    const overrides = this.#overrides.get(id) ?? new Map<string, string>();
    if (value === undefined) overrides.delete(key);
    else overrides.set(key, value);
    if (overrides.size === 0) this.#overrides.delete(id);
    else this.#overrides.set(id, overrides);
  }

  /** Returns the announced metadata with the values of the API, of which an empty one removes a key. */
  metadata(id: MachineId, announced: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const overrides = this.#overrides.get(id);
    if (overrides === undefined) return announced;
    const merged = new Map([...Object.entries(announced), ...overrides]);
    return Object.fromEntries([...merged].filter(([, value]) => value !== ""));
  }

  /** Sets a cordon from its key; undefined deletes it. */
  setCordon(id: MachineId, name: string, value: string | undefined): void {
    const owner = CORDON_OWNERS.find((known) => known === name);
    if (owner === undefined) return;
    const cordons = { ...this.cordons(id) };
    if (value === undefined) delete cordons[owner];
    else cordons[owner] = value === "drain" ? "drain" : "cordon";
    if (Object.keys(cordons).length === 0) this.#cordons.delete(id);
    else this.#cordons.set(id, cordons);
  }

  cordons(id: MachineId): Cordons {
    return this.#cordons.get(id) ?? {};
  }

  clear(): void {
    for (const part of [this.#machines, this.#overrides, this.#cordons, this.#ids]) part.clear();
  }
}
