// The dependencies between the services of a project, as its last release has recorded them.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listStoredReleases, readOwn } from "./catalog.ts";
import { listEarlier, listReachable } from "./graph.ts";
import { wasStartedAlone } from "./older-versions.ts";

/** Returns the services that a service needs directly. Undefined if no deploy of this version has recorded them. */
export function findDependencies(view: ServiceView, name: string): readonly string[] | undefined {
  const project = view.get("service", name)?.wanted.runtime.project ?? "";
  return readOwn(listStoredReleases(view, project).at(-1)?.services ?? {}, name)?.dependsOn;
}

/** The services of a command, whose dependencies replace the recorded ones. */
type Planned = readonly { readonly name: string; readonly dependsOn?: readonly string[] }[];

const readDirect = (view: ServiceView, planned: Planned) => (name: string) =>
  planned.find((one) => one.name === name)?.dependsOn ?? findDependencies(view, name);

/** Returns the given services, and all that they need directly or through others. */
export const addDependencies = (view: ServiceView, names: readonly string[], planned: Planned = []): Set<string> =>
  new Set(listReachable(names, readDirect(view, planned)));

/** Returns the services that one needs, directly or through others. Services that need each other have no order. */
export const listPrerequisites = (view: ServiceView, name: string, planned: Planned = []): string[] =>
  listEarlier(name, readDirect(view, planned));

/** Sorts services so that each comes after all that it needs. */
export function sortForStart<Service extends Planned[number]>(
  view: ServiceView,
  services: readonly Service[],
): Service[] {
  const depths = new Map(services.map((one) => [one, addDependencies(view, [one.name], services).size]));
  return services.toSorted((a, b) => (depths.get(a) ?? 0) - (depths.get(b) ?? 0));
}

/** Reports whether other services need a service while it needs none, as with a database. */
export function startsAlone(view: ServiceView, record: ServiceRecord): boolean {
  if (findDependencies(view, record.name)?.length) return false;
  const { services = {} } = listStoredReleases(view, record.wanted.runtime.project).at(-1) ?? {};
  return wasStartedAlone(record) || Object.values(services).some(({ dependsOn }) => dependsOn?.includes(record.name));
}
