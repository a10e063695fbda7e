import type { MachineId } from "@keelson/types";
import type { ClusterEvent } from "./events.ts";

/** Something that a machine has found to be wrong with itself. */
export interface MachineCondition {
  /** For programs, such as `DiskPressure`. */
  readonly type: string;
  /** Distinguishes conditions of the same type and subject, for example by a mount point. */
  readonly detail?: string;
  /** A `problem` makes the status fail and sends a notification. A `notice` is only shown. */
  readonly severity: "problem" | "notice";
  /** One sentence with the cause and the remedy. It may change while the condition lasts. */
  readonly message: string;
}

/** Something that is wrong in the cluster at the moment. A healthy cluster has none. */
export interface HealthCondition extends MachineCondition, Pick<ClusterEvent, "kind" | "name"> {
  readonly machineId?: MachineId;
}

/** Returns a text that stays the same for as long as a condition lasts. */
export const identifyCondition = ({ kind, name, type, detail = "" }: HealthCondition): string =>
  JSON.stringify([kind, name, type, detail]);
