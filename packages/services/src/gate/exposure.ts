// The exposure of a service is every way to reach it. The gate remembers it when the service gives it up.

import { type Access, type HostRule, resolveAccess } from "@keelson/proxy/core";
import { replicaInfo, type ServiceView } from "@keelson/service-records/core";
import { type Exposure, type ServiceRecord, type Spec, specsOf } from "@keelson/service-records/schemas";
import { listStoredReleases } from "../core/catalog.ts";
import { routesOf } from "../core/names.ts";
import { findOlderPruned, readPublished } from "../core/older-versions.ts";
import { listExposedSpecs } from "../core/progress.ts";
import { instancesOf } from "../core/units.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { isSamePlace, type Place } from "../traffic/core/host-settings.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";
import { hasHiddenWays, listDeclaredPorts, listTargets, readNetworkMode } from "./open-ports.ts";

/** The number of services whose exposure a project remembers. */
const REMEMBERED_MAX = 100;

/** Returns a place with its lists, in the form that is stored. */
export const guardPlace = ({ host, prefix }: Place, { logins, allowedClients }: Access): Exposure["hosts"][number] => ({
  host,
  prefix,
  logins: logins?.slice(),
  allowedClients: allowedClients?.slice(),
});

/** Returns the ports that a spec asks the proxies to open, with their targets. */
export const listListeners = ({ settings }: Spec): Spec["settings"]["listeners"] => [
  ...settings.listeners,
  ...(settings.ipv6Ports ?? []),
];

export const listProxyPorts = (spec: Spec): number[] => listListeners(spec).map(({ port }) => port);

/** Reports whether a port of the container is the one behind its hosts. A listener for it leads around their lists. */
export const isHttpPort = ({ runtime }: Spec, target: number): boolean =>
  routesOf(runtime).some(({ id, exposed }) => id === "h0" && exposed === target);

/** Reports whether a deploy has paused after the last of the old replicas has stopped, and its published ports with it. */
function hasReplacedAll(view: ServiceView, { name, phase, wanted, failure }: ServiceRecord): boolean {
  if (phase !== "paused" || failure?.unit === undefined) return false;
  const revisions = Array.from(instancesOf(view, name), ({ options }) => replicaInfo(options)?.revision);
  return revisions.every((revision) => revision === wanted.revision);
}

/** Returns who can reach a service. `rules` are those of all services. */
export function readExposure(view: ServiceView, record: ServiceRecord, rules: readonly HostRule[]): Exposure {
  const { name, wanted, good = wanted, served = good } = record;
  const specs = [served, wanted];
  const hosts = rules
    .filter(({ service }) => service === name)
    .map((rule) => guardPlace(rule, resolveAccess(rules, rule)));
  const publishing = hasReplacedAll(view, record) ? [wanted] : specs;
  // Like a user, a project that a deploy has removed stays out if that deploy fails.
  const granting = record.isRolledBack ? specs : [wanted];
  const published = publishing.map((spec) => readPublished(view, name, spec)).filter((ports) => ports !== undefined);
  const listeners = specs.flatMap(({ settings }) => settings.listeners);
  // These are the other half of the published ports, and close with them.
  const ipv6Ports = publishing.flatMap(({ settings }) => settings.ipv6Ports ?? []);
  return {
    service: name,
    hosts,
    ports: [...new Set([...listeners, ...ipv6Ports].map(({ port }) => port))],
    published: published.length === 0 ? undefined : published.flat(),
    inside: readInside(view, record),
    allowFrom: [...new Set(granting.flatMap(({ settings }) => settings.allowFrom))],
    networks: wanted.settings.networks,
    maintenance: record.maintenance,
    redirects: good.settings.redirects,
    stripPrefixes: good.settings.stripPrefixes,
  };
}

function readInside(view: ServiceView, record: ServiceRecord): Exposure["inside"] {
  const specs = listExposedSpecs(record);
  if (specs.length === 0) return undefined;
  return {
    modes: specs.map(readNetworkMode),
    declared: listDeclaredPorts(record.wanted.runtime),
    targets: specs.flatMap((spec) => listTargets(view, record.name, spec)),
    hasHiddenWays: specs.some(hasHiddenWays),
  };
}

/** Returns the exposure that a service had before it last lost a host, or before it was destroyed. */
export function recallExposure(view: ServiceView, project: string, name: string): Exposure | undefined {
  const remembered = view.get("exposure", project)?.services.find(({ service }) => service === name);
  if (remembered !== undefined) return remembered;
  const pruned = findOlderPruned(view, project, name);
  return pruned && readExposure(view, pruned, listHostRules([pruned, ...view.listedServices()]));
}

/** Reports whether a change could affect who reaches a service, or which names it has. */
export function changesExposure({ before, after }: Difference): boolean {
  if (before === undefined || after === undefined) return true;
  if ((before.phase === "destroying") !== (after.phase === "destroying")) return true;
  if (specsOf(before).length === 0 || specsOf(after).length === 0)
    return specsOf(before).length !== specsOf(after).length;
  // Until its first deploy is complete, another service may answer at its hosts.
  if (before.good === undefined && after.good !== undefined && after.good.settings.hosts.length > 0) return true;
  // Code that is put aside without a successor takes its lists with it.
  if (before.lastRun === undefined && after.lastRun !== undefined && after.lastRun.settings.hosts.length > 0)
    return true;
  const isSame = (a: Spec, b: Spec) => a === b || summarize(a) === summarize(b);
  // A revert or a rollback can take the place of a deploy that is about to lift a restriction, even an inherited one.
  if (before.wanted.release !== after.wanted.release && after.wanted.settings.hosts.length > 0) return true;
  if (before.wanted.release !== after.wanted.release && !isSame(after.wanted, after.good ?? after.wanted)) return true;
  return !isSame(before.wanted, after.wanted) || !isSame(before.good ?? before.wanted, after.good ?? after.wanted);
}

function summarize({ settings, runtime, published = [], joinsNetwork }: Spec): string {
  const { hosts, logins, withoutLogin, allowedClients, listeners, ipv6Ports, redirects } = settings;
  const { aliases, localNames, allowFrom, networks } = settings;
  const ofIngress = [hosts, logins, withoutLogin, allowedClients, listeners, ipv6Ports, redirects];
  return JSON.stringify([
    ofIngress,
    aliases,
    localNames,
    allowFrom,
    networks,
    runtime.network,
    joinsNetwork,
    published,
  ]);
}

/** Stores the exposure of the services that lose a host, or begin to be destroyed. */
export function rememberExposure(next: NextState): void {
  const { view } = next;
  const losers = next.listDifferences().filter(losesExposure);
  if (losers.length === 0) return;
  const rules = listHostRules(view.listedServices());
  const records = losers.map(({ before }) => before).filter((record) => record !== undefined);
  for (const [project, own] of Map.groupBy(records, ({ wanted }) => wanted.runtime.project)) {
    const stored = view.get("exposure", project)?.services ?? [];
    const others = stored.filter(({ service }) => !own.some(({ name }) => name === service));
    const added = own.map((record) => ({ ...readExposure(view, record, rules), ...describeEnd(next, record) }));
    const services = [...others, ...added].slice(-REMEMBERED_MAX);
    next.add({
      conditions: [view.unchanged("exposure", project)],
      writes: [view.put("exposure", project, { services })],
    });
  }
}

function describeEnd(next: NextState, { name, wanted }: ServiceRecord): Pick<Exposure, "releaseMs" | "isDestroyed"> {
  const releases = listStoredReleases(next.view, wanted.runtime.project);
  const last = releases.findLast(({ services }) => Object.hasOwn(services, name));
  const isDestroyed = !isLive(next.find(name)) && !next.pruned.has(name);
  return { releaseMs: last?.createdMs, isDestroyed: isDestroyed || undefined };
}

function losesExposure({ before, after }: Difference): boolean {
  // While its replicas stop, a successor may already answer at its hosts.
  if (before === undefined || before.wanted.runtime.isJob || before.phase === "destroying") return false;
  if (after === undefined || after.phase === "destroying") return true;
  const listHosts = (record: ServiceRecord) => specsOf(record).flatMap(({ settings }) => settings.hosts);
  const remaining = listHosts(after);
  return listHosts(before).some((place) => !remaining.some((one) => isSamePlace(one, place)));
}
