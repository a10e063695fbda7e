// What only one service can have: names, hosts and ports.
import { DOMAIN } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import {
  LIST_MAX,
  replicaUnit,
  type ServiceRecord,
  type Settings,
  type Spec,
  specsOf,
} from "@keelson/service-records/schemas";
import { hostNames, routesOf } from "../core/names.ts";
import { type Proposal, requirementsOf } from "../core/proposal.ts";
import { isSamePlace } from "../traffic/core/host-rules.ts";

type Claimant = Pick<Spec, "runtime" | "settings">;
type Place = Settings["hosts"][number];

export interface Claim {
  /** Such as `the host shop.example`. */
  readonly subject: string;
  /** The setting that asks for it, such as `Host=shop.example`. It is empty for the service's own name. */
  readonly setting: string;
  /** Returns settings without that setting. */
  readonly drop: (settings: Settings) => Settings;
  /** Returns the settings of another spec with that setting, or undefined if that spec cannot serve it. */
  readonly addTo?: (spec: Spec) => Settings | undefined;
}

export function listClaims(name: string, spec: Claimant): Claim[] {
  const { hosts, listeners, aliases, localNames = [] } = spec.settings;
  const ofNames = hostNames(name, spec).map((host): Claim => {
    const alias = aliases.find((one) => one === host.split(".")[0]);
    return {
      subject: `the name ${host}`,
      setting: alias === undefined ? "" : `Alias=${alias}`,
      drop: (settings) => ({ ...settings, aliases: settings.aliases.filter((one) => one !== alias) }),
    };
  });
  const ofLocalNames = localNames.map(
    (host): Claim => ({
      subject: `the name ${host}.${spec.runtime.project}.${DOMAIN}`,
      setting: `LocalName=${host}`,
      drop: (settings) => ({ ...settings, localNames: settings.localNames?.filter((one) => one !== host) }),
    }),
  );
  const ofHosts = hosts.map((place) => ({
    ...claimHost(place),
    addTo: (to: Spec) => addHost(to, place, spec.settings),
  }));
  return [...ofNames, ...ofLocalNames, ...ofHosts, ...listeners.map(claimPort)];
}

function claimPort(listener: Settings["listeners"][number]): Claim {
  const { port, target } = listener;
  return {
    subject: `port ${port}`,
    setting: `Listen=${port}`,
    drop: (settings) => ({ ...settings, listeners: settings.listeners.filter((one) => one.port !== port) }),
    addTo({ runtime, settings }) {
      const hasTarget = routesOf(runtime).some(({ id, exposed }) => id === "all" || exposed === target);
      return hasTarget ? { ...settings, listeners: [...settings.listeners, listener] } : undefined;
    },
  };
}

/** Adds a host with its redirect and its stripped prefixes. The rule on access then gives it its lists. */
function addHost({ runtime, settings }: Spec, place: Place, source: Settings): Settings | undefined {
  if (!routesOf(runtime).some(({ id }) => id === "h0") || settings.hosts.length >= LIST_MAX) return undefined;
  const join = <Entry extends { scope?: Place }>(own: readonly Entry[] = [], earlier: readonly Entry[] = []) => {
    const added = earlier.filter(({ scope = place }) => isSamePlace(scope, place));
    const entries = [...own, ...added.map((entry) => ({ ...entry, scope: place }))].slice(0, LIST_MAX);
    return entries.length === 0 ? undefined : entries;
  };
  return {
    ...settings,
    hosts: [...settings.hosts, place],
    redirects: join(settings.redirects, source.redirects),
    stripPrefixes: join(settings.stripPrefixes, source.stripPrefixes),
  };
}

export const claimHost = (place: Place): Claim => ({
  subject: `the host ${place.host}${place.prefix}`,
  setting: `Host=${place.host}${place.prefix}`,
  drop: (settings) => dropHost(settings, place),
});

/** Removes a host together with the settings that apply only to it. */
function dropHost(settings: Settings, place: Place): Settings {
  const hosts = settings.hosts.filter((one) => !isSamePlace(one, place));
  const keep = <Entry extends { scope?: Place }>(entries: readonly Entry[] = []) => {
    const left = entries.filter(({ scope }) => (scope === undefined ? hosts.length > 0 : !isSamePlace(scope, place)));
    return left.length === 0 ? undefined : left;
  };
  return {
    ...settings,
    hosts,
    redirects: keep(settings.redirects),
    stripPrefixes: keep(settings.stripPrefixes),
    logins: keep(settings.logins),
    allowedClients: keep(settings.allowedClients),
    withoutLogin: settings.withoutLogin?.filter((one) => !isSamePlace(one, place)),
  };
}

/** Reports whether a proposal needs a name, a host or a port that an existing service has. */
export function competesWith(view: ServiceView, other: ServiceRecord, proposal: Proposal): boolean {
  const describePort = (port: string) => `port ${port.replace(/.*:/, "").replace("/tcp", "")}`;
  const published = view.fleet.unit(replicaUnit(other.name, 1))?.requirements.ports ?? [];
  const claimed = specsOf(other).flatMap((spec) => listClaims(other.name, spec));
  const taken = new Set([...claimed.map(({ subject }) => subject), ...published.map(describePort)]);
  const needed = [
    ...listClaims(proposal.name, proposal).map(({ subject }) => subject),
    ...(proposal.settings.hosts.length > 0 ? ["port 80", "port 443"] : []),
    ...(requirementsOf(proposal).ports ?? []).map(describePort),
  ];
  return needed.some((subject) => taken.has(subject));
}

export const findClaim = (name: string, spec: Claimant, subject: string): Claim | undefined =>
  listClaims(name, spec).find((claim) => claim.subject === subject);
