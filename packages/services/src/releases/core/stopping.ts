// A stopped service keeps its record, its number of replicas and its pins, but has no replicas.
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { activeRun, updateRun } from "../../jobs/core/runs.ts";
import { isWaitingForData } from "../../replicas/core/rollout/model.ts";
import { advance } from "../../replicas/core/rollout/states.ts";
import { addDependencies } from "./catalog.ts";

/** Returns the services that one needs, directly or through others. Services that need each other have no order. */
export const listPrerequisites = (view: ServiceView, name: string): string[] =>
  [...addDependencies(view, [name])].filter((other) => !addDependencies(view, [other]).has(name));

/** Sorts services so that each comes after all that it needs. */
export function sortForStart(view: ServiceView, names: readonly string[]): string[] {
  const depths = new Map(names.map((name) => [name, addDependencies(view, [name]).size]));
  return names.toSorted((a, b) => (depths.get(a) ?? 0) - (depths.get(b) ?? 0));
}

/** Returns the stopped services that need a stopped one. It keeps its replicas until theirs have ended. */
export function listStoppedDependents(view: ServiceView, { name, wanted }: ServiceRecord): string[] {
  return [...view.all("service").values()]
    .filter((other) => other.isStopped === true && other.wanted.runtime.project === wanted.runtime.project)
    .flatMap((other) => (listPrerequisites(view, other.name).includes(name) ? other.name : []));
}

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

/** A change of a stopped service, such as a new secret or a rollback, has no replica to wait for. */
export const settleStopped = (record: ServiceRecord): ServiceRecord =>
  record.phase === "deploying" || record.phase === "reverting" ? advance(record, "complete") : record;
