import type { ServiceRecord } from "@keelson/service-records/schemas";
import { hasData } from "../../../core/progress.ts";
import { findCode, hasRun } from "../../../core/revisions.ts";
import { CONFIRM_MS } from "../error-rates/compare.ts";
import { noteEnds } from "./ends.ts";
import { findFailure, findStarting } from "./failure.ts";
import { type Action, isProven, isSettled, type Observation, readMinReadyMs, type Step, type Timers } from "./model.ts";
import { isSuspended, noteIndexes, type Position, positionsOf, replaceReplicas } from "./replace.ts";
import { keepServing, noteServed } from "./served.ts";
import { advance, type RolloutState, readState, settleStopped } from "./states.ts";

/** Time for which a service waits for a dependency in `afterStart` that runs but is not ready. */
const STARTED_MS = 30_000;
/** Additional time for which a canary is watched while it fails most of its requests. */
const DOUBT_MS = 60_000;

/** Reports whether a service should start although its dependencies are not ready, since it may be the task that makes them ready. */
export const hasWaitedEnough = ({ dependency }: Observation, { idleMs }: Pick<Timers, "idleMs">): boolean =>
  dependency?.hasStarted === true && idleMs >= STARTED_MS;

export const act = (record: ServiceRecord | undefined, actions: readonly Action[] = []): Step => ({ record, actions });

/** What the controller does in each state. It keeps converging after a rollout has ended, since machines are drained and failed replicas recover. */
const ACTIVITIES: Readonly<Record<RolloutState, (seen: Observation, timers: Timers) => Step>> = {
  deploying: converge,
  deployed: converge,
  "waiting-for-data": (seen) =>
    findStarting(seen) === undefined ? act(advance(seen.record, "resume")) : stayPaused(seen),
  paused: (seen) => stayPaused({ ...seen, record: noteServed(seen) ?? seen.record }),
  failed: converge,
  reverting: converge,
  reverted: converge,
  "revert-failed": converge,
  "restoring-units": undoTakeover,
  "units-restored": ({ record }) => act(record),
  destroying: destroy,
};

/** The controller of a rollout: returns the next writes for one service. A pure function. */
export function stepService(seen: Observation, timers: Timers): Step {
  if (seen.record.isStopped && seen.record.phase !== "destroying") return stayStopped(seen);
  return ACTIVITIES[readState(seen.record)](seen, timers);
}

function stayStopped({ record, replicas, isStillNeeded }: Observation): Step {
  const removals = replicas.map(({ unit }): Action => ({ do: "remove", unit }));
  return act(settleStopped(record), isStillNeeded ? [] : removals);
}

/** Moves the replicas towards the wanted revision. The first stage that has something to do or to wait for decides the step. */
function converge(seen: Observation, timers: Timers): Step {
  const positions = positionsOf(seen);
  const noted = noteEnds(seen, positions) ?? noteIndexes(seen) ?? noteServed(seen);
  if (noted !== undefined) return act(noted);
  return (
    awaitDependencies(seen, timers) ??
    detectFailure(seen, positions, timers) ??
    judgeErrorRate(seen, timers) ??
    awaitMigration(seen) ??
    stopPredecessors(seen) ??
    proveRevision(seen, timers) ??
    rollOut(seen, positions)
  );
}

function awaitDependencies(seen: Observation, timers: Timers): Step | undefined {
  const { record, dependency } = seen;
  if (dependency === undefined || hasWaitedEnough(seen, timers))
    return record.after.length > 0 ? act({ ...record, after: [] }) : undefined;
  if (!dependency.hasFailed || record.phase !== "deploying") return act(record);
  return act(advance(record, "fail", { reason: `the deploy of ${dependency.name} has failed` }));
}

function detectFailure(seen: Observation, positions: readonly Position[], timers: Timers): Step | undefined {
  const failure = findFailure(seen, positions, timers);
  return failure && act(advance(seen.record, failure.data === "starting" ? "stall" : "fail", failure));
}

/** A revision with volumes is paused instead of reverted. It has been serving, so the old revision may no longer understand the data. */
function judgeErrorRate({ record, errorRate }: Observation, { failingMs = 0 }: Timers): Step | undefined {
  if (errorRate === undefined) return undefined;
  if (failingMs < CONFIRM_MS) return act(record);
  if (!errorRate.isOngoing) return undefined;
  const failing = hasData(record.wanted) ? keepServing(record) : record;
  return act(advance(failing, "fail", errorRate.failure));
}

/** A restart or a new secret waits for a replica that may be migrating its data. */
function awaitMigration(seen: Observation): Step | undefined {
  const replicas = seen.replicas.filter(({ revision }) => revision !== seen.record.wanted.revision);
  return findStarting({ ...seen, replicas }) && act(seen.record);
}

/** The units that a service takes over stop before its replicas start, since both have the same volumes. */
function stopPredecessors({ record, predecessors }: Observation): Step | undefined {
  if (predecessors.every(({ isStopped }) => isStopped)) return undefined;
  const stops = predecessors
    .filter(({ desired }) => desired !== "inactive")
    .map(({ unit }): Action => ({ do: "set-desired", unit, desired: "inactive" }));
  return act(record, stops);
}

function proveRevision({ record, replicas, isDoubtful }: Observation, { readyMs }: Timers): Step | undefined {
  const { revision } = record.wanted;
  // The timer alone would satisfy `MinReadySec=0` before any replica is ready.
  const ready = replicas.filter((one) => one.revision === revision && one.condition === "ready");
  if (isProven(record) || ready.length === 0) return undefined;
  // A task that has completed cannot crash any more.
  const hasCompleted = ready.some(({ endStatus }) => endStatus === 0);
  if (!hasCompleted && readyMs < readMinReadyMs(record) + (isDoubtful ? DOUBT_MS : 0)) return undefined;
  return act({ ...record, proven: revision });
}

function rollOut(seen: Observation, positions: readonly Position[]): Step {
  const { record, predecessors } = seen;
  const actions = replaceReplicas(seen, positions);
  if (actions.length > 0 || isSettled(record.phase) || !isComplete(seen, positions)) return act(record, actions);
  if (record.isReverted || predecessors.length === 0) return act(advance(record, "complete"));
  const removals = predecessors.map(({ unit }): Action => ({ do: "remove", unit }));
  return act(record, removals);
}

function isComplete({ record, replicas }: Observation, positions: readonly Position[]): boolean {
  const isDone = (position: Position) =>
    position.replica?.revision === record.wanted.revision &&
    (position.replica.condition === "ready" || isSuspended(position));
  // New code must run on some machine first. Otherwise it would be the good one when the drain ends.
  const isKnown = positions.length === 0 || hasRun(record, findCode(record, record.wanted.revision));
  const needsNoTrial = isKnown && positions.every(isSuspended);
  return positions.every(isDone) && replicas.length === positions.length && (isProven(record) || needsNoTrial);
}

/** Leaves a paused deploy as it is, except that replicas which are down may leave a drained machine. */
function stayPaused({ record, replicas }: Observation): Step {
  const evictions = replicas
    .filter(({ mustMove, condition }) => mustMove && condition === "down")
    .map(({ unit }): Action => ({ do: "evict", unit }));
  return act(record, evictions);
}

/** Removes the replicas, and only then starts the earlier units, which have the same volumes. */
function undoTakeover({ record, replicas, stopping, predecessors }: Observation): Step {
  const own = replicas.filter(({ revision }) => revision > 0);
  const before = new Map(record.takeover.map(({ unit, desired }) => [unit, desired]));
  if (own.length > 0 || stopping.length > 0)
    return act(
      record,
      own.map(({ unit }) => (before.has(unit) ? { do: "put", unit, revision: 0 } : { do: "remove", unit })),
    );
  const starts = predecessors.flatMap(({ unit, desired: now }): Action[] => {
    const desired = before.get(unit) ?? now;
    return desired === now ? [] : [{ do: "set-desired", unit, desired }];
  });
  return starts.length > 0 ? act(record, starts) : act(advance(record, "complete"));
}

/** The record stays while replicas stop, since the proxies drain them by its routes. */
export function destroy({ record, replicas, stopping, isStillNeeded }: Observation): Step {
  if (isStillNeeded) return act(record);
  const own = replicas.filter(({ revision }) => revision > 0);
  return own.length + stopping.length === 0
    ? act(undefined)
    : act(
        record,
        own.map(({ unit }) => ({ do: "remove", unit })),
      );
}
