import type { Action, ClusterState, UnitAction } from "./core/state.ts";

/** Source of the page's content. */
export interface ConsoleSource {
  /** Reads the state of the cluster. */
  look(): Promise<ClusterState>;
  /** Returns the newest lines of a machine's log. */
  machineLog(machine: string, log: string): Promise<string>;
  /** Returns the newest lines of a unit's log, from the machine that it is on now unless one is given. */
  unitLog(unit: string, machine: string | undefined): Promise<string>;
  /** Controls a machine. Without this method, the page shows no buttons for it. */
  act?(action: Action, machine: string): Promise<void>;
  /** Controls a unit. `machine` is the one to which it is to move. Without this method, the page shows no buttons for it. */
  control?(action: UnitAction, unit: string, machine: string): Promise<void>;
  /** Explains where a unit runs, or why it does not. */
  why?(unit: string): Promise<string>;
}
