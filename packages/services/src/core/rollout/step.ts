import { formatDuration } from "@keelson/types";
import { SURGE } from "../names.ts";
import type { Failure, HistoryEntry, ServiceRecord } from "../schemas.ts";
import type { Action, Observation, Replica, Step, Timers } from "./model.ts";
import { isSettled, isWaitingForData } from "./model.ts";
import { isSuspended, type Position, positionsOf, replaceReplicas } from "./replace.ts";

/** Time for which the first replica of a revision must be ready before others get it, like `minReadySeconds` in Kubernetes. */
export const MIN_READY_MS = 5_000;
/** Time for which a deploy waits for a machine that fits. */
const UNSCHEDULABLE_MS = 60_000;
/** Time for which replicas with `mayExit` may still do so after the rest of their project has started. */
const EXITS_MS = 45_000;

/** Time for which a service waits for a dependency in `afterStart` that runs but is not ready. */
const STARTED_MS = 30_000;

/** Reports whether a service should start although its dependencies are not ready, since it may be the task that makes them ready. */
export const hasWaitedEnough = ({ dependency }: Observation, { idleMs }: Pick<Timers, "idleMs">): boolean =>
  dependency?.hasStarted === true && idleMs >= STARTED_MS;

/** The deployment controller: returns the next writes for one service. A pure function. */
export function stepService(seen: Observation, timers: Timers): Step {
  const { record, replicas, dependency } = seen;
  if (record.phase === "destroying") return destroy(seen);
  // The replica has become ready or has exited. The next step continues the deploy or reverts it.
  if (isWaitingForData(record) && findStarting(seen) === undefined)
    return act({ ...record, phase: "deploying", failure: undefined });
  if (record.phase === "paused")
    return act(
      record,
      replicas
        .filter(({ mustMove, condition }) => mustMove && condition === "down")
        .map(({ unit }) => ({ do: "evict", unit })),
    );
  if (record.isReverted && record.good === undefined)
    return record.phase === "reverting" ? undoTakeover(seen) : act(record);
  if (dependency !== undefined && !hasWaitedEnough(seen, timers)) {
    const hasFailed = dependency.hasFailed && record.phase === "deploying";
    return act(hasFailed ? fail(record, { reason: `the deploy of ${dependency.name} has failed` }) : record);
  }
  if (record.after.length > 0) return act({ ...record, after: [] });

  const positions = positionsOf(seen);
  const failure = failureOf(seen, positions, timers);
  if (failure !== undefined) return act(fail(record, failure));
  const running = seen.predecessors.filter(({ isStopped }) => !isStopped);
  if (running.length > 0)
    return act(
      record,
      running.flatMap(({ unit, desired }) =>
        desired === "inactive" ? [] : { do: "set-desired", unit, desired: "inactive" },
      ),
    );

  const { revision } = record.wanted;
  const isProven = revision === record.good?.revision || revision === record.proven;
  if (!isProven && timers.readyMs >= MIN_READY_MS) return act({ ...record, proven: revision });
  const actions = replaceReplicas(seen, positions, isProven);
  const isDone = (position: Position) =>
    position.replica?.revision === revision && (position.replica.condition === "ready" || isSuspended(position));
  const isComplete =
    positions.every(isDone) && replicas.length === positions.length && (isProven || positions.every(isSuspended));
  if (actions.length > 0 || !isComplete || isSettled(record.phase)) return act(record, actions);
  if (record.isReverted) return act({ ...record, phase: "reverted" });
  if (seen.predecessors.length > 0)
    return act(
      record,
      seen.predecessors.map(({ unit }) => ({ do: "remove", unit })),
    );
  return act(succeed(record));
}

export function succeed(record: ServiceRecord): ServiceRecord {
  return {
    ...record,
    phase: "deployed",
    good: record.wanted,
    failure: undefined,
    after: [],
    takeover: [],
    history: withOutcome(record, "deployed"),
  };
}

export const act = (record: ServiceRecord | undefined, actions: readonly Action[] = []): Step => ({ record, actions });

/** The loss of a machine is no failure: the engine moves the replica, which restarts the timeout. */
function failureOf(seen: Observation, positions: readonly Position[], { idleMs }: Timers): Failure | undefined {
  const { record, replicas, predecessors, isProjectStarting } = seen;
  const { phase, wanted, good } = record;
  if (phase !== "deploying" && phase !== "reverting") return undefined;
  const own = replicas.filter(({ revision }) => revision === wanted.revision);
  const cramped = replicas.find(
    ({ lack, hasVolumes, boundTo }) => lack !== undefined && (hasVolumes || boundTo !== undefined),
  );
  if (cramped !== undefined && phase === "deploying")
    return { reason: `${cramped.unit} cannot leave its machine, and ${cramped.lack}` };
  const mayExit =
    wanted.revision === good?.revision || (record.mayExit === true && (isProjectStarting || idleMs < EXITS_MS));
  const data =
    own.some(({ mayHaveWritten }) => mayHaveWritten) && wanted.revision !== good?.revision ? "changed" : undefined;
  const failed = mayExit ? undefined : own.find(({ failure }) => failure !== undefined);
  if (failed?.failure !== undefined)
    return { unit: failed.unit, machineId: failed.machineId, reason: failed.failure, data };

  const suspended = new Set(positions.filter(isSuspended).map(({ replica }) => replica));
  const starting = findStarting(seen);
  const late =
    starting ??
    [...own, ...replicas].find(
      (one) =>
        one.condition !== "ready" && !suspended.has(one) && !(one.index === SURGE && one.condition === "unschedulable"),
    );
  const timeoutMs = Math.min(
    wanted.settings.timeoutMs,
    late?.condition === "unschedulable" ? UNSCHEDULABLE_MS : Number.POSITIVE_INFINITY,
  );
  // A replica's time also has to cover the drain of the one before it.
  const drainMs = late?.index === SURGE || good === undefined ? 0 : good.runtime.drainMs;
  if (idleMs < timeoutMs + (late === undefined ? MIN_READY_MS : 0) + drainMs) return undefined;
  const within = `within ${formatDuration(timeoutMs)}`;
  if (late !== undefined)
    return {
      unit: late.unit,
      machineId: late.machineId,
      reason: `was not ready ${within}${late.reason === undefined ? "" : `: ${late.reason}`}`,
      data: starting === undefined ? data : "starting",
    };
  const stuck = predecessors.find(({ isStopped }) => !isStopped);
  return { reason: stuck === undefined ? `no replica stayed ready ${within}` : `${stuck.unit} did not stop ${within}` };
}

/** Returns a replica of a new revision that is still starting on a volume. It may be migrating its data, so no timeout may stop it. */
function findStarting({ record: { wanted, good }, replicas }: Observation): Replica | undefined {
  if (wanted.revision === good?.revision) return undefined;
  return replicas.find(
    (one) =>
      one.revision === wanted.revision &&
      one.mayHaveWritten &&
      one.failure === undefined &&
      !isSuspended({ ...one, replica: one }),
  );
}

/** The verdict and the return to the good revision are one write. */
export function fail(record: ServiceRecord, failure: Failure): ServiceRecord {
  if (record.isReverted) return { ...record, phase: "failed" };
  if (failure.data === "starting") return { ...record, failure, phase: "paused" };
  const failed = {
    ...record,
    failure,
    history: record.wanted.revision === record.good?.revision ? record.history : withOutcome(record, "failed"),
  };
  if (record.good === undefined && record.takeover.length === 0) return { ...failed, phase: "failed" };
  if (!record.mayRevert) return { ...failed, phase: "paused" };
  return { ...failed, phase: "reverting", isReverted: true, wanted: record.good ?? record.wanted, after: [] };
}

function withOutcome({ history, wanted }: ServiceRecord, outcome: HistoryEntry["outcome"]): HistoryEntry[] {
  return history.map((entry) => (entry.revision === wanted.revision ? { ...entry, outcome } : entry));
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
  return starts.length > 0 ? act(record, starts) : act({ ...record, phase: "reverted", takeover: [] });
}

/** The record stays while replicas stop, since the proxies drain them by its routes. */
export function destroy({ record, replicas, stopping }: Observation): Step {
  const own = replicas.filter(({ revision }) => revision > 0);
  return own.length + stopping.length === 0
    ? act(undefined)
    : act(
        record,
        own.map(({ unit }) => ({ do: "remove", unit })),
      );
}
