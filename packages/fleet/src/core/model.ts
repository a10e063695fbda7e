import type { MachineId, UnitName } from "@keelson/types";
import type { Requirements, Resources } from "@keelson/unit";

/** State that the operator wants for a unit. Source: fleet Documentation/states.md. */
export type DesiredState = "inactive" | "loaded" | "launched";

/** A unit, as input of the scheduler. */
export interface Job {
  readonly name: UnitName;
  /**
   * Revision of the store at which the unit was created. Of two units that exclude each other the older one is
   * scheduled.
   */
  readonly order: number;
  readonly desired: DesiredState;
  readonly requirements: Requirements;
  /** Machine to which the unit is scheduled. Never set for global units. */
  readonly target?: MachineId;
  /** The machines on which a copy of this replica may still be running. The scheduler prefers them. */
  readonly displacedFrom?: readonly MachineId[];
  /** Whether it is started, and active on its machine. */
  readonly isUp?: boolean;
  /** Whether it is up but fails its health checks, so that it does not count for a budget. */
  readonly isUnhealthy?: boolean;
  /** Revision of the last change of its file or machine. Of units that exceed a machine's capacity the last one leaves. Default: `order`. */
  readonly changedAt?: number;
}

/** `cordon`: the machine gets no further units. `drain`: its units also leave. */
export type Cordon = "cordon" | "drain";

/** Metadata of machines that can run services. Each replica requires it, so engines of earlier releases place replicas correctly. */
export const SERVICES_METADATA = "fleet.services";

/** A live machine: its key is in the store. */
export interface Machine {
  readonly id: MachineId;
  readonly metadata: Readonly<Record<string, string>>;
  readonly cordon?: Cordon;
  /** Whether it is short of disk space or memory. It keeps its units, and gets only those that no other machine can take. */
  readonly isUnderPressure?: boolean;
  /** What units can reserve. Without it, the machine takes no unit that reserves something. */
  readonly capacity?: Resources;
}

/** The machine that has the local volumes of a unit. It outlives the unit. */
export interface Pin {
  readonly machineId: MachineId;
  /** As in `Requirements.volumes`. */
  readonly volumes: readonly string[];
  /** The volumes with which the unit has been active. It does not start when one of these is missing. */
  readonly created: readonly string[];
}

/** State of the whole cluster at one revision: the scheduler's only input. */
export interface ClusterView {
  readonly jobs: readonly Job[];
  readonly machines: readonly Machine[];
  /** By unit. Default: none. */
  readonly pins?: ReadonlyMap<UnitName, Pin>;
  /** The pinned units that a drain leaves to the controller, which moves them with their volumes. Default: none. */
  readonly migrating?: ReadonlySet<UnitName>;
  /** By service: the machines on which its replicas have recently failed, the most recent last. Default: none. */
  readonly avoided?: ReadonlyMap<string, readonly MachineId[]>;
  /**
   * False while an absent machine may still be alive, because the store was unreachable a moment ago. Units then stay
   * scheduled to absent machines. Default true.
   */
  readonly isSettled?: boolean;
}

/**
 * Kind of a {@link Cause}: the unit was not scheduled; it is no longer to be scheduled; its machine's key is gone; its
 * machine no longer fits it; a unit that is scheduled in the same plan replaces it or a unit that it needs; its
 * machine is being drained.
 */
export type CauseKind = "unscheduled" | "unwanted" | "machine-gone" | "machine-unfit" | "replaced" | "drained";

/** Why the target of a unit changes. */
export interface Cause {
  readonly cause: CauseKind;
  /** The cause in fleet's words, for the log. Programs go by `cause`. */
  readonly reason: string;
}

/** One change of a unit's target. Without `from` the unit was not scheduled; without `to` it is unscheduled. */
export interface Decision extends Cause {
  readonly unit: UnitName;
  readonly from?: MachineId;
  readonly to?: MachineId;
}

/** The changes that the scheduler wants. */
export interface Plan {
  /** At most one decision for each unit, sorted by unit. */
  readonly decisions: readonly Decision[];
  /** Reasons of the units that should run and are not scheduled, or whose volumes are on an absent machine, by unit. */
  readonly waiting: ReadonlyMap<UnitName, string>;
  /** The pins that change, by unit; null deletes one. Absent if none does. */
  readonly pins?: ReadonlyMap<UnitName, Pin | null>;
}

/** Compares units by age, the older first, then by name. */
export function byAge(a: Job, b: Job): number {
  return a.order - b.order || compareText(a.name, b.name);
}

/** Compares texts by code units, which does not depend on the locale. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
