// The part of the rule on access that concerns hosts and paths. A path can inherit its lists from another service, or
// fall to another service when its own goes away, so the whole ingress is compared.
//
// The ingress admits nobody whom the wanted specs refuse (traffic/core/host-rules.ts). So it is enough that only a
// deploy can make those admit more visitors.

import { type HostRule, listEnclosing } from "@keelson/proxy/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { isSamePlace } from "../traffic/core/host-settings.ts";
import { keepPathsBelowOpen } from "./closed-paths.ts";
import { hasFallenToOther, keepLastRunRestricted, keepOthersRestricted, narrowCopies } from "./inherited-lists.ts";
import { checkLeftOut } from "./left-out.ts";
import type { Difference, NextState } from "./next-state.ts";
import { keepAdmitted, renewWays } from "./old-code.ts";
import {
  findOwner,
  type Ingress,
  listFinalRules,
  listOpenings,
  type Opening,
  readIngress,
  refuse,
} from "./openings.ts";
import { closeOpenings } from "./restrictions.ts";
import { checkRevoked } from "./revoked.ts";

/** Closing one opening can reveal another, for example when a path no longer inherits from a service that is reverted. */
const ROUNDS_MAX = 8;

/** Gives each service the lists without which one of its paths would admit a visitor who is refused now. @throws ServiceError */
export function keepHostsRestricted(next: NextState, differences: readonly Difference[]): void {
  const before = readIngress(next.view, next.view.listedServices());
  narrowCopies(next, before);
  const hosts = listAffectedHosts(differences, next.listOrphans());
  const isDeploy = next.author === "deploy";
  if (isDeploy) keepOthersRestricted(next, before);
  closeAllOpenings(next, before, hosts, (opening) => !isDeploy || hasFallenToOther(next, opening));
  if (isDeploy) checkLeftOut(next, before.wanted);
  if (isDeploy) checkRevoked(next);
  keepPathsBelowOpen(next, before.inForce);
  renewWays(next);
  keepAdmitted(next, before.inForce);
  keepLastRunRestricted(next, before.inForce);
}

/** @throws ServiceError */
function closeAllOpenings(
  next: NextState,
  before: Ingress,
  hosts: ReadonlySet<string>,
  counts: (opening: Opening) => boolean,
): void {
  for (let round = 0; ; round++) {
    const orphans = next.listOrphans();
    const staying = next.list().filter((record) => !orphans.includes(record));
    const rules = listFinalRules(next.view, staying);
    const openings = listOpenings(next, before, rules, hosts).filter(counts);
    const [first] = openings;
    if (first === undefined) return;
    if (round === ROUNDS_MAX) throw refuse(first);
    const outermost = selectOutermost(openings, rules);
    const closing = new Set([...outermost, ...outermost.flatMap((one) => listHiddenPaths(one, openings, rules))]);
    for (const [name, own] of Map.groupBy(closing, ({ service }) => service))
      next.put(closeOpenings(next, next.get(name), own, rules));
  }
}

/**
 * Leaves out the paths below an opening of another service. They may inherit its list, and then need none of their
 * own. That does not hold below a path which only falls to that service, since its next deploy drops the list there.
 */
function selectOutermost(openings: readonly Opening[], rules: readonly HostRule[]): Opening[] {
  const guards = openings.filter(({ place }) => rules.some((rule) => isSamePlace(rule, place)));
  const isBelow = (inner: Opening, outer: Opening) =>
    inner.service !== outer.service && listEnclosing([outer.place], inner.place).length > 0;
  return openings.filter((inner) => !guards.some((outer) => isBelow(inner, outer)));
}

/** A host that gets a rule for its root no longer has the paths of its wildcard, so these need rules as well. */
function listHiddenPaths(
  { place: root }: Opening,
  openings: readonly Opening[],
  rules: readonly HostRule[],
): Opening[] {
  const wildcard = findOwner(rules, root)?.host;
  if (root.prefix !== "" || wildcard === root.host) return [];
  const paths = rules.filter(({ host, prefix }) => host === wildcard && prefix !== "");
  return paths.map(({ service, prefix }) => {
    const place = { host: root.host, prefix };
    const opening = openings.find((one) => isSamePlace(one.place, place));
    return opening ?? { service: findOwner(rules, place)?.service ?? service, place, limit: {} };
  });
}

const listHostNames = (record: ServiceRecord | undefined): string[] =>
  [record?.wanted, record?.good].flatMap((spec) => spec?.settings.hosts ?? []).map(({ host }) => host);

function listAffectedHosts(differences: readonly Difference[], orphans: readonly ServiceRecord[]): Set<string> {
  const records = [...differences.flatMap(({ before, after }) => [before, after]), ...orphans];
  return new Set(records.flatMap(listHostNames));
}
