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

function listDataPaths(view: ServiceView, name: string): string[] {
  const { wanted } = view.listedService(name) ?? view.get("pruned", name) ?? {};
  if (wanted === undefined || wanted.runtime.isJob) return [];
  return wanted.writes ?? listStoredVolumes(view, name).map(({ path }) => path);
}

/** Returns the services that a revision needed when it was last released, directly or through others, by their volumes. */
function listDatabases(view: ServiceView, { service, revision }: Version): Map<string, string> {
  const code = findCode(service, revision);
  const releases = listStoredReleases(view, service.wanted.runtime.project);
  const release = releases.findLast(
    ({ services }) => findReleasedCode(service, readOwn(services, service.name)) === code,
  );
  const needed = listEarlier(service.name, (name) => readOwn(release?.services ?? {}, name)?.dependsOn);
  return new Map(needed.flatMap((name) => listDataPaths(view, name).map((path) => [path, name])));
}

/** Returns the database that a later version of an application uses in place of one that an earlier version has used. */
export function findNewDatabase(view: ServiceView, from: Version, to: Version): string | undefined {
  const earlier = listDatabases(view, from);
  const later = listDatabases(view, to);
  // A database that was only renamed has the same volume.
  const hasLeftOne = earlier.keys().some((path) => !later.has(path));
  const added = later.keys().find((path) => !earlier.has(path));
  return hasLeftOne && added !== undefined ? later.get(added) : undefined;
}
