// Reads how far the rollout of a service has got.
import { type ServiceRecord, type Spec, specsOf } from "@keelson/service-records/schemas";

/** Reports whether a deploy has paused because a replica is still starting on its volume. It continues when the replica is ready. */
export const isWaitingForData = ({ phase, failure }: ServiceRecord): boolean =>
  phase === "paused" && failure?.data === "starting";

/** Reports whether the code of a spec can change data in a local volume. */
export const hasData = ({ hasVolumes, isOnlyPinned }: Spec): boolean => hasVolumes && isOnlyPinned !== true;

/** Reports whether a spec no longer writes to a local volume of an earlier one. */
export const leavesVolume = (earlier: Spec | undefined, { writes = [], unpinned = [] }: Spec): boolean =>
  earlier?.writes?.some((path) => !writes.includes(path) && !unpinned.includes(path)) === true;

/** Returns what a service has last run completely. Undefined for a new service that has not got that far. */
export function findRunningSpec(record: ServiceRecord): Spec | undefined {
  const { phase, failure, wanted, good, lastRun, served, after } = record;
  if (lastRun !== undefined) return lastRun;
  // It has failed while it waited for another service, so its code has never started.
  if (phase === "failed" && after.length > 0) return served ?? good;
  // A failed deploy that is not reverted leaves its replicas where they are.
  const hasStayed =
    !wanted.runtime.isJob &&
    (phase === "failed" || (phase === "paused" && hasData(wanted) && failure?.unit !== undefined));
  return hasStayed && failure?.data !== "starting" ? wanted : (served ?? good);
}

/**
 * Returns the specs whose ports may be in use. A version that was paused for its errors has already
 * replaced the good one.
 */
export function listExposedSpecs(record: ServiceRecord): Spec[] {
  return record.served === undefined ? specsOf(record) : [record.served, record.wanted];
}

/** Reports whether the user wants the service to run at all. */
export const wantsReplicas = ({ isStopped, wanted }: ServiceRecord): boolean =>
  isStopped !== true && (wanted.runtime.isGlobal || wanted.settings.replicas > 0);

/** Returns the specs that a service may run without another deploy, including those to which a revert would return. */
export function listPossibleSpecs(record: ServiceRecord): Spec[] {
  const { lastRun } = record;
  return lastRun === undefined ? specsOf(record) : [lastRun, ...specsOf(record)];
}
