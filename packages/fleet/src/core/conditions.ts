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

/** How long a finding must last before it is reported. */
export interface Patience {
  /** Time for which it is left out of the list. Default 0. */
  readonly afterMs?: number;
  /** Time for which it is only a notice, as during a reboot. Default 0. */
  readonly graceMs?: number;
  /** Time for which it stays in the list after it was last found. Default 0. */
  readonly lingerMs?: number;
  /** Findings of one subject with the same group are stages of one fault, and replace each other. */
  readonly group?: string;
}

/** What a check sees at this moment. It becomes a condition if it lasts. */
export type Finding = HealthCondition & Patience;
export type MachineFinding = MachineCondition & Patience;

/** The subject of conditions that concern the whole cluster. */
export const WHOLE_CLUSTER = { kind: "cluster", name: "cluster" } as const;

export const isProblem = ({ severity }: { readonly severity: string }): boolean => severity === "problem";

/** Returns the message of a condition after its subject, such as `service web: …`. */
export function formatCondition({ kind, name, message }: HealthCondition): string {
  if (kind === "cluster") return message;
  return `${kind === "machine" ? "" : `${kind} `}${name}: ${message}`;
}
