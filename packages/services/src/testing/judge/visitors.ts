// The visitors who try every host and path, and what the ingress does with them.
import { type HostRule, resolveAccess } from "@keelson/proxy/core";
import { ADDRESSES, findAddress, listAdminPlaces, type Place, parsePlace, qualify, unqualify } from "./file.ts";
import type { Service } from "./script.ts";

export const HOSTS = ["a.test", "b.test"];
const PREFIXES = ["", "/api", "/admin", "/api/admin"];
const USERS = ["ann", "bob", "nobody"];

/** The service that has the visitor's path, and whether the visitor gets through to it. */
export interface Verdict {
  readonly service: string;
  readonly isAdmitted: boolean;
}

/** By visitor, such as `ann from office at a.test/api`. A visitor whose path no service has is missing. */
export type Verdicts = ReadonlyMap<string, Verdict>;

function findOwner(rules: readonly HostRule[], { host, prefix }: Place): HostRule | undefined {
  const enclosing = rules.filter((rule) => rule.host === host && `${prefix}/`.startsWith(`${rule.prefix}/`));
  return enclosing.sort((a, b) => b.prefix.length - a.prefix.length)[0];
}

function visitPlace(rules: readonly HostRule[], place: Place, verdicts: Map<string, Verdict>): void {
  const owner = findOwner(rules, place);
  if (owner === undefined) return;
  const { logins, allowedClients } = resolveAccess(rules, place);
  for (const [origin, address] of Object.entries(ADDRESSES)) {
    const isNear = allowedClients?.some((network) => [address, `${address}/32`, "0.0.0.0/0"].includes(network)) ?? true;
    for (const user of USERS) {
      const isKnown = logins?.some((login) => login.user === user) ?? true;
      const verdict = { service: unqualify(owner.service), isAdmitted: isNear && isKnown };
      verdicts.set(`${user} from ${origin} at ${place.host}${place.prefix}`, verdict);
    }
  }
}

export function visit(rules: readonly HostRule[] = []): Verdicts {
  const verdicts = new Map<string, Verdict>();
  for (const host of HOSTS) for (const prefix of PREFIXES) visitPlace(rules, { host, prefix }, verdicts);
  return verdicts;
}

/** Returns the rules that the manual promises for a service in a file. */
export function listRules(service: Service): HostRule[] {
  const { keys } = service;
  const createRule = (place: Place, users: readonly string[] | undefined): HostRule => ({
    ...place,
    service: qualify(service.name),
    logins: users?.map((user) => ({ user, hash: "" })),
    allowedClients: keys.from?.map(findAddress),
  });
  return [
    ...(keys.host ?? []).map((text) => createRule(parsePlace(text), keys.users)),
    ...listAdminPlaces(service).map((place) => createRule(place, keys.admin)),
  ];
}
