// The order in which `stop`, `destroy` and `--prune` end services: each one before the services that it needs.
import type { ServiceView } from "@keelson/service-records/core";
import type { ReleaseRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { memoize } from "@keelson/types";
import { readReleases } from "./catalog.ts";
import { listEarlier } from "./graph.ts";

type Graph = ReadonlyMap<string, readonly string[]>;

/**
 * Returns the direct dependencies of the services of each project. They come from the last release that lists a
 * service, because the release of a deploy with `--prune` no longer lists the orphans.
 */
const readGraphs = memoize((releases: ReadonlyMap<string, ReleaseRecord>): ReadonlyMap<string, Graph> => {
  const graphs = new Map<string, Map<string, readonly string[]>>();
  for (const { project, services } of [...releases.values()].sort((a, b) => a.number - b.number)) {
    const graph = graphs.getOrInsertComputed(project, () => new Map());
    for (const [name, { dependsOn = [] }] of Object.entries(services)) graph.set(name, dependsOn);
  }
  return graphs;
});

/**
 * Returns the services that must outlast one, because it needs them directly or through others. Those others may be
 * gone already. Services that need each other have no order.
 */
export function listNeeded(view: ServiceView, { name, wanted }: ServiceRecord): string[] {
  const graph = readGraphs(readReleases(view)).get(wanted.runtime.project);
  return listEarlier(name, (one) => graph?.get(one));
}

/** Sorts services so that each comes before all that it needs. */
export const sortForStop = (view: ServiceView, records: readonly ServiceRecord[]): ServiceRecord[] =>
  records.toSorted((a, b) => listNeeded(view, b).length - listNeeded(view, a).length);

/** Reports whether a service is stopped or being destroyed. */
export const isEnding = ({ isStopped, phase }: ServiceRecord): boolean => isStopped === true || phase === "destroying";

/** Returns the ending services that need one. If it is ending too, it keeps its replicas until they have none left. */
export function listEndingDependents(view: ServiceView, { name, wanted }: ServiceRecord): ServiceRecord[] {
  return [...view.all("service").values()]
    .filter((other) => isEnding(other) && other.wanted.runtime.project === wanted.runtime.project)
    .filter((other) => listNeeded(view, other).includes(name));
}
