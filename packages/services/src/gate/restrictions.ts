// Writes the lists that close an opening into the specs of a service.

import { ACCESS_KINDS, type AccessKind, type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import { LIST_MAX, SETTING_KEYS, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { intersectAccess, isWider } from "../traffic/core/access/access-lists.ts";
import { resolveWithSimilar } from "../traffic/core/access/similar-paths.ts";
import { keepSpelling, spellOut } from "../traffic/core/access/spelling.ts";
import { buildRules, isSamePlace, type Place } from "../traffic/core/host-settings.ts";
import { amend } from "./amendments.ts";
import type { NextState } from "./next-state.ts";
import { type Opening, refuse } from "./openings.ts";

/** The old code of a deploy that is under way needs no amendment, since the ingress also enforces the wanted lists. */
export function closeOpenings(
  next: NextState,
  record: ServiceRecord,
  openings: readonly Opening[],
  rules: readonly HostRule[],
): ServiceRecord {
  const { name, wanted, good } = record;
  const others = rules.filter(({ service }) => service !== name);
  const present = next.view.listedService(name)?.wanted;
  const close = (spec: Spec) => restrict(name, spec, openings, others, present);
  const isSettled = good !== undefined && good.release === wanted.release;
  return { ...record, wanted: close(wanted), good: isSettled ? close(good) : good };
}

/** Returns a spec that stays within the limits. A restricted path needs its own `Host=`, which it may not have yet. */
export function restrict(
  service: string,
  spec: Spec,
  openings: readonly Opening[],
  others: readonly HostRule[],
  present: Spec | undefined,
): Spec {
  const rules = [...buildRules(service, spec.settings), ...others];
  const added = openings.filter(({ place }) => !spec.settings.hosts.some((one) => isSamePlace(one, place)));
  const hosts = [...spec.settings.hosts, ...added.map(({ place }) => place)];
  if (added[0] !== undefined && hosts.length > LIST_MAX) throw refuse(added[0]);
  const rows = hosts.map((place) => {
    const limit = openings.find((one) => isSamePlace(one.place, place))?.limit ?? {};
    return { place, access: intersectAccess(resolveWithSimilar(rules, place), limit) };
  });
  const kept = openings.flatMap(({ place, limit }) =>
    ACCESS_KINDS.filter((kind) => isWider(resolveAccess(rules, place), limit, kind)).map(
      (kind) => `${SETTING_KEYS[kind]}= for ${place.host}${place.prefix}`,
    ),
  );
  const settings = { ...spec.settings, hosts, ...spellOut(rows) };
  const copied = hosts.flatMap((place) => {
    const inherited = ACCESS_KINDS.filter(
      (kind) => isInheriting(service, rules, place, kind) && !hasOwnList(present, place, kind),
    );
    return inherited.map((kind) => ({ ...place, kind }));
  });
  return amend(spec, keepSpelling(service, settings, present?.settings, others), { kept, copied });
}

/** Reports whether a service leaves one kind of list for a place to other services. */
function isInheriting(service: string, rules: readonly HostRule[], place: Place, kind: AccessKind): boolean {
  const isDecisive = (rule: HostRule) => rule[kind] !== undefined || rule.lifts?.includes(kind) === true;
  return listEnclosing(rules, place).find(isDecisive)?.service !== service;
}

/** A list that a service's file has for a place is no copy, even if the gate keeps it for code that has inherited one. */
function hasOwnList(spec: Spec | undefined, place: Place, kind: AccessKind): boolean {
  if (spec === undefined) return false;
  const isCopy = spec.amendments?.copied?.some((one) => one.kind === kind && isSamePlace(one, place)) === true;
  return !isCopy && buildRules("", spec.settings).some((rule) => isSamePlace(rule, place) && rule[kind] !== undefined);
}
