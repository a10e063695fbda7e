// Earlier code gets today's hosts and paths. It may have pages that were only safe because no visitor could reach them.
import type { HostRule } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { Settings } from "@keelson/service-records/schemas";
import { routesOf } from "../../core/names.ts";
import type { Proposal } from "../../core/proposal.ts";
import { findCode } from "../../core/revisions.ts";
import { findLastExposure } from "../../gate/returning.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { buildRules, isSamePlace, type Place } from "../../traffic/core/host-settings.ts";
import { listUnknownPaths, moveToHosts } from "./earlier-settings.ts";
import { findServing } from "./own-paths.ts";

/** Returns the places at which `adapted` would show such pages. `then` are the settings that its code has had. */
export function listRevealing(view: ServiceView, then: Settings, adapted: Proposal): Place[] {
  return isPublicAnyway(view, adapted) ? [] : listUnknownPaths(then, adapted.settings);
}

/** The services of an earlier release. */
export type Peers = readonly Pick<Proposal, "name" | "settings">[];

/**
 * Returns the paths that would lead to earlier code, although other services have covered them then. A path
 * with a list of its own does not count.
 *
 * @param present the rules of all services after the return to that code
 */
export function listUncovered(
  view: ServiceView,
  peers: Peers,
  adapted: Proposal,
  present: readonly HostRule[],
): Place[] {
  if (isPublicAnyway(view, adapted)) return [];
  const earlier = peers.flatMap(({ name, settings }) => buildRules(name, settings));
  const own = earlier.filter(({ service }) => service === adapted.name);
  const isServed = (rules: readonly HostRule[], place: Place) => findServing(rules, place)?.service === adapted.name;
  const wasCovered = (place: Place) =>
    isServed(own, place) && !own.some(({ host }) => isServed(earlier, { host, prefix: place.prefix }));
  const places = earlier.map(({ host, prefix }) => ({ host, prefix }));
  const guarded = present.filter(({ logins, allowedClients }) => (logins ?? allowedClients) !== undefined);
  const isOpen = (place: Place) => isServed(present, place) && !guarded.some((rule) => isSamePlace(rule, place));
  return places.filter((place) => wasCovered(place) && isOpen(place));
}

/** Returns an earlier state without some of today's hosts and paths. */
export function withoutPlaces(view: ServiceView, adapted: Proposal, places: readonly Place[]): Proposal {
  if (places.length === 0) return adapted;
  const { name, settings } = adapted;
  const hosts = settings.hosts.filter((place) => !places.some((one) => isSamePlace(one, place)));
  const others = listHostRules(view.listedServices()).filter(({ service }) => service !== name);
  return { ...adapted, settings: Settings.parse(moveToHosts(settings, { ...settings, hosts }, others)) };
}

/** Reports whether earlier code serves the present paths already, or all of its pages through a listener. */
function isPublicAnyway(view: ServiceView, { name, code, runtime, settings }: Proposal): boolean {
  const record = view.listedService(name);
  const serving = record && findCode(record, record.good?.revision);
  if (serving !== undefined && serving === code) return true;
  const http = routesOf(runtime).find(({ id }) => id === "h0")?.exposed;
  // The gate closes the earlier ports that a deploy has closed since.
  const open = findLastExposure(view, { name, runtime }, [])?.ports ?? [];
  return settings.listeners.some(({ port, target }) => target === http && open.includes(port));
}
