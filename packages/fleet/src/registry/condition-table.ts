import type { MachineId } from "@keelson/types";
import type { MachineCondition } from "../core/conditions.ts";
import { parseReport } from "../core/health/report.ts";
import type { MachineRecord } from "./records.ts";

/** What was last known of a machine. */
interface Sighting {
  readonly name: string;
  /** Whether its fleetd has exited in an orderly way. */
  readonly hasLeft: boolean;
}

/** The conditions that machines report, and how each machine was last seen. */
export class ConditionTable {
  readonly #reports = new Map<MachineId, readonly MachineCondition[]>();
  readonly #sightings = new Map<MachineId, Sighting>();
  readonly #shutdowns = new Set<MachineId>();

  /** The present reports, by machine. */
  get reports(): ReadonlyMap<MachineId, readonly MachineCondition[]> {
    return this.#reports;
  }

  /** All machines that have been registered since this fleetd started. */
  get sightings(): ReadonlyMap<MachineId, Sighting> {
    return this.#sightings;
  }

  /** Reports whether a machine has announced a reboot or a shutdown, and has not registered since. */
  isShutDown(id: MachineId): boolean {
    return this.#shutdowns.has(id);
  }

  setReport(id: MachineId, text: string | undefined): void {
    const conditions = parseReport(text ?? "");
    if (conditions.length === 0) this.#reports.delete(id);
    else this.#reports.set(id, conditions);
    if (conditions.some(({ type }) => type === "ShuttingDown")) this.#shutdowns.add(id);
  }

  noteMachine({ id, name, instance }: MachineRecord): void {
    this.#sightings.set(id, { name: name || id.slice(0, 8), hasLeft: instance === "" });
    if (instance !== "") this.#shutdowns.delete(id);
  }

  /** Forgets the reports before all keys are read again. The history of the machines is kept. */
  clear(): void {
    this.#reports.clear();
  }
}
