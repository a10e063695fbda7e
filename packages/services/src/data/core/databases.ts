// PostgreSQL's lock file does not work between containers. A second server on the same files would start, and would
// corrupt the database.
import { readContainerFacts, type ServiceView } from "@keelson/service-records/core";
import { replicaUnit, type ServiceRecord } from "@keelson/service-records/schemas";
import { globMatches } from "@keelson/unit";
import { wantsReplicas } from "../../core/progress.ts";
import { type Proposal, refusal, requirementsOf } from "../../core/proposal.ts";
import { isWithin, listVolumes, nameVolume } from "./volumes.ts";

type Source = Pick<Proposal, "name" | "options" | "container" | "dataDirectory">;

/** Returns the volume that holds a replica's database, and the database's directory on the machine. */
function locate({ name, options, dataDirectory }: Source, index: number) {
  if (dataDirectory === undefined) return undefined;
  const unit = replicaUnit(name, index);
  for (const { path, target, isWritable } of listVolumes(options, unit)) {
    if (isWritable && target !== undefined && isWithin(dataDirectory, target))
      return { volume: nameVolume({ unit, path }), directory: path + dataDirectory.slice(target.length) };
  }
  return undefined;
}

/** A container with the image of PostgreSQL may also run a tool, such as a backup. */
function runsServer({ options, container = readContainerFacts(options) }: Source): boolean {
  if (container === undefined) return false;
  const { words, command } = container;
  const hasEntrypoint = words.some(({ flag }) => flag === "--exec");
  // The script for point-in-time recovery passes its arguments on to the image's entrypoint.
  const script = hasEntrypoint ? command.findIndex((word) => word.endsWith("/pitr.sh")) : -1;
  if (hasEntrypoint && script === -1) return false;
  const program = command[script + 1] ?? "postgres";
  return program === "postgres" || program.startsWith("-");
}

/** See `Spec.database`. */
export const findDatabase = (source: Source): string | undefined =>
  runsServer(source) ? locate(source, 1)?.directory : undefined;

/** Returns the volume on which all replicas of a service would run PostgreSQL. */
export function findSharedDatabase(proposal: Proposal): string | undefined {
  const { name, runtime } = proposal;
  const first = locate(proposal, 1);
  if (first === undefined || runtime.isJob || runtime.isGlobal) return undefined;
  if (avoids(proposal, replicaUnit(name, 2))) return undefined;
  return locate(proposal, 2)?.directory === first.directory ? first.volume : undefined;
}

/** Units that keep away from each other each have their own machine's volume. */
const avoids = (proposal: Proposal, unit: string): boolean =>
  requirementsOf(proposal).conflicts.some((glob) => globMatches(glob, unit));

/** @throws ServiceError */
export function checkDatabaseReplicas(proposal: Proposal): void {
  const { replicas } = proposal.settings;
  const volume = replicas > 1 ? findSharedDatabase(proposal) : undefined;
  if (volume !== undefined)
    throw refusal(
      proposal,
      "",
      `${replicas} replicas would corrupt the database in the volume ${volume}, because each would run PostgreSQL on it. Keep one replica, or give each its own volume`,
    );
}

/** Returns the directory of the database that a service keeps open. */
export const findOpenDatabase = (record: ServiceRecord | undefined): string | undefined =>
  record !== undefined && record.phase !== "destroying" && wantsReplicas(record) ? record.wanted.database : undefined;

/** Refuses to open a database that one of the `others` has open. @throws ServiceError */
export function checkOtherServers(
  view: ServiceView,
  proposal: Proposal,
  others: readonly ServiceRecord[],
  proposals: ReadonlyMap<string, Proposal>,
): void {
  const directory = findDatabase(proposal);
  const findMachine = (name: string) => {
    const proposed = proposals.get(name);
    return (proposed && requirementsOf(proposed).machineId) ?? view.fleet.pin(replicaUnit(name, 1))?.machineId;
  };
  const own = findMachine(proposal.name);
  for (const { name } of others.filter((other) => findOpenDatabase(other) === directory)) {
    const theirs = findMachine(name);
    const isElsewhere = own !== undefined && theirs !== undefined && !own.startsWith(theirs) && !theirs.startsWith(own);
    const proposed = proposals.get(name);
    const isAvoided = proposed !== undefined && avoids(proposed, replicaUnit(proposal.name, 1));
    if (isElsewhere || isAvoided || avoids(proposal, replicaUnit(name, 1))) continue;
    throw refusal(
      proposal,
      "",
      `${name} runs PostgreSQL on the volume ${locate(proposal, 1)?.volume}, and a second server would corrupt the database. Destroy one of the two services, or give each its own volume`,
    );
  }
}
