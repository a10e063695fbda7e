// Projects can share a host, each with its own paths. A path inherits the access lists of the paths that enclose it,
// and a host has one certificate. So only an admin may change these, or leave a path with a project's credential.
import type { ServiceView } from "@keelson/service-records/core";
import { type Definition, type ServiceRecord, specsOf } from "@keelson/service-records/schemas";
import { buildRules, isSamePlace } from "../../traffic/core/host-rules.ts";

type Settings = Definition["settings"];
type Place = Settings["hosts"][number];

export const formatPlace = ({ host, prefix }: Place): string => host + prefix;

/** Returns the wildcard that matches a host. */
export const widenHost = (host: string): string => host.replace(/^[^.]+/, "*");

const hasPathOf = (outer: Place, inner: Place): boolean => `${inner.prefix}/`.startsWith(`${outer.prefix}/`);

const listPlaces = (record: ServiceRecord): Place[] =>
  [record.wanted, ...specsOf(record)].flatMap(({ settings }) => settings.hosts);

const listOthers = (view: ServiceView, project: string): ServiceRecord[] =>
  view.listedServices().filter(({ wanted }) => wanted.runtime.project !== project);

/** Returns a host of another project to which the `Certificate=` of a service applies. */
export function findSharedCertificate(view: ServiceView, project: string, settings: Settings): string | undefined {
  return listCertifiedHosts(settings, listOthers(view, project).flatMap(listPlaces))[0];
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
  for (const rule of buildRules("", { ...settings, replicas: 0 })) {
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
  const foreign = listOthers(view, project).flatMap(listPlaces);
  const record = view.listedService(name);
  const before = describeInfluence(record?.phase === "destroying" ? undefined : record?.wanted.settings, foreign);
  const after = describeInfluence(settings, foreign);
  return [...before.keys(), ...after.keys()].find((part) => before.get(part) !== after.get(part));
}

/** Returns a path within a new `Host=` of a service that only another project's credential has chosen. */
export function findClaimedPath(
  view: ServiceView,
  { runtime, settings }: Pick<Definition, "runtime" | "settings">,
): { service: string; path: string } | undefined {
  const own = view.listedServices().filter(({ wanted }) => wanted.runtime.project === runtime.project);
  const present = own.flatMap(listPlaces);
  const added = settings.hosts.filter((place) => !present.some((one) => isSamePlace(one, place)));
  const isWithinAdded = (place: Place) =>
    added.some((one) => one.host === place.host && one.prefix !== place.prefix && hasPathOf(one, place));
  for (const other of listOthers(view, runtime.project).filter(({ phase }) => phase !== "destroying")) {
    const paths = listPlaces(other).filter(isWithinAdded).map(formatPlace);
    const path = paths.find((one) => other.approvedHosts?.includes(one) === false);
    if (path !== undefined) return { service: other.name, path };
  }
  return undefined;
}
