// The same access can be written in several ways, since a path inherits the lists that it does not have itself.
import { type Access, type AccessKind, type HostRule, resolveAccess } from "@keelson/proxy/core";
import { LIST_MAX, LOGINS_MAX, type Settings } from "@keelson/service-records/schemas";
import { buildRules } from "../host-settings.ts";
import { EVERYWHERE } from "./access-lists.ts";

type Place = Settings["hosts"][number];

/** Returns settings in which each host has its own lists. They inherit nothing, so version 0.5.0 reads them in the same way. */
export function spellOut(
  rows: readonly { place: Place; access: Access }[],
): Pick<Settings, "logins" | "allowedClients" | "withoutLogin"> {
  const isUnder = (place: Place, kind: AccessKind) =>
    rows.some(
      ({ place: outer, access }) =>
        access[kind] !== undefined && outer.host === place.host && place.prefix.startsWith(`${outer.prefix}/`),
    );
  const networks = rows.map(({ place, access }) => {
    const list = access.allowedClients ?? (isUnder(place, "allowedClients") ? EVERYWHERE : []);
    return list.map((network) => ({ scope: place, network }));
  });
  const logins = rows.map(({ place, access }) => access.logins?.map((login) => ({ scope: place, ...login })) ?? []);
  return {
    logins: joinLists(logins, LOGINS_MAX),
    allowedClients: joinLists(networks, LIST_MAX),
    withoutLogin: rows.flatMap(({ place, access }) => (!access.logins && isUnder(place, "logins") ? place : [])),
  };
}

/** If the lists have too many entries together, each is shortened. That admits fewer clients, and never more. */
function joinLists<Entry>(lists: readonly Entry[][], max: number): Entry[] | undefined {
  const [all, used] = [lists.flat(), lists.filter(({ length }) => length > 0)];
  if (all.length <= max) return all.length === 0 ? undefined : all;
  return used.flatMap((list) => list.slice(0, Math.max(1, Math.floor(max / used.length))));
}

/**
 * Returns settings with the present lists of their service if those mean the same, so that they do not count as a change.
 *
 * @param others the rules of other services, from which the service may inherit lists
 */
export function keepSpelling(
  service: string,
  settings: Settings,
  present: Settings | undefined,
  others: readonly HostRule[],
): Settings {
  const describe = (one: Settings) => {
    const rules = [...buildRules(service, one), ...others];
    return JSON.stringify(one.hosts.map((place) => [place.host, place.prefix, resolveAccess(rules, place)]));
  };
  if (present === undefined || describe(settings) !== describe(present)) return settings;
  const { logins, allowedClients, withoutLogin } = present;
  return { ...settings, logins, allowedClients, withoutLogin };
}
