import type { Target } from "../choose.ts";
import { type Attempt, addHistory, EMPTY_MEMORY, hasLeft, type Memory, withAttempt } from "../memory.ts";
import type { Agent, BootFacts, Effect, Moment, Policy, Step } from "./model.ts";
import { enterPhase, historyOf, markedGood, runGate, settleRollback, takeLock, tryNewLoader, verify } from "./moves.ts";

/** Number of reboots into a version that never came up, after which it is abandoned even if the boot loader does not report a failure. */
const REBOOTS_MAX = 3;

/** Content of the state file. */
export type Remembered = { readonly memory: Memory } | { readonly unreadable: string };

/**
 * Returns the first step of an agent: compares the saved memory with the booted version. It runs after every crash and every reboot.
 */
export function startAgent(policy: Policy, boot: BootFacts, remembered: Remembered, moment: Moment): Step {
  const base = { policy, boot, op: 0, isForced: false, phase: { state: "starting" }, check: { failures: 0 } } as const;
  if ("unreadable" in remembered) {
    return withoutAttempt({ ...base, memory: EMPTY_MEMORY, held: remembered.unreadable }, moment);
  }
  const agent: Agent = { ...base, memory: remembered.memory };
  const { attempt } = agent.memory;
  return attempt === undefined ? withoutAttempt(agent, moment) : withOpenAttempt(agent, attempt, moment);
}

/** Runs the health gate. A healthy machine then releases a lock from before the restart; an unhealthy one keeps it until there is an update. */
export function checkSelf(agent: Agent, memory: Memory = agent.memory): Step {
  const gate = runGate(agent, memory, false);
  return enterPhase(agent, { state: "starting" }, [{ do: "resume-lock" }, gate], memory);
}

function withoutAttempt(agent: Agent, moment: Moment): Step {
  const { boot, memory } = agent;
  // The trial was not started by this agent, or /var was lost. It is checked like any other.
  if (boot.isTrial) return verify(agent, withAttempt(memory, adopted(boot, moment)));
  const gone = boot.rolledBack;
  // The boot loader reports a rollback until the next trial, also when the version was allowed again meanwhile.
  if (gone !== undefined && !memory.denied.some((d) => d.commit === gone.commit) && !hasLeft(memory, gone)) {
    const attempt = { ...adopted(boot, moment), target: plain(gone), from: plain(boot.booted), reason: gone.reason };
    return settleRollback(agent, attempt, moment);
  }
  return checkSelf(agent);
}

function withOpenAttempt(agent: Agent, attempt: Attempt, moment: Moment): Step {
  const { boot, memory } = agent;
  const isSameBoot = attempt.bootId === boot.bootId;
  const isOnTarget = boot.booted.commit === attempt.target.commit;
  switch (attempt.step) {
    case "locked":
    case "armed":
      if (isOnTarget) return onTarget(agent, attempt, moment);
      // Only the agent was restarted: it acquires the lock again and repeats the work.
      if (isSameBoot) return retry(agent, attempt, moment);
      return afterReboot(agent, attempt, moment);
    case "verifying":
      if (isOnTarget) return onTarget(agent, attempt, moment);
      return settleRollback(agent, { ...attempt, reason: reasonOf(boot, attempt) }, moment);
    case "failed": {
      if (!isOnTarget && attempt.hasLostDisk && boot.lacksDisk) return acquit(agent, attempt, moment);
      if (!isOnTarget) return settleRollback(agent, attempt, moment);
      const reason = attempt.reason ?? "health gate";
      const effects: Effect[] = [{ do: "resume-lock" }, { do: "go-back", reason }];
      return enterPhase(agent, { state: "verifying", step: "returning", failures: 0 }, effects);
    }
    case "good":
      if (!isOnTarget) return checkSelf(agent, withAttempt(memory, undefined));
      if (attempt.hasNewLoader) return isSameBoot ? tryNewLoader(agent, memory) : checkSelf(agent);
      return enterPhase(agent, { state: "good", failures: 0 }, [{ do: "release-lock" }]);
    case "rolled-back":
      // The operator may have chosen the denied version in the boot menu, and the agent respects that.
      if (isOnTarget) return checkSelf(agent, withAttempt(memory, undefined));
      return settleRollback(agent, attempt, moment);
  }
}

/** Ends an attempt without a denial: the old version lacks the disk, too, so it has died by itself. The next check tries the update again. */
function acquit(agent: Agent, attempt: Attempt, moment: Moment): Step {
  const reason = "a disk has failed during the update, which is not the fault of this version";
  const entry = historyOf(agent, "rolled-back", attempt.target, moment, reason);
  return checkSelf(agent, withAttempt(addHistory(agent.memory, entry), undefined));
}

/** Handles a boot into the new version. If it was already marked good, the health gate is not run again. */
function onTarget(agent: Agent, attempt: Attempt, moment: Moment): Step {
  const { boot, memory } = agent;
  if (boot.isTrial) return verify(agent, at(memory, attempt, "verifying", boot));
  return markedGood({ ...agent, memory: at(memory, attempt, "verifying", boot) }, moment);
}

/** Handles a boot into the old version during an attempt. */
function afterReboot(agent: Agent, attempt: Attempt, moment: Moment): Step {
  const { boot } = agent;
  if (attempt.kind === "rollback") return checkSelf(agent, withAttempt(agent.memory, undefined));
  // When a version is tried again after it was allowed, the boot loader reports its earlier rollback until the new trial is written.
  const isEarlier = attempt.step === "locked" && hasLeft(agent.memory, attempt.target);
  if (boot.rolledBack?.commit === attempt.target.commit && !isEarlier) {
    return settleRollback(agent, { ...attempt, reason: boot.rolledBack.reason }, moment);
  }
  if (boot.armed?.commit === attempt.target.commit) {
    if (attempt.reboots < REBOOTS_MAX) return retry(agent, attempt, moment);
    const reason = `the boot loader did not start it in ${attempt.reboots} reboots`;
    return settleRollback(agent, { ...attempt, reason }, moment);
  }
  // Power was lost before the boot entry was written. Nothing has changed, and the next check finds the release again.
  if (attempt.step === "locked") return checkSelf(agent, withAttempt(agent.memory, undefined));
  return settleRollback(agent, { ...attempt, reason: reasonOf(boot, attempt) }, moment);
}

function retry(agent: Agent, { kind, target, deployment }: Attempt, moment: Moment): Step {
  return takeLock(agent, { kind, target, deployment, failures: 0 }, moment);
}

function reasonOf(boot: BootFacts, attempt: Attempt): string {
  if (boot.rolledBack?.commit === attempt.target.commit) return boot.rolledBack.reason;
  return (
    attempt.reason ??
    (attempt.step === "verifying" ? "the machine rebooted during the health checks" : "the version did not start")
  );
}

function at(memory: Memory, attempt: Attempt, step: Attempt["step"], { bootId }: BootFacts): Memory {
  if (attempt.step === step && attempt.bootId === bootId) return memory;
  return withAttempt(memory, { ...attempt, step, bootId });
}

function adopted(boot: BootFacts, moment: Moment): Attempt {
  return {
    kind: "update",
    target: plain(boot.booted),
    from: plain(boot.previous ?? boot.booted),
    deployment: boot.booted.deployment,
    step: "verifying",
    bootId: boot.bootId,
    startedAt: moment.nowS,
    reboots: 0,
  };
}

function plain({ version, commit }: Target): Target {
  return { version, commit };
}
