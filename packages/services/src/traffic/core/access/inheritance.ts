import { ACCESS_KINDS, type AccessKind, findGuard } from "@keelson/proxy/core";
import type { Ways } from "@keelson/service-records/schemas";
import { buildRules, formatPlace } from "../host-settings.ts";

/** A list that a path takes from another service. Both places are written as `HOST[/PREFIX]`. */
export interface InheritedList {
  readonly kind: AccessKind;
  readonly service: string;
  readonly place: string;
  readonly from: { readonly service: string; readonly place: string };
}

/** Returns the lists that some services would inherit from each other. */
export function listInheritedLists(services: ReadonlyMap<string, Ways>): InheritedList[] {
  const rules = [...services].flatMap(([name, settings]) => buildRules(name, settings));
  const lists: InheritedList[] = [];
  for (const rule of rules) {
    for (const kind of ACCESS_KINDS) {
      const guard = findGuard(rules, rule, kind);
      if (guard === undefined || guard.service === rule.service) continue;
      const from = { service: guard.service, place: formatPlace(guard) };
      lists.push({ kind, service: rule.service, place: formatPlace(rule), from });
    }
  }
  return lists;
}
