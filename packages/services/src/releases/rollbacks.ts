// The calls that return a project or one of its services to an earlier release.
import type { Parts } from "@keelson/service-records";
import { readAllRevisions } from "@keelson/service-records";
import { requireFeature } from "@keelson/service-records/core";
import { ServiceError } from "@keelson/service-records/schemas";
import type { ChangesEntity } from "../api/entities.ts";
import type { CallRequest } from "../api/validation.ts";
import type { Proposal } from "../core/proposal.ts";
import { commit, describeResult, drawCommandId, joinResults, readCircumstances } from "./commit.ts";
import { planProjectRollback, planServiceRollback, type RollbackPlan } from "./core/commands/rollback.ts";
import { existing } from "./stored.ts";

/** Refuses a rollback by throwing. It gets the changed and the pruned services, and runs again after a conflict. */
export type RollbackCheck = (changed: readonly Proposal[], orphans?: readonly string[]) => Promise<void>;

async function readPast(parts: Parts, names: readonly string[]) {
  const revisions = await readAllRevisions(parts.registry.store, parts.view, names);
  return { revisions, ...(await readCircumstances(parts, names)) };
}

async function checkPlan(plan: RollbackPlan, check: RollbackCheck | undefined): Promise<RollbackPlan> {
  await check?.(plan.changed, plan.orphans);
  return plan;
}

/** `POST /projects/<name>/rollback`. */
export async function rollBackProject(
  parts: Parts,
  project: string,
  { release, ...given }: CallRequest<"rollbackProject">,
  check?: RollbackCheck,
): Promise<ChangesEntity> {
  const { view } = parts;
  requireFeature(view, "projectRollback");
  const id = drawCommandId(parts);
  const results: ChangesEntity[] = [];
  const planNext = async (number: number | undefined) => {
    const known = [...view.listedServices(), ...view.all("pruned").values()];
    const names = known.filter(({ wanted }) => wanted.runtime.project === project).map(({ name }) => name);
    const past = await readPast(parts, [...new Set(names)]);
    const done = joinResults(results).changes.map(({ name }) => name);
    return await checkPlan(planProjectRollback(view, project, { ...given, ...past, id, number, done }), check);
  };
  let last: RollbackPlan | undefined;
  do {
    const number = last?.number ?? release;
    last = await commit(parts, () => planNext(number));
    results.push(await describeResult(parts, last, { isAtomic: true }));
  } while (last.hasMore);
  const { changes, ...result } = joinResults(results);
  return { ...result, changes: changes.filter(({ kind }) => kind !== "unchanged") };
}

/** `POST /services/<name>/rollback`. */
export async function rollBackService(
  parts: Parts,
  name: string,
  { revision: number, ...given }: CallRequest<"rollback">,
  check?: RollbackCheck,
): Promise<ChangesEntity> {
  const id = drawCommandId(parts);
  const plan = await commit(parts, async () => {
    const past = await readPast(parts, [name]);
    const service = existing(parts, name);
    if (service.phase === "destroying") throw new ServiceError(`${name} is being destroyed`);
    return await checkPlan(planServiceRollback(parts.view, service, { ...given, ...past, id, number }), check);
  });
  return await describeResult(parts, plan);
}
