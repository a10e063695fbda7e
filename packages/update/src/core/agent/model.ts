import type { Choice, Denial, Target } from "../choose.ts";
import type { Memory } from "../memory.ts";

/** Booted version and boot loader state when the agent started. `isTrial` changes when the agent marks the entry good. */
export interface BootFacts {
  /** Random id of this boot, from `/proc/sys/kernel/random/boot_id`. */
  readonly bootId: string;
  readonly booted: Deployed;
  /** The version that `rollback` would boot. */
  readonly previous?: Deployed;
  /** Whether the booted entry is on trial: unless it is marked good, the boot loader abandons it. */
  readonly isTrial: boolean;
  /** A trial entry that has tries left and is not the booted one. */
  readonly armed?: Target;
  /** The entry that the boot loader abandoned, with the reason from the boot log. */
  readonly rolledBack?: Target & { readonly reason: string };
  /** Whether a RAID array lacks a disk. */
  readonly lacksDisk?: boolean;
}

/** A target and its deployment. */
export interface Deployed extends Target {
  readonly deployment: string;
}

/** A planned change of version that is not armed yet. It is not saved, since all of its work can be repeated. */
export interface Candidate {
  readonly kind: "update" | "rollback";
  readonly target: Target;
  /** Id of the deployment; undefined until the target is deployed. */
  readonly deployment?: string;
  /** Number of failures before `staged`. */
  readonly failures: number;
}

/** State of the agent. `note` explains it to the operator. */
export type Phase =
  /** Runs the health gate after a start without a pending update. A healthy machine then releases a lock that it may still hold. */
  | { readonly state: "starting"; readonly note?: string }
  | { readonly state: "idle"; readonly note?: string }
  | { readonly state: "checking" }
  /** A pull or deployment failed and is retried later. */
  | { readonly state: "available"; readonly candidate: Candidate; readonly note: string }
  | { readonly state: "pulling"; readonly candidate: Candidate; readonly step: "download" | "deploy" }
  /** The update is deployed, but cannot continue now. */
  | { readonly state: "staged"; readonly candidate: Candidate; readonly note: string }
  | { readonly state: "waiting-for-lock" | "waiting-for-window"; readonly candidate: Candidate; readonly note?: string }
  /** The lock is held. `clearing` checks for denials, `preflight` records which health checks fail, `finishing` makes the update bootable. */
  | {
      readonly state: "finalizing";
      readonly candidate: Candidate;
      readonly step: "clearing" | "preflight" | "finishing";
    }
  | { readonly state: "rebooting"; readonly why: "update" | "failed" | "loader" }
  | {
      readonly state: "verifying";
      readonly step: "gate" | "marking" | "returning";
      readonly failures: number;
      readonly note?: string;
    }
  /** The version is marked good and the lock is being released. */
  | { readonly state: "good"; readonly failures: number; readonly note?: string }
  /** The old version runs again. `sharing` publishes the denial, `gate` runs the health gate, `releasing` releases the lock. */
  | {
      readonly state: "rolled-back";
      readonly step: "sharing" | "gate" | "releasing";
      readonly failures: number;
      readonly note?: string;
    }
  /** The release is not tried for a while. Meanwhile the agent looks for another one. `restMs` is left after the current wait. */
  | { readonly state: "abandoned"; readonly candidate: Candidate; readonly note: string; readonly restMs: number };

export type StateName = Phase["state"];

/** Complete state of the agent. Only `memory` survives a restart. */
export interface Agent {
  readonly policy: Policy;
  readonly boot: BootFacts;
  readonly memory: Memory;
  readonly phase: Phase;
  /** Number of phase changes. An effect returns it, so that late results of abandoned effects are recognized. */
  readonly op: number;
  /** Set when the state file is unreadable: the reason. The agent then saves nothing and updates only on command. */
  readonly held?: string;
  /** Whether the operator ran `now`: the reboot window and the rollout are skipped, and the preflight check is short. */
  readonly isForced: boolean;
  readonly check: CheckFacts;
}

/** Result of the last check for updates; not saved. */
export interface CheckFacts {
  /** Seconds since 1970; undefined before the first check. */
  readonly lastAt?: number;
  readonly failures: number;
  readonly error?: string;
}

/** Settings of the agent. Times are in milliseconds. */
export interface Policy {
  readonly isEnabled: boolean;
  /** Name of this machine in its denials. */
  readonly machine: string;
  /** Interval between checks when the machine is up to date. */
  readonly steadyMs: number;
  /** Delay after the first failure. It doubles up to `retryMaxMs`. */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
  /** Number of failures before `staged` after which a release is not tried for `abandonMs`. Zincati has 12. */
  readonly failuresMax: number;
  readonly abandonMs: number;
  readonly gateDeadlineMs: number;
  readonly preflightDeadlineMs: number;
  /** Whether the strategy needs the shared lock. If so, an update also waits until the denials of other machines are known. */
  readonly needsLock: boolean;
}

/** Actions of the agent. Each ends with one event that has the `op` it was started with, unless stated otherwise. */
export type Effect =
  /** Sets the alarm, and replaces the previous one. */
  | { readonly do: "wait"; readonly ms: number }
  /** Requests the update graph. `isEager` requests it with the lowest rollout wariness. */
  | { readonly do: "ask-graph"; readonly isEager: boolean }
  | { readonly do: "pull"; readonly target: Target }
  | { readonly do: "stage"; readonly target: Target }
  | { readonly do: "take-lock"; readonly ignoreWindow: boolean; readonly target: Target }
  /** Stops waiting for the lock, and releases it if it was acquired meanwhile. No event. */
  | { readonly do: "cancel-lock" }
  /** Recovers the lock that was held before the reboot. No event. */
  | { readonly do: "resume-lock" }
  | { readonly do: "release-lock" }
  /** Checks whether another machine has denied the target. */
  | { readonly do: "clear"; readonly target: Target }
  /** Runs the health gate. The failures in `excused` do not fail it. */
  | {
      readonly do: "run-gate";
      readonly deadlineMs: number;
      readonly isTrial: boolean;
      readonly excused?: readonly string[];
    }
  /** Merges /etc and writes the boot entry, so that the next boot is the target's. */
  | { readonly do: "finalize"; readonly deployment: string; readonly target: Target }
  /** Ends a failed trial: selects the last good entry for the next boot, and writes the reason to the boot log. */
  | { readonly do: "go-back"; readonly reason: string }
  /** Reboots. With `needsLock` only if the lock is still held at that moment. */
  | { readonly do: "reboot"; readonly needsLock: boolean; readonly reason: string }
  | { readonly do: "mark-good" }
  | { readonly do: "share-denial"; readonly denial: Denial }
  /** Removes unused deployments and objects. No event. */
  | { readonly do: "clean-up" };

/** Input of the state machine. */
export type AgentEvent =
  | { readonly type: "tick" }
  | { readonly type: "command"; readonly command: "check" | "now" | "rollback" }
  /** The operator allows a denied version on this machine again. */
  | { readonly type: "allow"; readonly version: string }
  /** `shared` has the current denials of the cluster; undefined when they could not be read. */
  | { readonly type: "graph"; readonly choice: Choice; readonly shared?: readonly Denial[] }
  | { readonly type: "graph-failed"; readonly reason: string }
  | { readonly type: "lock-lost"; readonly reason: string }
  | ({ readonly op: number } & OpEvent);

/** Results of effects. */
export type OpEvent =
  | { readonly type: "pulled" }
  | { readonly type: "pull-failed"; readonly reason: string; readonly isFinal: boolean }
  | { readonly type: "staged"; readonly deployment: string }
  | { readonly type: "stage-failed"; readonly reason: string; readonly isFinal: boolean }
  | { readonly type: "lock-waiting"; readonly what: "lock" | "window"; readonly note?: string }
  | { readonly type: "locked" }
  | { readonly type: "lock-failed"; readonly reason: string }
  | { readonly type: "cleared"; readonly verdict: Clearance }
  | { readonly type: "gate"; readonly isGreen: boolean; readonly reason: string; readonly failures?: readonly string[] }
  | { readonly type: "finalized" }
  | { readonly type: "finalize-failed"; readonly reason: string; readonly isFinal: boolean }
  | { readonly type: "went-back" }
  | { readonly type: "go-back-failed"; readonly reason: string }
  | { readonly type: "reboot-failed"; readonly reason: string }
  | { readonly type: "marked-good"; readonly hasNewLoader?: boolean }
  | { readonly type: "mark-good-failed"; readonly reason: string }
  | { readonly type: "shared" }
  | { readonly type: "share-failed"; readonly reason: string }
  | { readonly type: "released" }
  | { readonly type: "release-failed"; readonly reason: string };

/** Whether other machines have denied a target. */
export type Clearance =
  | { readonly kind: "clear" }
  | { readonly kind: "denied"; readonly denial: Denial }
  /** The denials could not be read. */
  | { readonly kind: "unknown"; readonly reason: string };

/** Time and a random number, supplied by the driver. */
export interface Moment {
  /** Whole seconds since 1970. */
  readonly nowS: number;
  /** In [0, 1). */
  readonly roll: number;
}

/** The agent after an event, and the effects to start. A changed memory is saved before them. */
export interface Step {
  readonly agent: Agent;
  readonly effects: readonly Effect[];
}
