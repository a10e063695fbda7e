import { assert } from "@keelson/types";
import type { Denial, Target } from "../choose.ts";
import {
  type Attempt,
  type AttemptStep,
  addDenial,
  addHistory,
  type HistoryEntry,
  type Memory,
  withAttempt,
} from "../memory.ts";
import type { Agent, Candidate, Effect, Moment, Phase, Policy, Step } from "./model.ts";

/** Delay of the next check after a denial or a change of version, when a newer release may already exist. */
export const SOON_MS = 1_000;
const JITTER = 0.1;
/** Time after which a reboot that has not happened is requested again. */
const REBOOT_AGAIN_MS = 10 * 60_000;

export type PhaseOf<S extends Phase["state"]> = Extract<Phase, { state: S }>;

/** Changes the phase and `op`, so that results of older effects are ignored. */
export function enterPhase(
  agent: Agent,
  phase: Phase,
  effects: readonly Effect[],
  memory: Memory = agent.memory,
): Step {
  return { agent: { ...agent, phase, memory, op: agent.op + 1 }, effects };
}

/** Returns a step without effects. */
export function unchanged(agent: Agent): Step {
  return { agent, effects: [] };
}

/** Adds up to 10 % at random, so that machines do not all send requests at once. Zincati does the same. */
export function jittered(ms: number, moment: Moment): number {
  return Math.round(ms * (1 + JITTER * moment.roll));
}

/** Returns the delay after failure number `failures`, counted from 1. */
export function retryMs(policy: Policy, failures: number, moment: Moment): number {
  return jittered(Math.min(policy.retryMaxMs, policy.retryMinMs * 2 ** Math.min(30, failures - 1)), moment);
}

/** Goes to `idle` until the next check. */
export function becomeIdle(agent: Agent, moment: Moment, note?: string, ms: number = agent.policy.steadyMs): Step {
  const wait: Effect[] = mayCheck(agent) ? [{ do: "wait", ms: jittered(ms, moment) }] : [];
  return enterPhase({ ...agent, isForced: false }, { state: "idle", ...noteOf(note) }, wait);
}

export function mayCheck(agent: Agent): boolean {
  return agent.policy.isEnabled && agent.held === undefined;
}

/** Requests the update graph. */
export function check(agent: Agent): Step {
  return enterPhase(agent, { state: "checking" }, [{ do: "ask-graph", isEager: agent.isForced }]);
}

export function pull(agent: Agent, candidate: Candidate): Step {
  const { target } = candidate;
  return enterPhase(agent, { state: "pulling", candidate, step: "download" }, [{ do: "pull", target }]);
}

/** Waits for the reboot window and the lock. Meanwhile the alarm checks whether the target is still the newest. */
export function takeLock(agent: Agent, candidate: Candidate, moment: Moment): Step {
  return enterPhase(agent, { state: "waiting-for-lock", candidate }, [
    { do: "take-lock", ignoreWindow: agent.isForced, target: candidate.target },
    { do: "wait", ms: jittered(agent.policy.steadyMs, moment) },
  ]);
}

/** Releases the lock if it is held, and keeps the candidate staged. */
export function postpone(agent: Agent, candidate: Candidate, note: string, ms: number, held: "held" | "free"): Step {
  const release: Effect[] = held === "held" ? [{ do: "release-lock" }] : [];
  const memory = agent.memory.attempt === undefined ? agent.memory : withAttempt(agent.memory, undefined);
  return enterPhase(agent, { state: "staged", candidate, note }, [...release, { do: "wait", ms }], memory);
}

/** Counts a failure and schedules a retry, or abandons the release for a while after `failuresMax`. */
export function fail(
  agent: Agent,
  candidate: Candidate,
  problem: { reason: string; isFinal: boolean },
  moment: Moment,
  release: readonly Effect[] = [],
): Step {
  const { policy } = agent;
  const failed = { ...candidate, failures: candidate.failures + 1 };
  const memory = agent.memory.attempt === undefined ? agent.memory : withAttempt(agent.memory, undefined);
  if (!problem.isFinal && failed.failures < policy.failuresMax) {
    const wait: Effect = { do: "wait", ms: retryMs(policy, failed.failures, moment) };
    return enterPhase(
      agent,
      { state: "available", candidate: failed, note: problem.reason },
      [...release, wait],
      memory,
    );
  }
  const entry = historyOf(agent, "abandoned", candidate.target, moment, problem.reason);
  const abandoned = { state: "abandoned", candidate: failed, note: problem.reason, restMs: policy.abandonMs } as const;
  return keepAbandoned({ ...agent, isForced: false }, abandoned, moment, release, addHistory(memory, entry));
}

/** Waits until the next check for another release, or until the abandoned one may be tried again. */
export function keepAbandoned(
  agent: Agent,
  phase: PhaseOf<"abandoned">,
  moment: Moment,
  effects: readonly Effect[],
  memory: Memory = agent.memory,
): Step {
  const ms = Math.min(phase.restMs, agent.policy.steadyMs);
  const wait: Effect = { do: "wait", ms: jittered(ms, moment) };
  return enterPhase(agent, { ...phase, restMs: phase.restMs - ms }, [...effects, wait], memory);
}

/** Returns the current attempt, in phases that always have one. */
export function attemptOf(agent: Agent): Attempt {
  const { attempt } = agent.memory;
  assert(attempt !== undefined, `${agent.phase.state} without an attempt`);
  return attempt;
}

/** Returns the attempt at its next step, recorded with this boot's id. */
export function atStep(agent: Agent, step: AttemptStep, changes: Partial<Attempt> = {}): Memory {
  return withAttempt(agent.memory, { ...attemptOf(agent), ...changes, step, bootId: agent.boot.bootId });
}

/** Returns the effect that runs the health gate. During an attempt, the failures from before it are excused. */
export function runGate({ policy }: Agent, { attempt }: Memory, isTrial: boolean): Effect {
  return { do: "run-gate", deadlineMs: policy.gateDeadlineMs, isTrial, excused: attempt?.excused ?? [] };
}

/** Returns the effect that looks for a release beside the current work, if the agent may check. */
export function askGraph(agent: Agent): readonly Effect[] {
  return mayCheck(agent) ? [{ do: "ask-graph", isEager: false }] : [];
}

/** Runs the health gate on the new version. The attempt is on disk before, so that a rollback can be explained. */
export function verify(agent: Agent, memory: Memory): Step {
  const gate = runGate(agent, memory, true);
  return enterPhase(agent, { state: "verifying", step: "gate", failures: 0 }, [{ do: "resume-lock" }, gate], memory);
}

/** Records the new version as good before the lock is released. */
export function markedGood(agent: Agent, moment: Moment, hasNewLoader = false): Step {
  const { kind, target, from } = attemptOf(agent);
  const entry = historyOf(agent, kind === "update" ? "updated" : "reverted", target, moment);
  let memory = addHistory(atStep(agent, "good", hasNewLoader ? { hasNewLoader } : {}), entry);
  if (kind === "rollback") {
    // The operator asked to leave the version on this machine only, so the denial is not shared.
    const { machine } = agent.policy;
    memory = addDenial(memory, {
      ...from,
      reason: "rolled back by an operator",
      machine,
      at: moment.nowS,
      scope: "machine",
    });
  }
  if (hasNewLoader) return tryNewLoader(agent, memory);
  return enterPhase(agent, { state: "good", failures: 0 }, [{ do: "release-lock" }], memory);
}

/** Reboots while the lock is still held. If the firmware cannot start the new boot loader, the lock expires, which denies the version to all other machines. */
export function tryNewLoader(agent: Agent, memory: Memory): Step {
  return reboot(agent, "loader", memory, "test of the new boot loader");
}

/** Handles a rollback: denies the version on this machine, then on all machines, and only then releases the lock. */
export function settleRollback(agent: Agent, attempt: Attempt, moment: Moment): Step {
  const reason = attempt.reason ?? "the machine booted the old version again, without a recorded reason";
  const denial: Denial = {
    ...attempt.target,
    reason,
    machine: agent.policy.machine,
    at: moment.nowS,
    scope: "machine",
  };
  let memory = withAttempt(agent.memory, { ...attempt, reason, step: "rolled-back", bootId: agent.boot.bootId });
  if (attempt.step !== "rolled-back") {
    const seconds = Math.max(0, moment.nowS - attempt.startedAt);
    const { target: to, from } = attempt;
    memory = addHistory(memory, { at: moment.nowS, what: "rolled-back", from, to, seconds, reason });
  }
  memory = addDenial(memory, denial);
  const known = memory.denied.find((d) => d.version === denial.version && d.commit === denial.commit) ?? denial;
  const resume: Effect = { do: "resume-lock" };
  if (attempt.isShared === true) {
    const gate = runGate(agent, memory, false);
    return enterPhase(agent, { state: "rolled-back", step: "gate", failures: 0 }, [resume, gate], memory);
  }
  const share: Effect = { do: "share-denial", denial: known };
  return enterPhase(agent, { state: "rolled-back", step: "sharing", failures: 0 }, [resume, share], memory);
}

export function reboot(agent: Agent, why: PhaseOf<"rebooting">["why"], memory: Memory, reason: string): Step {
  const again: Effect = { do: "wait", ms: REBOOT_AGAIN_MS };
  const effect: Effect = { do: "reboot", needsLock: why === "update", reason };
  return enterPhase(agent, { state: "rebooting", why }, [effect, again], memory);
}

export function historyOf(
  agent: Agent,
  what: HistoryEntry["what"],
  to: Target,
  moment: Moment,
  reason?: string,
): HistoryEntry {
  const { attempt } = agent.memory;
  const { version, commit } = agent.boot.booted;
  return {
    at: moment.nowS,
    what,
    from: attempt?.from ?? { version, commit },
    to: { version: to.version, commit: to.commit },
    seconds: attempt === undefined ? 0 : Math.max(0, moment.nowS - attempt.startedAt),
    ...(reason === undefined ? {} : { reason }),
  };
}

export function noteOf(note: string | undefined): { note?: string } {
  return note === undefined ? {} : { note };
}

/** Returns this machine's denial of the attempt's target. */
export function denialOf(agent: Agent): Denial {
  const { target, reason = "", startedAt } = attemptOf(agent);
  const known = agent.memory.denied.find((d) => d.version === target.version && d.commit === target.commit);
  return known ?? { ...target, reason, machine: agent.policy.machine, at: startedAt };
}
