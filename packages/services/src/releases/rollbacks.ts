// The calls that return a project or one of its services to an earlier release.

import type { Parts } from "@keelson/service-records";
import { readAllRevisions } from "@keelson/service-records";
import { requireFeature } from "@keelson/service-records/core";
import { contentsOf, ServiceError, TRANSACTION_SERVICES_MAX } from "@keelson/service-records/schemas";
import type { ChangesEntity } from "../api/entities.ts";
import type { CallRequest } from "../api/validation.ts";
import { listMembers } from "../core/history.ts";
import { type Proposal } from "../core/proposal.ts";
import { findRivals } from "../data/core/writers.ts";
import { commitChanges, drawCommandId, existing, joinResults, type Proposed, refreshSecrets } from "./changes.ts";
import { changeOf } from "./core/change.ts";
import { competesWith } from "./core/checks.ts";
import { type Rollback, RollbackPlanner } from "./core/rollback.ts";

/** Refuses a rollback by throwing. It gets the changed and the pruned services, and runs again after a conflict. */
export type RollbackCheck = (changed: readonly Proposal[], orphans?: readonly string[]) => Promise<void>;

function listChanged({ view, clock }: Parts, proposals: readonly Proposal[]): Proposal[] {
  const options = { address: "", mayRevert: true, nowMs: clock.wallMs(), isRollback: true };
  return proposals.filter((one) =>
    ["revision", "settings"].includes(changeOf(view.listedService(one.name), one, options).kind),
  );
}

/** Returns an earlier revision as it can be deployed today. @throws ServiceError */
function revive(parts: Parts, proposal: Proposal): Proposal {
  const { name, runtime } = proposal;
  // A controller of version 0.5.0 does not keep the files of pruned services.
  if (contentsOf({ ...runtime, secrets: [] }).some((id) => parts.view.get("content", id) === undefined))
    throw new ServiceError(`the cluster no longer has the files of ${name}: deploy the earlier files instead`);
  return refreshSecrets(parts, proposal);
}

/** Returns the services that have taken the place of a pruned one, as after a rename. They must go when it returns. */
function listSuccessors({ view }: Parts, project: string, proposals: readonly Proposal[]): string[] {
  const returning = proposals.filter(({ name }) => view.get("pruned", name) !== undefined);
  const added = listMembers(view, project).filter(({ name }) => !proposals.some((one) => one.name === name));
  return added
    .filter((other) =>
      returning.some(
        (one) =>
          competesWith(view, other, one) ||
          findRivals(view, one).some(({ name, isTwin }) => isTwin && name === other.name),
      ),
    )
    .map(({ name }) => name);
}

/** `POST /projects/<name>/rollback`. It is atomic, so the project does not end up between two releases. */
export async function rollBackProject(
  parts: Parts,
  project: string,
  { release, ...options }: CallRequest<"rollbackProject">,
  check?: RollbackCheck,
): Promise<ChangesEntity> {
  const { view, registry } = parts;
  requireFeature(view, "projectRollback");
  const [id, done] = [drawCommandId(parts), [] as ChangesEntity[]];
  let [rollback, hasMore] = [undefined as Rollback | undefined, true];
  const propose = async (): Promise<Proposed> => {
    const all = [...view.listedServices(), ...view.all("pruned").values()];
    const names = all.flatMap(({ name, wanted }) => (wanted.runtime.project === project ? name : []));
    const revisions = await readAllRevisions(registry.store, view, [...new Set(names)]);
    rollback = new RollbackPlanner(view, project, revisions).planProject(done.length > 0 ? rollback?.number : release);
    const together = rollback.proposals.map((proposal) => revive(parts, proposal));
    const left = together.filter(({ name }) => !joinResults(done).changes.some((change) => change.name === name));
    const orphans = listSuccessors(parts, project, together);
    await check?.(listChanged(parts, left), orphans);
    hasMore = left.length > TRANSACTION_SERVICES_MAX;
    const command = { id, cause: rollback.cause, isAtomic: true, hasBegun: done.length > 0, hasMore };
    return {
      proposals: left.slice(0, TRANSACTION_SERVICES_MAX),
      options: { command, together, orphans, isPruning: true },
    };
  };
  while (hasMore) done.push(await commitChanges(parts, propose, { ...options, command: { id, isAtomic: true } }));
  const { changes, ...result } = joinResults([...done, { changes: [], warnings: [...(rollback?.warnings ?? [])] }]);
  return { ...result, changes: changes.filter(({ kind }) => kind !== "unchanged") };
}

/** `POST /services/<name>/rollback`. */
export async function rollBackService(
  parts: Parts,
  name: string,
  { revision, ...options }: CallRequest<"rollback">,
  check?: RollbackCheck,
): Promise<ChangesEntity> {
  const { view, registry } = parts;
  let warnings: readonly string[] = [];
  const propose = async (): Promise<Proposed> => {
    const revisions = await readAllRevisions(registry.store, view, [name]);
    const record = existing(parts, name);
    if (record.phase === "destroying") throw new ServiceError(`${name} is being destroyed`);
    const rollback = new RollbackPlanner(view, record.wanted.runtime.project, revisions).planService(record, revision);
    warnings = rollback.warnings;
    const command = { id: drawCommandId(parts), cause: rollback.cause };
    const proposals = rollback.proposals.map((one) => revive(parts, one));
    await check?.(listChanged(parts, proposals));
    return { proposals, options: { command } };
  };
  const done = await commitChanges(parts, propose, options);
  return { ...done, warnings: [...done.warnings, ...warnings] };
}
