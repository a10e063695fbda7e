// An application keeps most of its data in other services. Earlier code must not return to one that it has left.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listStoredReleases, readOwn } from "../../core/catalog.ts";
import { listEarlier } from "../../core/graph.ts";
import { findCode, findReleasedCode } from "../../core/revisions.ts";
import { listStoredVolumes } from "./volumes.ts";

interface Version {
  readonly service: ServiceRecord;
  readonly revision: number;
}

const findSpec = (view: ServiceView, name: string) => (view.listedService(name) ?? view.get("pruned", name))?.wanted;

function listDataPaths(view: ServiceView, name: string): string[] {
  const wanted = findSpec(view, name);
  if (wanted === undefined || wanted.runtime.isJob) return [];
  return wanted.writes ?? listStoredVolumes(view, name).map(({ path }) => path);
}

/** Returns the services that a revision needed when it was last released, directly or through others, by their volumes. */
function listDatabases(view: ServiceView, { service, revision }: Version, followsJobs: boolean): Map<string, string> {
  const code = findCode(service, revision);
  const releases = listStoredReleases(view, service.wanted.runtime.project);
  const release = releases.findLast(
    ({ services }) => findReleasedCode(service, readOwn(services, service.name)) === code,
  );
  const isFollowed = (name: string) => followsJobs || findSpec(view, name)?.runtime.isJob !== true;
  const listDirect = (name: string) => (isFollowed(name) ? readOwn(release?.services ?? {}, name)?.dependsOn : []);
  const needed = listEarlier(service.name, listDirect);
  return new Map(needed.flatMap((name) => listDataPaths(view, name).map((path) => [path, name])));
}

/** Returns the database that a later version of an application uses in place of one that an earlier version has used. */
export function findNewDatabase(view: ServiceView, from: Version, to: Version): string | undefined {
  const earlier = listDatabases(view, from, true);
  const compare = (followsJobs: boolean) => {
    const later = listDatabases(view, to, followsJobs);
    // A database that was only renamed has the same volume.
    const hasLeftOne = listDatabases(view, from, followsJobs)
      .keys()
      .some((path) => !later.has(path));
    const added = later.keys().find((path) => !earlier.has(path));
    return hasLeftOne && added !== undefined ? later.get(added) : undefined;
  };
  // A migration leads to the application's database, but a job that copies the data also needs the old one.
  return compare(true) ?? compare(false);
}
