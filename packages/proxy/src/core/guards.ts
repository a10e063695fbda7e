// Enforces the access lists in HAProxy. A request to a host with any list gets the numbers of all lists that it must pass, in `txn.logins` and
// `txn.networks`, as in `,1,4,`. sites.ts resolves the lists of each path, and lua/guards.lua finds the paths that a request could mean.

import { formatLoginEntries, LOGIN_MAP, type Logins } from "./logins.ts";
import { formatScriptSettings, type GuardedPlace, SCRIPT_SETTINGS } from "./script-settings.ts";
import { isRestricted, listSites, type SitePlace } from "./sites.ts";
import type { HostRule } from "./table.ts";

const SITE_MAP = "sites.map";
/** The value in {@link SITE_MAP} for a host without lists. It needs an entry, so that the lists of its wildcard do not apply. */
const OPEN = "-";

/** The distinct lists of an ingress, whose positions are their numbers, and the hosts that use them. */
export interface Guards {
  readonly logins: readonly Logins[];
  readonly networks: readonly (readonly string[])[];
  readonly sites: ReadonlyMap<string, readonly GuardedPlace[]>;
  readonly openHosts: readonly string[];
}

/** Returns a function that gives equal lists the same number, so that a password is hashed only once for all of them. */
function createNumbering<List>(lists: List[]): (list: List | undefined) => number | undefined {
  const numbers = new Map<string, number>();
  return (list) =>
    list === undefined ? undefined : numbers.getOrInsertComputed(JSON.stringify(list), () => lists.push(list) - 1);
}

/** Returns no hosts if none has a list, so that new hosts need no reload then. */
export function planGuards(rules: readonly HostRule[]): Guards {
  const [logins, networks, openHosts]: [Logins[], (readonly string[])[], string[]] = [[], [], []];
  const [numberLogins, numberNetworks] = [createNumbering(logins), createNumbering(networks)];
  const numberLists = (place: SitePlace): GuardedPlace => ({
    ...place,
    logins: numberLogins(place.logins),
    allowedClients: numberNetworks(place.allowedClients),
  });
  const sites = new Map<string, GuardedPlace[]>();
  const hasList = rules.some((rule) => isRestricted(rule) || rule.shadowed !== undefined);
  for (const [host, places] of listSites(hasList ? rules : []))
    if (places.some(isRestricted)) sites.set(host, places.map(numberLists));
    else openHosts.push(host);
  return { logins, networks, sites, openHosts };
}

/** Returns the files that the guards read, by name. */
export const listGuardFiles = ({ logins, sites, openHosts }: Guards, directory: string): Record<string, string> => ({
  [SITE_MAP]: [
    ...sites.keys().map((host) => `${host} ${host}\n`),
    ...openHosts.map((host) => `${host} ${OPEN}\n`),
  ].join(""),
  [SCRIPT_SETTINGS]: formatScriptSettings(directory, sites),
  [LOGIN_MAP]: logins.flatMap((list, number) => formatLoginEntries(number, list)).join(""),
});

/** Returns the rules that find the lists of a request, and check its address. If the script fails, the request is refused. */
export function formatGuardRules({ networks, sites }: Guards, directory: string): string {
  if (sites.size === 0) return "";
  return `  http-request set-var(txn.site) var(txn.wildcard),map(${directory}/${SITE_MAP})
  http-request set-var(txn.site) var(txn.host),map(${directory}/${SITE_MAP})
  http-request unset-var(txn.site) if { var(txn.site) -m str -- ${OPEN} }
  acl is-guarded var(txn.site) -m found
  http-request set-var(txn.guards) lua.guards if is-guarded
  http-request deny status 400 if is-guarded !{ var(txn.guards) -m beg , }
  http-request set-var(txn.logins) var(txn.guards),field(1,|)
  http-request set-var(txn.networks) var(txn.guards),field(2,|)
  http-request set-var(txn.ipv4) var(txn.client) if is-guarded { var(txn.client) -m reg ^(::ffff:)?[0-9.]+$ }
  http-request set-var(txn.ipv6) var(txn.client) if is-guarded !{ var(txn.ipv4) -m found }
${networks.map(formatAllowList).join("")}`;
}

/** Each family has its own variable. Otherwise HAProxy would find IPv4 clients in `::/0`, and 6to4 clients in IPv4 networks. */
function formatAllowList(networks: readonly string[], number: number): string {
  const entries = networks.map(
    (network) => `  acl allowed-${number} var(txn.${network.includes(":") ? "ipv6" : "ipv4"}) -m ip ${network}\n`,
  );
  return `  acl allowed-${number} always_false
${entries.join("")}  http-request deny status 403 if { var(txn.networks) -m sub ,${number}, } !allowed-${number}
`;
}
