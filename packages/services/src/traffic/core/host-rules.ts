// The rules that the ingress has now. Old and new code both get requests while a deploy is under way, so:
//
// - A service keeps the hosts, paths and ports of its old code until its rollout completes, and gets no others.
// - What moves to another service stays with the first one until both have completed.
// - A visitor must pass the lists of the old code and those of the deploy.
import {
  ACCESS_KINDS,
  type Access,
  type AccessKind,
  findGuard,
  type HostRule,
  type Ingress,
  listEnclosing,
  resolveAccess,
} from "@keelson/proxy/core";
import { type ServiceRecord, type Spec, specsOf, type Ways } from "@keelson/service-records/schemas";
import { findCode, hasRun } from "../../core/revisions.ts";
import { admitBoth, closeIfMixed, haveCommonClient, intersectAccess, isSameAccess } from "./access/access-lists.ts";
import { resolveWithSimilar } from "./access/similar-paths.ts";
import { applyDropped, type Dropping, listDroppedPaths, listDroppedRules } from "./dropped-hosts.ts";
import { buildRules, formatPlace, isDeeper, isSamePlace, listWantedRules, type Place } from "./host-settings.ts";
import { canServe, listMoves, listOpenMoves, nameHost, namePort } from "./moves.ts";

type ListenerRule = Ingress["listeners"][number];

/** A host, a path or a port, and the service to which it leads. */
interface Way {
  readonly subject: string;
  readonly host?: HostRule;
  readonly listener?: ListenerRule;
}

/** Reports whether a rollout of a service has begun, and has neither completed nor been reverted. */
export const isOnTrial = ({ phase, isReverted }: ServiceRecord): boolean =>
  !isReverted && (phase === "deploying" || phase === "paused" || phase === "failed");

/** Reports whether a service may have replicas that its wanted spec does not describe. */
export const hasOldReplicas = (record: ServiceRecord): boolean =>
  isOnTrial(record) || record.phase === "reverting" || record.phase === "destroying";

/** Returns the settings by which the ingress leads to a service now. */
export function readWays(record: ServiceRecord): Ways {
  const { wanted, good = wanted, phase, served } = record;
  // A version that was paused for its errors has already replaced the old code.
  if (phase === "paused" && served?.revision === wanted.revision) return wanted.settings;
  return (hasOldReplicas(record) ? record.ways : undefined) ?? good.settings;
}

const readAdmitted = (record: ServiceRecord) => (hasOldReplicas(record) ? record.admitted : undefined);

/** A restored service has no good spec until it runs again, but it is not new. */
const isNew = ({ good, isRestored }: ServiceRecord): boolean => good === undefined && isRestored !== true;

/** Reports whether a service has got a host or a path only with code that it has accepted without replicas. */
function isUntried(record: ServiceRecord, { host }: Way): boolean {
  const { lastRun, isRestored } = record;
  // A redirect needs no replica.
  if (lastRun === undefined || isRestored === true || host === undefined || host.redirect !== undefined) return false;
  const hasServed = hasRun(record, findCode(record, lastRun.revision));
  return !hasServed || listEnclosing(lastRun.settings.hosts, host).length === 0;
}

function listWaysOf(service: string, ways: Ways): Way[] {
  return [
    ...buildRules(service, ways).map((host) => ({ subject: nameHost(host), host })),
    ...ways.listeners.map((listener) => ({ subject: namePort(listener), listener: { ...listener, service } })),
  ];
}

function listOwnWays(record: ServiceRecord): Way[] {
  const ways = listWaysOf(record.name, readWays(record));
  if (record.ways === undefined) return ways;
  // Another service may have taken some of them meanwhile.
  const claimed = specsOf(record).flatMap(({ settings }) => listWaysOf(record.name, settings));
  return ways.filter(({ subject }) => claimed.some((one) => one.subject === subject));
}

/** Leaves out what a service has got from another one, which may still answer there with its old code. */
function listFirstWays(record: ServiceRecord): Way[] {
  const added = specsOf(record).flatMap(({ amendments }) => amendments?.hosts ?? []);
  const received = [...listMoves(record).map(({ subject }) => subject), ...added.map(nameHost)];
  return listOwnWays(record).filter(({ subject }) => !received.includes(subject));
}

/** Returns the ways that a service is waiting for. They still lead to the services that have given them up. */
function listAwaitedWays(record: ServiceRecord, live: readonly ServiceRecord[]): Way[] {
  const moves = listOpenMoves(record).filter((move) =>
    live.some(({ name, wanted }) => name === move.from && canServe(wanted, move)),
  );
  return moves.map(({ subject, from: service, host, listener }) => {
    const redirect = host?.redirect && { to: host.redirect.to, status: host.redirect.status };
    const first = live.find(({ name }) => name === service)?.wanted;
    const later = (first?.release ?? 0) > (record.wanted.release ?? 0) ? first : undefined;
    // A port has no lists, so it would lead around those of a later deploy.
    const isClosed = later !== undefined && hasLists(later.settings);
    return {
      subject,
      host: host && applyLaterLists({ ...host, service, redirect }, later),
      listener: isClosed ? undefined : listener && { ...listener, service },
    };
  });
}

const hasLists = ({ logins = [], allowedClients = [] }: Ways): boolean => logins.length + allowedClients.length > 0;

/** While a host waits for its new service, a later deploy of the first one can restrict all of that one's hosts. */
function applyLaterLists(rule: HostRule, later: Spec | undefined): HostRule {
  if (later === undefined) return rule;
  const [general] = buildRules(rule.service, { ...later.settings, hosts: [{ host: rule.host, prefix: rule.prefix }] });
  if (general === undefined || !haveCommonClient(rule, general)) return rule;
  const access = intersectAccess(rule, general);
  return { ...rule, ...access, lifts: ACCESS_KINDS.filter((kind) => access[kind] === undefined) };
}

/** Returns one way for each host, path and port. */
function listWays(all: readonly ServiceRecord[]): Way[] {
  const records = all.filter((record) => specsOf(record).length > 0);
  const live = records.filter(({ phase }) => phase !== "destroying");
  const leaving = records.filter(({ phase }) => phase === "destroying");
  const isProven = (record: ServiceRecord, way: Way) => !isNew(record) && !isUntried(record, way);
  // A paused service keeps its ways, even if a rollback has made their receiver forget that it was waiting for them.
  const pausedFirst = live.toSorted((a, b) => Number(b.phase === "paused") - Number(a.phase === "paused"));
  const candidates = [
    ...pausedFirst.flatMap((record) => listFirstWays(record).filter((way) => isProven(record, way))),
    ...live.flatMap((record) => listOwnWays(record).filter((way) => isProven(record, way))),
    ...live.flatMap((record) => listAwaitedWays(record, live)),
    ...leaving.flatMap((record) => listOwnWays(record).filter((way) => isProven(record, way))),
  ];
  // New code takes no visitors from another service before it has run, so that its failure causes no outage.
  const served = candidates.map(({ host }) => host).filter((host) => host !== undefined);
  const isFree = ({ host }: Way) => host === undefined || listEnclosing(served, host).length === 0;
  // No code has served the hosts that such a service is giving up, and the lists that covered them may be gone.
  const isWanted = ({ wanted }: ServiceRecord, { host }: Way) =>
    host === undefined || listEnclosing(wanted.settings.hosts, host).length > 0;
  const listUnproven = (record: ServiceRecord) =>
    listOwnWays(record).filter((way) => !isProven(record, way) && isWanted(record, way));
  const unproven = live.flatMap(listUnproven);
  const ofNew = unproven.filter(isFree);

  const ways = new Map<string, Way>();
  for (const way of [...candidates, ...ofNew]) ways.getOrInsert(way.subject, way);
  return [...ways.values()];
}

/** Returns the ports of the ingress. */
export function listListenerRules(records: readonly ServiceRecord[], hosts: readonly HostRule[]): ListenerRule[] {
  const rules = listWays(records)
    .map(({ listener }) => listener)
    .filter((listener) => listener !== undefined);
  const isUsable = ({ port }: ListenerRule) => hosts.length === 0 || (port !== 80 && port !== 443);
  return rules.filter(isUsable).sort((a, b) => a.port - b.port);
}

const listYielded = (record: ServiceRecord) => specsOf(record).flatMap((spec) => readYielded(record, spec));

/** At a place that the service has itself, its present lists have the present users and passwords. */
function readYielded(record: ServiceRecord, { amendments, settings }: Spec): (Place & Access)[][] {
  if (amendments?.yielded === undefined) return [];
  const own = buildRules("", settings);
  const renew = (limit: Place & Access) => {
    if (!own.some((rule) => isSamePlace(rule, limit))) return limit;
    const admitted = readAdmitted(record)?.find((one) => isSamePlace(one, limit));
    return { ...limit, ...intersectAccess(limit, admitted ?? resolveAccess(own, limit)) };
  };
  return [amendments.yielded.map(renew)];
}

/** Returns the tables of lists that apply to a service besides those of its settings. */
function listLimits(record: ServiceRecord) {
  return [readAdmitted(record), ...listYielded(record)].filter((table) => table !== undefined);
}

/** Returns the rules of all hosts and paths. */
export function listHostRules(records: readonly ServiceRecord[]): HostRule[] {
  const ways = listWays(records)
    .map(({ host }) => host)
    .filter((host) => host !== undefined);
  // A rule that the gate has added is meant for the time when the other service at that place has gone.
  const byName = new Map(records.map((record) => [record.name, record]));
  const isWaiting = (rule: HostRule) =>
    byName.get(rule.service)?.wanted.amendments?.hosts.some((one) => isSamePlace(one, rule)) === true &&
    ways.some((way) => way.service !== rule.service && isSamePlace(way, rule));
  const wanted = listWantedRules(records).filter((rule) => !isWaiting(rule));
  const dropped = records
    .filter(isOnTrial)
    .flatMap((one) => listDroppedRules(one.name, readWays(one), one.wanted.settings));
  const droppedPaths = records.flatMap(({ name, wanted }) => listDroppedPaths(name, wanted.settings, ways));
  const limits = new Map(records.map((record) => [record.name, listLimits(record)]));
  const rules = new Map(ways.map((rule) => [formatPlace(rule), rule]));
  const places = listPlaces([...ways, ...wanted, ...droppedPaths, ...[...limits.values()].flat(2)]);

  for (const [host, own] of Map.groupBy(places, (place) => place.host)) {
    const names = [host, toWildcard(host)];
    const select = (all: readonly HostRule[]) => all.filter((rule) => names.includes(rule.host));
    const lists = {
      ways: select(ways),
      wanted: select(wanted),
      dropped: select(dropped),
      droppedPaths: select(droppedPaths),
      limits,
    };
    let present = select([...rules.values()]);
    for (const place of own) {
      const rule = spellOut(place, lists);
      if (rule === undefined || isImplied(rule, present)) continue;
      rules.set(formatPlace(place), rule);
      present = select([...rules.values()]);
    }
  }
  return addShadowed([...rules.values()], records);
}

/**
 * Earlier code still has the restricted paths that other services answer now, and a stripped prefix can lead to them.
 */
function addShadowed(rules: readonly HostRule[], records: readonly ServiceRecord[]): HostRule[] {
  const yielding = records.filter((record) => listYielded(record).length > 0);
  return rules.map((rule) => {
    const service = yielding.length === 0 ? undefined : listEnclosing(rules, rule)[1]?.service;
    const above = yielding.find(({ name }) => name === service && name !== rule.service);
    const limit =
      above &&
      listYielded(above)
        .flat()
        .find((one) => isSamePlace(one, rule));
    if (above === undefined || limit === undefined) return rule;
    const { logins, allowedClients } = intersectAccess(limit, resolveAccess(rules, rule));
    return { ...rule, shadowed: { service: above.name, logins, allowedClients } };
  });
}

export const toWildcard = (host: string): string => host.replace(/^[^.]+/, "*");

/**
 * Returns the places at which the access can change, the outermost first. A host also has the paths of its wildcard.
 */
export function listPlaces(rules: readonly Place[]): Place[] {
  const byHost = Map.groupBy(rules, ({ host }) => host);
  const places = [...byHost].flatMap(([host, own]) => {
    const ofWildcard = byHost.get(toWildcard(host)) ?? [];
    const prefixes = new Set([...own, ...ofWildcard].map(({ prefix }) => prefix));
    return Array.from(prefixes, (prefix) => ({ host, prefix }));
  });
  const rank = ({ host }: Place) => (host.startsWith("*") ? 0 : 1);
  return places.sort((a, b) => rank(a) - rank(b) || a.prefix.length - b.prefix.length);
}

/** Everything that has a say in who is admitted. */
interface Lists extends Dropping {
  readonly wanted: readonly HostRule[];
  /** By service. */
  readonly limits: ReadonlyMap<string, ReturnType<typeof listLimits>>;
}

/** Returns a rule for a place that inherits nothing, or undefined if no service answers there. */
function spellOut(place: Place, lists: Lists): HostRule | undefined {
  const { ways, limits } = lists;
  const [owner] = listEnclosing(ways, place);
  if (owner === undefined) return undefined;
  let access = resolveWithSimilar(ways, place);
  for (const table of limits.get(owner.service) ?? []) {
    const [limit = {}] = listEnclosing(table, place);
    access = intersectAccess(access, limit);
  }
  const isStaying = listEnclosing(lists.wanted, place)[0]?.service === owner.service;
  if (!isStaying) access = applyDropped(access, owner, place, lists);
  access = applyWanted(access, owner, place, lists);
  return { ...owner, ...place, ...access, lifts: ACCESS_KINDS.filter((kind) => access[kind] === undefined) };
}

/**
 * Limits the present access at a place by the wanted lists. Which list wins if two have nobody in common depends on
 * whom each is for.
 */
function applyWanted(access: Access, owner: HostRule, place: Place, lists: Lists): Access {
  const { ways, wanted } = lists;
  const [successor] = listEnclosing(wanted, place);
  if (successor === undefined) return access;
  const requested = resolveAccess(wanted, place);
  if (successor.service === owner.service) {
    // A new list replaces one of the same service, but not the list of a path below it.
    const choose = (kind: AccessKind) =>
      isDeeper(findGuard(ways, place, kind), findGuard(wanted, place, kind))
        ? intersectAccess(requested, access)
        : intersectAccess(access, requested);
    return combineKinds(choose, access, requested);
  }
  if (isDeeper(successor, owner)) return admitBoth(requested, access);
  // A service that gives a path up to the one above keeps its own lists there, and goes on inheriting the others.
  const own = lists.dropped.find((one) => one.service === owner.service && isSamePlace(one, owner)) ?? owner;
  const rules = isDeeper(owner, successor) ? [own, ...wanted] : wanted;
  const coming = resolveAccess(rules, place);
  // Both services may inherit one list, whose new form then replaces the old one.
  const choose = (kind: AccessKind) =>
    isSameGuard(findGuard(ways, place, kind), findGuard(rules, place, kind), owner)
      ? intersectAccess(access, coming)
      : intersectAccess(coming, access);
  return combineKinds(choose, access, coming);
}

function combineKinds(choose: (kind: AccessKind) => Access, present: Access, coming: Access): Access {
  const combined = { logins: choose("logins").logins, allowedClients: choose("allowedClients").allowedClients };
  return closeIfMixed(combined, present, coming);
}

const isSameGuard = (a: HostRule | undefined, b: HostRule | undefined, heir: HostRule): boolean =>
  a !== undefined && a.service === b?.service && a.service !== heir.service && isSamePlace(a, b);

/** Reports whether other rules already lead the same visitors to the same service. */
const isImplied = (rule: HostRule, rules: readonly HostRule[]): boolean =>
  listEnclosing(rules, rule)[0]?.service === rule.service && isSameAccess(resolveWithSimilar(rules, rule), rule);
