import { type Choice, findDenial } from "../choose.ts";
import { addDenial, type Memory, withAttempt, withoutDenial, withoutLifted } from "../memory.ts";
import type { Agent, AgentEvent, Candidate, Effect, Moment, OpEvent, Phase, Step } from "./model.ts";
import {
  askGraph,
  attemptOf,
  becomeIdle,
  check,
  enterPhase,
  jittered,
  keepAbandoned,
  mayCheck,
  type PhaseOf,
  postpone,
  pull,
  reboot,
  retryMs,
  runGate,
  takeLock,
  unchanged,
} from "./moves.ts";
import { rollbackEffect, stepResult } from "./results.ts";

const ASK = { do: "ask-graph", isEager: false } as const;
/** States in which a newer release replaces the current one, and in which its withdrawal ends the update. */
const REPLACEABLE = ["available", "pulling", "staged", "waiting-for-lock", "waiting-for-window", "abandoned"] as const;

/** Handles one event. A pure function. Modelled on Zincati's `src/update_agent/actor.rs`. */
export function stepAgent(agent: Agent, event: AgentEvent, moment: Moment): Step {
  if (event.type === "tick") return tick(agent, moment);
  if (event.type === "command") return command(agent, event.command, moment);
  if (event.type === "allow") return allow(agent, event.version, moment);
  if (event.type === "graph" || event.type === "graph-failed") return graphAnswer(agent, event, moment);
  if (event.type === "lock-lost") return lockLost(agent, event.reason, moment);
  // The result belongs to an effect that was abandoned.
  return event.op === agent.op ? stepResult(agent, event as OpEvent, moment) : unchanged(agent);
}

function tick(agent: Agent, moment: Moment): Step {
  const { phase } = agent;
  switch (phase.state) {
    case "starting":
      return enterPhase(agent, phase, [runGate(agent, agent.memory, false)]);
    case "idle":
      return mayCheck(agent) ? check(agent) : unchanged(agent);
    case "abandoned":
      if (!mayCheck(agent)) return unchanged(agent);
      return phase.restMs > 0 ? keepAbandoned(agent, phase, moment, [ASK]) : check(agent);
    case "available": {
      if (phase.candidate.kind === "rollback") return takeLock(agent, phase.candidate, moment);
      // A newer release may replace one that cannot be installed.
      const again = pull(agent, phase.candidate);
      return { ...again, effects: [...again.effects, { ...ASK, isEager: agent.isForced }] };
    }
    case "staged":
      return takeLock(agent, phase.candidate, moment);
    case "waiting-for-lock":
    case "waiting-for-window":
      // The target may have been denied, withdrawn or superseded during the wait.
      return {
        agent,
        effects: [
          { do: "ask-graph", isEager: agent.isForced },
          { do: "wait", ms: jittered(agent.policy.steadyMs, moment) },
        ],
      };
    case "rebooting":
      return reboot(agent, phase.why, agent.memory, attemptOf(agent).reason ?? "update");
    case "verifying":
      return verifyAgain(agent, phase);
    case "good":
      return enterPhase(agent, phase, [{ do: "release-lock" }, ...meanwhile(agent)]);
    case "rolled-back":
      return enterPhase(agent, phase, [rollbackEffect(agent, phase.step), ...meanwhile(agent)]);
    case "checking":
    case "pulling":
    case "finalizing":
      return unchanged(agent);
  }
}

/** Reports whether the agent only waits for etcd to release the lock, and can install the next release without it. */
function isFreeWithoutLock({ phase, policy }: Agent): boolean {
  const isReleasing = phase.state === "good" || (phase.state === "rolled-back" && phase.step === "releasing");
  return isReleasing && !policy.needsLock;
}

/** Looks for the next release although the lock is not released: etcd may be gone for good. */
function meanwhile(agent: Agent): readonly Effect[] {
  return isFreeWithoutLock(agent) ? askGraph(agent) : [];
}

/** Reports whether the agent waits for a version that is not on trial to become healthy. A newer release may be its repair. */
function isUnhealthy({ phase }: Agent): boolean {
  if (phase.state === "starting") return phase.note !== undefined;
  return phase.state === "rolled-back" && phase.step === "gate" && phase.failures > 0;
}

function verifyAgain(agent: Agent, phase: PhaseOf<"verifying">): Step {
  if (phase.step === "marking") return enterPhase(agent, phase, [{ do: "mark-good" }]);
  if (phase.step === "returning")
    return enterPhase(agent, phase, [{ do: "go-back", reason: attemptOf(agent).reason ?? "" }]);
  return enterPhase(agent, phase, [runGate(agent, agent.memory, true)]);
}

/** Returns why an operator's command is refused now, or undefined. */
export function whyNot(agent: Agent, name: "check" | "now" | "rollback"): string | undefined {
  const { phase, boot, memory } = agent;
  const busy = whyBusy(agent);
  if (busy !== undefined || name === "now") return busy;
  const held = whyHeld(agent);
  if (held !== undefined) return held;
  if (name === "check") {
    if (phase.state !== "starting" || isUnhealthy(agent)) return undefined;
    return "it is not known yet whether this machine is healthy; osctl update now checks for an update anyway";
  }
  if (boot.previous === undefined) return "there is no older deployment to go back to";
  const denial = findDenial(memory.denied, boot.previous);
  return denial === undefined ? undefined : `${boot.previous.version} is denied: ${denial.reason}`;
}

/** Returns why an operator cannot allow a version on this machine again now, or undefined. */
export function whyNotAllow(agent: Agent, version: string): string | undefined {
  const isDenied = agent.memory.denied.some((d) => d.version === version);
  return whyBusy(agent) ?? whyHeld(agent) ?? (isDenied ? undefined : `${version} is not denied on this machine`);
}

function whyBusy({ phase }: Agent): string | undefined {
  const isFree = [
    "starting",
    "idle",
    "available",
    "staged",
    "abandoned",
    "waiting-for-lock",
    "waiting-for-window",
  ].includes(phase.state);
  return isFree ? undefined : `the agent is ${phase.state}; see osctl update status`;
}

function whyHeld({ held }: Agent): string | undefined {
  return held === undefined ? undefined : `${held}; osctl update now starts with an empty state`;
}

/** Removes this machine's denial and checks for updates. If the cluster still denies the version, the check saves that denial. */
function allow(agent: Agent, version: string, moment: Moment): Step {
  if (whyNotAllow(agent, version) !== undefined) return unchanged(agent);
  const allowed: Agent = { ...agent, memory: withoutDenial(agent.memory, version) };
  return mayCheck(allowed) ? command(allowed, "check", moment) : unchanged(allowed);
}

function command(agent: Agent, name: "check" | "now" | "rollback", moment: Moment): Step {
  if (whyNot(agent, name) !== undefined) return unchanged(agent);
  const { phase, boot } = agent;
  const isWaiting = phase.state === "waiting-for-lock" || phase.state === "waiting-for-window";
  // Leaving `starting` early skips the release of an old lock, so it is released here.
  const cancel: Effect[] = isWaiting || phase.state === "starting" ? [{ do: "cancel-lock" }] : [];
  if (name === "check") {
    if (isWaiting || phase.state === "staged" || phase.state === "starting")
      return { agent, effects: [{ do: "ask-graph", isEager: agent.isForced }] };
    return check(agent);
  }
  if (name === "now") {
    const { held: _, ...rest } = agent;
    const forced: Agent = { ...rest, isForced: true };
    const step = isWaiting || phase.state === "staged" ? takeLock(forced, phase.candidate, moment) : check(forced);
    return { ...step, effects: [...cancel, ...step.effects] };
  }
  const previous = boot.previous as NonNullable<typeof boot.previous>;
  const { version, commit, deployment } = previous;
  const candidate: Candidate = { kind: "rollback", target: { version, commit }, deployment, failures: 0 };
  const step = takeLock({ ...agent, isForced: true }, candidate, moment);
  return { ...step, effects: [...cancel, ...step.effects] };
}

function graphAnswer(
  asked: Agent,
  event: Extract<AgentEvent, { type: "graph" | "graph-failed" }>,
  moment: Moment,
): Step {
  const isFailed = event.type === "graph-failed";
  const agent: Agent = {
    ...asked,
    memory: event.type === "graph" ? learn(asked.memory, event) : asked.memory,
    check:
      event.type === "graph-failed"
        ? { ...asked.check, failures: asked.check.failures + 1, error: event.reason }
        : { lastAt: moment.nowS, failures: 0 },
  };
  const { phase, policy } = agent;
  if (phase.state === "checking") {
    if (isFailed) {
      const ms = Math.min(policy.steadyMs, retryMs(policy, agent.check.failures, moment));
      return becomeIdle(agent, moment, `the update server cannot be used: ${event.reason}`, ms);
    }
    const { choice } = event;
    if (choice.kind !== "update") return becomeIdle(agent, moment, noteOfChoice(choice));
    return pull(agent, { kind: "update", target: choice.target, failures: 0 });
  }
  if ((isFreeWithoutLock(agent) || isUnhealthy(agent)) && event.type === "graph" && event.choice.kind === "update") {
    const free: Agent = { ...agent, memory: withAttempt(agent.memory, undefined) };
    const next = pull(free, { kind: "update", target: event.choice.target, failures: 0 });
    // No later phase would release the lock from before the restart if the pull fails.
    return isUnhealthy(agent) ? { ...next, effects: [{ do: "cancel-lock" }, ...next.effects] } : next;
  }
  if (isFailed || !isReplaceable(phase) || phase.candidate.kind === "rollback") return unchanged(agent);
  const { choice } = event;
  if (choice.kind === "update" && choice.target.commit === phase.candidate.target.commit) return unchanged(agent);
  const isDeployed = phase.state !== "available" && phase.state !== "pulling" && phase.state !== "abandoned";
  const cancel: Effect[] = isDeployed ? [{ do: "cancel-lock" }] : [];
  const next: Step =
    choice.kind === "update"
      ? pull(agent, { kind: "update", target: choice.target, failures: 0 })
      : becomeIdle(agent, moment, noteOfChoice(choice));
  return { ...next, effects: [...cancel, ...next.effects] };
}

function isReplaceable(phase: Phase): phase is PhaseOf<(typeof REPLACEABLE)[number]> {
  return REPLACEABLE.some((state) => state === phase.state);
}

/**
 * Saves the cluster's denials, which stay in force while etcd is unavailable, and removes those that were lifted. This machine's own ones
 * are already saved, unless an operator has allowed the version since the check began.
 */
function learn(memory: Memory, { choice, shared }: Extract<AgentEvent, { type: "graph" }>): Memory {
  const current = withoutLifted(memory, shared);
  return choice.kind === "denied"
    ? choice.denied.filter(({ scope }) => scope === "cluster").reduce(addDenial, current)
    : current;
}

function noteOfChoice(choice: Exclude<Choice, { kind: "update" }>): string | undefined {
  switch (choice.kind) {
    case "none":
      return undefined;
    case "denied":
      return choice.denied.map((d) => `${d.version} is denied (${d.machine}: ${d.reason})`).join("; ");
    case "downgrade":
      return `only the older ${choice.version} is offered, and updates.allow_downgrade is not set`;
    case "deadend":
      return `this version is a dead end: ${choice.reason}`;
    case "unknown":
      return "the update server does not know the version that runs here; publish it in this stream, or a higher version";
  }
}

function lockLost(agent: Agent, reason: string, moment: Moment): Step {
  const { phase, policy } = agent;
  // In other phases the lock is not held, or the reboot can no longer be stopped.
  if (phase.state !== "finalizing") return unchanged(agent);
  return postpone(agent, phase.candidate, `the reboot lock was lost: ${reason}`, retryMs(policy, 1, moment), "held");
}
