// The controller of a deployment. The rollout of each service has its own controller; this one judges them together, and then prunes or reverts.

import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { findDeployment, findRelease, readOwn } from "../../core/catalog.ts";
import { isWaitingForData } from "../../core/progress.ts";
import { sortForStop } from "../../core/stop-order.ts";
import type { ExitWatch } from "./exit-watch.ts";
import { undoService } from "./undo.ts";

/** Time after which a deploy counts as interrupted if its next transaction has not come. */
const RECORDING_MS = 120_000;
/** The number of services that one step changes. */
const SERVICES_MAX = 40;
/** This many crashes after the rollouts fail a deploy that is not atomic. The first may be that of a process which started before its database. */
const LOOP_CRASHES = 2;

type Failure = NonNullable<DeploymentRecord["failure"]>;

/**
 * A service of a deployment. It is `superseded` if a later command has changed or destroyed it, and `untried` if it was
 * scaled to 0 before its new code had run.
 */
type Member = { readonly name: string } & (
  | { readonly state: "superseded" }
  | { readonly state: "pending" | "done" | "untried" | "failed"; readonly record: ServiceRecord }
);

export interface DeploymentStep {
  /** The same object if it has not changed. */
  readonly deployment: DeploymentRecord;
  /** The services that begin to revert. */
  readonly undone?: readonly ServiceRecord[];
  /** The orphans to destroy, as they are now. */
  readonly pruned?: readonly ServiceRecord[];
}

/** What the controller remembers about a deployment. */
export interface Progress {
  readonly nowMs: number;
  /** The time since the deployment's record last changed its phase or its services. */
  readonly idleMs: number;
  readonly exits: ExitWatch;
}

function readMember(view: ServiceView, deployment: DeploymentRecord, name: string): Member {
  const record = view.get("service", name);
  if (
    record === undefined ||
    record.phase === "destroying" ||
    findDeployment(view, record)?.release !== deployment.release
  )
    return { name, state: "superseded" };
  const { wanted, good, phase } = record;
  if (good?.release === deployment.release)
    return { name, state: isUntried(view, deployment, record) ? "untried" : "done", record };
  const isUndecided = phase === "deploying" || isWaitingForData(record);
  if (wanted.release === deployment.release) return { name, state: isUndecided ? "pending" : "failed", record };
  // The service is back at an earlier release, unless a server of Keelson 0.5.0 has changed it.
  return wanted.release === undefined ? { name, state: "superseded" } : { name, state: "failed", record };
}

function isUntried(view: ServiceView, { project, release }: DeploymentRecord, record: ServiceRecord): boolean {
  if (record.lastRun === undefined || record.isStopped) return false;
  const released = readOwn(findRelease(view, project, release)?.services ?? {}, record.name);
  return released !== undefined && released.settings.replicas > 0;
}

const listServices = (view: ServiceView, deployment: DeploymentRecord): Member[] =>
  Object.keys(deployment.services).map((name) => readMember(view, deployment, name));

const select = (members: readonly Member[], state: "pending" | "done" | "failed"): ServiceRecord[] =>
  members.flatMap((member) => (member.state === state ? member.record : []));

/** Returns the deployments of one command. An atomic command that changes several projects succeeds or fails in all of them. */
const listRelated = (view: ServiceView, own: DeploymentRecord): DeploymentRecord[] =>
  own.isAtomic ? [...view.all("deployment").values()].filter((one) => one.id === own.id && one !== own) : [];

function findFailure(members: readonly Member[]): Failure | undefined {
  // The one that has a replica to blame comes first, since the others may only have waited for it.
  const [first] = select(members, "failed").sort((a, b) => Number(!a.failure?.unit) - Number(!b.failure?.unit));
  if (first === undefined) return undefined;
  const { reason = "its rollout has failed", unit, machineId } = first.failure ?? {};
  return { service: first.name, reason, unit, machineId };
}

/** Returns the next writes for one deployment. It is a pure function, except that it shows the replicas to `exits`. */
export function stepDeployment(view: ServiceView, deployment: DeploymentRecord, progress: Progress): DeploymentStep {
  const members = listServices(view, deployment);
  switch (deployment.phase) {
    case "recording":
      if (progress.idleMs < RECORDING_MS) return { deployment };
      return fail(deployment, { reason: "it was interrupted before all of its services were recorded" });
    case "backing-up":
    case "rolling-out":
    case "observing":
      return judge(view, deployment, members, progress);
    case "pruning":
      return prune(view, deployment, members);
    case "reverting":
      return revert(view, deployment, members);
    case "failed":
      // The replicas of a first deploy may become ready after all. Its orphans stay, since the user has seen it fail.
      return deployment.failure?.service !== undefined &&
        deployment.failure.isLate !== true &&
        members.every(({ state }) => state === "done")
        ? { deployment: { ...deployment, phase: "deployed", failure: undefined, orphans: {} } }
        : { deployment };
    case "deployed":
    case "reverted":
    case "superseded":
      return { deployment };
  }
}

const enter = (deployment: DeploymentRecord, phase: DeploymentRecord["phase"]): DeploymentStep => ({
  deployment: deployment.phase === phase ? deployment : { ...deployment, phase },
});

function fail(deployment: DeploymentRecord, failure: Failure): DeploymentStep {
  const reverts = failure.isLate ? deployment.observeMs !== undefined : deployment.isAtomic;
  return { deployment: { ...deployment, phase: reverts ? "reverting" : "failed", failure, suspect: undefined } };
}

function judge(
  view: ServiceView,
  deployment: DeploymentRecord,
  members: readonly Member[],
  { nowMs, idleMs, exits }: Progress,
): DeploymentStep {
  const related = listRelated(view, deployment);
  const failure = findFailure(members) ?? related.find((one) => one.failure !== undefined)?.failure;
  if (failure !== undefined) return fail(deployment, failure);
  const [pending, done] = [select(members, "pending"), select(members, "done")];
  const { phase, observeMs } = deployment;
  exits.look(view, done, nowMs, phase === "observing");
  if (pending.length > 0)
    return enter(deployment, pending.some(({ backup }) => backup?.isPending) ? "backing-up" : "rolling-out");
  if (related.some((one) => ["recording", "backing-up", "rolling-out"].includes(one.phase) && !isComplete(view, one)))
    return { deployment };
  if (phase !== "observing" && done.length < members.length) return enter(deployment, "superseded");

  const crash = phase === "observing" && exits.findFailure(observeMs === undefined ? LOOP_CRASHES : 1, nowMs);
  if (crash) return fail(deployment, crash);
  const recent = exits.findRecent(nowMs);
  const isWatching = observeMs !== undefined && done.length > 0 && (phase !== "observing" || idleMs < observeMs);
  if (recent === undefined && !isWatching) {
    const calm = deployment.suspect === undefined ? deployment : { ...deployment, suspect: undefined };
    // The services that a later command has taken were not watched to the end.
    if (done.length < members.length) return enter(calm, "superseded");
    return enter(calm, Object.keys(deployment.orphans).length > 0 ? "pruning" : "deployed");
  }
  const isNews = recent !== undefined && deployment.suspect === undefined;
  return enter(isNews ? { ...deployment, suspect: recent } : deployment, "observing");
}

const isComplete = (view: ServiceView, deployment: DeploymentRecord): boolean =>
  deployment.phase !== "recording" &&
  listServices(view, deployment).every(({ state }) => state !== "pending" && state !== "failed");

/** An orphan stays if a later command has changed it, or has taken one of the services that replace it to another release. */
function prune(view: ServiceView, deployment: DeploymentRecord, members: readonly Member[]): DeploymentStep {
  const isCurrent = members.every(({ state }) => state === "done");
  const orphans = Object.entries(deployment.orphans).flatMap(([name, generation]) => {
    const record = view.get("service", name);
    return record === undefined ? [] : { record, isUntouched: record.generation === generation };
  });
  const due = orphans.filter(({ record, isUntouched }) => isCurrent && isUntouched && record.phase !== "destroying");
  const records = due.map(({ record }) => record);
  if (due.length > 0) return { deployment, pruned: sortForStop(view, records).slice(0, SERVICES_MAX) };
  return orphans.some(({ record }) => record.phase === "destroying") ? { deployment } : enter(deployment, "deployed");
}

function revert(view: ServiceView, deployment: DeploymentRecord, members: readonly Member[]): DeploymentStep {
  const { failure, services } = deployment;
  const records = members.flatMap((member) => (member.state === "superseded" ? [] : member.record));
  const undone = records.flatMap((record) => {
    const { name, wanted } = record;
    const before = readOwn(services, name)?.before;
    if (before === undefined || (wanted.release ?? 0) <= (before.release ?? 0)) return [];
    const reason = `the deploy is atomic, and ${failure?.service === undefined ? failure?.reason : `${failure.service} has failed`}`;
    const { unit, machineId } = failure ?? {};
    const isCulprit = failure?.service === name && failure.isLate === true;
    return (
      undoService(view, record, before, isCulprit ? { reason: failure.reason, unit, machineId } : { reason }) ?? []
    );
  });
  if (undone.length > 0) return { deployment, undone: undone.slice(0, SERVICES_MAX) };
  if (records.some(({ phase }) => phase === "reverting")) return { deployment };
  const culprit = records.find(({ name }) => name === failure?.service);
  return enter(deployment, culprit?.wanted.release === deployment.release ? "failed" : "reverted");
}
