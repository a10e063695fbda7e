// A host that a deploy takes away from a service can lead to its new code for a while: until the rollout ends, or until
// the service that is to get the host runs. That code may rely on its new lists, so they apply there too.
import { type Access, type AccessKind, findGuard, type HostRule, listEnclosing } from "@keelson/proxy/core";
import type { Ways } from "@keelson/service-records/schemas";
import { admitBoth, closeIfMixed, haveCommonClient, intersectAccess, isSameAccess } from "./access/access-lists.ts";
import { resolveWithSimilar } from "./access/similar-paths.ts";
import { buildRules, isDeeper, isSamePlace, type Place } from "./host-settings.ts";

type Scoped = { readonly scope?: Place | undefined };

/** Reports whether an entry of a list applies to all hosts of its service. */
export const isGeneral = ({ scope }: Scoped): boolean => scope === undefined;

/** Returns the rules of the hosts that a deploy drops, with the lists that it has for all hosts of their service. */
export function listDroppedRules(service: string, old: Ways, wanted: Ways): HostRule[] {
  const { hosts, logins = [], allowedClients = [] } = wanted;
  const shared = uniteScopedLists(wanted);
  const hasShared = (shared.logins ?? shared.allowedClients) !== undefined;
  if (!hasShared && ![...logins, ...allowedClients].some(isGeneral)) return [];
  const combine = <Entry extends Scoped>(added: readonly Entry[], earlier: readonly Entry[] = []) => [
    ...added.filter(isGeneral),
    ...earlier.filter((one) => !isGeneral(one)),
  ];
  const dropped = old.hosts.filter((place) => !hosts.some((one) => isSamePlace(one, place)));
  const rules = buildRules(service, {
    ...old,
    hosts: dropped,
    logins: combine(logins, old.logins),
    allowedClients: combine(allowedClients, old.allowedClients),
  });
  // The list of another host only narrows that of a dropped one, and never replaces it.
  const narrow = (rule: HostRule) => {
    // A path with `BasicAuth=off` is exempt, as it is from a list for all hosts.
    const lists = rule.lifts?.includes("logins") === true ? { ...shared, logins: undefined } : shared;
    const isNarrowed = isOutermost(old.hosts, rule) && haveCommonClient(rule, lists);
    return isNarrowed ? { ...rule, ...intersectAccess(rule, lists) } : rule;
  };
  return hasShared ? rules.map(narrow) : rules;
}

const isOutermost = (places: readonly Place[], place: Place): boolean => listEnclosing(places, place).length === 1;

/** Returns the kinds of list that each host of a service has for itself, as the labels of Traefik write them. */
function uniteScopedLists(wanted: Ways): Access {
  const rules = buildRules("", wanted).filter((rule) => rule.redirect === undefined && isOutermost(wanted.hosts, rule));
  const listGuards = (kind: AccessKind) => {
    const isScoped = wanted[kind]?.some(isGeneral) !== true;
    return isScoped && rules.every((rule) => rule[kind] !== undefined) ? rules : [];
  };
  return uniteLists(listGuards);
}

/**
 * Returns rules for the paths that a service restricts on all of its wanted hosts, such as `/admin`, on the hosts that
 * it is leaving. `ways` are the rules by which all services answer now.
 */
export function listDroppedPaths(service: string, wanted: Ways, ways: readonly HostRule[]): HostRule[] {
  const scopes = [...(wanted.logins ?? []), ...(wanted.allowedClients ?? [])].flatMap(({ scope }) => scope ?? []);
  const prefixes = new Set(scopes.map(({ prefix }) => prefix).filter((prefix) => prefix !== ""));
  if (prefixes.size === 0) return [];
  const own = buildRules(service, wanted).filter(({ redirect }) => redirect === undefined);
  const left = ways.filter((way) => way.service === service && listEnclosing(wanted.hosts, way).length === 0);
  const rules: HostRule[] = [];
  for (const host of new Set(left.map((way) => way.host))) {
    for (const prefix of prefixes) {
      const place = { host, prefix };
      const [owner] = listEnclosing(ways, place);
      if (owner !== undefined && left.includes(owner)) rules.push({ ...place, service, ...unitePath(own, prefix) });
    }
  }
  return rules;
}

/** Returns the lists that admit each visitor who reaches a path on one of the hosts that have it. */
function unitePath(rules: readonly HostRule[], prefix: string): Access {
  const places = Array.from(new Set(rules.map(({ host }) => host)), (host) => ({ host, prefix }));
  const served = places.filter((place) => listEnclosing(rules, place).length > 0);
  const listGuards = (kind: AccessKind) => {
    const guards = served.map((place) => findGuard(rules, place, kind));
    return guards.includes(undefined) ? [] : guards;
  };
  return uniteLists(listGuards);
}

function uniteLists(listGuards: (kind: AccessKind) => readonly (HostRule | undefined)[]): Access {
  const logins = listGuards("logins").flatMap((guard) => guard?.logins ?? []);
  const networks = listGuards("allowedClients").flatMap((guard) => guard?.allowedClients ?? []);
  return {
    logins: logins.length === 0 ? undefined : [...new Map(logins.map((login) => [login.user, login])).values()],
    allowedClients: networks.length === 0 ? undefined : [...new Set(networks)],
  };
}

/** The rules by which all services answer now, and those that the two functions above return for them. */
export interface Dropping {
  readonly ways: readonly HostRule[];
  readonly dropped: readonly HostRule[];
  readonly droppedPaths: readonly HostRule[];
}

/**
 * The new lists replace those of a host that is dropped, also for the paths that inherit them. They do not replace those
 * of a path that has fallen to it.
 */
export function applyDropped(access: Access, owner: HostRule, place: Place, lists: Dropping): Access {
  const { ways, dropped } = lists;
  const findDropped = (way: HostRule) => dropped.find((one) => one.service === way.service && isSamePlace(one, way));
  const rules = ways.map((way) => findDropped(way) ?? way);
  const findNew = (kind: AccessKind) =>
    findDroppedPath(lists, owner, place, kind) ?? dropped.find((one) => one === findGuard(rules, place, kind));
  const requested = { logins: findNew("logins")?.logins, allowedClients: findNew("allowedClients")?.allowedClients };
  const hasOwnRule = [owner, ...lists.droppedPaths].some(({ prefix }) => prefix === place.prefix);
  const isOwnList = hasOwnRule && isSameAccess(access, resolveWithSimilar(ways, place));
  if (!isOwnList) return admitBoth(requested, access);
  // A path keeps the lists that the new file lacks, so it can have its old users together with the new addresses.
  const general = listEnclosing(dropped, place).at(-1);
  const coming = {
    logins: (findDroppedPath(lists, owner, place, "logins") ?? general)?.logins,
    allowedClients: (findDroppedPath(lists, owner, place, "allowedClients") ?? general)?.allowedClients,
  };
  return closeIfMixed(intersectAccess(access, requested), access, coming);
}

/** The new list of a path does not replace that of an old path below it. */
function findDroppedPath(lists: Dropping, owner: HostRule, place: Place, kind: AccessKind): HostRule | undefined {
  const own = lists.droppedPaths.filter(({ service }) => service === owner.service);
  const guard = findGuard(own, place, kind);
  return isDeeper(findGuard(lists.ways, place, kind), guard) ? undefined : guard;
}
