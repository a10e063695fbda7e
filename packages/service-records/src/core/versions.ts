// Messages about the features in fleet's table of minimum versions.
import { FEATURES, type Feature } from "@keelson/fleet/internal";
import { ServiceError } from "./errors.ts";
import type { ServiceRecord } from "./service.ts";
import type { ServiceView } from "./view.ts";

/** Explains which machines must be upgraded before a feature works. Returns undefined if there are none. */
export function explainOutdated(
  view: ServiceView,
  feature: Feature,
  label: string = FEATURES[feature].label,
): string | undefined {
  const outdated = view.fleet.listOutdated(feature);
  if (outdated.length === 0) return undefined;
  const { since, on } = FEATURES[feature];
  const names = outdated.map((id) => view.nameOf(id)).sort();
  const remedy = outdated.some((id) => view.fleet.machine(id) === undefined)
    ? ". If an offline machine will not return, remove it with osctl cluster remove, or in a cluster without mTLS with fleetctl secret rekey"
    : "";
  return `${label} needs Keelson ${since} or later on all ${on}: upgrade ${names.join(", ")}${remedy}`;
}

/** Refuses a feature whose records a machine of the cluster would misread. @throws ServiceError */
export function requireFeature(view: ServiceView, feature: Feature, label?: string): void {
  const problem = explainOutdated(view, feature, label);
  if (problem !== undefined) throw new ServiceError(problem);
}

/**
 * Reports whether version 0.5.0 or a later one has deployed a service. Only then do the defaults of that version apply, such as daily backups and failing
 * open, so that an upgrade alone changes nothing. The stored field is named after the first of those defaults.
 */
export const hasCurrentDefaults = (record: ServiceRecord | undefined): boolean => record?.hasBackups === true;
