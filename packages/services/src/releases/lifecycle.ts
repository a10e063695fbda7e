// The calls that stop, start and restart the services of a project. They make no release.
import { ApiError } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import { requireFeature } from "@keelson/service-records/core";
import { type ServiceRecord, TRANSACTION_SERVICES_MAX } from "@keelson/service-records/schemas";
import type { ChangesEntity } from "../api/entities.ts";
import type { CallRequest } from "../api/validation.ts";
import { addDependencies, isPartOf, listPrerequisites, sortForStart } from "../core/catalog.ts";
import type { Proposal } from "../core/proposal.ts";
import { hasFailedForGood } from "../replicas/core/rollout/ends.ts";
import { commitChanges, existing, joinResults, storedProposal } from "./changes.ts";
import { markStopped } from "./core/stopping.ts";

/** Returns the named services of a project, by default all. Each comes after those that it needs. @throws ApiError */
function choose(parts: Parts, project: string, names: readonly string[] | undefined): ServiceRecord[] {
  const members = parts.view.listedServices().flatMap((record) => (isPartOf(record, project) ? record.name : []));
  // The credential of a project is checked only against the project in the path.
  const foreign = names?.find((name) => !members.includes(name));
  if (foreign !== undefined) throw new ApiError(404, `the project ${project} has no service ${foreign}`);
  if (members.length === 0) throw new ApiError(404, `project ${project} does not exist`);
  return sortForStart(parts.view, [...new Set(names ?? members)]).map((name) => existing(parts, name));
}

/** `POST /projects/<name>/stop`. The rollouts remove the replicas. */
export async function stopProject(
  parts: Parts,
  project: string,
  { services }: CallRequest<"stopProject">,
): Promise<undefined> {
  const { view, writer, clock, keyring } = parts;
  requireFeature(view, "stoppedServices");
  for (let hasMore = true; hasMore; )
    hasMore = await writer.attempt(async () => {
      const serial = view.unchanged("cluster", "serial");
      // In a large project, a service must not be marked before those that it has to wait for.
      const due = choose(parts, project, services)
        .toReversed()
        .map((record) => ({ wasStopped: record.isStopped, record: markStopped(record, clock.wallMs()) }))
        .sort((a, b) => Number(a.wasStopped ?? false) - Number(b.wasStopped ?? false));
      const batch = due.slice(0, TRANSACTION_SERVICES_MAX).map(({ record }) => record);
      const conditions = [serial, ...batch.map(({ name }) => view.unchanged("service", name))];
      const writes = [...batch.map((record) => view.put("service", record.name, record)), view.putSingle("serial", {})];
      // Without the key there is no controller.
      await keyring.require();
      return { conditions, writes, then: due.slice(batch.length).some(({ wasStopped }) => wasStopped !== true) };
    });
}

/** Changes services in as many transactions as it takes. Each rollout waits for those of the services that it needs. */
async function adjust(
  parts: Parts,
  records: readonly ServiceRecord[],
  adjustment: "start" | "restart",
  fields: Pick<Proposal, "cause" | "isRecreating">,
): Promise<ChangesEntity> {
  const done: ChangesEntity[] = [];
  for (let first = 0; first < records.length; first += TRANSACTION_SERVICES_MAX) {
    const propose = async ({ name, wanted }: ServiceRecord): Promise<Proposal> => ({
      ...(await storedProposal(parts, name)),
      ...fields,
      after: listPrerequisites(parts.view, name),
      reliesOnRestarts: wanted.runtime.compose !== undefined,
    });
    const batch = records.slice(first, first + TRANSACTION_SERVICES_MAX);
    const proposeAll = async () => ({ proposals: await Promise.all(batch.map(propose)) });
    done.push(await commitChanges(parts, proposeAll, { adjustment }));
  }
  return joinResults(done);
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
  const due = choose(parts, project, undefined).filter(
    (record) =>
      needed.has(record.name) && (record.isStopped || record.phase === "deploying" || hasFailedForGood(record)),
  );
  return adjust(parts, due, "start", { cause: "start" });
}

/** `POST /projects/<name>/restart`. Jobs do not run, but a stopped one gets its schedule back. */
export async function restartProject(
  parts: Parts,
  project: string,
  { isRecreating }: CallRequest<"restartProject">,
): Promise<ChangesEntity> {
  const records = choose(parts, project, undefined);
  const cause = isRecreating ? "restart in new containers" : "restart";
  const servers = records.filter(({ wanted }) => !wanted.runtime.isJob);
  const jobs = records.filter(({ wanted, isStopped }) => wanted.runtime.isJob && isStopped);
  return joinResults([
    await adjust(parts, servers, "restart", { cause, isRecreating }),
    await adjust(parts, jobs, "start", { cause: "start" }),
  ]);
}
