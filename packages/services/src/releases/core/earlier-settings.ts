// Fits the settings of an earlier release to the hosts and paths that a service has now.
import { ACCESS_KINDS, type AccessKind, findGuard, type HostRule, listEnclosing } from "@keelson/proxy/core";
import type { Exposure, Settings } from "@keelson/service-records/schemas";
import { resembles } from "../../traffic/core/access/similar-paths.ts";
import { toWildcard } from "../../traffic/core/host-rules.ts";
import { buildRules, isSamePlace, parseTarget } from "../../traffic/core/host-settings.ts";
import { findOwnPath, findServing, findStripped, isBelow, listServing, revealsPages } from "./own-paths.ts";

type Place = Settings["hosts"][number];
type Scoped = { readonly scope?: Place };

const unlessEmpty = <T>(items: T[]) => (items.length === 0 ? undefined : items);
const isIn = (places: readonly Place[], place: Place) => places.some((one) => isSamePlace(one, place));
const readRules = (settings: Settings) => buildRules("", settings);

const listServed = (settings: Settings): Place[] =>
  listServing(readRules(settings)).map(({ host, prefix }) => ({ host, prefix }));

/** Returns the earlier settings for the hosts and paths that the service has now. `taken` has the rules of other services. */
export function moveToHosts(then: Settings, now: Settings, taken: readonly HostRule[]): Settings {
  const redirects = moveRedirects(then, now, taken);
  const routed = { ...then, hosts: now.hosts, redirects, stripPrefixes: moveStripping(then, now, now.hosts) };
  const hiding = listHidingRedirects(then, routed, taken);
  const isRedirected = (place: Place) =>
    !isIn(now.hosts, place) && listEnclosing(readRules(routed), place)[0]?.redirect !== undefined;
  const isFree = ({ scope }: Scoped) => scope === undefined || !(isIn(taken, scope) || isRedirected(scope));
  const inherited = copyInherited(then, routed, taken);
  const logins = [...moveList(then, routed, then.logins, now.logins), ...inherited.logins].filter(isFree);
  const ownClients = moveList(then, routed, then.allowedClients, now.allowedClients);
  const allowedClients = [...ownClients, ...inherited.allowedClients].filter(isFree);
  // A path that had its own list or redirect gets its `Host=` back, or the old code behind it would be open.
  const hosts = [...now.hosts];
  for (const { scope } of [...logins, ...allowedClients, ...hiding])
    if (scope && !isIn(hosts, scope)) hosts.push(scope);
  const withoutLogin = [
    ...(then.withoutLogin ?? []).filter((place) => isIn(hosts, place)),
    // If the earlier release had no password here, it would not have asked for one either.
    ...(now.withoutLogin ?? []).filter((place) => !isIn(then.hosts, place) && !hadPassword(then, place, taken)),
  ];
  return {
    ...routed,
    hosts,
    redirects: unlessEmpty([...(redirects ?? []), ...hiding]),
    certificate: now.certificate,
    logins: unlessEmpty(logins),
    allowedClients: unlessEmpty(allowedClients),
    withoutLogin: (then.withoutLogin ?? now.withoutLogin) && withoutLogin,
    stripPrefixes: moveStripping(then, now, hosts),
  };
}

/** Returns the earlier redirects that have led from a path to a list, if the code would serve that path now. */
function listHidingRedirects(then: Settings, routed: Settings, taken: readonly HostRule[]) {
  const earlier = [...readRules(then), ...taken];
  const present = readRules(routed);
  return (then.redirects ?? []).filter(({ scope, to }) => {
    if (scope === undefined || isIn(routed.hosts, scope) || isIn(taken, scope)) return false;
    return findServing(present, scope) !== undefined && !isPublic(earlier, parseTarget(to));
  });
}

/** Reports whether earlier code had a password of its own, or has inherited one at a place. */
function hadPassword(then: Settings, place: Place, others: readonly HostRule[]): boolean {
  const own = readRules(then);
  const isInherited =
    findServing(own, place) !== undefined && findGuard([...own, ...others], place, "logins") !== undefined;
  return then.logins !== undefined || isInherited;
}

/** Returns the restricted paths of earlier code that it has to do without, if there are any. */
export function listYielded(then: Settings, moved: Settings): Exposure["hosts"] | undefined {
  const lost = readRules(then).filter(
    (rule) => !isIn(moved.hosts, rule) && listEnclosing(moved.hosts, rule).length > 0,
  );
  const copy = ({ host, prefix, logins, allowedClients }: HostRule) => ({
    host,
    prefix,
    logins: logins?.slice(),
    allowedClients: allowedClients?.slice(),
  });
  return unlessEmpty(lost.filter((rule) => hasOwnList(then, rule)).map(copy));
}

const hasOwnList = ({ logins = [], allowedClients = [] }: Settings, place: Place): boolean =>
  [...logins, ...allowedClients].some(({ scope }) => scope !== undefined && isSamePlace(scope, place));

const isPublic = (rules: readonly HostRule[], place: Place): boolean =>
  ACCESS_KINDS.every((kind) => findGuard(rules, place, kind) === undefined);

/** Returns the hosts and paths that would lead to pages of earlier code to which none of its own has led. */
export function listUnknownPaths(then: Settings, moved: Settings): Place[] {
  const earlier = readRules(then);
  const present = readRules(moved);
  // Pages that only some visitors could reach are unknown to the others.
  const earlierPublic = earlier.filter((rule) => isPublic(earlier, rule));
  const unknown = present.filter((rule) => revealsPages(isPublic(present, rule) ? earlierPublic : earlier, rule));
  return unknown.map(({ host, prefix }) => ({ host, prefix }));
}

const keepApplicable = <Entry extends Scoped>(entries: readonly Entry[] = [], hosts: readonly Place[] = []) =>
  entries.filter(({ scope }) => (scope === undefined ? hosts.length > 0 : isIn(hosts, scope)));

/**
 * An earlier redirect returns, unless it leads to a place that the service no longer serves. A present one stays if
 * another service has lists at its target, since the earlier code would lead around those.
 */
function moveRedirects(then: Settings, now: Settings, others: readonly HostRule[]): Settings["redirects"] {
  const guarded = others.filter(({ logins, allowedClients }) => (logins ?? allowedClients) !== undefined);
  const leadsToLists = (to: string) => {
    const { host } = parseTarget(to);
    return guarded.some((rule) => rule.host === host || rule.host === toWildcard(host));
  };
  const present = now.redirects ?? [];
  const recent = present.filter(({ scope, to }) => scope && (!isIn(then.hosts, scope) || leadsToLists(to)));
  const isReplaced = ({ scope }: Scoped) => recent.some((one) => scope && one.scope && isSamePlace(one.scope, scope));
  const earlier = keepApplicable(then.redirects, now.hosts).filter((one) => !isReplaced(one));
  const merged = { ...now, redirects: [...earlier, ...recent] };
  const hasName = ({ hosts }: Settings, name: string) => hosts.some(({ host }) => host === name);
  const hasTarget = ({ to }: { to: string }) => {
    const target = parseTarget(to);
    if (hasName(then, target.host) && !hasName(now, target.host)) return false;
    return findServing(readRules(then), target) === undefined || findServing(readRules(merged), target) !== undefined;
  };
  return unlessEmpty([...earlier.filter(hasTarget), ...recent]);
}

/** A new path loses the prefixes that it lost on an earlier host. If no earlier host had it, it stays as it is now. */
function moveStripping(then: Settings, now: Settings, hosts: readonly Place[]): Settings["stripPrefixes"] {
  const entries = keepApplicable(then.stripPrefixes, hosts);
  const general = entries.filter(({ scope }) => scope === undefined).map(({ prefix }) => prefix);
  const listPrefixes = (place: Place) => {
    const outer = listEnclosing(now.hosts, place)[0] ?? place;
    const twin = [place, outer]
      .map(({ prefix }) => listServed(then).find((one) => one.prefix === prefix))
      .find(Boolean);
    return (
      (twin === undefined ? findServing(readRules(now), place) : findServing(readRules(then), twin))?.stripPrefixes ??
      []
    );
  };
  for (const scope of hosts.filter((place) => !isIn(then.hosts, place)))
    for (const prefix of listPrefixes(scope)) if (!general.includes(prefix)) entries.push({ prefix, scope });
  return unlessEmpty(entries);
}

/** A list protects a path of the code. So it also applies wherever a new host or path leads to that one. */
function moveList<Entry extends Scoped>(
  then: Settings,
  routed: Settings,
  earlier: readonly Entry[] = [],
  present: readonly Entry[] = [],
): Entry[] {
  const listScopes = (scope: Place): Place[] => {
    const own = listEnclosing(routed.hosts, scope).length > 0 ? [scope] : [];
    const below = routed.hosts.filter((place) => listEnclosing([scope], place).length > 0 && own.length === 0);
    // A private host may stay beside a new public one, such as that for staging.
    const staysPrivate = scope.prefix === "" && present.some((one) => one.scope && isSamePlace(one.scope, scope));
    if (staysPrivate && own.length > 0) return own;
    const similar = routed.hosts.filter((place) => resembles(place, scope) && !isIn(then.hosts, place));
    const all = [...own, ...below, ...similar, ...listNewWays(then, routed, scope)];
    return all.filter((place, i) => !isIn(all.slice(0, i), place));
  };
  return earlier.flatMap((entry) => {
    if (entry.scope === undefined) return keepApplicable([entry], routed.hosts);
    return listScopes(entry.scope).map((scope) => ({ ...entry, scope }));
  });
}

/** Returns the lists that earlier paths inherit from other services, for the new ways to them that inherit none. */
function copyInherited(then: Settings, routed: Settings, others: readonly HostRule[]) {
  const own = buildRules("", then);
  const copy = (kind: AccessKind) =>
    listServed(then).flatMap((place) => {
      // A service that has taken this very place was never above it.
      const above = others.filter((rule) => !isSamePlace(rule, place));
      const guard = findGuard([...own, ...above], place, kind);
      if (guard === undefined || own.includes(guard)) return [];
      const open = listNewWays(then, routed, place).filter((way) => findGuard(others, way, kind) === undefined);
      return open.map((scope) => ({ scope, guard }));
    });
  return {
    logins: copy("logins").flatMap(({ scope, guard }) => (guard.logins ?? []).map((login) => ({ ...login, scope }))),
    allowedClients: copy("allowedClients").flatMap(({ scope, guard }) =>
      (guard.allowedClients ?? []).map((network) => ({ network, scope })),
    ),
  };
}

/** Returns the new hosts and paths that lead to what the code has served at some place. */
function listNewWays(then: Settings, routed: Settings, place: Place): Place[] {
  const earlier = readRules(then);
  const present = readRules(routed);
  // A host has none of the lists of its wildcard, and a stripped prefix leads to other pages of the code.
  const isKnown = (way: Place) =>
    findServing(earlier, way)?.host === way.host && findOwnPath(earlier, way) === findOwnPath(present, way);
  const added = listServed(routed).filter((way) => !isKnown(way));
  const ways = added.map((way) => translatePath(routed, way, findOwnPath(earlier, place)));
  return ways.filter((way) => way !== undefined);
}

/** Returns the part of a host or path that leads to some path of the code, if there is one. */
function translatePath(settings: Settings, way: Place, path: string): Place | undefined {
  const prefix = findStripped(readRules(settings), way) + path;
  if (isBelow(prefix, way.prefix)) return { host: way.host, prefix };
  return isBelow(way.prefix, prefix) ? way : undefined;
}
