// `fleetctl rollback`. It deploys the code and the settings of an earlier state as a new release.
//
// - The data stays as it is, and so do the values of secrets, the number of replicas, host names and a stop.
// - Services that `--prune` has destroyed return. Later services stay, unless they have taken the place of one of those.
// - The rollback of a project is atomic. It runs no job, and cancels a migration that has not begun.
//
// rollback-target.ts chooses the earlier state. What a rollback may never do is in gate/gate.ts.

import type { ServiceView } from "@keelson/service-records/core";
import {
  type Revisions,
  ServiceError,
  type ServiceRecord,
  specsOf,
  TRANSACTION_SERVICES_MAX,
} from "@keelson/service-records/schemas";
import { planEndOfHolds, requireNoHolds } from "../../../backups/core/deploys.ts";
import { awaitsPruning } from "../../../core/catalog.ts";
import { sortForStart } from "../../../core/dependencies.ts";
import type { Change, Proposal } from "../../../core/proposal.ts";
import { describeAmendments } from "../../../gate/amendments.ts";
import { findClaim, listClaims } from "../../../gate/claims.ts";
import { listProxyPorts } from "../../../gate/exposure.ts";
import { type Consent, NextState } from "../../../gate/next-state.ts";
import { isSettled } from "../../../replicas/core/rollout/model.ts";
import { buildRules, formatPlace, listWantedRules } from "../../../traffic/core/host-settings.ts";
import { listChangedSettings } from "../causes.ts";
import { refuseOneOff } from "../checks.ts";
import { bringBack, listReplaced } from "../creation.ts";
import { cancelMigration, failWaiting } from "../pending-migrations.ts";
import { type Circumstances, type Plan, type PlannedChange, planRelease } from "../plan.ts";
import { isEffective } from "../prerequisites.ts";
import { type Command, ReleaseDrafts } from "../record.ts";
import { explainBrokenRedirect } from "../redirects.ts";
import { listRevealing, listUncovered } from "../revealed-pages.ts";
import { RollbackTargets, type Target } from "../rollback-target.ts";
import { applyProposal, type Edit, withoutOptions } from "../steps.ts";
import { adaptToToday, describeEndOfLog } from "../today.ts";
import { explainLostWayIn } from "../way-in.ts";

export interface RollbackOptions extends Circumstances, Pick<Consent, "forgetData" | "isForced"> {
  /** See `Command.id`. */
  readonly id: string;
  /** The stored revisions of the services. */
  readonly revisions: Revisions;
  /** The number of the release or the revision. Default: the last successful state that differs from the present one. */
  readonly number?: number;
  readonly skipsBackup?: boolean;
  /** The services that earlier transactions of the command have dealt with. */
  readonly done?: readonly string[];
}

export interface RollbackPlan extends Plan {
  /** The number that it returns to, and whether another transaction has to follow. */
  readonly number: number;
  readonly hasMore: boolean;
  /** The services that this transaction changes, and all that are left for later ones. */
  readonly changed: readonly Proposal[];
  /** The services that go because others return. */
  readonly orphans: readonly string[];
}

/** @throws ServiceError */
export function planProjectRollback(view: ServiceView, project: string, options: RollbackOptions): RollbackPlan {
  const target = new RollbackTargets(view, project, options.revisions).chooseRelease(options.number);
  const successors = listSuccessors(view, target);
  return rollBack(view, target, { id: options.id, isAtomic: true }, successors, options);
}

/** @throws ServiceError */
export function planServiceRollback(view: ServiceView, service: ServiceRecord, options: RollbackOptions): RollbackPlan {
  if (service.isOneOff === true) throw refuseOneOff(service);
  const targets = new RollbackTargets(view, service.wanted.runtime.project, options.revisions);
  const target = targets.chooseRevision(service, options.number);
  if (target.hasExpired && !options.isForced)
    throw new ServiceError(
      `the release of ${target.label} of ${service.name} has expired, so it is not known which services, data and access lists that version relies on. Deploy its files instead, or add --force`,
    );
  return rollBack(view, target, { id: options.id }, [], options);
}

function rollBack(view: ServiceView, target: Target, given: Command, orphans: string[], options: RollbackOptions) {
  const { nowMs, findZone, isForced, done = [] } = options;
  const cause = `rollback to ${target.label}`;
  const together = target.services.map((earlier) => ({ ...adaptOrRefuse(view, earlier, target, isForced), cause }));
  const left = sortForStart(view, together).filter(({ name }) => !done.includes(name));
  const proposals = left.slice(0, TRANSACTION_SERVICES_MAX);
  const later = left.slice(proposals.length);
  const hasMore = later.length > 0;

  const next = new NextState(view, "command", { ...options, together, orphans, isPruning: true });
  // After a restore that has failed halfway, nobody knows which code fits the data.
  if (isForced) next.add(planEndOfHolds(view, proposals));
  else requireNoHolds(view, proposals);
  const releases = new ReleaseDrafts(view, { ...given, cause, hasBegun: done.length > 0, hasMore }, nowMs);
  const edit: Edit = { next, nowMs, findZone, origin: "deploy", release: releases.numberOf(target.project) };
  const changes = proposals.map((proposal) => rollBackService(edit, proposal));
  const ofPending = done.length === 0 ? target.pending.map((migration) => cancelMigration(next, migration)) : [];
  const plan = planRelease(next, releases, changes, options);

  for (const earlier of target.services) checkHandedBack(next, earlier, orphans);
  for (const earlier of isForced ? [] : target.services) checkWayIn(next, earlier);
  if (!isForced) checkUncovered(next, target, proposals, later);
  if (!isForced && !hasMore) checkRedirects(next, target);

  const staying = target.added.filter((name) => !orphans.includes(name));
  const ofStaying = staying.map((name) => `${name} stays as it is, because it was added after ${target.label}`);
  const replaced = orphans.filter((name) => !plan.displaced.includes(name));
  const ofReplaced = replaced.map((name) => `${name} will be destroyed when the rollback has succeeded`);
  // A service that does not change may still have lists that it did not have then.
  const ofKept = proposals.flatMap(({ name }) => describeAmendments(next.get(name)));
  const ofClosed = proposals.flatMap((proposal) => describeClosedPorts(view, proposal, target));
  const ofLogs = proposals.flatMap((proposal) => describeEndOfLog(view, proposal));
  const ofOthers = [...ofReplaced, ...ofStaying, ...ofPending];
  const warnings = [...new Set([...plan.warnings, ...ofKept, ...ofClosed, ...ofLogs, ...ofOthers, ...target.warnings])];
  const hasCancelled = target.pending.some(({ name }) => next.get(name).phase !== "deploying");
  const hasChanged = hasCancelled || plan.changes.some((change) => hasEffect(view, change));
  const isUseless = !hasMore && done.length === 0 && !hasChanged;
  if (isUseless && options.number === undefined) throw refuseUseless(cause, target, warnings);
  const changed = [...next.proposals.values(), ...later];
  return { ...plan, warnings, number: target.number, hasMore, changed, orphans };
}

/** @throws ServiceError */
function adaptOrRefuse(view: ServiceView, earlier: Proposal, target: Target, isForced = false): Proposal {
  const adapted = adaptToToday(view, earlier, target.services);
  if (isForced || listRevealing(view, earlier.settings, adapted).length === 0) return adapted;
  throw new ServiceError(
    `${earlier.name} did not serve its present hosts and paths in ${target.label}, and a rollback keeps those. Deploy the earlier files instead. If that version may serve them, add --force`,
  );
}

/** `later` are the services of the command's further transactions. @throws ServiceError */
function checkUncovered(next: NextState, { peers, label }: Target, proposals: Proposal[], later: Proposal[]): void {
  const coming = later.flatMap(({ name, settings }) => buildRules(name, settings));
  const rules = [...coming, ...listWantedRules(next.list())];
  for (const proposal of [...proposals, ...later]) {
    const places = listUncovered(next.view, peers, proposal, rules).map(formatPlace);
    if (places.length > 0)
      throw new ServiceError(
        `${proposal.name} did not serve ${places.join(", ")} in ${label}, because another service did. Deploy the earlier files instead. If that version may serve all of its present paths, add --force`,
      );
  }
}

function rollBackService(edit: Edit, proposal: Proposal): Change {
  bringBack(edit.next, proposal);
  const change = applyProposal(edit, proposal);
  if (!isEffective(change)) return change;
  const present = edit.next.view.listedService(proposal.name);
  const portsBeforeRollback = present && specsOf(present).flatMap(listProxyPorts);
  const record = withoutOptions(edit.next.get(proposal.name));
  edit.next.put({ ...record, after: [], isRolledBack: true, portsBeforeRollback });
  failWaiting(edit.next, proposal.name, "rolled back");
  return change;
}

/** Returns the services that have taken the place of a pruned one, as after a rename. They must go when it returns. */
function listSuccessors(view: ServiceView, { services }: Target): string[] {
  const returning = services.filter(({ name }) => view.get("pruned", name) !== undefined);
  const successors = returning.flatMap((one) => listReplaced(view, one, services));
  return [...new Set(successors.map(({ name }) => name))].sort();
}

/** A successor goes only if the service that returns gets the hosts and ports for which it has to go. @throws ServiceError */
function checkHandedBack(next: NextState, earlier: Proposal, successors: readonly string[]): void {
  const { name } = earlier;
  const returning = next.proposals.has(name) ? next.get(name).wanted : undefined;
  if (returning === undefined) return;
  const withheld = listClaims(name, earlier).filter(({ subject }) => findClaim(name, returning, subject) === undefined);
  for (const successor of successors) {
    const claim = withheld.find(({ subject }) => findClaim(successor, next.get(successor).wanted, subject));
    if (claim !== undefined)
      throw new ServiceError(
        `${name} would replace ${successor}, but only a deploy can give it ${claim.subject} again. Deploy the earlier files instead`,
      );
  }
}

/** @throws ServiceError */
function checkWayIn(next: NextState, earlier: Proposal): void {
  const loss = explainLostWayIn(next.view, earlier, next.list());
  if (loss !== undefined)
    throw new ServiceError(`${loss}. Deploy the earlier files instead, or add --force to go on without it`);
}

/** @throws ServiceError */
function checkRedirects(next: NextState, { project }: Target): void {
  const orphans = next.listOrphans();
  const result = next.list().filter((record) => !orphans.includes(record));
  const problem = explainBrokenRedirect(next.view, project, result);
  if (problem !== undefined)
    throw new ServiceError(`${problem}. Deploy the earlier files instead, or add --force to accept that`);
}

/** A port can be open although the earlier files lack it, for example if its move to another service has failed. */
function describeClosedPorts(view: ServiceView, { name, settings }: Proposal, { label }: Target): string[] {
  const present = view.listedService(name)?.good?.settings.listeners ?? [];
  const closed = present.filter(({ port }) => !settings.listeners.some((one) => one.port === port));
  return closed.map(({ port }) => `${name} will no longer have port ${port}, because ${label} did not ask for it`);
}

function hasEffect(view: ServiceView, { kind, record }: PlannedChange): boolean {
  const before = view.get("service", record.name);
  if (kind === "revision" || before === undefined || !isSettled(before.phase)) return true;
  return awaitsPruning(view, before) || listChangedSettings(before.wanted.settings, record.wanted.settings).length > 0;
}

/** A rollback that changes nothing must not look like one that has helped. */
function refuseUseless(cause: string, { subject }: Target, warnings: readonly string[]): ServiceError {
  const reasons =
    warnings.length > 0 ? warnings : ["it differs only in what a rollback leaves alone, such as host names"];
  const remedy = `To undo that, deploy the earlier files. To go further back, add a number from fleetctl history ${subject}`;
  return new ServiceError([`a ${cause} would change nothing:`, ...reasons, remedy].join("\n  "));
}
