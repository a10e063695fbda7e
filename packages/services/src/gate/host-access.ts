// The part of the rule on access that concerns hosts and paths. A path can inherit its lists from another service, or
// fall to another service when its own goes away, so the whole ingress is compared.

import {
  ACCESS_KINDS,
  type Access,
  type AccessKind,
  type HostRule,
  listEnclosing,
  resolveAccess,
} from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import {
  type DeploymentRecord,
  LIST_MAX,
  SETTING_KEYS,
  ServiceError,
  type ServiceRecord,
  type Settings,
  type Spec,
  specsOf,
} from "@keelson/service-records/schemas";
import { findDeployment, isOpen, readOwn } from "../core/catalog.ts";
import { haveCommonClient, intersectAccess, isWider } from "../traffic/core/access/access-lists.ts";
import { keepSpelling, spellOut } from "../traffic/core/access/spelling.ts";
import { buildRules, formatPlace, isSamePlace, listWantedRules } from "../traffic/core/host-rules.ts";
import { amend } from "./amendments.ts";
import { listRulesInForce, readExposure, recallExposure } from "./exposure.ts";
import type { Difference, NextState } from "./next-state.ts";
import { listSuccessors } from "./returning.ts";

type Place = Settings["hosts"][number];

/** The rules of the ingress: those that it has now, and those that it will have when all deploys have succeeded. */
interface Ingress {
  readonly inForce: readonly HostRule[];
  readonly wanted: readonly HostRule[];
}

/** A place at which a service would admit more visitors than `limit` does. */
interface Opening {
  readonly service: string;
  readonly place: Place;
  readonly limit: Access;
}

/** Closing one opening can reveal another, for example when a path no longer inherits from a service that is reverted. */
const ROUNDS_MAX = 8;

/** Gives each service the lists without which one of its paths would admit a visitor who is refused now. @throws ServiceError */
export function keepHostsRestricted(next: NextState, differences: readonly Difference[]): void {
  const { view } = next;
  const hosts = listAffectedHosts(next, differences);
  const present = readIngress(view, view.listedServices());
  narrowCopies(next, present);
  if (next.author === "deploy") postponeLifting(next, present);
  // A deploy may admit whom its files admit. But until it has ended, old and new rules mix, and that must admit nobody else.
  const orphans = next.listOrphans();
  const staying = next.list().filter((record) => !orphans.includes(record));
  const before = next.author === "deploy" ? { ...present, wanted: readIngress(view, staying).wanted } : present;
  for (let round = 0; ; round++) {
    const after = readIngress(view, next.list());
    const ofWanted = next.author === "deploy" ? [] : listOpenings(next, before, after, "wanted", hosts);
    const stage = ofWanted.length > 0 ? "wanted" : "inForce";
    const openings = ofWanted.length > 0 ? ofWanted : listOpenings(next, before, after, "inForce", hosts);
    const [first] = openings;
    if (first === undefined) return keepLastRunRestricted(next, present, after);
    if (round === ROUNDS_MAX) throw refuse(first);
    for (const [name, own] of Map.groupBy(selectOutermost(openings), ({ service }) => service))
      next.put(closeOpenings(next, next.get(name), own, stage, after));
  }
}

/**
 * A deploy can replace an unfinished one, or remove the service from which a path inherits. The replicas that still run
 * may rely on those lists.
 */
function postponeLifting(next: NextState, before: Ingress): void {
  const after = listRulesInForce(next.list());
  for (const name of next.proposals.keys()) {
    const earlier = next.view.listedService(name);
    if (earlier === undefined || earlier.wanted.revision === next.get(name).wanted.revision) continue;
    const { hosts } = readExposure(next.view, earlier, before.inForce);
    const isLifted = (place: Place & Access) =>
      ACCESS_KINDS.some((kind) => place[kind] !== undefined && resolveAccess(after, place)[kind] === undefined);
    if (hosts.some(isLifted)) next.update(name, { lifting: hosts });
  }
}

/** While a service has untried code and no replicas, the code that it may return to keeps the lists that it inherits. */
function keepLastRunRestricted(next: NextState, before: Ingress, after: Ingress): void {
  for (const { name, lastRun, wanted } of next.list()) {
    if (lastRun === undefined || lastRun.revision === wanted.revision) continue;
    const kept = keepInherited(name, lastRun, before.inForce, after.inForce);
    if (kept !== lastRun) next.update(name, { lastRun: kept });
  }
}

/** Returns a spec to which a service may return later, with the lists that it inherits `before` and would lose `after`. */
export function keepInherited(name: string, spec: Spec, before: readonly HostRule[], after: readonly HostRule[]): Spec {
  const own = buildRules(name, spec.settings);
  const former = [...own, ...before.filter(({ service }) => service !== name)];
  const others = after.filter(({ service }) => service !== name);
  const openings = spec.settings.hosts
    .map((place) => ({ service: name, place, limit: resolveAccess(former, place) }))
    .filter(({ place, limit }) => exceeds(resolveAccess([...own, ...others], place), limit));
  return openings.length === 0 ? spec : restrict(name, spec, openings, others, undefined);
}

/**
 * Leaves out the paths below an opening of another service. They may inherit its list, and then need none of their
 * own.
 */
function selectOutermost(openings: readonly Opening[]): Opening[] {
  const isBelow = (inner: Opening, outer: Opening) =>
    inner.service !== outer.service && listEnclosing([outer.place], inner.place).length > 0;
  return openings.filter((inner) => !openings.some((outer) => isBelow(inner, outer)));
}

/** A list that the gate has copied into a path must not hide a later restriction that the path would have inherited. */
function narrowCopies(next: NextState, before: Ingress): void {
  for (const { name, wanted } of next.list()) {
    const copies = wanted.amendments?.copied ?? [];
    if (copies.length === 0) continue;
    const after = readIngress(next.view, next.list());
    const others = after.wanted.filter(({ service }) => service !== name);
    const former = before.wanted.filter(({ service }) => service !== name);
    const limits = new Map<string, Opening>();
    for (const { kind, ...place } of copies) {
      const inherited = resolveAccess(others, place);
      const isOwn = findOwner(after.wanted, place)?.service === name;
      const isLater = isWider(resolveAccess(former, place), inherited, kind);
      if (!isOwn || !isLater || !isWider(resolveAccess(after.wanted, place), inherited, kind)) continue;
      const limit = { ...limits.get(formatPlace(place))?.limit, [kind]: inherited[kind] };
      limits.set(formatPlace(place), { service: name, place, limit });
    }
    if (limits.size > 0) next.put(closeOpenings(next, next.get(name), [...limits.values()], "wanted", after));
  }
}

function readIngress(view: ServiceView, records: readonly ServiceRecord[]): Ingress {
  const releases = new Map(records.map(({ name, wanted }) => [name, wanted.release]));
  // A deployment prunes nothing once one of its services has been reverted or replaced.
  const isIntact = ({ services, release }: DeploymentRecord) =>
    Object.keys(services).every((name) => releases.get(name) === release);
  const pruning = [...view.all("deployment").values()].filter((one) => isOpen(one) && isIntact(one));
  const isOrphan = ({ name, generation }: ServiceRecord) =>
    pruning.some(({ orphans }) => readOwn(orphans, name) === generation);
  return { inForce: listRulesInForce(records), wanted: listWantedRules(records.filter((one) => !isOrphan(one))) };
}

const listHostNames = (record: ServiceRecord | undefined): string[] =>
  [record?.wanted, record?.good].flatMap((spec) => spec?.settings.hosts ?? []).map(({ host }) => host);

/** Whether the new host of a service has to wait depends on its old one, so a change of that one affects both. */
function listAffectedHosts(next: NextState, differences: readonly Difference[]): Set<string> {
  const changed = differences.flatMap(({ before, after }) => [...listHostNames(before), ...listHostNames(after)]);
  const hosts = new Set(changed);
  const moving = next.list().filter(({ wanted, good = wanted }) => good.release !== wanted.release);
  const related = moving.map(listHostNames).filter((own) => own.some((host) => hosts.has(host)));
  return new Set([...changed, ...related.flat()]);
}

const refuse = ({ service, place }: Opening): ServiceError =>
  new ServiceError(
    `${service} would admit visitors at ${place.host}${place.prefix} who are refused now, and only a deploy may do that. Deploy ${service} with the lists that it should have`,
  );

const findOwner = (rules: readonly HostRule[], place: Place): HostRule | undefined => listEnclosing(rules, place)[0];

/** Reports whether a rule leads to its service from a place that does not now. A redirect leads to no service. */
function isNewWay(inForce: readonly HostRule[], rule: HostRule): boolean {
  const owner = findOwner(inForce, rule);
  return owner?.service !== rule.service || (owner.redirect !== undefined && rule.redirect === undefined);
}

/** Compares some rules with the ingress before the change, on the given hosts and on those that their wildcards cover. */
function listOpenings(
  next: NextState,
  before: Ingress,
  after: Ingress,
  stage: keyof Ingress,
  hosts: ReadonlySet<string>,
): Opening[] {
  const rules = after[stage];
  const isAffected = ({ host }: Place) => hosts.has(host) || hosts.has(host.replace(/^[^.]+/, "*"));
  const returning = rules.filter((rule) => isAffected(rule) && isNewWay(before.inForce, rule));
  const former = new Map(returning.map((rule) => [rule, listFormerRules(next, before, rule, stage)]));
  const formerPlaces = [...former].flatMap(([{ host }, earlier]) => earlier.map(({ prefix }) => ({ host, prefix })));
  const places = [...rules, ...before.inForce, ...formerPlaces].filter(isAffected);
  const openings: Opening[] = [];
  for (const { host, prefix } of new Map(places.map((one) => [one.host + one.prefix, one])).values()) {
    const place = { host, prefix };
    const owner = findOwner(rules, place);
    if (owner === undefined || isStandingIn(next, owner)) continue;
    const access = resolveAccess(rules, place);
    const present = resolveAccess(before.inForce, place);
    const earlier = resolveFormer(former.get(owner) ?? [], prefix);
    const limit = [...earlier, present].reduce(intersectAccess, {});
    // A list cannot be empty. The list of another place was never meant for this service, so it cannot stand in.
    const isForeign = !before.inForce.some((rule) => isSamePlace(rule, place));
    if (next.author === "command" && isForeign && !earlier.every((one) => haveCommonClient(one, limit)))
      throw refuse({ service: owner.service, place, limit });
    if (!exceeds(access, limit)) continue;
    // Each check covers both kinds of lists. A path that loses its password before it has its address list is public.
    const requested = resolveAccess(before.wanted, place);
    const isAsked = followsDeploy(next, before, stage, owner.service, place);
    if (isAsked && !exceeds(access, requested)) continue;
    // The lists that a deploy adds are in force from its start, so the service can only be held to those.
    openings.push({ service: owner.service, place, limit: isAsked ? requested : limit });
  }
  return openings;
}

/**
 * Reports whether a service only answers at a path until a new service there is ready. It admits nobody else
 * meanwhile.
 */
function isStandingIn(next: NextState, rule: HostRule): boolean {
  const specs = specsOf(next.get(rule.service));
  return !specs.some(({ settings }) => settings.hosts.some((place) => isSamePlace(place, rule)));
}

const exceeds = (access: Access, limit: Access): boolean => ACCESS_KINDS.some((kind) => isWider(access, limit, kind));

/**
 * Reports whether a deploy has asked a service to serve a place, and neither a revert nor a rollback has taken the service
 * out of its release. The access that the deploy has asked for may then come into force, even in a controller's step.
 */
function followsDeploy(next: NextState, before: Ingress, stage: keyof Ingress, service: string, place: Place): boolean {
  if (findOwner(before.wanted, place)?.service !== service) return false;
  if (next.author === "deploy") return true;
  const record = next.get(service);
  if (record.isReverted && next.view.listedService(service)?.lifting !== undefined) return false;
  const isServing = findOwner(before.inForce, place)?.service === service;
  if (stage === "inForce" && isServing && runsEarlierCode(next.view, record)) return false;
  return next.view.listedService(service)?.wanted.release === record.wanted.release;
}

/**
 * Reports whether a service has yet to get the code of a deploy that is under way. Its old code keeps what it has
 * inherited.
 */
function runsEarlierCode(view: ServiceView, record: ServiceRecord): boolean {
  const deployment = findDeployment(view, record);
  if (deployment === undefined || record.good === undefined || record.good.release === deployment.release) return false;
  // The first failure closes a deployment, but the rollouts of its other services go on.
  const isRollingOut = (name: string) => {
    const { phase, wanted } = view.listedService(name) ?? {};
    return phase === "deploying" && wanted?.release === deployment.release;
  };
  return isOpen(deployment) || Object.keys(deployment.services).some(isRollingOut);
}

/**
 * Returns the rules that limit a service which returns to a host. These are the rules that it last had there, those of
 * the hosts that have replaced it, and the restrictions that its other hosts have gained. A user who was removed
 * meanwhile must not return through another name.
 */
function listFormerRules(
  next: NextState,
  before: Ingress,
  { service, host }: HostRule,
  stage: keyof Ingress,
): (Place & Access)[] {
  if (next.author === "deploy") return [];
  const { view } = next;
  const { wanted, good = wanted } = next.get(service);
  const { runtime, settings } = stage === "wanted" ? wanted : good;
  // Nobody knows what the other hosts have inherited in the past, so only the service's own lists count as old ones.
  const rules = buildRules(service, settings);
  const record = view.listedService(service);
  const present = record === undefined ? [] : readExposure(view, record, before.inForce).hosts;
  const remembered = recallExposure(view, runtime.project, service)?.hosts ?? [];
  const isReplaced = (rule: Place) => !settings.hosts.some((one) => one.host === rule.host);
  const onHost = remembered.filter((rule) => rule.host === host);
  const replacements = onHost.length > 0 || present.length > 0 ? present : remembered;
  const successors = listSuccessors(view, { name: service, runtime }, next.consent.together ?? []);
  const replaced = [...replacements, ...successors.flatMap(({ hosts }) => hosts)].filter(isReplaced);
  const isStricter = (rule: Place & Access) =>
    rule.host !== host && !isReplaced(rule) && exceeds(resolveAccess(rules, rule), rule);
  const gained = (record === undefined ? remembered : present).filter(isStricter);
  return [...onHost, ...replaced, ...gained];
}

/** Returns the lists that a path had on each of the former hosts. */
function resolveFormer(rules: readonly (Place & Access)[], prefix: string): Access[] {
  const hosts = new Set(rules.map(({ host }) => host));
  return Array.from(hosts, (host) => listEnclosing(rules, { host, prefix })[0] ?? {});
}

/** A rule that is in force comes from the good spec. A deploy that is under way keeps the lists that it has asked for. */
function closeOpenings(
  next: NextState,
  record: ServiceRecord,
  openings: readonly Opening[],
  stage: keyof Ingress,
  after: Ingress,
): ServiceRecord {
  const { name, wanted, good } = record;
  const others = after[stage].filter(({ service }) => service !== name);
  const present = next.view.listedService(name)?.wanted.settings;
  const close = (spec: Spec) => restrict(name, spec, openings, others, present);
  if (good === undefined) return { ...record, wanted: close(wanted) };
  const isBoth = stage === "wanted" || !runsEarlierCode(next.view, record);
  if (isBoth && JSON.stringify(good.settings) === JSON.stringify(wanted.settings))
    return { ...record, wanted: close(wanted), good: close(good) };
  return stage === "wanted" ? { ...record, wanted: close(wanted) } : { ...record, good: close(good) };
}

/** Returns a spec that stays within the limits. A restricted path needs its own `Host=`, which it may not have yet. */
function restrict(
  service: string,
  spec: Spec,
  openings: readonly Opening[],
  others: readonly HostRule[],
  present: Settings | undefined,
): Spec {
  const rules = [...buildRules(service, spec.settings), ...others];
  const added = openings.filter(({ place }) => !spec.settings.hosts.some((one) => isSamePlace(one, place)));
  const hosts = [...spec.settings.hosts, ...added.map(({ place }) => place)];
  if (added[0] !== undefined && hosts.length > LIST_MAX) throw refuse(added[0]);
  const rows = hosts.map((place) => {
    const limit = openings.find((one) => isSamePlace(one.place, place))?.limit ?? {};
    return { place, access: intersectAccess(resolveAccess(rules, place), limit) };
  });
  const kept = openings.flatMap(({ place, limit }) =>
    ACCESS_KINDS.filter((kind) => isWider(resolveAccess(rules, place), limit, kind)).map(
      (kind) => `${SETTING_KEYS[kind]}= for ${place.host}${place.prefix}`,
    ),
  );
  const settings = { ...spec.settings, hosts, ...spellOut(rows) };
  const copied = hosts.flatMap((place) => {
    const inherited = ACCESS_KINDS.filter((kind) => isInheriting(service, rules, place, kind));
    return inherited.map((kind) => ({ ...place, kind }));
  });
  return amend(spec, keepSpelling(service, settings, present, others), { kept, copied });
}

/** Reports whether a service leaves one kind of list for a place to other services. */
function isInheriting(service: string, rules: readonly HostRule[], place: Place, kind: AccessKind): boolean {
  const isDecisive = (rule: HostRule) => rule[kind] !== undefined || rule.lifts?.includes(kind) === true;
  return listEnclosing(rules, place).find(isDecisive)?.service !== service;
}
