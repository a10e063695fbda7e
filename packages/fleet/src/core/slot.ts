import type { UnitName } from "@keelson/types";
import type { Resources } from "@keelson/unit";
import { shortage } from "./capacity.ts";
import { Presence } from "./links.ts";
import type { Job, Machine } from "./model.ts";
import type { Relations } from "./relations.ts";

/** A machine and the units on it. */
export class Slot {
  readonly machine: Machine;
  /** Ordinary units placed here. */
  readonly units = new Set<UnitName>();
  /** Global units that run here. */
  readonly globals = new Set<UnitName>();
  readonly conflicts: Presence;
  readonly replaces: Presence;
  /** The ordinary units here that occupy ports. */
  readonly portUsers = new Set<Job>();
  readonly reserved = { memoryBytes: 0, cpuMillis: 0 };
  readonly #jobs: Relations["singles"];

  constructor(machine: Machine, relations: Relations) {
    this.machine = machine;
    this.#jobs = relations.singles;
    this.conflicts = new Presence(relations.conflicts);
    this.replaces = new Presence(relations.replaces);
  }

  /** Number of units here. */
  get load(): number {
    return this.units.size + this.globals.size;
  }

  has(name: UnitName): boolean {
    return this.units.has(name) || this.globals.has(name);
  }

  add(name: UnitName): void {
    this.units.add(name);
    this.#count(name, 1);
    this.conflicts.add(name);
    this.replaces.add(name);
  }

  remove(name: UnitName): void {
    this.units.delete(name);
    this.#count(name, -1);
    this.conflicts.remove(name);
    this.replaces.remove(name);
  }

  /** Returns what the machine lacks for a further reservation. */
  lacks(needed: Resources | undefined): string | undefined {
    return shortage(needed, this.reserved, this.machine.capacity);
  }

  #count(name: UnitName, change: 1 | -1): void {
    const job = this.#jobs.get(name);
    if (job === undefined) return;
    const { ports, reserve } = job.requirements;
    this.reserved.memoryBytes += change * (reserve?.memoryBytes ?? 0);
    this.reserved.cpuMillis += change * (reserve?.cpuMillis ?? 0);
    if (change === -1) this.portUsers.delete(job);
    else if (ports !== undefined) this.portUsers.add(job);
  }

  addGlobal(name: UnitName): void {
    this.globals.add(name);
    this.conflicts.add(name);
  }
}
