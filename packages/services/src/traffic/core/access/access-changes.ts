// What a deploy says about access: the resulting table, and a warning for everything that becomes reachable for more people.

import {
  ACCESS_KINDS,
  type AccessKind,
  findGuard,
  type HostRule,
  listEnclosing,
  resolveAccess,
} from "@keelson/proxy/core";
import { listPlaces } from "../host-rules.ts";
import { formatPlace, isSamePlace } from "../host-settings.ts";
import { dropOpenList } from "./access-lists.ts";

/** Who may reach a host and path. A missing list admits everybody. */
export interface AccessRow {
  readonly place: string;
  readonly service: string;
  readonly users?: string[];
  readonly networks?: string[];
}

/** Returns a row for each host of some services, or none if all of them are open to everybody. */
export function listAccess(rules: readonly HostRule[], services: readonly string[]): AccessRow[] {
  const rows = rules
    .filter(({ service }) => services.includes(service))
    .sort((a, b) => a.host.localeCompare(b.host) || a.prefix.localeCompare(b.prefix))
    .map((rule) => {
      const { logins, allowedClients } = resolveAccess(rules, rule);
      const [users, networks] = [logins?.map(({ user }) => user), allowedClients?.slice()];
      return { place: formatPlace(rule), service: rule.service, users, networks };
    });
  return rows.some(({ users, networks }) => users ?? networks) ? rows : [];
}

const LOSSES: Readonly<Record<AccessKind, string>> = {
  logins: "no longer asks for a password",
  allowedClients: "is no longer limited to certain addresses",
};

/** Returns a warning for each path that loses a list, and for each that begins to inherit one, on the hosts of some services. */
export function warnAboutAccess(
  before: readonly HostRule[],
  after: readonly HostRule[],
  services: readonly string[],
): string[] {
  const hosts = new Set([...before, ...after].flatMap(({ service, host }) => (services.includes(service) ? host : [])));
  const isAffected = ({ host }: HostRule) => hosts.has(host) || hosts.has(host.replace(/^[^.]+/, "*"));
  return listServedPlaces(before, after)
    .filter((place) => isAffected(place) && place.redirect === undefined)
    .flatMap((place) => {
      const access = dropOpenList(resolveAccess(after, place));
      // A new host name takes the place of those that its service had.
      const isKnown = listEnclosing(before, place).length > 0;
      const earlier = isKnown ? [place] : before.filter(({ service }) => service === place.service);
      const had = (kind: AccessKind) =>
        earlier.length > 0 && earlier.every((one) => dropOpenList(resolveAccess(before, one))[kind] !== undefined);
      const lost = ACCESS_KINDS.filter((kind) => access[kind] === undefined && had(kind));
      if (lost.length === 0) return explainInheritance(before, after, place);
      const reasons = lost.map((kind) => LOSSES[kind]).join(" and ");
      return (access.logins ?? access.allowedClients) === undefined
        ? `${formatPlace(place)} BECOMES PUBLIC: it ${reasons}`
        : `${formatPlace(place)} ${reasons}`;
    });
}

/** Returns the rules of a deploy, and then the other paths that they serve: dropped ones, and those of wildcards. */
function listServedPlaces(before: readonly HostRule[], after: readonly HostRule[]): HostRule[] {
  const served = [...after];
  for (const place of listPlaces([...before, ...after])) {
    const [owner] = listEnclosing(after, place);
    if (owner === undefined || isSamePlace(owner, place)) continue;
    if (owner.host === place.host || before.some((rule) => isSamePlace(rule, place)))
      served.push({ ...owner, ...place });
  }
  return served;
}

/** A path without lists was open in version 0.5.0. Its owner may rely on that, for example for webhooks. */
function explainInheritance(before: readonly HostRule[], after: readonly HostRule[], place: HostRule): string[] {
  const lifted = before.find((rule) => isSamePlace(rule, place))?.lifts ?? [];
  const [text, remedies] = [
    formatPlace(place),
    { logins: "BasicAuth=% off", allowedClients: "AllowIP=% 0.0.0.0/0 ::/0" },
  ];
  return lifted.flatMap((kind) => {
    const guard = findGuard(after, place, kind);
    if (guard === undefined || isSamePlace(guard, place)) return [];
    return `${text} now inherits a restriction from ${formatPlace(guard)}. To keep it open, add ${remedies[kind].replace("%", () => text)}`;
  });
}
