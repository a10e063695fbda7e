// Turns the settings of services into the rules of the ingress.

import type { Feature } from "@keelson/fleet/internal";
import { ACCESS_KINDS, type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import {
  LOGINS_MAX,
  SETTING_KEYS,
  type ServiceRecord,
  type Settings,
  type Spec,
  type Ways,
} from "@keelson/service-records/schemas";
import { routesOf } from "../../core/names.ts";
import { predatesInheritance } from "../../core/older-versions.ts";
import { listMoves, nameHost } from "./moves.ts";

/** A host with a path. */
export type Place = Settings["hosts"][number];

/** The settings that can be limited to one `Host=`. */
const SCOPED_FIELDS = ["redirects", "stripPrefixes", "logins", "allowedClients"] as const;
/** Maximum number of entries of such a setting, if each counts once for every host to which it applies. */
const ENTRIES_MAX = 1_000;

export const isSamePlace = (a: Place, b: Place): boolean => a.host === b.host && a.prefix === b.prefix;

/** Returns the place that a `Redirect=` names. */
export function parseTarget(to: string): Place {
  const url = URL.parse(to);
  if (url === null) return { host: to, prefix: "" };
  return { host: url.hostname, prefix: url.pathname.replace(/\/$/, "") };
}

/** Reports whether one of two rules that enclose the same place is nearer to it. */
export const isDeeper = (inner: Place | undefined, outer: Place | undefined): boolean =>
  inner !== undefined && outer !== undefined && listEnclosing([inner], outer).length === 0;

/** Returns the entries of a setting that apply to one host, or undefined if there are none. */
function selectFor<Entry extends { scope?: Place }>(host: Place, entries: readonly Entry[] = []): Entry[] | undefined {
  const found = entries.filter(({ scope = host }) => isSamePlace(scope, host));
  return found.length === 0 ? undefined : found;
}

/**
 * Returns a service's access list for one of its hosts. A list for that host, or for one that encloses it, replaces the
 * list for all hosts.
 */
function selectList<Entry extends { scope?: Place }>(host: Place, entries: readonly Entry[] = []): Entry[] | undefined {
  const general = entries.filter(({ scope }) => scope === undefined);
  const encloses = (scope: Place) => scope.host === host.host && `${host.prefix}/`.startsWith(`${scope.prefix}/`);
  const [nearest] = entries
    .flatMap(({ scope }) => (scope !== undefined && encloses(scope) ? scope : []))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  if (general.length === 0 && nearest?.prefix !== host.prefix) return undefined;
  return nearest === undefined ? general : entries.filter(({ scope }) => scope && isSamePlace(scope, nearest));
}

function buildRule(service: string, host: Place, settings: Ways): HostRule {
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
export const buildRules = (service: string, settings: Ways): HostRule[] =>
  settings.hosts.map((host) => buildRule(service, host, settings));

/**
 * Returns the feature that a machine needs in order to enforce the restrictions of a service, if there are any. `rules`
 * are those of all services.
 */
export function findAccessFeature({ settings, release }: Spec, rules: readonly HostRule[]): Feature | undefined {
  // Version 0.5.0 admits whatever any list of the host admits, and inherits nothing.
  const isMisread = (host: Place) => {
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
export function listWantedRules(records: readonly ServiceRecord[]): HostRule[] {
  const live = records.filter(({ phase }) => phase !== "destroying");
  // A service that `--prune` replaces has its hosts until it is destroyed.
  const replaced = live.flatMap(listMoves).filter(({ isReplacing }) => isReplacing);
  const isReplaced = (rule: HostRule) =>
    replaced.some(({ from, subject }) => from === rule.service && subject === nameHost(rule));
  return live.flatMap(({ name, wanted }) => buildRules(name, wanted.settings)).filter((rule) => !isReplaced(rule));
}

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

export const formatPlace = ({ host, prefix }: Place): string => host + prefix;
