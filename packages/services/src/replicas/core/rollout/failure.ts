import type { Failure, ServiceRecord } from "@keelson/service-records/schemas";
import { SURGE } from "@keelson/service-records/schemas";
import { formatDuration } from "@keelson/types";
import { CLEAN_EXIT } from "../health/readiness.ts";
import { isEarlyExit } from "./ends.ts";
import { isProven, type Observation, type Replica, readMinReadyMs, type Timers } from "./model.ts";
import { isSuspended, type Position } from "./replace.ts";
import { isSpare } from "./spares.ts";

/** Time for which a deploy waits for a machine that fits. */
const UNSCHEDULABLE_MS = 60_000;
/** Time for which replicas with `mayExit` may still do so after the rest of their project has started. */
const EXITS_MS = 45_000;

/** Returns why a deploy or a revert has failed, if it has. The loss of a machine is not a failure: the engine moves the replica, which restarts the timeout. */
export function findFailure(
  seen: Observation,
  positions: readonly Position[],
  { idleMs }: Timers,
): Failure | undefined {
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
  const early = own.find((one) => isEarlyExit(record, one));
  if (early !== undefined) return { unit: early.unit, machineId: early.machineId, reason: CLEAN_EXIT, data };
  // Waiting does not help a replica that will not be restarted.
  const isFinal = ({ endStatus }: Replica) => endStatus !== undefined && wanted.revision !== good?.revision;
  const failed = own.find((one) => one.failure !== undefined && (!mayExit || isFinal(one)));
  if (failed?.failure !== undefined)
    return { unit: failed.unit, machineId: failed.machineId, reason: failed.failure, data };

  // A drained machine is no failure, as long as another one can try the revision.
  const excused = positions.every(isSuspended) ? [] : positions.filter(isSuspended);
  const suspended = new Set(excused.map(({ replica }) => replica));
  const starting = findStarting(seen);
  const late =
    starting ??
    [...own, ...replicas].find(
      (one) =>
        one.condition !== "ready" &&
        !suspended.has(one) &&
        !isSpare(record, one) &&
        !(one.index === SURGE && one.condition === "unschedulable"),
    );
  if (seen.isDoubtful && own.some(({ condition }) => condition === "ready")) return undefined;
  const lacksSurge = replicas.some(({ index, condition }) => index === SURGE && condition === "unschedulable");
  if (late === undefined && lacksSurge && seen.areMachinesUnsettled) return undefined;
  const timeoutMs = Math.min(
    wanted.settings.timeoutMs,
    late?.condition === "unschedulable" ? UNSCHEDULABLE_MS : Number.POSITIVE_INFINITY,
  );
  // A replica's time also has to cover the drain of the one before it.
  const drainMs = late?.index === SURGE || good === undefined ? 0 : good.runtime.drainMs;
  // An old replica that is down is replaced only after the first new one has stayed ready, and `MinReadySec=` may exceed the timeout.
  const heldBackMs = late?.revision === wanted.revision || isProven(record) ? 0 : (wanted.settings.minReadyMs ?? 0);
  if (idleMs < timeoutMs + (late === undefined ? readMinReadyMs(record) : heldBackMs) + drainMs) return undefined;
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
export function findStarting({ record, replicas }: Observation): Replica | undefined {
  const { wanted, good } = record;
  if (wanted.revision === good?.revision) return undefined;
  const first = findFirstOnTrial(record);
  return replicas.find(
    (one) =>
      one.revision >= first &&
      one.revision <= wanted.revision &&
      one.mayHaveWritten &&
      one.failure === undefined &&
      !isSuspended({ ...one, replica: one }),
  );
}

/**
 * Returns the revision with which an unfinished update began, or else the wanted one. Restarts and new secrets have only added revisions of the same
 * code since. A first deploy has no earlier data to migrate and no rollback, so a corrected secret must be able to replace its replica.
 */
function findFirstOnTrial({ history, wanted, good = wanted }: ServiceRecord): number {
  const last = history.findLast(({ origin = "deploy" }) => origin === "deploy");
  return last !== undefined && last.outcome === undefined && last.revision > good.revision
    ? last.revision
    : wanted.revision;
}
