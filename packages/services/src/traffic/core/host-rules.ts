// Turns the settings of services into the rules of the ingress.

import type { Feature } from "@keelson/fleet/internal";
import {
  ACCESS_KINDS,
  type AccessKind,
  type HostRule,
  type Ingress,
  listEnclosing,
  resolveAccess,
} from "@keelson/proxy/core";
import {
  LOGINS_MAX,
  SETTING_KEYS,
  type ServiceRecord,
  type Settings,
  type Spec,
} from "@keelson/service-records/schemas";
import { routesOf } from "../../core/names.ts";
import { predatesInheritance } from "../../core/older-versions.ts";
import { haveCommonClient, intersectAccess } from "./access/access-lists.ts";
import { findServing, revealsPages } from "./own-paths.ts";

type Scope = Settings["hosts"][number];

/** The settings that can be limited to one `Host=`. */
const SCOPED_FIELDS = ["redirects", "stripPrefixes", "logins", "allowedClients"] as const;
/** Maximum number of entries of such a setting, if each counts once for every host to which it applies. */
const ENTRIES_MAX = 1_000;

export const isSamePlace = (a: Scope, b: Scope): boolean => a.host === b.host && a.prefix === b.prefix;

/** Returns the entries of a setting that apply to one host, or undefined if there are none. */
function selectFor<Entry extends { scope?: Scope }>(host: Scope, entries: readonly Entry[] = []): Entry[] | undefined {
  const found = entries.filter(({ scope = host }) => isSamePlace(scope, host));
  return found.length === 0 ? undefined : found;
}

/** Returns a service's access list for one of its hosts. A list for that host, or for one that encloses it, replaces the list for all hosts. */
function selectList<Entry extends { scope?: Scope }>(host: Scope, entries: readonly Entry[] = []): Entry[] | undefined {
  const general = entries.filter(({ scope }) => scope === undefined);
  const encloses = (scope: Scope) => scope.host === host.host && `${host.prefix}/`.startsWith(`${scope.prefix}/`);
  const [nearest] = entries
    .flatMap(({ scope }) => (scope !== undefined && encloses(scope) ? scope : []))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  if (general.length === 0 && nearest?.prefix !== host.prefix) return undefined;
  return nearest === undefined ? general : entries.filter(({ scope }) => scope && isSamePlace(scope, nearest));
}

function buildRule(service: string, host: Scope, settings: Settings): HostRule {
  const [redirect] = selectFor(host, settings.redirects) ?? [];
  const isOff = settings.withoutLogin?.some((place) => isSamePlace(place, host)) === true;
  const allowedClients = selectList(host, settings.allowedClients)?.map(({ network }) => network);
  const logins = isOff ? undefined : selectList(host, settings.logins)?.map(({ user, hash }) => ({ user, hash }));
  // An upgrade alone must not close a path.
  const wasOpen = predatesInheritance(settings) && host.prefix !== "" && (allowedClients ?? logins) === undefined;
  return {
    ...host,
    service,
    allowedClients,
    logins,
    lifts: wasOpen ? ACCESS_KINDS : isOff ? ["logins"] : undefined,
    redirect: redirect && { to: redirect.to, status: redirect.status },
    stripPrefixes: selectFor(host, settings.stripPrefixes)?.map(({ prefix }) => prefix),
  };
}

/** Returns the rules of one service, as they are when no deploy is under way. */
export const buildRules = (service: string, settings: Settings): HostRule[] =>
  settings.hosts.map((host) => buildRule(service, host, settings));

type Routed = Pick<ServiceRecord, "name" | "good" | "wanted" | "isRestored" | "lifting">;

const hasOldCode = ({ good, wanted }: Routed): boolean => good !== undefined && good.revision !== wanted.revision;

/**
 * Returns the ports of the ingress. One that moves to another service stays with the first one until its deploy has
 * ended. No list protects a port, so a new one waits for the new code, unless another port has the same target.
 */
export function listListenerRules(records: readonly Routed[], hosts: readonly HostRule[]): Ingress["listeners"] {
  const rules = new Map<number, Ingress["listeners"][number]>();
  for (const { name, good } of records)
    for (const listener of good?.settings.listeners ?? [])
      rules.getOrInsert(listener.port, { ...listener, service: name });
  for (const record of records) {
    const targets = record.good?.settings.listeners.map(({ target }) => target) ?? [];
    const open = record.wanted.settings.listeners.filter(
      ({ target }) => !hasOldCode(record) || targets.includes(target),
    );
    for (const listener of open) rules.getOrInsert(listener.port, { ...listener, service: record.name });
  }
  if (hosts.length > 0) for (const port of [80, 443]) rules.delete(port);
  return [...rules.values()].sort((a, b) => a.port - b.port);
}

/**
 * Returns the rules of all services. While a deploy is under way, both revisions get requests. So a new restriction applies from its start, and one
 * that it removes stays until its end. A host that moves to another service also stays with the first one until then.
 */
export function listHostRules(records: readonly Routed[]): HostRule[] {
  const [good = [], wanted = []] = (["good", "wanted"] as const).map((which) =>
    records.flatMap(({ name, [which]: spec }) => (spec === undefined ? [] : buildRules(name, spec.settings))),
  );
  const identify = ({ host, prefix }: HostRule) => host + prefix;
  const successors = new Map(wanted.map((rule) => [`${rule.service} ${identify(rule)}`, rule]));
  const changing = new Set(records.filter(hasOldCode).map(({ name }) => name));
  // Old code may rely on some of its pages being internal, and the new code may bring a login for them.
  const mustWait = (rule: HostRule) => {
    if (leadsAround(rule, good, wanted)) return true;
    const own = good.filter(({ service }) => service === rule.service);
    // A path below one of its own may add a restriction, which must not wait.
    return changing.has(rule.service) && findServing(own, rule) === undefined && revealsPages(own, rule);
  };
  const rules = new Map<string, HostRule>();
  for (const old of good) {
    const next = successors.get(`${old.service} ${identify(old)}`);
    // A host that stops redirecting is a new way to its service.
    const isHeld = old.redirect !== undefined && next !== undefined && mustWait(next);
    const merged = isHeld ? old : mergeRules(old, next, good, wanted);
    const stripPrefixes = changing.has(old.service) ? old.stripPrefixes : merged.stripPrefixes;
    rules.getOrInsert(identify(old), keepAddressList({ ...merged, stripPrefixes }, good));
  }
  const additions = wanted.filter((one) => !rules.has(identify(one)));
  const open = additions.filter((one) => !mustWait(one));
  for (const added of additions) {
    const record = records.find(({ name }) => name === added.service);
    // A restored service has no good spec until it runs again, and a path that moves has had a rule of its own.
    const isKnown =
      record?.isRestored === true || record?.wanted.amendments?.taken.includes(`the host ${identify(added)}`);
    const own = changing.has(added.service) ? keepStripping(added, good) : added;
    const rule = isKnown && open.includes(added) ? own : addRule(own, good, wanted, open);
    if (rule !== undefined) rules.getOrInsert(identify(rule), rule);
  }
  for (const rule of listYieldedRules([...rules.values()], records)) rules.getOrInsert(identify(rule), rule);
  return keepLifting([...rules.values()], records);
}

/** Returns the restricted paths of earlier code that have fallen back to its service, since their last owner has gone. */
function listYieldedRules(rules: readonly HostRule[], records: readonly Routed[]): HostRule[] {
  return records.flatMap(({ name, good, wanted }) => {
    const places = [good, wanted].flatMap((spec) => spec?.amendments?.yielded ?? []);
    const own = places.filter((place) => listEnclosing(rules, place)[0]?.service === name);
    return own.map((place) => {
      const access = intersectAccess(place, resolveAccess(rules, place));
      return { ...listEnclosing(rules, place)[0], ...place, ...access, service: name, lifts: undefined };
    });
  });
}

/** Adds the lists that wait for a rollout, wherever no other list has taken their place. */
function keepLifting(rules: readonly HostRule[], records: readonly Routed[]): HostRule[] {
  const waiting = new Map(records.map(({ name, lifting }) => [name, lifting]));
  return rules.map((rule) => {
    const [earlier] = listEnclosing(waiting.get(rule.service) ?? [], rule);
    if (earlier === undefined) return rule;
    const present = resolveAccess(rules, rule);
    const kept = ACCESS_KINDS.filter((kind) => present[kind] === undefined && earlier[kind] !== undefined);
    const lifts = rule.lifts?.filter((kind) => !kept.includes(kind));
    return { ...rule, ...Object.fromEntries(kept.map((kind) => [kind, earlier[kind]])), lifts };
  });
}

/** Old code gets the requests for a new path below one of its own as it has got them before. */
function keepStripping(rule: HostRule, good: readonly HostRule[]): HostRule {
  const outer = findServing(good, rule);
  return outer?.service === rule.service ? { ...rule, stripPrefixes: outer.stripPrefixes } : rule;
}

/**
 * Reports whether a new host or path would let visitors reach the old code of its service around a list. It then waits for
 * the new code.
 */
function leadsAround(rule: HostRule, good: readonly HostRule[], wanted: readonly HostRule[]): boolean {
  const own = good.filter(({ service, redirect }) => service === rule.service && redirect === undefined);
  if (rule.redirect !== undefined || listEnclosing(own, rule).length > 0) return false;
  const hosts = [...new Set(own.map(({ host }) => host))];
  // The answer must not change when another service completes its takeover of an old path.
  const earlier = [...own, ...good.filter((other) => !own.some((one) => isSamePlace(one, other)))];
  return own.some(({ prefix, stripPrefixes }) => {
    // If the prefix is stripped, the old code has those pages at its root.
    const place = { host: rule.host, prefix: stripPrefixes === undefined ? prefix : rule.prefix };
    if (listEnclosing(wanted, place)[0] !== rule) return false;
    const isStricter = (host: string) => {
      if (listEnclosing(earlier, { host, prefix })[0]?.service !== rule.service) return true;
      const present = resolveAccess(earlier, { host, prefix });
      return ACCESS_KINDS.some(
        (kind) => present[kind] !== undefined && resolveAccess(wanted, place)[kind] === undefined,
      );
    };
    return hosts.every(isStricter);
  });
}

/**
 * Returns the rule of a new host or path, if it has one yet. If another service answers there now, it goes on doing so
 * for the visitors whom both admit, so that a new service that fails causes no outage. `open` are the new rules that
 * do not wait for new code.
 */
function addRule(
  rule: HostRule,
  good: readonly HostRule[],
  wanted: readonly HostRule[],
  open: readonly HostRule[],
): HostRule | undefined {
  const isWaiting = !open.some((one) => one.service === rule.service && isSamePlace(one, rule));
  // The lists of a path that waits also apply in a host that the same deploy adds.
  const mustClose = isWaiting && (rule.logins ?? rule.allowedClients) !== undefined;
  const added = mustClose ? open.filter(({ service }) => service !== rule.service) : [];
  const above = listEnclosing(good, rule).length > 0 ? good : added;
  const [outer] = listEnclosing(above, rule);
  if (outer === undefined) return isWaiting ? undefined : rule;
  const present = resolveAccess(above, rule);
  const requested = resolveAccess(wanted, rule);
  if (outer.service === rule.service) {
    // The old code answers there, so it keeps a password that the new path turns off.
    const isLifted = requested.logins === undefined && present.logins !== undefined;
    const own = isLifted ? { ...rule, logins: present.logins, lifts: undefined } : rule;
    return isWaiting ? undefined : keepAddressList(own, good);
  }
  // A list cannot be empty, so nobody can stand in. The path has lists of its own then, and those protect any old code.
  if (!haveCommonClient(present, requested)) return keepAddressList(rule, good);
  const access = intersectAccess(present, requested);
  const lifts = outer.lifts?.filter((kind) => access[kind] === undefined);
  return keepAddressList({ ...outer, ...access, host: rule.host, prefix: rule.prefix, lifts }, good);
}

/** A list with all addresses is how a path lifts its `AllowIP=`. So the list in force stays, as if it had been removed. */
function keepAddressList(rule: HostRule, good: readonly HostRule[]): HostRule {
  const { allowedClients } = resolveAccess(good, rule);
  const isLifted = rule.allowedClients?.some((network) => network.endsWith("/0")) === true;
  return isLifted && allowedClients !== undefined ? { ...rule, allowedClients } : rule;
}

/** Returns the rule of a host that already exists. `next` is undefined if the deploy removes that host. */
function mergeRules(
  old: HostRule,
  next: HostRule | undefined,
  good: readonly HostRule[],
  wanted: readonly HostRule[],
): HostRule {
  // A list that is being removed must not hide the one that the path is about to inherit. If the two have nobody in
  // common and the service gives the path up, the old list stays, since the new one may be meant for another service.
  const inherited = resolveAccess(wanted, old);
  const both =
    next === undefined ? intersectAccess(inherited, resolveAccess(good, old)) : intersectAccess(old, inherited);
  // The list of the service that takes a path over applies from the start, like any new one.
  const isTakenOver = next === undefined && wanted.some((rule) => isSamePlace(rule, old));
  const hasList = (kind: AccessKind) => (old[kind] ?? (isTakenOver ? inherited[kind] : undefined)) !== undefined;
  const choose = <Kind extends AccessKind>(kind: Kind) => next?.[kind] ?? (hasList(kind) ? both[kind] : undefined);
  const staysLifted = (kind: AccessKind) =>
    next === undefined ? inherited[kind] === undefined : next.lifts?.includes(kind);
  const lifts = old.lifts?.filter(staysLifted);
  return { ...(next ?? old), allowedClients: choose("allowedClients"), logins: choose("logins"), lifts };
}

/** Returns the feature that a machine needs in order to enforce the restrictions of a service, if there are any. `rules` are those of all services. */
export function findAccessFeature({ settings, release }: Spec, rules: readonly HostRule[]): Feature | undefined {
  // Version 0.5.0 admits whatever any list of the host admits, and inherits nothing.
  const isMisread = (host: Scope) => {
    const { logins, allowedClients } = resolveAccess(rules, host);
    const isWider = (applied: readonly unknown[] | undefined, merged: readonly unknown[] | undefined) =>
      applied !== undefined && (merged === undefined || merged.length > applied.length);
    return (
      isWider(logins, selectFor(host, settings.logins)) ||
      isWider(allowedClients, selectFor(host, settings.allowedClients))
    );
  };
  // What that version has deployed itself gets no worse on its machines.
  if (release !== undefined && settings.hosts.some(isMisread)) return "nearestAccess";
  return (settings.logins ?? settings.allowedClients) === undefined ? undefined : "accessLists";
}

/** Returns the rules that are in force when all deploys have succeeded. */
export const listWantedRules = (records: readonly ServiceRecord[]): HostRule[] =>
  records.flatMap(({ name, phase, wanted }) => (phase === "destroying" ? [] : buildRules(name, wanted.settings)));

/** Returns a key whose rule could not take effect, and the reason. */
export function findIngressProblem({ settings, runtime }: Spec): [key: string, reason: string] | undefined {
  const { hosts, isGrpc, isSticky } = settings;
  for (const field of SCOPED_FIELDS) {
    const [key, entries] = [`${SETTING_KEYS[field]}=`, settings[field] ?? []];
    const stray = entries.find(({ scope }) => !hosts.some((host) => isSamePlace(scope ?? host, host)));
    if (stray?.scope !== undefined) return [key, `needs Host=${stray.scope.host}${stray.scope.prefix}`];
    if (stray !== undefined) return [key, "needs Host=, because it applies only to requests through the ingress"];
    const count = entries.reduce((sum, { scope }) => sum + (scope === undefined ? hosts.length : 1), 0);
    const max = field === "logins" ? LOGINS_MAX : ENTRIES_MAX;
    if (count > max) return [key, `has ${count} entries for all hosts together, but at most ${max} are possible`];
  }
  for (const place of settings.withoutLogin ?? []) {
    const text = place.host + place.prefix;
    if (!hosts.some((host) => isSamePlace(host, place))) return ["BasicAuth=", `needs Host=${text}`];
    if (settings.logins?.some(({ scope }) => scope && isSamePlace(scope, place)))
      return ["BasicAuth=", `has both users and "off" for ${text}: remove one of them`];
  }
  const hasHttp = routesOf(runtime).some(({ id }) => id === "h0");
  if (!hasHttp && (isGrpc || isSticky))
    return [isGrpc ? "GRPC=" : "Sticky=", "needs an HTTP port, such as Port=8080/http"];
  if (isGrpc && runtime.healthPath !== undefined)
    return ["HealthPath=", "cannot be used with GRPC=true: use HealthCmd= with a program such as grpc_health_probe"];
  return undefined;
}

export const formatPlace = ({ host, prefix }: Scope): string => host + prefix;
