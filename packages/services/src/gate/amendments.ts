// Notes in a spec what the gate has changed, so that the command and the status can say so.
import { findGuard, type HostRule } from "@keelson/proxy/core";
import {
  type CopiedList,
  SETTING_KEYS,
  type ServiceRecord,
  type Settings,
  type Spec,
} from "@keelson/service-records/schemas";
import { admitsNobody } from "../traffic/core/access/access-lists.ts";
import { buildRules, formatPlace, isSamePlace } from "../traffic/core/host-settings.ts";

type Amendments = NonNullable<Spec["amendments"]>;

export const NO_AMENDMENTS: Amendments = { kept: [], closed: [], lost: [], regained: [], hosts: [] };

/** Returns each of some copied lists once, or undefined if there are none. */
export function mergeCopies(
  some: readonly CopiedList[] = [],
  others: readonly CopiedList[] = [],
): Amendments["copied"] {
  const copies = new Map([...some, ...others].map((one) => [`${one.kind} ${formatPlace(one)}`, one]));
  return copies.size === 0 ? undefined : [...copies.values()];
}

/** Returns a spec with other settings, and with the reasons for them. */
export function amend(spec: Spec, settings: Settings, reasons: Partial<Omit<Amendments, "hosts">>): Spec {
  const { kept, closed, lost, moves, regained, hosts, yielded, copied } = spec.amendments ?? NO_AMENDMENTS;
  const isAdded = (place: Settings["hosts"][number]) =>
    hosts.some((one) => isSamePlace(one, place)) || !spec.settings.hosts.some((one) => isSamePlace(one, place));
  const amendments = {
    kept: [...new Set([...kept, ...(reasons.kept ?? [])])],
    closed: [...new Set([...closed, ...(reasons.closed ?? [])])],
    lost: [...new Set([...lost, ...(reasons.lost ?? [])])],
    moves: reasons.moves ?? moves,
    regained: [...new Set([...regained, ...(reasons.regained ?? [])])],
    hosts: settings.hosts.filter(isAdded),
    yielded,
    copied: mergeCopies(copied, reasons.copied),
  };
  return { ...spec, settings, amendments };
}

/** Returns the amendments of earlier settings in which some lists are only copies of inherited ones. */
export function markCopies(settings: Settings, copied: Amendments["copied"] = []): Amendments | undefined {
  if (copied.length === 0) return undefined;
  const rules = buildRules("", settings);
  const inForce = copied.filter(({ kind, ...place }) => findGuard(rules, place, kind) !== undefined);
  const kept = inForce.map(({ kind, ...place }) => `${SETTING_KEYS[kind]}= for ${formatPlace(place)}`);
  return { ...NO_AMENDMENTS, kept, copied };
}

/** Returns a spec whose code admits only some visitors at certain paths, whenever it answers there. */
export function addYielded(spec: Spec, limits: Amendments["yielded"] = []): Spec {
  if (limits.length === 0) return spec;
  const amendments = spec.amendments ?? NO_AMENDMENTS;
  const known = amendments.yielded ?? [];
  const added = limits.filter((limit) => !known.some((one) => isSamePlace(one, limit)));
  return added.length === 0 ? spec : { ...spec, amendments: { ...amendments, yielded: [...known, ...added] } };
}

/**
 * Makes what the gate has kept a spec's own settings. Its moves stay, since an atomic deploy may still take them back.
 */
export function adoptAmendments(spec: Spec): Spec {
  const moves = spec.amendments?.moves;
  return { ...spec, amendments: moves && { ...NO_AMENDMENTS, moves } };
}

/** Changes the wanted and the good spec of a service. It returns the same record if neither has changed. */
export function amendBoth(record: ServiceRecord, change: (spec: Spec) => Spec): ServiceRecord {
  const wanted = change(record.wanted);
  const good = record.good && change(record.good);
  return wanted === record.wanted && good === record.good ? record : { ...record, wanted, good };
}

/** Explains how a service differs from what its user has asked for. */
export function describeAmendments({ name, wanted, lastRun }: ServiceRecord): string[] {
  const { kept, closed, lost, regained } = wanted.amendments ?? NO_AMENDMENTS;
  const notes: string[] = [];
  if (kept.length > 0)
    notes.push(`${name} keeps its current ${kept.join(" and ")}, because only a deploy lifts a restriction`);
  for (const subject of closed) notes.push(`${subject} of ${name} stays closed, because only a deploy widens access`);
  const cause = lastRun === undefined ? "a deploy has failed" : "its new version has not run";
  if (lost.length > 0)
    notes.push(`${name} does not have ${lost.join(" and ")} until the next deploy, because ${cause}`);
  const retained = regained.filter((subject) => !closed.includes(subject));
  if (retained.length > 0)
    notes.push(
      `${name} still has ${retained.join(" and ")}, because the deploy that would have changed that has not succeeded`,
    );
  return notes;
}

/** Names the hosts that a service lacks although it has completed, because their first service has not. */
export function describeHeldHosts({ name, wanted }: ServiceRecord, all: readonly ServiceRecord[]): string[] {
  const notes: string[] = [];
  for (const holder of all.filter((other) => other.phase === "paused" && other.name !== name)) {
    const held = wanted.settings.hosts.filter((place) =>
      holder.good?.settings.hosts.some((one) => isSamePlace(one, place)),
    );
    for (const place of held)
      notes.push(
        `${name} does not get ${formatPlace(place)} while the deploy of ${holder.name} is paused. Deploy ${holder.name} again`,
      );
  }
  return notes;
}

/** Names the paths of a service that admit nobody. `rules` are those that the ingress has. */
export function describeClosedPaths({ name }: ServiceRecord, rules: readonly HostRule[]): string[] {
  const closed = rules.filter((rule) => rule.service === name && admitsNobody(rule));
  return closed.map(
    (rule) =>
      `nobody can reach ${formatPlace(rule)}, because two lists for it have no visitor in common. To open it, deploy the whole project with --prune`,
  );
}
