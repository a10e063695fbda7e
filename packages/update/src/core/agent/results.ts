import { addDenial, FAILURES_MAX, withAttempt } from "../memory.ts";
import type { Agent, Candidate, Clearance, Effect, Moment, OpEvent, Phase, Step } from "./model.ts";
import {
  askGraph,
  atStep,
  attemptOf,
  becomeIdle,
  check,
  denialOf,
  enterPhase,
  fail,
  jittered,
  markedGood,
  noteOf,
  type PhaseOf,
  postpone,
  reboot,
  retryMs,
  runGate,
  SOON_MS,
  takeLock,
  unchanged,
} from "./moves.ts";

/** Number of failed rollbacks after which the agent leaves the rollback to the boot loader's count of tries. */
const BACK_TRIES = 3;
/** An unhealthy machine retries as slowly as after this number of failures. */
const UNWELL = 4;
/** Maximum deadline of the preflight check when an operator waits for the reboot. */
const FORCED_PREFLIGHT_MS = 15_000;

/** The failure of the health gate when a RAID array has lost a disk during the update. */
const LOST_DISK = "conditions/RaidDegraded";

type Handlers = { readonly [T in OpEvent["type"]]?: (event: Extract<OpEvent, { type: T }>) => Step };

/** Handles the result of an effect in the phase that started it. Other results are ignored. */
export function stepResult(agent: Agent, event: OpEvent, moment: Moment): Step {
  const handlers = handlersOf(agent, moment);
  const handler = handlers[event.type] as ((event: OpEvent) => Step) | undefined;
  return handler?.(event) ?? unchanged(agent);
}

function handlersOf(agent: Agent, moment: Moment): Handlers {
  const { phase } = agent;
  switch (phase.state) {
    case "starting":
      return starting(agent, moment);
    case "pulling":
      return pulling(agent, phase, moment);
    case "waiting-for-lock":
    case "waiting-for-window":
      return waiting(agent, phase, moment);
    case "finalizing":
      return finalizing(agent, phase, moment);
    case "rebooting":
      return rebooting(agent, phase, moment);
    case "verifying":
      return verifying(agent, phase, moment);
    case "good":
      return good(agent, phase, moment);
    case "rolled-back":
      return rolledBack(agent, phase, moment);
    case "idle":
    case "checking":
    case "available":
    case "staged":
    case "abandoned":
      return {};
  }
}

function starting(agent: Agent, moment: Moment): Handlers {
  const { policy } = agent;
  const onwards = (): Step => {
    if (agent.held !== undefined) return becomeIdle(agent, moment, agent.held);
    if (!policy.isEnabled) return becomeIdle(agent, moment, "updates are disabled");
    return check(agent);
  };
  return {
    gate: ({ isGreen, reason }) => {
      if (isGreen && agent.memory.attempt?.hasNewLoader)
        return enterPhase(agent, { state: "good", failures: 0 }, [{ do: "release-lock" }]);
      if (isGreen) return enterPhase(agent, { state: "starting" }, [{ do: "release-lock" }]);
      const note = `this machine is unhealthy: ${reason}`;
      const wait: Effect = { do: "wait", ms: retryMs(policy, UNWELL, moment) };
      return enterPhase(agent, { state: "starting", note }, [wait, ...askGraph(agent)]);
    },
    released: onwards,
    // etcd may be gone for good; the machine must still look for updates.
    "release-failed": onwards,
  };
}

function pulling(agent: Agent, phase: PhaseOf<"pulling">, moment: Moment): Handlers {
  const { candidate } = phase;
  const failed = (event: { reason: string; isFinal: boolean }) => fail(agent, candidate, event, moment);
  return {
    pulled: () => enterPhase(agent, { ...phase, step: "deploy" }, [{ do: "stage", target: candidate.target }]),
    staged: ({ deployment }) => takeLock(agent, { ...candidate, deployment }, moment),
    "pull-failed": failed,
    "stage-failed": failed,
  };
}

function waiting(agent: Agent, phase: PhaseOf<"waiting-for-lock" | "waiting-for-window">, moment: Moment): Handlers {
  const { candidate } = phase;
  return {
    // The same effect is still running, so `op` stays.
    "lock-waiting": ({ what, note }) =>
      unchanged({ ...agent, phase: { state: `waiting-for-${what}`, candidate, ...noteOf(note) } }),
    "lock-failed": ({ reason }) => postpone(agent, candidate, reason, retryMs(agent.policy, 1, moment), "free"),
    locked: () => {
      if (candidate.kind === "rollback") return preflight(agent, candidate);
      const clear: Effect = { do: "clear", target: candidate.target };
      return enterPhase(agent, { state: "finalizing", candidate, step: "clearing" }, [clear]);
    },
  };
}

function finalizing(agent: Agent, phase: PhaseOf<"finalizing">, moment: Moment): Handlers {
  const { candidate } = phase;
  const arm = (): Step => {
    const memory = atStep(agent, "armed", { reboots: attemptOf(agent).reboots + 1 });
    return reboot(agent, "update", memory, `${candidate.kind} to ${candidate.target.version}`);
  };
  const failed = (event: { reason: string; isFinal: boolean }) =>
    fail(agent, candidate, event, moment, [{ do: "release-lock" }]);
  return {
    cleared: ({ verdict }) => cleared(agent, candidate, verdict, moment),
    gate: ({ isGreen, reason, failures = [] }) => {
      if (isGreen || failures.length > 0 || agent.isForced) return begin(agent, candidate, failures, moment);
      // The checks could not be run. They would also fail after the update, and the new version would be denied for it.
      const note = `this machine is unhealthy: ${reason}`;
      return postpone(agent, candidate, note, jittered(agent.policy.steadyMs, moment), "held");
    },
    finalized: arm,
    "finalize-failed": failed,
  };
}

function cleared(agent: Agent, candidate: Candidate, verdict: Clearance, moment: Moment): Step {
  const { policy } = agent;
  switch (verdict.kind) {
    case "denied": {
      const { denial } = verdict;
      const note = `${denial.version} is denied (${denial.machine}: ${denial.reason})`;
      const memory = withAttempt(addDenial(agent.memory, denial), undefined);
      const next = becomeIdle({ ...agent, memory }, moment, note, SOON_MS);
      return { ...next, effects: [{ do: "release-lock" }, ...next.effects] };
    }
    case "unknown":
      if (policy.needsLock) {
        const note = `the denials of other machines are unknown: ${verdict.reason}`;
        return postpone(agent, candidate, note, retryMs(policy, 2, moment), "held");
      }
      break;
    case "clear":
      break;
  }
  return preflight(agent, candidate);
}

/** Runs the health gate on the running version, to tell its failures from those of the target. */
function preflight(agent: Agent, candidate: Candidate): Step {
  const deadlineMs = Math.min(agent.policy.preflightDeadlineMs, agent.isForced ? FORCED_PREFLIGHT_MS : Infinity);
  const gate: Effect = { do: "run-gate", deadlineMs, isTrial: false };
  return enterPhase(agent, { state: "finalizing", candidate, step: "preflight" }, [gate]);
}

/** Starts the attempt and records it on disk. An operator's rollback gets the current /etc, as an update does. */
function begin(agent: Agent, candidate: Candidate, failures: readonly string[], moment: Moment): Step {
  const { kind, target, deployment = "" } = candidate;
  const { version, commit } = agent.boot.booted;
  const earlier = agent.memory.attempt;
  const isSame = earlier?.kind === kind && earlier.target.commit === target.commit;
  const memory = withAttempt(agent.memory, {
    kind,
    target,
    from: { version, commit },
    deployment,
    step: "locked",
    bootId: agent.boot.bootId,
    startedAt: isSame ? earlier.startedAt : moment.nowS,
    reboots: isSame ? earlier.reboots : 0,
    ...(failures.length === 0 ? {} : { excused: failures.slice(0, FAILURES_MAX) }),
  });
  const effect: Effect = { do: "finalize", deployment, target };
  return enterPhase(agent, { state: "finalizing", candidate, step: "finishing" }, [effect], memory);
}

function rebooting(agent: Agent, phase: PhaseOf<"rebooting">, moment: Moment): Handlers {
  return {
    "reboot-failed": ({ reason }) => {
      const { kind, target, deployment, reboots } = attemptOf(agent);
      const ms = retryMs(agent.policy, 1, moment);
      // Only an update can be postponed. A rollback and the test of a boot loader are retried.
      if (phase.why !== "update") return enterPhase(agent, phase, [{ do: "wait", ms }]);
      const candidate: Candidate = { kind, target, deployment, failures: reboots };
      return postpone(agent, candidate, `could not reboot: ${reason}`, ms, "held");
    },
  };
}

function verifying(agent: Agent, phase: PhaseOf<"verifying">, moment: Moment): Handlers {
  const { policy } = agent;
  const again = (note: string): Step => {
    const failures = phase.failures + 1;
    return enterPhase(agent, { ...phase, failures, note }, [{ do: "wait", ms: retryMs(policy, failures, moment) }]);
  };
  return {
    gate: ({ isGreen, reason, failures = [] }) =>
      isGreen
        ? enterPhase(agent, { state: "verifying", step: "marking", failures: 0 }, [{ do: "mark-good" }])
        : gateRed(agent, reason, failures, moment),
    "mark-good-failed": ({ reason }) => again(`the boot entry cannot be marked good: ${reason}`),
    "marked-good": ({ hasNewLoader }) =>
      markedGood({ ...agent, boot: { ...agent.boot, isTrial: false } }, moment, hasNewLoader),
    "went-back": () => reboot(agent, "failed", agent.memory, attemptOf(agent).reason ?? "health gate"),
    "go-back-failed": ({ reason }) =>
      // The boot loader counts the tries itself, so plain reboots also end in the old version, only later.
      phase.failures + 1 >= BACK_TRIES ? reboot(agent, "failed", agent.memory, reason) : again(reason),
  };
}

function gateRed(agent: Agent, reason: string, failures: readonly string[], moment: Moment): Step {
  // Without a readable state file, or after a requested rollback, the machine stays where it is.
  if (agent.held !== undefined || attemptOf(agent).kind === "rollback") {
    const note = `this machine is unhealthy: ${reason}${agent.held === undefined ? "" : `; ${agent.held}`}`;
    const phase: Phase = { state: "verifying", step: "gate", failures: 0, note };
    return enterPhase(agent, phase, [{ do: "wait", ms: retryMs(agent.policy, UNWELL, moment) }]);
  }
  const text = `health gate: ${reason}`;
  const added = failures.filter((name) => !attemptOf(agent).excused?.includes(name));
  const memory = atStep(agent, "failed", {
    reason: text,
    ...(added.join() === LOST_DISK ? { hasLostDisk: true } : {}),
  });
  const phase: Phase = { state: "verifying", step: "returning", failures: 0, note: text };
  return enterPhase(agent, phase, [{ do: "go-back", reason: text }], memory);
}

function good(agent: Agent, phase: PhaseOf<"good">, moment: Moment): Handlers {
  const { policy } = agent;
  return {
    released: () => {
      const done: Agent = { ...agent, memory: withAttempt(agent.memory, undefined) };
      const next = becomeIdle(done, moment, undefined, SOON_MS);
      return { ...next, effects: [{ do: "clean-up" }, ...next.effects] };
    },
    "release-failed": ({ reason }) => {
      const failures = phase.failures + 1;
      const note = `the reboot lock cannot be released: ${reason}`;
      return enterPhase(agent, { ...phase, failures, note }, [{ do: "wait", ms: retryMs(policy, failures, moment) }]);
    },
  };
}

function rolledBack(agent: Agent, phase: PhaseOf<"rolled-back">, moment: Moment): Handlers {
  const { policy } = agent;
  const again = (note: string, more: readonly Effect[] = []): Step => {
    const failures = phase.failures + 1;
    const wait: Effect = { do: "wait", ms: retryMs(policy, failures, moment) };
    return enterPhase(agent, { ...phase, failures, note }, [wait, ...more]);
  };
  const onwards = (step: PhaseOf<"rolled-back">["step"]): Step =>
    enterPhase(agent, { state: "rolled-back", step, failures: 0 }, [rollbackEffect(agent, step)]);
  return {
    shared: () => {
      const memory = withAttempt(agent.memory, { ...attemptOf(agent), isShared: true });
      return enterPhase(
        agent,
        { state: "rolled-back", step: "gate", failures: 0 },
        [rollbackEffect(agent, "gate")],
        memory,
      );
    },
    // Without a shared lock no other machine waits for the denial, and without etcd none can read it.
    "share-failed": ({ reason }) =>
      policy.needsLock ? again(`the denial cannot be shared: ${reason}`) : onwards("gate"),
    gate: ({ isGreen, reason }) =>
      isGreen ? onwards("releasing") : again(`back, but this machine is unhealthy: ${reason}`, askGraph(agent)),
    "release-failed": ({ reason }) => again(`the reboot lock cannot be released: ${reason}`),
    released: () => {
      const { target, reason = "" } = attemptOf(agent);
      const done: Agent = { ...agent, memory: withAttempt(agent.memory, undefined) };
      return becomeIdle(done, moment, `rolled back from ${target.version}: ${reason}`, SOON_MS);
    },
  };
}

/** Returns the effect of a step of `rolled-back`. */
export function rollbackEffect(agent: Agent, step: PhaseOf<"rolled-back">["step"]): Effect {
  if (step === "sharing") return { do: "share-denial", denial: denialOf(agent) };
  if (step === "releasing") return { do: "release-lock" };
  return runGate(agent, agent.memory, false);
}
