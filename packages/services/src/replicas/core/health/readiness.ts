import { containerHealth, type HealthReport, hasCheckTimedOut } from "@keelson/fleet/internal";
import { signalName, type UnitStatus } from "@keelson/unit";
import { addCrash, ageCrashes, type Crashes } from "./crashes.ts";

/** Time for which a replica must be ready until its last exit is forgotten. */
const RECOVERED_MS = 10_000;
/** Many workers exit with status 0 after a batch, and rely on their restart. As under Docker, a run of this length counts as a success. */
const BATCH_MS = 10_000;

/** How agents of all versions report an exit with status 0. It is stored in records, so the text must not change. */
export const CLEAN_EXIT = "exited with status 0";

/** What the unit manager and the checks say about a replica on this machine. */
export interface Readiness extends Pick<HealthReport, "health" | "healthReason" | "lastExit" | "exitCode" | "end"> {
  /** Whether the unit is active, and the health checks of its container pass. Only then is its port checked. */
  readonly isUp: boolean;
  /** Whether the agent has started the unit and not stopped it since. */
  readonly isStarted: boolean;
  readonly invocationId?: string;
  /** The invocation before the agent's start, whose end is no failure. */
  readonly earlierId?: string;
  readonly failures: number;
  /** When the agent first saw the present invocation, and when it saw its end. */
  readonly startedMs?: number;
  readonly exitedMs?: number;
  readonly crashes?: Crashes;
  readonly readySinceMs?: number;
  /** True while the last check got no answer at all. A check that ends with an error is an answer. */
  readonly isUnresponsive?: boolean;
  /** True while the container's own check reports it as unhealthy, for whichever reason. */
  readonly failsOwnCheck?: boolean;
  /** Whether the process of an unhealthy replica has been ready before. */
  readonly wasReady?: boolean;
  /** Set from an automatic restart until it is ready. If the restart does not help, it must still fail open as it did before. */
  readonly keepsFailingOpen?: boolean;
}

/** Returns the problem of a check that the replica has answered. Every other problem means that the replica is unresponsive. */
export const describeAnswer = (path: string, answer: number | string): string => `GET ${path} answers ${answer}`;
const isAnswer = (problem: string): boolean => /^GET \S+ answers /.test(problem);

/** How the problem of a refused connection begins. */
export const NOTHING_LISTENS = "nothing listens";

/** Reports whether a replica fails its checks, but was ready before and still accepts connections. */
export function canFailOpen({ health, wasReady, keepsFailingOpen, healthReason }: Readiness): boolean {
  if (health === "healthy" || health === "draining" || healthReason?.startsWith(NOTHING_LISTENS)) return false;
  return (health === "unhealthy" && wasReady === true) || (keepsFailingOpen === true && healthReason !== undefined);
}

const hasBeenReady = ({ health, wasReady }: Readiness): boolean => health === "healthy" || wasReady === true;

/** Reports whether a replica may have traffic, so that its readiness must survive a restart of fleetd. */
export const isInService = (state: Readiness): boolean => state.health === "healthy" || canFailOpen(state);

export const STOPPED: Readiness = { health: "starting", isUp: false, isStarted: false, failures: 0 };

/** Handles a status of a Compose service's replica, which can end for good. `rt-policy` and `rt-hooks` write the texts. */
export function noteComposeStatus(state: Readiness, status: UnitStatus, nowMs: number): Readiness {
  const isCompleted = status.subState === "exited";
  // The last result of its health check no longer matters.
  const next = noteStatus(state, isCompleted ? { ...status, statusText: undefined } : status, nowMs);
  if (next === state) return state;
  if (isCompleted) return { ...next, isUp: true, end: "completed", lastExit: undefined, crashes: undefined };
  const { statusText = "", activeState } = status;
  return {
    ...next,
    end: activeState === "failed" && statusText.endsWith("not restarted") ? "failed" : undefined,
    lastExit: statusText.startsWith("post_start") ? "was stopped because its post_start has failed" : next.lastExit,
  };
}

/** Handles a status of the unit manager. */
export function noteStatus(state: Readiness, status: UnitStatus, nowMs: number): Readiness {
  if (!state.isStarted || state.health === "draining") return state;
  const { activeState, invocationId } = status;
  const isActive = activeState === "active" || activeState === "reloading";
  if (!isActive && state.invocationId === undefined && (invocationId ?? state.earlierId) === state.earlierId)
    return state;
  const isRestarted = state.invocationId !== undefined && invocationId !== state.invocationId;
  const ofContainer = containerHealth(status) ?? "healthy";
  const isUp = isActive && ofContainer === "healthy";
  const failsOwnCheck = ofContainer === "unhealthy";
  const next = {
    ...noteExit(noteInvocation(state, invocationId, nowMs), status, nowMs),
    isUp,
    failsOwnCheck,
    isUnresponsive: failsOwnCheck
      ? hasCheckTimedOut(status)
      : isUp && state.isUp && !isRestarted && state.isUnresponsive,
  };
  if (isUp && !isRestarted) return next;
  const isStarting = state.health === "starting" || hasFinishedBatch(next, status, nowMs);
  const health = next.lastExit === undefined && isStarting ? "starting" : "unhealthy";
  const healthReason = ofContainer === "healthy" ? undefined : "the health check of its container has not passed";
  const wasReady = hasBeenReady(state) && isActive && !isRestarted && ofContainer !== "starting";
  return { ...next, health, healthReason, wasReady, readySinceMs: undefined };
}

/** The clock may have been set back. An earlier release has not noted the start. */
const measureRunMs = ({ startedMs = 0, exitedMs }: Readiness, nowMs: number): number =>
  Math.abs((exitedMs ?? nowMs) - startedMs);

/** Reports whether a replica is ending with status 0 after a run of a reasonable length, and has not been left stopped. */
function hasFinishedBatch(state: Readiness, status: UnitStatus, nowMs: number): boolean {
  const { activeState, subState, result = "success", execMainStatus } = status;
  const isLeaving = activeState === "deactivating" || subState.startsWith("auto-restart");
  return isLeaving && result === "success" && execMainStatus === 0 && measureRunMs(state, nowMs) >= BATCH_MS;
}

/** Notes a new process. A quick restart can fall between two statuses, so that the end of the previous one was never seen. */
function noteInvocation(state: Readiness, invocationId: string | undefined, nowMs: number): Readiness {
  if (invocationId === undefined || invocationId === state.invocationId) return state;
  const next = { ...state, invocationId, startedMs: nowMs, exitedMs: undefined };
  if (state.invocationId === undefined || state.exitedMs !== undefined) return next;
  const crashes = addCrash(state.crashes, undefined, measureRunMs(state, nowMs));
  return { ...next, crashes, lastExit: state.lastExit ?? "has restarted" };
}

/** Notes the end of the present process. Several statuses can tell of the same end. */
function noteExit(state: Readiness, status: UnitStatus, nowMs: number): Readiness {
  const { activeState, subState } = status;
  if (activeState !== "failed" && activeState !== "inactive" && !subState.startsWith("auto-restart"))
    return { ...state, exitCode: undefined };
  const ended = { ...state, exitedMs: state.exitedMs ?? nowMs, exitCode: exitCodeOf(status) };
  // A batch that went well ends a series of crashes. A worker may never run for long enough to end it otherwise.
  if (hasFinishedBatch(state, status, nowMs)) return { ...ended, lastExit: undefined, crashes: undefined };
  const lastExit = describeExit(status);
  if (state.exitedMs !== undefined) return { ...ended, lastExit };
  return { ...ended, lastExit, crashes: addCrash(state.crashes, lastExit, measureRunMs(state, nowMs)) };
}

/** Handles the result of a check of the replica's port. `problem` is undefined if it passed. `retries` failures in a row take the replica out of traffic. */
export function noteCheck(state: Readiness, problem: string | undefined, nowMs: number, retries: number): Readiness {
  if (!state.isUp || state.health === "draining") return state;
  if (problem === undefined) {
    const { readySinceMs = nowMs } = state;
    const lastExit = Math.abs(nowMs - readySinceMs) < RECOVERED_MS ? state.lastExit : undefined;
    return {
      ...state,
      health: "healthy",
      healthReason: undefined,
      failures: 0,
      readySinceMs,
      lastExit,
      crashes: ageCrashes(state.crashes, Math.abs(nowMs - readySinceMs)),
      isUnresponsive: false,
      keepsFailingOpen: undefined,
    };
  }
  const failures = Math.min(state.failures + 1, retries);
  const isUnresponsive = !isAnswer(problem);
  if (state.health === "healthy" && failures < retries) return { ...state, failures, isUnresponsive };
  return {
    ...state,
    failures,
    isUnresponsive,
    health: state.health === "starting" ? "starting" : "unhealthy",
    healthReason: problem,
    wasReady: hasBeenReady(state),
    readySinceMs: undefined,
  };
}

function exitCodeOf({ result, execMainStatus = 0 }: UnitStatus): number | undefined {
  return (result === "signal" || result === "core-dump" ? 128 + execMainStatus : execMainStatus) || undefined;
}

function describeExit({ result = "success", execMainStatus, activeState }: UnitStatus): string {
  if (activeState === "inactive" && execMainStatus === undefined) return "was stopped";
  if (result === "oom-kill") return "ran out of memory";
  if (result === "timeout") return "exceeded TimeoutStartSec=";
  if (execMainStatus === undefined || (execMainStatus === 0 && result !== "success")) return "failed to start";
  if (execMainStatus === 0) return CLEAN_EXIT;
  return result === "signal" || result === "core-dump"
    ? `was killed by signal ${signalName(execMainStatus)}`
    : `exited with status ${execMainStatus}`;
}
