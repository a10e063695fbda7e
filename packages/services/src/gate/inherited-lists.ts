// A path can inherit its lists from another service. It gets copies of them before a change of that service lifts them.

import { type Access, type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import { type CopiedList, ServiceError, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { admitBoth, admitsNobody, exceeds, intersectAccess, isWider } from "../traffic/core/access/access-lists.ts";
import { buildRules, formatPlace, isSamePlace, listWantedRules, type Place } from "../traffic/core/host-settings.ts";
import { addYielded, amendBoth } from "./amendments.ts";
import { guardPlace } from "./exposure.ts";
import { isLeftOut } from "./left-out.ts";
import type { NextState } from "./next-state.ts";
import { findOwner, type Ingress, listFinalRules, type Opening } from "./openings.ts";
import { closeOpenings, restrict } from "./restrictions.ts";

/** Reports whether a deploy gives up a restricted path, which then leads to a service that it does not include. */
export const hasFallenToOther = (next: NextState, { service, place }: Opening): boolean =>
  isLeftOut(next, service) && !next.get(service).wanted.settings.hosts.some((own) => isSamePlace(own, place));

/** A deploy has not asked to admit anybody to a service that it is going to prune, or that it leaves out. */
export function keepOthersRestricted(next: NextState, before: Ingress): void {
  const orphans = next.listOrphans();
  const all = listWantedRules(next.list());
  for (const orphan of orphans) keepInheritedLists(next, orphan, before, all);
  const final = all.filter(({ service }) => !orphans.some(({ name }) => name === service));
  // A service that the file no longer has counts with or without `--prune`.
  const ofFile = all.filter(({ service }) => !next.consent.orphans?.includes(service) || !isLeftOut(next, service));
  for (const rule of ofFile.length === all.length ? [] : ofFile)
    checkOrphanAbove(next, rule, before, { all, final: ofFile });
  const isWidened = (rule: HostRule) => exceeds(resolveAccess(final, rule), resolveAccess(before.wanted, rule));
  const widened = final.filter((rule) => isLeftOut(next, rule.service) && isWidened(rule));
  for (const name of new Set(widened.map(({ service }) => service)))
    keepInheritedLists(next, next.get(name), before, final);
  keepListsOfForeignOrphans(next);
}

/** A path may begin to inherit from a service that the deploy of another project is about to prune. */
function keepListsOfForeignOrphans(next: NextState): void {
  const all = listWantedRules(next.list());
  const staying = new Set(listFinalRules(next.view, next.list()).map(({ service }) => service));
  if (all.every(({ service }) => staying.has(service))) return;
  for (const [name, { runtime }] of next.proposals) {
    const isOwn = (service: string) => next.get(service).wanted.runtime.project === runtime.project;
    const later = all.filter(({ service }) => staying.has(service) || isOwn(service));
    keepInheritedLists(next, next.get(name), { wanted: all, inForce: all }, later);
  }
}

/** A path would inherit from an orphan until that is pruned, and for good if the deploy fails. @throws ServiceError */
function checkOrphanAbove(
  next: NextState,
  rule: HostRule,
  { inForce }: Ingress,
  after: Record<"all" | "final", HostRule[]>,
): void {
  const access = resolveAccess(after.all, rule);
  if (isLeftOut(next, rule.service) || !exceeds(access, resolveAccess(after.final, rule))) return;
  if (findOwner(inForce, rule)?.service === rule.service && !exceeds(access, resolveAccess(inForce, rule))) return;
  const orphan = listEnclosing(after.all, rule).find((one) => !after.final.includes(one))?.service;
  throw new ServiceError(
    `${rule.service} would admit too many visitors at ${formatPlace(rule)}, because that inherits from ${orphan} until it is destroyed. Give the path its own lists, or destroy ${orphan} first`,
  );
}

function keepInheritedLists(next: NextState, record: ServiceRecord, before: Ingress, after: readonly HostRule[]): void {
  const { name } = record;
  const others = after.filter(({ service }) => service !== name);
  const keep = (spec: Spec) => {
    const rules = [...buildRules(name, spec.settings), ...others];
    const openings: Opening[] = [];
    for (const place of spec.settings.hosts) {
      const access = resolveAccess(rules, place);
      // A list that replaces the inherited one applies to an orphan. `checkLeftOut` refuses that for other services.
      const limit = intersectAccess(resolveLimit(before, place), access);
      if (exceeds(access, limit)) openings.push({ service: name, place, limit });
    }
    return openings.length === 0 ? spec : restrict(name, spec, openings, others, undefined);
  };
  const kept = amendBoth(record, keep);
  if (kept !== record) next.put(kept);
}

const resolveLimit = ({ wanted, inForce }: Ingress, place: Place): Access =>
  intersectAccess(resolveAccess(wanted, place), resolveAccess(inForce, place));

/** While a service has untried code and no replicas, the code that it may return to keeps the lists that it has had. */
export function keepLastRunRestricted(next: NextState, before: readonly HostRule[]): void {
  for (const { name, lastRun, wanted } of next.list()) {
    if (lastRun === undefined || lastRun.revision === wanted.revision) continue;
    // From the next change on, the service's own rules are those of the untried code.
    const hasJustStopped = next.view.listedService(name)?.lastRun?.revision !== lastRun.revision;
    const former = before.filter(({ service }) => hasJustStopped || service !== name);
    const kept = keepInherited(name, lastRun, former, listWantedRules(next.list()));
    if (kept !== lastRun) next.update(name, { lastRun: kept });
  }
}

/**
 * Returns a spec to which a service may return later, with the lists that it has `before` and would lose `after`. It
 * has them from the service above it, or because another service answers at a restricted path below it.
 */
export function keepInherited(name: string, spec: Spec, before: readonly HostRule[], after: readonly HostRule[]): Spec {
  const own = buildRules(name, spec.settings);
  const isOwn = ({ service }: HostRule) => service === name;
  const former = [...before.filter(isOwn), ...own, ...before.filter((rule) => !isOwn(rule))];
  const others = after.filter((rule) => !isOwn(rule));
  const later = [...own, ...others];
  const isOpening = (place: Place) =>
    findOwner(later, place)?.service === name && exceeds(resolveAccess(later, place), resolveAccess(former, place));

  const openings = own.filter(isOpening).map(({ host, prefix }) => {
    const place = { host, prefix };
    return { service: name, place, limit: resolveAccess(former, place) };
  });
  const kept = openings.length === 0 ? spec : restrict(name, spec, openings, others, undefined);
  const fallen = before.filter((rule) => !own.some((one) => isSamePlace(one, rule)) && isOpening(rule));
  const limits = fallen.map((rule) =>
    guardPlace(rule, admitBoth(resolveAccess(later, rule), resolveAccess(former, rule))),
  );
  return addYielded(kept, limits);
}

/** A list that the gate has copied into a path must not hide a later restriction that the path would have inherited. */
export function narrowCopies(next: NextState, before: Ingress): void {
  const copies = next
    .list()
    .flatMap(({ name, wanted }) => wanted.amendments?.copied?.map((copy) => ({ name, copy })) ?? []);
  if (copies.length === 0) return;
  // A copy can inherit from another one, so the outer paths come first.
  const rules = listFinalRules(next.view, next.list());
  const measureDepth = (place: Place) => listEnclosing(rules, place).length;
  copies.sort((a, b) => measureDepth(a.copy) - measureDepth(b.copy));
  for (const { name, copy } of copies) narrowCopy(next, before, name, copy);
}

function narrowCopy(next: NextState, before: Ingress, name: string, { kind, ...place }: CopiedList): void {
  const after = listFinalRules(next.view, next.list());
  if (findOwner(after, place)?.service !== name) return;
  const isOther = ({ service }: HostRule) => service !== name;
  const inherited = resolveAccess(after.filter(isOther), place);
  const earlier = resolveAccess(before.wanted.filter(isOther), place);
  const isReopened = admitsNobody(earlier) && !admitsNobody(inherited);
  const isLater = isWider(earlier, inherited, kind) || (isReopened && kind === "allowedClients");
  const own = { [kind]: resolveAccess(after, place)[kind] };
  if (!isLater || !isWider(own, inherited, kind)) return;
  const opening = { service: name, place, limit: { [kind]: inherited[kind] } };
  next.put(closeOpenings(next, next.get(name), [opening], after));
}
