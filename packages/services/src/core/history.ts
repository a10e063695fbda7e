// All releases of a project, whichever version of Keelson has deployed them.

import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { findDeployment, isOpen, isPartOf, listStoredReleases, nameRelease, readOwn } from "./catalog.ts";
import {
  adoptRelease,
  deriveReleases,
  findOlderFallback,
  hasOlderSucceeded,
  type KnownRelease,
} from "./older-versions.ts";

export interface PastRelease extends KnownRelease {
  /** Undefined if Keelson 0.5.0 or earlier has deployed it. */
  readonly deployment: DeploymentRecord | undefined;
  readonly hasSucceeded: boolean;
}

/** Returns the services that a project has now. */
export const listMembers = (view: ServiceView, project: string): ServiceRecord[] =>
  view.listedServices().filter((record) => isPartOf(record, project));

/** Returns the releases of a project, the oldest first. */
export function listReleases(view: ServiceView, project: string): PastRelease[] {
  const members = listMembers(view, project);
  const adopted = adoptRelease(view, project, members) ?? [];
  const all = [...deriveReleases(project, members), ...[adopted].flat(), ...listStoredReleases(view, project)];
  return Array.from(new Map(all.map((release) => [release.number, release])).values(), (release) => {
    const deployment = view.get("deployment", nameRelease(project, release.number));
    const hasSucceeded =
      deployment === undefined
        ? hasOlderSucceeded(release.number, members)
        : deployment.phase === "deployed" || deployment.phase === "pruning";
    return { ...release, deployment, hasSucceeded };
  }).sort((a, b) => a.number - b.number);
}

/** Returns the specs that a service has, and those to which an unfinished atomic deploy may return it. */
export function listPossibleSpecs(view: ServiceView, record: ServiceRecord): Spec[] {
  const deployment = findDeployment(view, record);
  const before = deployment && isOpen(deployment) ? readOwn(deployment.services, record.name)?.before : undefined;
  return [record.wanted, record.good, before, findOlderFallback(record)].filter((spec) => spec !== undefined);
}
