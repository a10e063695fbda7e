// Projects can share a host, each with its own paths. A path inherits the access lists of the paths that enclose it,
// and a host has one certificate. So only an admin may change these, or leave a path with a project's credential.

import type { ServiceView } from "@keelson/service-records/core";
import type { Definition, ServiceRecord } from "@keelson/service-records/schemas";
import { buildRules, formatPlace, isSamePlace } from "../../traffic/core/host-settings.ts";
import { listLiveSpecs } from "./specs.ts";

type Settings = Definition["settings"];
type Place = Settings["hosts"][number];

/** Returns the wildcard that matches a host. */
const widenHost = (host: string): string => host.replace(/^[^.]+/, "*");

/** Reports whether two places have a host in common, even if only through a wildcard. */
export const sharesHost = (a: Place, b: Place): boolean =>
  a.host === b.host || a.host === widenHost(b.host) || widenHost(a.host) === b.host;

const hasPathOf = (outer: Place, inner: Place): boolean => `${inner.prefix}/`.startsWith(`${outer.prefix}/`);

const listPlaces = (view: ServiceView, records: readonly ServiceRecord[]): Place[] =>
  records.flatMap((record) => listLiveSpecs(view, record)).flatMap(({ settings }) => settings.hosts);

const listOthers = (view: ServiceView, project: string): ServiceRecord[] =>
  view.listedServices().filter(({ wanted }) => wanted.runtime.project !== project);

/** Returns a host of another project to which the `Certificate=` of a service applies. */
export function findSharedCertificate(view: ServiceView, project: string, settings: Settings): string | undefined {
  return listCertifiedHosts(settings, listPlaces(view, listOthers(view, project)))[0];
}

function listCertifiedHosts({ hosts, certificate }: Settings, foreign: readonly Place[]): string[] {
  if (certificate === undefined) return [];
  const names = foreign.map(({ host }) => host);
  return names.filter((name) => hosts.some(({ host }) => host === name || host === widenHost(name)));
}

/** Returns what the settings of a service decide for the places of other projects, by a description of each part. */
function describeInfluence(settings: Settings | undefined, foreign: readonly Place[]): Map<string, string> {
  const influence = new Map<string, string>();
  if (settings === undefined) return influence;
  for (const host of listCertifiedHosts(settings, foreign))
    influence.set(`Certificate= for ${host}, which another project also uses`, String(settings.certificate));
  // A wildcard counts only for a host that has no rule for its root.
  const hasRoot = (host: string) => foreign.some((one) => isSamePlace(one, { host, prefix: "" }));
  const encloses = (outer: Place, inner: Place) =>
    hasPathOf(outer, inner) &&
    (outer.host === inner.host || (outer.host === widenHost(inner.host) && !hasRoot(inner.host)));
  for (const rule of buildRules("", settings)) {
    const heir = foreign.find((place) => encloses(rule, place));
    if (heir !== undefined)
      influence.set(
        `Host=${formatPlace(rule)} or its access lists, which ${formatPlace(heir)} of another project inherits`,
        JSON.stringify([rule.logins, rule.allowedClients, rule.lifts]),
      );
  }
  return influence;
}

/**
 * Returns what new settings of a service would change for the hosts of other projects, or undefined.
 *
 * @param settings undefined if the service is to be destroyed
 */
export function explainSharedHosts(
  view: ServiceView,
  { project, name }: { readonly project: string; readonly name: string },
  settings: Settings | undefined,
): string | undefined {
  const foreign = listPlaces(view, listOthers(view, project));
  const record = view.listedService(name);
  const before = describeInfluence(record?.phase === "destroying" ? undefined : record?.wanted.settings, foreign);
  const after = describeInfluence(settings, foreign);
  return [...before.keys(), ...after.keys()].find((part) => before.get(part) !== after.get(part));
}

/** Returns a path on the host of a new `Host=` that only another project's credential has chosen. */
export function findClaimedPath(
  view: ServiceView,
  { runtime, settings }: Pick<Definition, "runtime" | "settings">,
): { service: string; path: string } | undefined {
  const own = view.listedServices().filter(({ wanted }) => wanted.runtime.project === runtime.project);
  const present = listPlaces(view, own);
  const added = settings.hosts.filter((place) => !present.some((one) => isSamePlace(one, place)));
  // Two services with the same place are a conflict that no approval resolves, and that every deploy checks.
  const isNextToAdded = (place: Place) => added.some((one) => sharesHost(one, place) && !isSamePlace(one, place));
  for (const other of listOthers(view, runtime.project).filter(({ phase }) => phase !== "destroying")) {
    const paths = listPlaces(view, [other]).filter(isNextToAdded).map(formatPlace);
    const path = paths.find((one) => other.approvedHosts?.includes(one) === false);
    if (path !== undefined) return { service: other.name, path };
  }
  return undefined;
}
