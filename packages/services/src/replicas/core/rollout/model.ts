import type { HealthReport } from "@keelson/fleet/internal";
import type { Failure, ServiceRecord } from "@keelson/service-records/schemas";
import type { MachineId, Revision, UnitName } from "@keelson/types";

/** Reports whether a good revision is the wanted one, and no deploy is under way. */
export const isSettled = (phase: ServiceRecord["phase"]): boolean => phase === "deployed" || phase === "reverted";

/** Reports whether a replica of the wanted revision has stayed ready, so that the others may get that revision. */
export const isProven = ({ wanted, good, proven }: ServiceRecord): boolean =>
  wanted.revision === good?.revision || wanted.revision === proven;

/** Returns the time for which the first replica of a revision must stay ready. A new service has nothing to protect, so its own health check is enough. */
export function readMinReadyMs({ wanted, good, takeover, isRestored }: ServiceRecord): number {
  const isNew = good === undefined && takeover.length === 0 && isRestored !== true;
  return wanted.settings.minReadyMs ?? (isNew && wanted.hasHealthCheck ? 0 : 5_000);
}

export interface Replica {
  readonly unit: UnitName;
  readonly index: number;
  /** Of the unit file in the registry. 0 for a unit that is being taken over. */
  readonly revision: number;
  readonly machineId: MachineId | undefined;
  /** `MachineID=`. */
  readonly boundTo: MachineId | undefined;
  /** `unknown`: it may serve, but its machine has not confirmed that. `down`: it is not ready, or about to be replaced. */
  readonly condition: "ready" | "unknown" | "down" | "unschedulable";
  /** Set if an earlier copy may still be serving on a machine that has missed its heartbeats. */
  readonly hasStandIn?: boolean;
  /** Set if it is not ready, but gets traffic because its service fails open. */
  readonly isFailingOpen?: boolean;
  /** What its machine reports about its present unit file. */
  readonly report?: HealthReport;
  /** Why it is not ready. */
  readonly reason: string | undefined;
  /** Set if it has exited, or its machine refuses it. */
  readonly failure: string | undefined;
  /** The exit status of a container that has ended for good. With 0 it has completed, and counts as ready. */
  readonly endStatus?: number;
  /** Whether it has ports on its own machine. */
  readonly publishesPorts?: boolean;
  /** Whether the controller is to take it off its machine, for a drain or to restore the spread. */
  readonly mustMove: boolean;
  readonly hasVolumes: boolean;
  /** Whether it already uses a volume that only the wanted revision pins, as when a deploy removes `Pin=false`. */
  readonly hasUnpinnedData?: boolean;
  /** Whether it has failed or is not ready, and may have started with its present unit file on a volume to which it writes. */
  readonly mayHaveWritten: boolean;
  /** What its machine lacks for the reservation of the wanted revision. */
  readonly lack: string | undefined;
  /** The last change of its unit file or machine. */
  readonly changedAt: Revision;
}

/** All that the controller reads about one service. */
export interface Observation {
  readonly record: ServiceRecord;
  /** Sorted by number. */
  readonly replicas: readonly Replica[];
  /** Removed replicas that still run somewhere. */
  readonly stopping: readonly UnitName[];
  /** The units of the takeover that have no replica's name. */
  readonly predecessors: readonly { readonly unit: UnitName; readonly desired: string; readonly isStopped: boolean }[];
  /** Live machines with the required metadata. Only for a global service and during a drain. */
  readonly machines: readonly MachineId[];
  /** Whether a machine has just fallen silent or returned, so that a surge replica without a machine may soon get one. */
  readonly areMachinesUnsettled?: boolean;
  /** In a restored cluster, the scheduled runs until this time belong to the original one. */
  readonly copyEndMs?: number | undefined;
  /** Set for a stopped or destroyed service while another such service that needs it still has replicas. */
  readonly isStillNeeded?: boolean;
  /** False while a surge replica would take the place to which another replica is to move. */
  readonly maySurge: boolean;
  /** The number of spares that may start. See spares.ts. Default: 0. */
  readonly spares?: number;
  /** Whether another service of its project is still starting. Only in a deploy with `mayExit`. */
  readonly isProjectStarting: boolean;
  /** Whether the canary is watched for longer, to collect evidence about its error rate. */
  readonly isDoubtful?: boolean;
  /** Set while the revision that is being deployed has a clearly higher error rate than the good one. See `Excess`. */
  readonly errorRate?: { readonly failure: Failure; readonly isOngoing: boolean };
  /** A service in `after` whose deploy has not succeeded. `hasStarted`: all such services run, and are in `afterStart` or only lack an open port. */
  readonly dependency:
    | { readonly name: string; readonly hasFailed: boolean; readonly hasStarted?: boolean }
    | undefined;
}

/** Durations by the clock of the present controller. The next one starts them again. */
export interface Timers {
  /** Since the last change of the record or of a replica's unit. */
  readonly idleMs: number;
  /** The longest time for which a replica of the wanted revision has been ready. */
  readonly readyMs: number;
  /** The time for which `errorRate` has been set. */
  readonly failingMs?: number;
}

export type Action =
  /** Creates or replaces a replica. With `isRescheduled` the engine chooses its machine again. */
  | {
      readonly do: "put";
      readonly unit: UnitName;
      readonly revision: number;
      readonly boundTo?: MachineId;
      readonly run?: number;
      readonly isRescheduled?: boolean;
    }
  | { readonly do: "evict" | "remove"; readonly unit: UnitName }
  | { readonly do: "set-desired"; readonly unit: UnitName; readonly desired: string };

/** Written in one transaction. */
export interface Step {
  readonly actions: readonly Action[];
  /** The same object if it has not changed; undefined to delete it. */
  readonly record: ServiceRecord | undefined;
}
