// Reads the releases and deployments of a project.

import type { ServiceView } from "@keelson/service-records/core";
import type {
  Baseline,
  DeploymentRecord,
  ReleaseDelta,
  ReleaseRecord,
  ServiceRecord,
  Spec,
} from "@keelson/service-records/schemas";
import { memoize } from "@keelson/types";
import { applyDifferences } from "./deltas.ts";

/** Returns the name under which a release and its deployment are stored. The name of a project has no dots. */
export const nameRelease = (project: string, number: number): string => `${project}.${number}`;

const OPEN_PHASES: readonly DeploymentRecord["phase"][] = [
  "recording",
  "backing-up",
  "rolling-out",
  "observing",
  "pruning",
  "reverting",
];

/** Reports whether the controller still has to finish a deployment. */
export const isOpen = ({ phase }: DeploymentRecord): boolean => OPEN_PHASES.includes(phase);

const expandDelta = memoize((delta: ReleaseDelta, baseline: Baseline): ReleaseRecord => {
  const { project, number, createdMs, cause } = delta;
  return { project, number, createdMs, cause, services: applyDifferences(baseline.services, delta) };
});

const joinReleases = memoize(
  (
    complete: ReadonlyMap<string, ReleaseRecord>,
    deltas: ReadonlyMap<string, ReleaseDelta>,
    baselines: ReadonlyMap<string, Baseline>,
  ): ReadonlyMap<string, ReleaseRecord> => {
    const releases = new Map(complete);
    for (const [name, delta] of deltas) {
      const baseline = baselines.get(nameRelease(delta.project, delta.baseline));
      if (baseline !== undefined) releases.set(name, expandDelta(delta, baseline));
    }
    return releases;
  },
);

/** Returns the releases of all projects by name, including those that are stored as deltas. */
export const readReleases = (view: ServiceView): ReadonlyMap<string, ReleaseRecord> =>
  joinReleases(view.all("release"), view.all("delta"), view.all("baseline"));

export const findRelease = (view: ServiceView, project: string, number: number): ReleaseRecord | undefined =>
  readReleases(view).get(nameRelease(project, number));

/** Returns the stored releases of a project, the oldest first. */
export function listStoredReleases(view: ServiceView, project: string): ReleaseRecord[] {
  return [...readReleases(view).values()].filter((one) => one.project === project).sort((a, b) => a.number - b.number);
}

/** Returns the deployments of a project, the oldest first. */
export function listDeployments(view: ServiceView, project: string): DeploymentRecord[] {
  const all = [...view.all("deployment").values()];
  return all.filter((one) => one.project === project).sort((a, b) => a.release - b.release);
}

/** Returns the last deployment that has changed a service. Earlier ones no longer act on it. */
export function findDeployment(view: ServiceView, { name, wanted }: ServiceRecord): DeploymentRecord | undefined {
  return listDeployments(view, wanted.runtime.project).findLast(({ services }) => Object.hasOwn(services, name));
}

/** Reports whether an open deployment will destroy a service at its end, because of `--prune`. */
export const awaitsPruning = (view: ServiceView, { name, wanted, generation }: ServiceRecord): boolean =>
  listDeployments(view, wanted.runtime.project).some((one) => isOpen(one) && readOwn(one.orphans, name) === generation);

/** Reports whether a service belongs to the releases of a project. A one-off command belongs to none. */
export const isPartOf = ({ wanted, phase, isOneOff }: ServiceRecord, project: string): boolean =>
  wanted.runtime.project === project && phase !== "destroying" && isOneOff !== true;

/** Returns what a service runs or is about to run. A deploy that is paused after a failure does not count. */
export const readCurrentSpec = ({ phase, failure, wanted, good = wanted }: ServiceRecord): Spec =>
  phase === "paused" && failure?.data !== "starting" ? good : wanted;

/** Returns the hash of a revision's unit file, while the service still has that revision. */
export const findHash = ({ history }: ServiceRecord, revision: number): string | undefined =>
  history.find((entry) => entry.revision === revision)?.hash;

/** Returns the revisions of a service that a rollback or an open deployment may still need. */
export function listPinnedRevisions(view: ServiceView, project: string, name: string): number[] {
  return [
    ...listStoredReleases(view, project).flatMap(({ services }) => readOwn(services, name)?.revision ?? []),
    ...listDeployments(view, project).flatMap(({ services }) => readOwn(services, name)?.before?.revision ?? []),
  ];
}

/** Looks up a service in a record. A service may be called `constructor`. */
export const readOwn = <T>(services: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(services, name) ? services[name] : undefined;
