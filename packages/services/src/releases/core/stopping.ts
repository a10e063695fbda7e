// A stopped service keeps its record, its number of replicas and its pins, but has no replicas.
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { addDependencies } from "../../core/catalog.ts";
import { isWaitingForData } from "../../core/service.ts";
import { activeRun, updateRun } from "../../jobs/core/runs.ts";
import { advance } from "../../replicas/core/rollout/states.ts";

/** Returns the record after `fleetctl stop`. @throws ServiceError while a rollout has yet to judge a new revision */
export function markStopped(record: ServiceRecord, nowMs: number): ServiceRecord {
  const { name, phase, wanted, good, takeover } = record;
  const isUnderway = phase === "deploying" || phase === "reverting";
  const isOnTrial = (isUnderway && wanted.revision !== good?.revision) || isWaitingForData(record);
  if (record.isStopped !== true && (isOnTrial || takeover.length > 0))
    throw new ServiceError(
      `${name} is in the middle of a deploy, so nothing was stopped. Wait until the deploy has ended, or roll it back (see: fleetctl status ${name})`,
    );
  const end = { atMs: nowMs, failure: "was stopped" };
  return { ...(activeRun(record) === undefined ? record : updateRun(record, { end })), isStopped: true };
}
