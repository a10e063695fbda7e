import type { ConditionState } from "./core/conditions.ts";
import type { Absence, ServiceHistory } from "./core/history.ts";
import type { ServiceAction, ServiceState } from "./core/services.ts";
import type { Action, ClusterState, UnitAction } from "./core/state.ts";
import type { StorageState } from "./core/volumes.ts";

/** Source of a cluster's services and of the events that it has stored. */
export interface ServiceSource {
  /** Without `isWatched` no page is open, and the traffic is not needed. */
  look(isWatched: boolean): Promise<{
    readonly services: readonly ServiceState[];
    /** What is wrong in the cluster. Undefined if the server is older than 0.5.0. */
    readonly conditions?: readonly ConditionState[];
    /** The machines whose history is missing. */
    readonly absences?: readonly Absence[];
    /** Default: the page shows no volumes. */
    readonly storage?: StorageState;
    readonly events: readonly {
      readonly atMs: number;
      readonly kind: string;
      readonly name: string;
      readonly message: string;
      readonly isWarning: boolean;
      /** Among the events of machines, set for those about their conditions. */
      readonly machineId?: string;
    }[];
  }>;
  /** Returns the graphs of a service from what earlier looks have found, or undefined if there is no such service. */
  readHistory(service: string): ServiceHistory | undefined;
  /** Returns the function that reads the newest lines of all replicas. */
  openLog(service: string): () => Promise<string>;
  /** `number` is that of the replicas, or the revision. Only called if the {@link ConsoleSource} has `act` or `control`. */
  change(action: ServiceAction, service: string, number: number): Promise<void>;
}

export const isReadOnly = (source: ConsoleSource): boolean => source.act === undefined && source.control === undefined;

/** Source of the page's content. */
export interface ConsoleSource {
  /** Default: the page shows no services. */
  readonly services?: ServiceSource;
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
