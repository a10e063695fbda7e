import {
  ACCESS_KINDS,
  type Access,
  type AccessKind,
  findGuard,
  listEnclosing,
  resolveAccess,
} from "@keelson/proxy/core";
import type { Ways } from "@keelson/service-records/schemas";
import { buildRules, formatPlace } from "../host-settings.ts";
import { dropOpenList, exceeds, isCovered } from "./access-lists.ts";

/** A list that a path takes from another service. Both places are written as `HOST[/PREFIX]`. */
export interface InheritedList {
  readonly kind: AccessKind;
  readonly service: string;
  readonly place: string;
  readonly from: { readonly service: string; readonly place: string };
  /** Reports whether another list of that kind, with users' names or networks, admits nobody else. */
  readonly covers: (list: readonly string[]) => boolean;
}

function covers({ logins = [], allowedClients = [] }: Access, kind: AccessKind, list: readonly string[]): boolean {
  if (kind === "logins") return list.every((name) => logins.some(({ user }) => user === name));
  return list.every((network) => isCovered(network, allowedClients));
}

/** Returns the lists that some services would inherit from each other. */
export function listInheritedLists(services: ReadonlyMap<string, Ways>): InheritedList[] {
  const rules = [...services].flatMap(([name, settings]) => buildRules(name, settings));
  const lists: InheritedList[] = [];
  for (const rule of rules) {
    for (const kind of ACCESS_KINDS) {
      const guard = findGuard(rules, rule, kind);
      if (guard === undefined || guard.service === rule.service || dropOpenList(guard)[kind] === undefined) continue;
      const from = { service: guard.service, place: formatPlace(guard) };
      lists.push({
        kind,
        service: rule.service,
        place: formatPlace(rule),
        from,
        covers: (list) => covers(guard, kind, list),
      });
    }
  }
  return lists;
}

/** A restricted path that one service takes out of the host of another. All are written as `HOST[/PREFIX]`. */
export interface ShieldedPath {
  readonly service: string;
  readonly place: string;
  /** The service that would answer there otherwise, with fewer restrictions, and its place. */
  readonly outer: { readonly service: string; readonly place: string };
}

/** Returns the paths that would be open to more visitors if some service were missing. */
export function listShieldedPaths(services: ReadonlyMap<string, Ways>): ShieldedPath[] {
  const rules = [...services].flatMap(([name, settings]) => buildRules(name, settings));
  return rules.flatMap((rule) => {
    const others = rules.filter(({ service }) => service !== rule.service);
    const [outer] = listEnclosing(others, rule);
    if (outer === undefined || outer.redirect !== undefined) return [];
    if (!exceeds(resolveAccess(others, rule), resolveAccess(rules, rule))) return [];
    return {
      service: rule.service,
      place: formatPlace(rule),
      outer: { service: outer.service, place: formatPlace(outer) },
    };
  });
}
