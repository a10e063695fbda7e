// The gate closes a path with an address list that admits nobody. The paths below it would inherit that list.
import { findGuard, type HostRule, resolveAccess } from "@keelson/proxy/core";
import { LIST_MAX, type Spec } from "@keelson/service-records/schemas";
import { admitsNobody, EVERYWHERE } from "../traffic/core/access/access-lists.ts";
import { isSamePlace, listWantedRules, type Place } from "../traffic/core/host-settings.ts";
import { amend, amendBoth } from "./amendments.ts";
import type { NextState } from "./next-state.ts";

/** Lets other services keep their visitors below a path that has just been closed. `before` are the rules in force. */
export function keepPathsBelowOpen(next: NextState, before: readonly HostRule[]): void {
  const after = listWantedRules(next.list());
  for (const rule of after) {
    const guard = findGuard(after, rule, "allowedClients");
    if (guard === undefined || guard.service === rule.service || !admitsNobody(guard)) continue;
    // Such a list in a user's own file is meant to be inherited.
    if (next.author === "deploy" && next.proposals.has(guard.service)) continue;
    const present = resolveAccess(before, rule);
    const isServing = before.some((one) => one.service === rule.service && isSamePlace(one, rule));
    if (!isServing || admitsNobody(present)) continue;
    const place = { host: rule.host, prefix: rule.prefix };
    const networks = present.allowedClients ?? EVERYWHERE;
    next.put(amendBoth(next.get(rule.service), (spec) => addNetworks(spec, place, networks)));
  }
}

function addNetworks(spec: Spec, scope: Place, networks: readonly string[]): Spec {
  const { hosts, allowedClients: own = [] } = spec.settings;
  const hasList = own.some((entry) => isSamePlace(entry.scope ?? scope, scope));
  if (hasList || !hosts.some((place) => isSamePlace(place, scope))) return spec;
  const allowedClients = [...own, ...networks.map((network) => ({ scope, network }))];
  if (allowedClients.length > LIST_MAX) return spec;
  return amend(spec, { ...spec.settings, allowedClients }, { copied: [{ ...scope, kind: "allowedClients" }] });
}
