// A host with a rule for its root has none of the paths of its wildcard. If one service has both, the pages behind a
// restricted path of the wildcard are open at that host, which its user hardly expects.

import { type HostRule, resolveAccess } from "@keelson/proxy/core";
import { refusal } from "../core/proposal.ts";
import { exceeds } from "../traffic/core/access/access-lists.ts";
import { toWildcard } from "../traffic/core/host-rules.ts";
import { formatPlace, isSamePlace, listWantedRules, type Place } from "../traffic/core/host-settings.ts";
import type { NextState } from "./next-state.ts";
import { findOwner } from "./openings.ts";

interface Bypass {
  /** The restricted path of the wildcard. */
  readonly guard: HostRule;
  /** The same path on a host of the same service. */
  readonly place: Place;
}

/** Refuses a deploy that creates such a way around a list. One that exists already may stay. @throws ServiceError */
export function checkHiddenPaths(next: NextState): void {
  const known = listBypasses(listWantedRules(next.view.listedServices()));
  for (const { guard, place } of listBypasses(listWantedRules(next.list()))) {
    const proposal = next.proposals.get(guard.service);
    if (proposal === undefined || known.some((one) => isSamePlace(one.place, place))) continue;
    throw refusal(
      proposal,
      `Host=${place.host}`,
      `would serve ${formatPlace(place)} without the lists of ${formatPlace(guard)}, because it has none of the paths of its wildcard. Add Host=${formatPlace(place)}, with the lists that it should have`,
    );
  }
}

function listBypasses(rules: readonly HostRule[]): Bypass[] {
  const bypasses: Bypass[] = [];
  for (const guard of rules.filter(({ host, prefix }) => host.startsWith("*.") && prefix !== "")) {
    const lists = { logins: guard.logins, allowedClients: guard.allowedClients };
    const roots = rules.filter(({ host, prefix }) => prefix === "" && toWildcard(host) === guard.host);
    for (const { host } of roots) {
      const place = { host, prefix: guard.prefix };
      const owner = findOwner(rules, place);
      if (owner?.service !== guard.service || owner.redirect !== undefined || isSamePlace(owner, place)) continue;
      if (exceeds(resolveAccess(rules, place), lists)) bypasses.push({ guard, place });
    }
  }
  return bypasses;
}
