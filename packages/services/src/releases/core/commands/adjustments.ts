// Scaling, restarts, starts and new secrets. They change what is kept beside a service's code, so they make no release,
// and they continue a deploy that is under way instead of replacing it. Each gets the service as it is stored now.

import { type Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { findDeployment, isOpen, listStoredReleases, nameRelease, readOwn } from "../../../core/catalog.ts";
import { hasData } from "../../../core/progress.ts";
import type { Change, Proposal } from "../../../core/proposal.ts";
import { isMigration } from "../../../core/revisions.ts";
import { NextState } from "../../../gate/next-state.ts";
import { advance } from "../../../replicas/core/rollout/states.ts";
import { refuseOneOff } from "../checks.ts";
import { isOtherVersion, withReplicas } from "../fallback.ts";
import { type Circumstances, type Plan, planAdjustment } from "../plan.ts";
import { addRevision, applyProposal, type Edit, liftStop, updateService } from "../steps.ts";
import { renewRevertedSecrets, renewSecrets } from "../today.ts";

/** `fleetctl scale`. The number also applies to whatever a deploy that is under way may return to. @throws ServiceError */
export function planScale(view: ServiceView, stored: Proposal, replicas: number, at: Circumstances): Plan {
  const { name, runtime, settings } = stored;
  if (runtime.isGlobal)
    throw new ServiceError(`${name} is global, so it always has one replica on each machine and cannot be scaled`);
  const edit = beginEdit(view, [stored], "scale", at);
  // Further replicas are wanted at once, whatever happens to the services that they need.
  const scaled = { ...renewRevertedSecrets(view, stored), settings: { ...settings, replicas }, after: [] };
  const change = updateService(edit, scaled);
  if (hasNothingToInspect(view, name, replicas)) edit.next.update(name, { mayRevert: true });
  scaleFallbacks(edit.next, name, replicas);
  keepFailureWhileStopped(edit.next, name);
  return planAdjustment(edit.next, [change]);
}

/** `fleetctl restart`. It also starts a stopped service, and tries a secret again that has failed. @throws ServiceError */
export function planRestart(view: ServiceView, stored: readonly Proposal[], at: Circumstances): Plan {
  const edit = beginEdit(view, stored, "restart", at);
  const renewed = stored.map((proposal) => renewSecrets(view, proposal));
  const changes = renewed.map((proposal) => addRevision(edit, proposal, liftStop(edit, proposal.name)));
  return planAdjustment(edit.next, changes);
}

/** `fleetctl start`. @throws ServiceError */
export function planStart(view: ServiceView, stored: readonly Proposal[], at: Circumstances): Plan {
  const edit = beginEdit(view, stored, "restart", at);
  const renewed = stored.map((proposal) => renewSecrets(view, proposal));
  const changes = renewed.map((proposal) => applyProposal(edit, proposal, liftStop(edit, proposal.name)));
  return planAdjustment(edit.next, changes);
}

/** `fleetctl secret set`. `renewed` are the services with the new values, which `writes` store. @throws ServiceError */
export function planSecrets(
  view: ServiceView,
  renewed: readonly Proposal[],
  at: Circumstances,
  writes: readonly Write[] = [],
): Plan {
  const edit = beginEdit(view, renewed, "secret", at);
  edit.next.add({ writes });
  const changes = renewed.map((proposal) => changeSecrets(edit, proposal));
  return planAdjustment(edit.next, changes);
}

function beginEdit(view: ServiceView, stored: readonly Proposal[], origin: Edit["origin"], at: Circumstances): Edit {
  const next = new NextState(view, "command", { current: at.current });
  const oneOff = stored.map(({ name }) => next.get(name)).find(({ isOneOff }) => isOneOff);
  if (oneOff !== undefined) throw refuseOneOff(oneOff);
  return { next, origin, nowMs: at.nowMs, findZone: at.findZone };
}

/** Reports whether scaling ends the pause of `--no-revert`, in which no replica would be started or stopped. */
function hasNothingToInspect(view: ServiceView, name: string, replicas: number): boolean {
  const present = view.listedService(name);
  if (present?.phase !== "paused" || present.wanted.runtime.isJob) return false;
  // It has waited for a service that has failed, so only its old code runs.
  if (present.after.length > 0) return true;
  // As after a stop, the old replicas that were left running are gone, so another failure would leave none.
  return replicas === 0 && present.failure?.unit !== undefined && !hasData(present.wanted);
}

function scaleFallbacks(next: NextState, name: string, replicas: number): void {
  const { view } = next;
  const service = next.get(name);
  const { good, wanted } = service;
  // A return to no replicas would turn a passing failure into an outage that nothing ends.
  const isStarting = good?.settings.replicas === 0 && !wanted.runtime.isJob;
  if (good !== undefined && (isStarting || isOtherVersion(good, wanted)))
    next.update(name, { good: withReplicas(good, replicas) });

  const deployment = findDeployment(view, service);
  const member = deployment && readOwn(deployment.services, name);
  if (deployment === undefined || !isOpen(deployment) || member?.before === undefined) return;
  const key = nameRelease(deployment.project, deployment.release);
  const services = { ...deployment.services, [name]: { ...member, before: withReplicas(member.before, replicas) } };
  next.add({
    conditions: [view.unchanged("deployment", key)],
    writes: [view.put("deployment", key, { ...deployment, services })],
  });
}

/** A stopped service cannot try its failed deploy again, so its status keeps showing that failure. */
function keepFailureWhileStopped(next: NextState, name: string): void {
  const { isStopped, isReverted, phase, failure, lastRun } = next.view.get("service", name) ?? {};
  if (isStopped && failure !== undefined && !isReverted) next.update(name, { phase, failure, lastRun });
}

function changeSecrets(edit: Edit, proposal: Proposal): Change {
  const { next } = edit;
  const { name } = proposal;
  const before = next.get(name);
  const change = updateService(edit, proposal);
  if (isFinishedMigration(next.view, before)) next.put(advance(next.get(name), "complete"));
  keepFailureWhileStopped(next, name);
  return change;
}

/** Reports whether a migration has run, and the project has not stayed with the release that it belongs to. */
function isFinishedMigration(view: ServiceView, record: ServiceRecord): boolean {
  const { wanted, good, isReverted } = record;
  const { runtime, revision, release = 0 } = wanted;
  if (!isMigration(wanted) || revision !== good?.revision) return false;
  if (isReverted || findDeployment(view, record)?.failure !== undefined) return true;
  // Rollbacks and restores have a cause.
  return listStoredReleases(view, runtime.project).some(
    ({ number, cause }) => number >= release && cause !== undefined,
  );
}
