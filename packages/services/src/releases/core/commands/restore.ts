// The last part of the restore of a project: once the data is in place, the services get the code that belongs to it.
import type { ServiceView } from "@keelson/service-records/core";
import type { Change, Proposal } from "../../../core/proposal.ts";
import { isMigration } from "../../../core/revisions.ts";
import { type Consent, NextState } from "../../../gate/next-state.ts";
import { carryCompletions } from "../../../replicas/core/rollout/ends.ts";
import { advance } from "../../../replicas/core/rollout/states.ts";
import { bringBack } from "../creation.ts";
import { type Circumstances, type Plan, planRelease } from "../plan.ts";
import { type Command, ReleaseDrafts } from "../record.ts";
import { addRevision, type Edit, withoutOptions } from "../steps.ts";

export interface RestoreOptions
  extends Circumstances,
    Pick<Consent, "orphans" | "forgetData" | "leftAlone" | "together"> {
  readonly project: string;
  readonly command: Command;
  readonly isDryRun?: boolean;
}

/** `orphans` are the services that the restored release lacks. @throws ServiceError */
export function planRestore(view: ServiceView, proposals: readonly Proposal[], options: RestoreOptions): Plan {
  const { nowMs, findZone, project, command, isDryRun } = options;
  // The code comes with its own data, so the releases in between say nothing about whether it fits.
  const next = new NextState(view, "command", { ...options, isPruning: true, isForced: true });
  const releases = new ReleaseDrafts(view, command, nowMs);
  const edit: Edit = { next, nowMs, findZone, origin: "deploy", release: releases.numberOf(project) };
  const changes = proposals.map((proposal) => restoreService(edit, proposal));
  // They must not run on the restored data, not even until the rollout has ended.
  for (const { name, wanted } of next.listOrphans()) {
    // The restore has undone whatever a later migration had completed.
    if (isMigration(wanted)) next.update(name, { good: undefined, lastRun: undefined });
    next.prune(name);
  }
  return planRelease(next, releases, changes, { skipsBackup: true, isDryRun });
}

function restoreService(edit: Edit, proposal: Proposal): Change {
  const { next } = edit;
  const { name } = proposal;
  bringBack(next, proposal);
  const before = next.get(name);
  const change = addRevision(edit, { ...proposal, isRecreating: true });
  next.put({ ...withoutOptions(next.get(name)), after: [], backup: undefined, isRestored: true });
  // No earlier revision is known to fit the data, so there is nothing to revert to.
  next.update(name, { good: undefined, lastRun: undefined, lastCommand: undefined, served: undefined });
  // Whatever had completed has already run on this data.
  next.update(name, { ended: carryCompletions(before, next.get(name).wanted.revision) });
  if (isMigration(proposal)) next.put(advance(next.get(name), "complete"));
  return change;
}
