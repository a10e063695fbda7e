// `fleetctl stop` and `fleetctl destroy`. Both only mark the records, and the rollouts then remove the replicas.

import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { isWaitingForData } from "../../../core/progress.ts";
import { isMigration } from "../../../core/revisions.ts";
import { type Admitted, admit } from "../../../gate/gate.ts";
import { NextState } from "../../../gate/next-state.ts";
import { activeRun, updateRun } from "../../../jobs/core/runs.ts";
import { failWaiting } from "../pending-migrations.ts";

/** A stopped service keeps its record, its number of replicas and its pins. @throws ServiceError */
export function planStop(view: ServiceView, services: readonly ServiceRecord[], nowMs: number): Admitted {
  const next = new NextState(view, "command");
  for (const service of services) {
    checkStoppable(service);
    const end = { atMs: nowMs, failure: "was stopped" };
    next.put(activeRun(service) === undefined ? service : updateRun(service, { end }));
    next.update(service.name, { isStopped: true });
  }
  return admit(next);
}

/** @throws ServiceError while a rollout has yet to judge a new revision */
export function checkStoppable(service: ServiceRecord): void {
  const { name, phase, wanted, good, takeover } = service;
  const isUnderway = phase === "deploying" || phase === "reverting";
  const isOnTrial = (isUnderway && wanted.revision !== good?.revision) || isWaitingForData(service);
  if (service.isStopped !== true && (isOnTrial || takeover.length > 0))
    throw new ServiceError(
      `${name} is in the middle of a deploy, so nothing was stopped. Wait until the deploy has ended, or roll it back (see: fleetctl status ${name})`,
    );
}

/** The volumes of a destroyed service and their pins stay. @throws ServiceError */
export function planDestroy(view: ServiceView, name: string): Admitted {
  const next = new NextState(view, "command");
  checkNotRestoring(view, next.get(name));
  failWaiting(next, name, "destroyed");
  // What a migration has done stays in the data, so the rule on fit still needs its record.
  const record = next.get(name);
  if (isMigration(record.wanted) && !record.isOneOff && record.phase !== "destroying") next.prune(name);
  else next.destroy(name);
  return admit(next);
}

/** The restore would bring the service back. A recovery can wait for long, and must not block its operator. @throws ServiceError */
function checkNotRestoring(view: ServiceView, { name, wanted, isOneOff }: ServiceRecord): void {
  const restore = view.get("restore", wanted.runtime.project);
  if (restore === undefined || restore.end !== undefined || isOneOff) return;
  if (restore.cause !== "recovery" && restore.phase !== "starting")
    throw new ServiceError(
      `${restore.project} is being restored, so ${name} was not destroyed. Wait for the restore, or cancel it (see: fleetctl volume operations)`,
    );
}
