// Decides how a release is stored. Every machine receives each write, so a large project stores only what has changed.
import type { Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import type { Baseline, ReleaseRecord } from "@keelson/service-records/schemas";
import { nameRelease } from "../../core/catalog.ts";
import { countDifferences, findDifferences } from "../../core/deltas.ts";

/** The most services that a deploy writes again although it does not change them. They take about 8 kB. */
const REPEATED_MAX = 32;

/**
 * Returns the writes that store a release.
 *
 * @param settled the same services as later releases will list them, once the code of this one is running
 */
export function putRelease(view: ServiceView, release: ReleaseRecord, settled: Baseline["services"]): Write[] {
  const { services, ...heading } = release;
  const name = nameRelease(release.project, release.number);
  const isSmall = Object.keys(services).length <= REPEATED_MAX;
  if (isSmall || !view.fleet.supports("releaseDeltas")) return [view.put("release", name, release)];
  const putDelta = (baseline: number, from: Baseline["services"]) =>
    view.put("delta", name, { ...heading, baseline, ...findDifferences(from, services) });
  const last = findLastBaseline(view, release.project);
  const isClose = last !== undefined && countDifferences(findDifferences(last.services, settled)) <= REPEATED_MAX;
  if (isClose) return [putDelta(last.number, last.services)];
  return [view.put("baseline", name, { services: settled }), putDelta(release.number, settled)];
}

function findLastBaseline(view: ServiceView, project: string): (Baseline & { readonly number: number }) | undefined {
  const deltas = [...view.all("delta").values()].filter((delta) => delta.project === project);
  const number = Math.max(...deltas.map(({ baseline }) => baseline));
  const baseline = view.get("baseline", nameRelease(project, number));
  return baseline && { ...baseline, number };
}

export function deleteRelease(view: ServiceView, name: string): Write {
  return view.put(view.all("delta").has(name) ? "delta" : "release", name, undefined);
}

/** Returns the writes that delete the baselines from which no delta starts. */
export function deleteUnusedBaselines(view: ServiceView): Write[] {
  const deltas = [...view.all("delta").values()];
  // A delta of a later version may need any baseline.
  if (deltas.length < view.fleet.serviceEntries("delta").size) return [];
  const used = new Set(deltas.map(({ project, baseline }) => nameRelease(project, baseline)));
  const unused = [...view.all("baseline").keys()].filter((name) => !used.has(name));
  return unused.map((name) => view.put("baseline", name, undefined));
}
