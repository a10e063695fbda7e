// What only one service can have: names, hosts and ports.
import { DOMAIN } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit, type ServiceRecord, type Settings, type Spec, specsOf } from "@keelson/service-records/schemas";
import { hostNames } from "../core/names.ts";
import { type Proposal, requirementsOf } from "../core/proposal.ts";
import { isSamePlace, type Place } from "../traffic/core/host-settings.ts";
import { nameHost, namePort } from "../traffic/core/moves.ts";
import { amend, amendBoth } from "./amendments.ts";
import type { NextState } from "./next-state.ts";

type Claimant = Pick<Spec, "runtime" | "settings">;
type Listener = Settings["listeners"][number];

export interface Claim {
  /** Such as `the host shop.example`. */
  readonly subject: string;
  /** The setting that asks for it, such as `Host=shop.example`. It is empty for the service's own name. */
  readonly setting: string;
  /** Returns settings without that setting. */
  readonly drop: (settings: Settings) => Settings;
  /** The entry of that setting, if it can move to another service. */
  readonly place?: Place;
  readonly listener?: Listener;
  readonly alias?: string;
}

export function listClaims(name: string, spec: Claimant): Claim[] {
  const { hosts, listeners, aliases, localNames = [] } = spec.settings;
  const ofNames = hostNames(name, spec).map((host): Claim => {
    const alias = aliases.find((one) => one === host.split(".")[0]);
    return {
      subject: `the name ${host}`,
      setting: alias === undefined ? "" : `Alias=${alias}`,
      alias,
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
  return [...ofNames, ...ofLocalNames, ...hosts.map(claimHost), ...listeners.map(claimPort)];
}

const claimPort = (listener: Listener): Claim => ({
  subject: namePort(listener),
  setting: `Listen=${listener.port}`,
  listener,
  drop: (settings) => ({ ...settings, listeners: settings.listeners.filter(({ port }) => port !== listener.port) }),
});

export const claimHost = (place: Place): Claim => ({
  subject: nameHost(place),
  setting: `Host=${place.host}${place.prefix}`,
  place,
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

/** Returns the names, hosts and ports that a proposal needs and that an existing service has. */
export function listContested(view: ServiceView, other: ServiceRecord, proposal: Proposal): string[] {
  const describePort = (port: string) => `port ${port.replace(/.*:/, "").replace("/tcp", "")}`;
  const published = view.fleet.unit(replicaUnit(other.name, 1))?.requirements.ports ?? [];
  const claimed = specsOf(other).flatMap((spec) => listClaims(other.name, spec));
  const taken = new Set([...claimed.map(({ subject }) => subject), ...published.map(describePort)]);
  const needed = [
    ...listClaims(proposal.name, proposal).map(({ subject }) => subject),
    ...(proposal.settings.hosts.length > 0 ? ["port 80", "port 443"] : []),
    ...(requirementsOf(proposal).ports ?? []).map(describePort),
  ];
  return needed.filter((subject) => taken.has(subject));
}

export const findClaim = (name: string, spec: Claimant, subject: string): Claim | undefined =>
  listClaims(name, spec).find((claim) => claim.subject === subject);

/** Takes a name, a host or a port away from a service. The service's status names those in `lost`. */
export function giveUp(next: NextState, name: string, subject: string, lost = [subject]): void {
  const record = next.get(name);
  const amended = amendBoth(record, (spec) => {
    const claim = findClaim(name, spec, subject);
    return claim === undefined ? spec : amend(spec, claim.drop(spec.settings), { lost });
  });
  if (amended !== record) next.put(amended);
}
