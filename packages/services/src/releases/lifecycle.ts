// The calls that scale, stop, start, restart and destroy services. They make no release.

import { ApiError } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { requireFeature } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord, TRANSACTION_SERVICES_MAX } from "@keelson/service-records/schemas";
import type { ChangesEntity } from "../api/entities.ts";
import type { CallRequest } from "../api/validation.ts";
import { isPartOf } from "../core/catalog.ts";
import { addDependencies, sortForStart } from "../core/dependencies.ts";
import { wantsReplicas } from "../core/progress.ts";
import type { Proposal } from "../core/proposal.ts";
import { hasStoppedReplica, instancesOf } from "../core/units.ts";
import { hasFailedForGood } from "../replicas/core/rollout/ends.ts";
import { commit, describeResult, joinResults, readCircumstances } from "./commit.ts";
import { planRestart, planScale, planStart } from "./core/commands/adjustments.ts";
import { checkStoppable, planDestroy, planStop } from "./core/commands/removal.ts";
import { existing, storedProposal } from "./stored.ts";

/** `PUT /services/<name>/scale`. */
export async function scale(parts: Parts, name: string, replicas: number): Promise<ChangesEntity> {
  const plan = await commit(parts, async () => {
    const at = await readCircumstances(parts, [name]);
    return planScale(parts.view, await storedProposal(parts, name), replicas, at);
  });
  return await describeResult(parts, plan);
}

const describeRestart = (isRecreating: boolean | undefined) => ({
  cause: isRecreating ? "restart in new containers" : "restart",
  isRecreating,
});

/** `POST /services/<name>/restart`. */
export async function restart(parts: Parts, name: string, isRecreating?: boolean): Promise<ChangesEntity> {
  if (existing(parts, name).wanted.runtime.isJob) throw new ServiceError(`${name} is a job: use fleetctl run ${name}`);
  const plan = await commit(parts, async () => {
    const at = await readCircumstances(parts, [name]);
    const stored = await storedProposal(parts, name);
    return planRestart(parts.view, [{ ...stored, ...describeRestart(isRecreating) }], at);
  });
  return await describeResult(parts, plan);
}

/** `DELETE /services/<name>`. */
export async function destroy(parts: Parts, name: string): Promise<void> {
  const { view } = parts;
  await commit(parts, () => {
    // The client of version 0.5.0 destroys the orphans itself, and may find that the cluster was quicker.
    const isPruned = view.get("service", name) === undefined && view.get("pruned", name) !== undefined;
    return isPruned ? { conditions: [], writes: [] } : planDestroy(view, existing(parts, name).name);
  });
}

/** Returns the named services of a project, by default all. Each comes after those that it needs. @throws ApiError */
function choose(parts: Parts, project: string, names: readonly string[] | undefined): ServiceRecord[] {
  const members = parts.view.listedServices().flatMap((record) => (isPartOf(record, project) ? record.name : []));
  // The credential of a project is checked only against the project in the path.
  const foreign = names?.find((name) => !members.includes(name));
  if (foreign !== undefined) throw new ApiError(404, `the project ${project} has no service ${foreign}`);
  if (members.length === 0) throw new ApiError(404, `project ${project} does not exist`);
  const records = Array.from(new Set(names ?? members), (name) => existing(parts, name));
  return sortForStart(parts.view, records);
}

/** `POST /projects/<name>/stop`. */
export async function stopProject(
  parts: Parts,
  project: string,
  { services }: CallRequest<"stopProject">,
): Promise<undefined> {
  const { view, clock } = parts;
  requireFeature(view, "stoppedServices");
  const plan = () => {
    // In a large project, a service must not be marked before those that it has to wait for.
    const all = choose(parts, project, services).toReversed();
    const running = all.filter(({ isStopped }) => isStopped !== true);
    for (const service of running) checkStoppable(service);
    const batch = [...running, ...all.filter(({ isStopped }) => isStopped)].slice(0, TRANSACTION_SERVICES_MAX);
    return { ...planStop(view, batch, clock.wallMs()), hasMore: running.length > batch.length };
  };
  for (let hasMore = true; hasMore; ) ({ hasMore } = await commit(parts, plan));
}

/** Changes services in as many transactions as it takes. Each rollout waits for those of the services that it needs. */
async function adjust(
  parts: Parts,
  records: readonly ServiceRecord[],
  planBatch: typeof planStart,
  fields: Pick<Proposal, "cause" | "isRecreating">,
): Promise<ChangesEntity> {
  const propose = async ({ name }: ServiceRecord): Promise<Proposal> => ({
    ...(await storedProposal(parts, name)),
    ...fields,
  });
  const done: ChangesEntity[] = [];
  for (let first = 0; first < records.length; first += TRANSACTION_SERVICES_MAX) {
    const batch = records.slice(first, first + TRANSACTION_SERVICES_MAX);
    const names = batch.map(({ name }) => name);
    const plan = await commit(parts, async () => {
      const at = await readCircumstances(parts, names);
      return planBatch(parts.view, await Promise.all(batch.map(propose)), at);
    });
    done.push(await describeResult(parts, plan));
  }
  return joinResults(done);
}

/** A deploy that has failed while it waited for another service leaves a new or stopped service without any replica. */
function hasNeverStarted(view: ServiceView, record: ServiceRecord): boolean {
  const { name, phase, wanted } = record;
  const hasFailed = phase === "paused" || phase === "failed";
  return hasFailed && !wanted.runtime.isJob && wantsReplicas(record) && [...instancesOf(view, name)].length === 0;
}

/** `POST /projects/<name>/start`. As in Compose, it also starts what the services need, and containers that have failed for good. */
export function startProject(
  parts: Parts,
  project: string,
  { services }: CallRequest<"startProject">,
): Promise<ChangesEntity> {
  const named = choose(parts, project, services).map(({ name }) => name);
  const needed = addDependencies(parts.view, named);
  // A repeated command waits for the start that is under way.
  const isDown = (record: ServiceRecord) =>
    record.isStopped ||
    record.phase === "deploying" ||
    hasFailedForGood(record) ||
    hasNeverStarted(parts.view, record) ||
    hasStoppedReplica(parts.view, record);
  const due = choose(parts, project, undefined).filter((record) => needed.has(record.name) && isDown(record));
  return adjust(parts, due, planStart, { cause: "start" });
}

/** `POST /projects/<name>/restart`. Jobs do not run, but a stopped one gets its schedule back. */
export async function restartProject(
  parts: Parts,
  project: string,
  { isRecreating }: CallRequest<"restartProject">,
): Promise<ChangesEntity> {
  const records = choose(parts, project, undefined);
  const servers = records.filter(({ wanted }) => !wanted.runtime.isJob);
  const jobs = records.filter(({ wanted, isStopped }) => wanted.runtime.isJob && isStopped);
  return joinResults([
    await adjust(parts, servers, planRestart, describeRestart(isRecreating)),
    await adjust(parts, jobs, planStart, { cause: "start" }),
  ]);
}
