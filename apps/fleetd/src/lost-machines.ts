import type { MachineRecord } from "@keelson/fleet";
import type { MachineId, UnitName } from "@keelson/types";

/** A machine that vanished without leaving the cluster. */
export interface LostMachine {
  readonly record: MachineRecord;
  /** Time of the first look without it, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** Units that ran on it. If it is only cut off, they still do. */
  readonly units: readonly UnitName[];
}

/** Remembers the machines of the last looks, since a lost one is no longer in the registry. */
export class LostMachines {
  #last: ReadonlyMap<MachineId, Omit<LostMachine, "sinceMs">> = new Map();
  readonly #lost = new Map<MachineId, LostMachine>();

  /** Takes the present machines with their running units, and returns the lost ones. */
  look(present: readonly Omit<LostMachine, "sinceMs">[], nowMs: number): readonly LostMachine[] {
    const now = new Map(present.map((machine) => [machine.record.id, machine]));
    for (const [id, machine] of this.#last) {
      // A fleetd that exits in an orderly way clears its instance first.
      if (!now.has(id) && machine.record.instance !== "") this.#lost.set(id, { ...machine, sinceMs: nowMs });
    }
    for (const id of now.keys()) this.#lost.delete(id);
    this.#last = now;
    return [...this.#lost.values()];
  }
}
