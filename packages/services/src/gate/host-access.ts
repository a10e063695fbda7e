// The part of the rule on access that concerns hosts and paths. A path can inherit its lists from another service, or
// fall to another service when its own goes away, so the whole ingress is compared.
//
// The ingress admits nobody whom the wanted specs refuse (traffic/core/host-rules.ts). So it is enough that only a
// deploy can make those admit more visitors.

import {
  ACCESS_KINDS,
  type Access,
  type AccessKind,
  findGuard,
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
} from "@keelson/service-records/schemas";
import { isOpen, readOwn } from "../core/catalog.ts";
import { isWaitingForData } from "../core/progress.ts";
import {
  admitBoth,
  admitsNobody,
  closeToAll,
  exceeds,
  haveCommonClient,
  intersectAccess,
  intersectNetworks,
  isSameAccess,
  isWider,
} from "../traffic/core/access/access-lists.ts";
import { resolveWithSimilar } from "../traffic/core/access/similar-paths.ts";
import { keepSpelling, spellOut } from "../traffic/core/access/spelling.ts";
import { listHostRules, listPlaces } from "../traffic/core/host-rules.ts";
import {
  buildRules,
  formatPlace,
  isDeeper,
  isSamePlace,
  listWantedRules,
  type Place,
} from "../traffic/core/host-settings.ts";
import { addYielded, amend, amendBoth } from "./amendments.ts";
import { keepPathsBelowOpen } from "./closed-paths.ts";
import { guardPlace, readExposure, recallExposure } from "./exposure.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";
import { keepAdmitted } from "./old-code.ts";
import { listSuccessors } from "./returning.ts";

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
  const before = readIngress(next.view, next.view.listedServices());
  narrowCopies(next, before);
  const hosts = listAffectedHosts(differences, next.listOrphans());
  const isDeploy = next.author === "deploy";
  if (isDeploy) keepOthersRestricted(next, before);
  closeAllOpenings(next, before, hosts, (opening) => !isDeploy || hasFallenToOther(next, opening));
  keepPathsBelowOpen(next, before.inForce);
  if (!isDeploy) keepAdmitted(next, before.inForce);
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

const isLeftOut = ({ consent }: NextState, service: string): boolean =>
  consent.together?.some(({ name }) => name === service) !== true;

/** Reports whether a deploy gives up a restricted path, which then leads to a service that it does not include. */
const hasFallenToOther = (next: NextState, { service, place }: Opening): boolean =>
  isLeftOut(next, service) && !next.get(service).wanted.settings.hosts.some((own) => isSamePlace(own, place));

/** A deploy has not asked to admit anybody to a service that it is going to prune, or that it leaves out. */
function keepOthersRestricted(next: NextState, before: Ingress): void {
  const orphans = next.listOrphans();
  const all = listWantedRules(next.list());
  for (const orphan of orphans) keepInheritedLists(next, orphan, before, all);
  const final = all.filter(({ service }) => !orphans.some(({ name }) => name === service));
  const isWidened = (rule: HostRule) => exceeds(resolveAccess(final, rule), resolveAccess(before.wanted, rule));
  const widened = final.filter((rule) => isLeftOut(next, rule.service) && isWidened(rule));
  for (const name of new Set(widened.map(({ service }) => service)))
    keepInheritedLists(next, next.get(name), before, final);
}

function keepInheritedLists(next: NextState, record: ServiceRecord, before: Ingress, after: readonly HostRule[]): void {
  const { name } = record;
  const others = after.filter(({ service }) => service !== name);
  const keep = (spec: Spec) => {
    const rules = [...buildRules(name, spec.settings), ...others];
    const openings: Opening[] = [];
    for (const place of spec.settings.hosts) {
      const access = resolveAccess(rules, place);
      // A list that replaces the inherited one applies all the same.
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
function keepLastRunRestricted(next: NextState, before: readonly HostRule[]): void {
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

/** A list that the gate has copied into a path must not hide a later restriction that the path would have inherited. */
function narrowCopies(next: NextState, before: Ingress): void {
  for (const { name, wanted } of next.list()) {
    const copies = wanted.amendments?.copied ?? [];
    if (copies.length === 0) continue;
    const after = listFinalRules(next.view, next.list());
    const others = after.filter(({ service }) => service !== name);
    const former = before.wanted.filter(({ service }) => service !== name);
    const limits = new Map<string, Opening>();
    for (const { kind, ...place } of copies) {
      const inherited = resolveAccess(others, place);
      const isOwn = findOwner(after, place)?.service === name;
      const earlier = resolveAccess(former, place);
      const isReopened = admitsNobody(earlier) && !admitsNobody(inherited);
      const isLater = isWider(earlier, inherited, kind) || (isReopened && kind === "allowedClients");
      if (!isOwn || !isLater || !isWider(resolveAccess(after, place), inherited, kind)) continue;
      const limit = { ...limits.get(formatPlace(place))?.limit, [kind]: inherited[kind] };
      limits.set(formatPlace(place), { service: name, place, limit });
    }
    if (limits.size > 0) next.put(closeOpenings(next, next.get(name), [...limits.values()], after));
  }
}

const readIngress = (view: ServiceView, records: readonly ServiceRecord[]): Ingress => ({
  inForce: listHostRules(records),
  wanted: listFinalRules(view, records),
});

/** Returns the rules that the ingress will have when all deploys have succeeded, and have pruned their orphans. */
function listFinalRules(view: ServiceView, records: readonly ServiceRecord[]): HostRule[] {
  const isSound = (record: ServiceRecord) =>
    record.phase === "deploying" || record.phase === "deployed" || isWaitingForData(record);
  const releases = new Map(records.filter(isSound).map(({ name, wanted }) => [name, wanted.release]));
  // A deployment prunes nothing once one of its services has failed or has been replaced.
  const isIntact = ({ services, release }: DeploymentRecord) =>
    Object.keys(services).every((name) => releases.get(name) === release);
  const pruning = [...view.all("deployment").values()].filter((one) => isOpen(one) && isIntact(one));
  const isOrphan = ({ name, generation }: ServiceRecord) =>
    pruning.some(({ orphans }) => readOwn(orphans, name) === generation);
  return listWantedRules(records.filter((one) => !isOrphan(one)));
}

const listHostNames = (record: ServiceRecord | undefined): string[] =>
  [record?.wanted, record?.good].flatMap((spec) => spec?.settings.hosts ?? []).map(({ host }) => host);

function listAffectedHosts(differences: readonly Difference[], orphans: readonly ServiceRecord[]): Set<string> {
  const records = [...differences.flatMap(({ before, after }) => [before, after]), ...orphans];
  return new Set(records.flatMap(listHostNames));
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

/**
 * Compares the wanted rules with the ingress before the change, on some hosts and on those that their wildcards cover.
 */
function listOpenings(
  next: NextState,
  before: Ingress,
  rules: readonly HostRule[],
  hosts: ReadonlySet<string>,
): Opening[] {
  const isAffected = ({ host }: Place) => hosts.has(host) || hosts.has(host.replace(/^[^.]+/, "*"));
  const returning = rules.filter((rule) => isAffected(rule) && isNewWay(before.inForce, rule));
  const former = new Map(returning.map((rule) => [rule, listFormerRules(next, before, rule)]));
  const formerPlaces = [...former].flatMap(([{ host }, earlier]) => earlier.map(({ prefix }) => ({ host, prefix })));
  const places = listPlaces([...rules, ...before.inForce, ...before.wanted, ...formerPlaces]).filter(isAffected);
  const openings: Opening[] = [];
  for (const place of places) {
    const owner = findOwner(rules, place);
    if (owner === undefined) continue;
    const { service } = owner;
    const access = resolveWithSimilar(rules, place);
    const requested = resolveAccess(before.wanted, place);
    if (followsDeploy(next, before, service, place)) {
      if (exceeds(access, requested)) openings.push({ service, place, limit: requested });
      continue;
    }
    const earlier = resolveFormer(former.get(owner) ?? [], place.prefix);
    const own = before.inForce.filter((rule) => rule.service === service);
    const known = keepKnownClients(
      access,
      own.map((rule) => resolveAccess(before.inForce, rule)),
    );
    // The lists in force include the wanted ones that are meant for their service.
    const coming = findOwner(before.inForce, place)?.service === service ? {} : requested;
    const shared = [known, coming, ...earlier, resolveAccess(before.inForce, place)].reduce(intersectAccess);
    const renamed = limitByRenamed(before.inForce, rules, own, place);
    const isOutdated = admitsNobody(renamed);
    const limit = isOutdated ? closeToAll(shared) : intersectAccess(renamed, shared);
    // A list cannot be empty. The list of another place was never meant for this service, so it cannot stand in.
    const isForeign = !before.inForce.some((rule) => isSamePlace(rule, place));
    if (next.author === "command" && isForeign && !earlier.every((one) => haveCommonClient(one, limit)))
      throw refuse({ service, place, limit });
    if (!exceeds(access, limit)) continue;
    const isSimilar = !isSameAccess(access, resolveAccess(rules, place));
    const isStrict = isOutdated || isSimilar || isMisplaced(before.inForce, rules, place);
    const isRollback = next.author === "command" && next.proposals.has(service) && next.consent.isForced !== true;
    if (isRollback && isStrict && admitsNobody(admitBoth(access, limit)))
      throw new ServiceError(
        `nobody could reach ${formatPlace(place)}, because the earlier version admits only visitors who are refused there now. Deploy the earlier files instead, or add --force`,
      );
    openings.push({ service, place, limit: isStrict ? admitBoth(access, limit) : limit });
  }
  return openings;
}

/**
 * Reports whether a deploy has asked a service to serve a place, and that deploy still stands. A user's command must
 * also leave the services alone whose lists are in force there, since the deploy may never lift those.
 */
function followsDeploy(next: NextState, before: Ingress, service: string, place: Place): boolean {
  const keepsRelease = (name: string) =>
    next.view.listedService(name)?.wanted.release === next.get(name).wanted.release;
  const isLeftAlone = (name: string) =>
    keepsRelease(name) &&
    !next.listOrphans().includes(next.get(name)) &&
    isLive(next.get(name)) === isLive(next.view.listedService(name));
  const guards = ACCESS_KINDS.map((kind) => findGuard(before.inForce, place, kind));
  // A new service has no old code that could rely on them.
  const { good, phase, isRestored } = next.get(service);
  const isNew = good === undefined && phase === "deploying" && isRestored !== true;
  const isDisturbed =
    next.author === "command" && !isNew && guards.some((guard) => guard && !isLeftAlone(guard.service));
  return findOwner(before.wanted, place)?.service === service && keepsRelease(service) && !isDisturbed;
}

/**
 * Reports whether the lists in force at a place were not meant for what the next rules lead to: the path only falls to
 * another service, or it gets back a list of its own. Their users must not get in by that.
 */
function isMisplaced(inForce: readonly HostRule[], rules: readonly HostRule[], place: Place): boolean {
  const previous = findOwner(inForce, place);
  const owner = findOwner(rules, place);
  if (previous?.service !== owner?.service && isDeeper(previous, owner)) return true;
  return ACCESS_KINDS.some((kind) => isDeeper(findGuard(rules, place, kind), findGuard(inForce, place, kind)));
}

/**
 * A path may have been renamed. So a list that returns loses the clients who are on none of the service's lists now.
 */
function keepKnownClients(access: Access, present: readonly Access[]): Access {
  const logins = present.flatMap((one) => one.logins ?? []);
  const networks = present.flatMap((one) => one.allowedClients ?? []);
  const known = logins.filter(({ user }) => access.logins?.some((one) => one.user === user));
  const near = intersectNetworks(access.allowedClients ?? [], networks);
  return {
    logins: known.length === 0 ? undefined : [...new Map(known.map((login) => [login.user, login])).values()],
    allowedClients: near.length === 0 ? undefined : [...new Set(near)],
  };
}

/**
 * If a list returns to one path while other paths of the service lose theirs, a rename may be taken back. The list then
 * keeps only the clients of those paths, and admits nobody if there are none. `own` are the service's rules in force.
 */
function limitByRenamed(
  inForce: readonly HostRule[],
  rules: readonly HostRule[],
  own: readonly HostRule[],
  place: Place,
): Access {
  const access = resolveAccess(rules, place);
  let limit: Access = {};
  for (const kind of ACCESS_KINDS) {
    const isGaining = (from: readonly HostRule[], to: readonly HostRule[], at: Place) => {
      const guard = findGuard(from, at, kind);
      return guard === undefined ? findGuard(to, at, kind) !== undefined : isDeeper(findGuard(to, at, kind), guard);
    };
    const losing = own.filter((rule) => rule[kind] !== undefined && isGaining(rules, inForce, rule));
    if (losing.length === 0 || !isGaining(inForce, rules, place)) continue;
    const clients = keepKnownClients(access, losing)[kind];
    if (clients === undefined) return closeToAll({});
    limit = { ...limit, [kind]: clients };
  }
  return limit;
}

/**
 * Returns the rules that limit a service which returns to a host. These are the rules that it last had there, those of
 * the hosts that have replaced it, and the restrictions that its other hosts have gained. A user who was removed
 * meanwhile must not return through another name.
 */
function listFormerRules(next: NextState, before: Ingress, { service, host }: HostRule): (Place & Access)[] {
  const { view } = next;
  const { runtime, settings } = next.get(service).wanted;
  // Nobody knows what the other hosts have inherited in the past, so only the service's own lists count as old ones.
  const rules = buildRules(service, settings);
  const record = view.listedService(service);
  const present = record === undefined ? [] : readExposure(view, record, before.inForce).hosts;
  const remembered = recallExposure(view, runtime.project, service)?.hosts ?? [];
  const isReplaced = (rule: Place) => !settings.hosts.some((one) => one.host === rule.host);
  const onHost = remembered.filter((rule) => rule.host === host);
  const replacements = onHost.length > 0 || present.length > 0 ? present : remembered;
  const successors = listSuccessors(view, { name: service, runtime }, next.consent.together ?? []);
  // A successor that still has this host has not renamed it.
  const renamers = successors.filter(({ hosts }) => !hosts.some((one) => one.host === host && one.prefix === ""));
  const replaced = [...replacements, ...renamers.flatMap(({ hosts }) => hosts)].filter(isReplaced);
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

/** The old code of a deploy that is under way needs no amendment, since the ingress also enforces the wanted lists. */
function closeOpenings(
  next: NextState,
  record: ServiceRecord,
  openings: readonly Opening[],
  rules: readonly HostRule[],
): ServiceRecord {
  const { name, wanted, good } = record;
  const others = rules.filter(({ service }) => service !== name);
  const present = next.view.listedService(name)?.wanted.settings;
  const close = (spec: Spec) => restrict(name, spec, openings, others, present);
  const isSettled = good !== undefined && good.release === wanted.release;
  return { ...record, wanted: close(wanted), good: isSettled ? close(good) : good };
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
    return { place, access: intersectAccess(resolveWithSimilar(rules, place), limit) };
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
