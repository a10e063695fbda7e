import type { UnitName } from "@keelson/types";
import type { UnitFile, UnitStatus } from "@keelson/unit";
import type { WantedUnit } from "../core/agent/model.ts";
import type { HealthReport } from "../registry/records.ts";

/** Steps that the agent takes for the replicas of services. They have no effect on other units. */
export interface UnitHooks {
  /** Resolves when {@link healthOf} knows the replicas that already run. */
  loaded(): Promise<void>;
  /** Fetches the files and secrets of a unit file, while an earlier version may run. */
  prepare(unit: UnitFile, signal: AbortSignal): Promise<void>;
  /** Writes them, and the unit's address. */
  install(unit: UnitFile, signal: AbortSignal): Promise<void>;
  /** Drains the connections of a unit, and then calls `stop`. */
  drainAnd(name: UnitName, stop: () => Promise<unknown>, signal?: AbortSignal): Promise<void>;
  /** Receives each status of a unit; undefined when the unit has left the machine. */
  onStatus(name: UnitName, status: UnitStatus | undefined): void;
  /** Reports whether any kind of unit must stay stopped, because one of its volumes is being moved or replaced. */
  isPaused?(name: UnitName): boolean;
  /** Returns the replicas that this machine should have although they are scheduled to another one. */
  listExtraUnits?(): Iterable<readonly [UnitName, WantedUnit]>;
  /** Returns undefined for a unit that is no replica. */
  healthOf(name: UnitName): HealthReport | undefined;
}
