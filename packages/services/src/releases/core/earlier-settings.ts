// Fits the settings of an earlier release to the host names that a service has now.
import type { HostRule } from "@keelson/proxy/core";
import type { Settings } from "@keelson/service-records/schemas";
import { isSamePlace } from "../../traffic/core/host-rules.ts";

type Place = Settings["hosts"][number];

const unlessEmpty = <T>(items: T[]) => (items.length === 0 ? undefined : items);

/** Returns the earlier settings for the host names that the service has now. `taken` has the rules of other services. */
export function moveToHosts(then: Settings, now: Settings, taken: readonly HostRule[]): Settings {
  const namesThen = new Set(then.hosts.map(({ host }) => host));
  const namesNow = new Set(now.hosts.map(({ host }) => host));
  const newNames = [...namesNow.difference(namesThen)];
  const isServing = (name: string) =>
    now.redirects?.some(({ scope }) => scope?.host === name && scope.prefix === "") !== true;
  // The list of a host that was renamed applies to the new names, and so does that of a path in the earlier code.
  const rename = ({ host, prefix }: Place): Place[] => {
    const names = namesNow.has(host) ? [host, ...(prefix === "" ? [] : newNames.filter(isServing))] : newNames;
    return names.map((name) => ({ host: name, prefix }));
  };
  const isServed = (place: Place) =>
    now.hosts.some(({ host, prefix }) => host === place.host && `${place.prefix}/`.startsWith(`${prefix}/`)) &&
    !taken.some((rule) => isSamePlace(rule, place));
  const moveList = <Entry extends { scope?: Place }>(entries: readonly Entry[] = []) =>
    entries.flatMap((entry): Entry[] => {
      if (entry.scope === undefined) return now.hosts.length > 0 ? [entry] : [];
      return rename(entry.scope).flatMap((scope) => (isServed(scope) ? { ...entry, scope } : []));
    });
  const [logins, allowedClients] = [moveList(then.logins), moveList(then.allowedClients)];
  // A path that had its own list gets its `Host=` back, or the old code behind it would be open.
  const places = [...now.hosts, ...[...logins, ...allowedClients].flatMap(({ scope }) => scope ?? [])];
  const hosts = places.filter((place, i) => places.findIndex((other) => isSamePlace(other, place)) === i);
  const isIn = (list: readonly Place[], place: Place) => list.some((one) => isSamePlace(one, place));
  const mergeActions = <Entry extends { scope?: Place }>(old: readonly Entry[] = [], recent: readonly Entry[] = []) =>
    unlessEmpty([
      ...old.filter(({ scope }) => (scope === undefined ? hosts.length > 0 : isIn(hosts, scope))),
      ...recent.filter(({ scope }) => scope !== undefined && !isIn(then.hosts, scope)),
    ]);
  // A redirect must not lead to a name that the service has given up.
  const givenUp = namesThen.difference(namesNow);
  const hasTarget = ({ to }: { to: string }) => !givenUp.has(URL.parse(to)?.hostname ?? to);
  const withoutLogin = [
    ...(then.withoutLogin ?? []).filter((place) => isIn(hosts, place)),
    // If the earlier release had no password here, it would not have asked for one either.
    ...(now.withoutLogin ?? []).filter((place) => !isIn(then.hosts, place) && then.logins === undefined),
  ];
  return {
    ...then,
    hosts,
    certificate: now.certificate,
    logins: unlessEmpty(logins),
    allowedClients: unlessEmpty(allowedClients),
    withoutLogin: (then.withoutLogin ?? now.withoutLogin) && withoutLogin,
    redirects: mergeActions(then.redirects?.filter(hasTarget), now.redirects),
    stripPrefixes: mergeActions(then.stripPrefixes, now.stripPrefixes),
  };
}
