// `fleetctl deploy`, and the one-off commands of `fleetctl run`.
import type { ServiceView } from "@keelson/service-records/core";
import { planEndOfHolds } from "../../../backups/core/deploys.ts";
import { listMembers } from "../../../core/history.ts";
import { type Change, type Proposal, refusal } from "../../../core/proposal.ts";
import { findEntry, isMigration } from "../../../core/revisions.ts";
import { adoptAmendments, amendBoth } from "../../../gate/amendments.ts";
import { type Consent, NextState } from "../../../gate/next-state.ts";
import { type ClusterKind, giveAdvice } from "../advice.ts";
import { recordApproval, type Sender } from "../approval.ts";
import { listChangedSettings } from "../causes.ts";
import { checkRange, refuseOneOff } from "../checks.ts";
import { createIfMissing, findPruned } from "../creation.ts";
import { type Circumstances, type Plan, planRelease, type ReleaseOptions } from "../plan.ts";
import { isEffective } from "../prerequisites.ts";
import { type Command, ReleaseDrafts } from "../record.ts";
import { hashUnitFile } from "../spec.ts";
import { addRevision, applyProposal, type Edit, liftStop, withoutOptions } from "../steps.ts";
import { explainRepetition, listDataPaths } from "../undone-migrations.ts";

export interface DeployOptions extends Circumstances, Omit<Consent, "isForced">, ReleaseOptions {
  /** Default: a deploy without options, in one transaction. */
  readonly command?: Command;
  /** Set for a deploy of files. */
  readonly sender?: Sender;
  /** Set if a user reads the answer, and so gets advice. */
  readonly cluster?: ClusterKind;
  readonly mayRevert?: boolean;
  readonly range?: string;
}

/** Returns the transaction that starts the deploys of some services. @throws ServiceError */
export function planDeploy(view: ServiceView, proposals: readonly Proposal[], options: DeployOptions): Plan {
  const { nowMs, findZone, range = view.range, command = { id: "" }, together = proposals } = options;
  checkRange(view, range);
  checkDistinct(proposals);
  const next = new NextState(view, "deploy", { ...options, together });
  if (range !== view.range) next.add({ writes: [view.putSingle("range", { subnet: range })] });
  next.add(planEndOfHolds(view, proposals));
  const releases = new ReleaseDrafts(view, command, nowMs);
  const changes = proposals.map((proposal) => {
    const release = proposal.isOneOff ? undefined : releases.numberOf(proposal.runtime.project);
    return deployService({ next, nowMs, findZone, origin: "deploy", release }, proposal, options);
  });
  return planRelease(next, releases, changes, options);
}

function checkDistinct(proposals: readonly Proposal[]): void {
  const second = proposals.find((proposal, i) => proposals.findIndex(({ name }) => name === proposal.name) !== i);
  if (second !== undefined) throw refusal(second, "", `another file also defines the service ${second.name}`);
}

function deployService(edit: Edit, proposal: Proposal, options: DeployOptions): Change {
  const { next } = edit;
  const { name } = proposal;
  const { range, mayRevert = true, sender, cluster } = options;
  const old = next.find(name) ?? findPruned(next.view, proposal);
  if (old?.isOneOff === true) return repeatOneOff(next, proposal);
  createIfMissing(next, proposal, range);
  if (proposal.isOneOff) noteCommand(next, proposal);
  const ofData = explainRepetition(next.view, name, next.consent.together ?? []);
  const apply = ofData.length > 0 ? addRevision : applyProposal;
  const change = apply(edit, proposal, [...liftStop(edit, name), ...ofData]);
  if (isEffective(change)) next.put({ ...withoutOptions(next.get(name)), mayRevert, after: [] });
  if (change.kind === "revision" && isMigration(proposal))
    next.update(name, { migratedPaths: listDataPaths(next.view, name, next.consent.together ?? []) });
  // The file asks for exactly what the gate had kept, so those settings are the service's own now.
  const isAdopted = change.kind === "unchanged" && next.get(name).wanted.amendments !== undefined;
  if (isAdopted) next.put(amendBoth(next.get(name), adoptAmendments));
  const approved = recordApproval(next.get(name), { ...proposal, old, sender });
  if (approved !== next.get(name)) next.put(approved);
  return cluster === undefined ? change : { ...change, newAdvice: giveAdvice(next, change, cluster) };
}

/** Users scale a service to 0, deploy it, and migrate its data with a command. That data then belongs to the new code. */
function noteCommand(next: NextState, { runtime, image }: Proposal): void {
  const untried = listMembers(next.view, runtime.project).filter(({ lastRun }) => lastRun !== undefined);
  for (const service of untried)
    if (findEntry(service, service.wanted.revision)?.image === image)
      next.update(service.name, { lastCommand: service.wanted });
}

/** The client may repeat its request. Any other change could run the command a second time. */
function repeatOneOff(next: NextState, proposal: Proposal): Change {
  const job = next.get(proposal.name);
  const entry = findEntry(job, job.wanted.revision);
  const hasSameSettings = listChangedSettings(job.wanted.settings, proposal.settings).length === 0;
  if (entry?.hash !== hashUnitFile(proposal) || !hasSameSettings || job.phase === "destroying") throw refuseOneOff(job);
  return { proposal, kind: "unchanged", cause: entry.cause, isSame: true };
}
