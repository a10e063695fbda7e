import type { UnitName } from "@keelson/types";
import type { JobResult, UnitStatus } from "@keelson/unit";

/** A unit that the registry assigns to this machine. */
export interface WantedUnit {
  /** fleet's hash of the unit file. */
  readonly hash: string;
  readonly state: "loaded" | "launched";
  /** Text of the unit file. */
  readonly raw: string;
}

/** Why the unit manager does not load or start a unit. */
export interface Refusal {
  /** Hash of the refused unit file. */
  readonly hash: string;
  readonly reason: string;
}

/** What the next fleetd must know of a unit. */
export interface UnitMemory {
  /**
   * Hash of the unit file at the start; undefined when the agent has not started the unit, or has stopped it since. A unit that failed or
   * finished still counts as launched.
   */
  readonly launched: string | undefined;
  /** Whether it is not known if the unit manager has received the start or the stop. */
  readonly isUnconfirmed: boolean;
  /** Units that systemd stopped together with this one. They start again after it, as at a restart. */
  readonly dependents: readonly UnitName[];
}

/** Complete state of one unit on this machine. Only `memory` survives a restart of fleetd. */
export interface Unit {
  readonly name: UnitName;
  /** Undefined when the unit should not be on this machine. */
  readonly wanted: WantedUnit | undefined;
  /** Hash of the unit file that the unit manager holds; undefined when the unit is not loaded. */
  readonly loaded: string | undefined;
  /** Last known status; undefined after the load of a unit file. */
  readonly status: UnitStatus | undefined;
  readonly refusal: Refusal | undefined;
  readonly memory: UnitMemory;
  /** Undefined when nothing is under way. */
  readonly work: Work | undefined;
  /** Number of failures since the desired state changed or was reached. */
  readonly failures: number;
}

/** The way to a desired state. */
export interface Work {
  /** The desired state at the start of the work. */
  readonly target: WantedUnit | undefined;
  /** The operation whose end the unit waits for. */
  readonly now: Operation;
  readonly next: readonly PlannedOperation[];
  /** Whether the desired state has changed since. The work ends after its present operation, and the unit is compared again. */
  readonly isInterrupted: boolean;
}

/** What takes time. A unit has one at a time, and each ends with one {@link Answer}. */
export type Operation =
  /** Fetches what a unit file needs to start. An earlier version keeps running meanwhile, and also if this fails. */
  | { readonly do: "prepare"; readonly raw: string }
  /** Finds the running units that systemd will stop together with this one. */
  | { readonly do: "find-dependents" }
  | { readonly do: "stop" }
  | { readonly do: "unload" }
  | { readonly do: "load"; readonly raw: string }
  /** Writes the files of a replica. Not part of `start`: after a crash meanwhile, the unit must count as not started. */
  | { readonly do: "install"; readonly raw: string }
  /**
   * Waits until none of these units is being replaced or loaded. A start job would otherwise cancel their stop, or be refused because they are
   * missing.
   */
  | { readonly do: "await"; readonly units: readonly UnitName[] }
  | { readonly do: "start"; readonly raw: string }
  /** Waits before the next attempt: at most this time, and at least half of it. */
  | { readonly do: "pause"; readonly maxMs: number };

/** The operations of a plan; `pause` follows a failure. */
export type PlannedOperation = Exclude<Operation["do"], "pause">;

/** End of an operation. */
export type Answer =
  | { readonly type: "done" }
  /** End of `find-dependents`. */
  | { readonly type: "dependents"; readonly running: readonly UnitName[] }
  /** End of `start`. `problem` is set if the unit could not run. */
  | { readonly type: "started"; readonly result: JobResult; readonly problem?: string | undefined }
  /** `problem` is set if the unit manager refuses the unit. */
  | { readonly type: "failed"; readonly problem?: string | undefined }
  /** The work was interrupted before the operation began. */
  | { readonly type: "skipped" };

/** Input of the state machine. */
export type UnitEvent =
  /** The desired state may have changed. A `plan` follows. */
  | { readonly type: "want"; readonly wanted: WantedUnit | undefined }
  /** Compares the unit with its desired state, unless work is under way. */
  | { readonly type: "plan" }
  /** `isForgotten`: the unit does not run because the unit manager was restarted, or never received its start. */
  | { readonly type: "status"; readonly status: UnitStatus; readonly isForgotten: boolean }
  /** The unit in a list of all units. A `plan` follows. */
  | {
      readonly type: "listed";
      readonly status: UnitStatus;
      readonly hash: string;
      /** Whether the unit has changed since the list was requested. */
      readonly isOutdated: boolean;
      readonly isForgotten: boolean;
    }
  /** The unit is missing in a list of all units. A `plan` follows. */
  | { readonly type: "unlisted" }
  /** The unit was stopped together with another one, which runs again. */
  | { readonly type: "restart" }
  /** fleetd has started. If the unit runs, those that were stopped with it start again. */
  | { readonly type: "resume" }
  | Answer;

/** Actions that need no answer. */
export type Effect =
  | { readonly do: "log"; readonly steps: readonly string[]; readonly reason: string }
  /** Requests the unit's status, which arrives as an event. */
  | { readonly do: "look" }
  /** Ends `await`, `pause`, and the wait for a start job. */
  | { readonly do: "interrupt" }
  /** Sends `restart` to other units. */
  | { readonly do: "restart"; readonly units: readonly UnitName[] }
  /** Lists all units, since statuses may have been missed. */
  | { readonly do: "list" };

/** The unit after an event. A changed memory is saved first, then the operation begins. */
export interface Step {
  readonly unit: Unit;
  readonly effects: readonly Effect[];
  readonly operation?: Operation;
}
