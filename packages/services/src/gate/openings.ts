// Finds the places at which the next state would admit a visitor whom the ingress refuses now.

import { ACCESS_KINDS, type Access, findGuard, type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { type DeploymentRecord, ServiceError, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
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
} from "../traffic/core/access/access-lists.ts";
import { resolveWithSimilar } from "../traffic/core/access/similar-paths.ts";
import { listHostRules, listPlaces } from "../traffic/core/host-rules.ts";
import {
  buildRules,
  formatPlace,
  isDeeper,
  isSamePlace,
  listWantedRules,
  type Place,
  parseTarget,
} from "../traffic/core/host-settings.ts";
import { readExposure, recallExposure } from "./exposure.ts";
import { isLive, type NextState } from "./next-state.ts";
import { listDestroyedSince, listSuccessors } from "./returning.ts";

/** The rules of the ingress: those that it has now, and those that it will have when all deploys have succeeded. */
export interface Ingress {
  readonly inForce: readonly HostRule[];
  readonly wanted: readonly HostRule[];
}

/** A place at which a service would admit more visitors than `limit` does. */
export interface Opening {
  readonly service: string;
  readonly place: Place;
  readonly limit: Access;
}

export const readIngress = (view: ServiceView, records: readonly ServiceRecord[]): Ingress => ({
  inForce: listHostRules(records),
  wanted: listFinalRules(view, records),
});

/** Returns the rules that the ingress will have when all deploys have succeeded, and have pruned their orphans. */
export function listFinalRules(view: ServiceView, records: readonly ServiceRecord[]): HostRule[] {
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

export const refuse = ({ service, place }: Opening): ServiceError =>
  new ServiceError(
    `${service} would admit visitors at ${place.host}${place.prefix} who are refused now, and only a deploy may do that. Deploy ${service} with the lists that it should have`,
  );

export const findOwner = (rules: readonly HostRule[], place: Place): HostRule | undefined =>
  listEnclosing(rules, place)[0];

/** Reports whether a rule leads to its service from a place that does not now. A redirect leads to no service. */
function isNewWay(inForce: readonly HostRule[], rule: HostRule): boolean {
  const owner = findOwner(inForce, rule);
  return owner?.service !== rule.service || (owner.redirect !== undefined && rule.redirect === undefined);
}

/**
 * Compares the wanted rules with the ingress before the change, on some hosts and on those that their wildcards cover.
 */
export function listOpenings(
  next: NextState,
  before: Ingress,
  rules: readonly HostRule[],
  hosts: ReadonlySet<string>,
): Opening[] {
  const isAffected = ({ host }: Place) => hosts.has(host) || hosts.has(host.replace(/^[^.]+/, "*"));
  const returning = rules.filter((rule) => isAffected(rule) && isNewWay(before.inForce, rule));
  const former = new Map(returning.map((rule) => [rule, listFormerRules(next, before, rule)]));
  const formerPlaces = [...former].flatMap(([{ host }, earlier]) =>
    earlier.flat().map(({ prefix }) => ({ host, prefix })),
  );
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
    const earlier = (former.get(owner) ?? []).flatMap((one) => resolveFormer(one, place.prefix));
    const own = before.inForce.filter((rule) => rule.service === service);
    const known = keepKnownClients(
      access,
      own.map((rule) => resolveAccess(before.inForce, rule)),
    );
    // The lists in force include the wanted ones that are meant for their service.
    const coming = findOwner(before.inForce, place)?.service === service ? {} : requested;
    const ofTarget = owner.redirect === undefined ? resolveRedirected(before.inForce, place) : {};
    const shared = [known, coming, ofTarget, ...earlier, resolveAccess(before.inForce, place)].reduce(intersectAccess);
    const renamed = limitByRenamed(before.inForce, rules, own, place);
    const isOutdated = admitsNobody(renamed);
    const limit = isOutdated ? closeToAll(shared) : intersectAccess(renamed, shared);
    // A list cannot be empty. The list of another place was never meant for this service, so it cannot stand in.
    const isForeign = !before.inForce.some((rule) => isSamePlace(rule, place));
    if (next.author === "command" && isForeign && !earlier.every((one) => haveCommonClient(one, limit)))
      throw refuse({ service, place, limit });
    if (!exceeds(access, limit)) continue;
    const isSimilar = !isSameAccess(access, resolveAccess(rules, place));
    const isStrict = isOutdated || isSimilar || isMisplaced(before.inForce, rules, place, next.get(service).wanted);
    const isRollback = next.author === "command" && next.proposals.has(service) && next.consent.isForced !== true;
    if (isRollback && isStrict && admitsNobody(admitBoth(access, limit)))
      throw new ServiceError(
        `nobody could reach ${formatPlace(place)}, because the earlier version admits only visitors who are refused there now. Deploy the earlier files instead, or add --force`,
      );
    openings.push({ service, place, limit: isStrict ? admitBoth(access, limit) : limit });
  }
  return openings;
}

/** A place that redirects admits only the visitors of its target. Returns their lists, or none for any other place. */
function resolveRedirected(rules: readonly HostRule[], place: Place): Access {
  const owner = findOwner(rules, place);
  if (owner?.redirect === undefined) return {};
  const { host, prefix } = parseTarget(owner.redirect.to);
  return resolveAccess(rules, { host, prefix: prefix + place.prefix.slice(owner.prefix.length) });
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
function isMisplaced(inForce: readonly HostRule[], rules: readonly HostRule[], place: Place, spec: Spec): boolean {
  const previous = findOwner(inForce, place);
  const owner = findOwner(rules, place);
  if (previous?.service !== owner?.service && isDeeper(previous, owner)) return true;
  // The copy of an inherited list is not the path's own.
  const copies = spec.amendments?.copied?.filter((copy) => isSamePlace(copy, place)) ?? [];
  const kinds = ACCESS_KINDS.filter((kind) => !copies.some((copy) => copy.kind === kind));
  return kinds.some((kind) => isDeeper(findGuard(rules, place, kind), findGuard(inForce, place, kind)));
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
    // If only the host was renamed, the present list is meant for the same pages.
    const twin = losing.find(({ prefix }) => prefix === place.prefix);
    const clients = keepKnownClients(access, losing)[kind] ?? twin?.[kind];
    if (clients === undefined) return closeToAll({});
    limit = { ...limit, [kind]: clients };
  }
  return limit;
}

/**
 * Returns the rules that limit a service which returns to a host. These are the rules that it last had there, those of
 * the hosts that have replaced it, and the restrictions that its other hosts have gained. A user who was removed
 * meanwhile must not return through another name. The rules of other services are further, separate limits.
 */
function listFormerRules(next: NextState, before: Ingress, returning: HostRule): (Place & Access)[][] {
  const { view } = next;
  const { service, host } = returning;
  const { runtime, settings } = next.get(service).wanted;
  // Nobody knows what the other hosts have inherited in the past, so only the service's own lists count as old ones.
  const rules = buildRules(service, settings);
  const record = view.listedService(service);
  const present = record === undefined ? [] : listPresentPlaces(view, record, before);
  const remembered = recallExposure(view, runtime.project, service)?.hosts ?? [];
  const isReplaced = (rule: Place) => !settings.hosts.some((one) => one.host === rule.host);
  const onHost = remembered.filter((rule) => rule.host === host);
  const replacements = onHost.length > 0 || present.length > 0 ? present : remembered;
  const successors = listSuccessors(view, { name: service, runtime }, next.consent.together ?? []);
  // A successor that still has this host has not renamed it.
  const renamers = successors.filter(({ hosts }) => !hosts.some((one) => one.host === host && one.prefix === ""));
  const ofRenamers = renamers.flatMap(({ hosts }) => hosts);
  const replaced = [...replacements, ...ofRenamers].filter(isReplaced);
  const isStricter = (rule: Place & Access) =>
    rule.host !== host && !isReplaced(rule) && exceeds(resolveAccess(rules, rule), rule);
  const gained = (record === undefined ? remembered : present).filter(isStricter);
  // The ingress has forgotten what a destroyed service has refused on this host.
  const ofDestroyed = listDestroyedSince(view, { name: service, runtime }).map((destroyed) => {
    const isSuccessor = successors.some((one) => one.service === destroyed.service);
    const isBelow = (rule: Place) => listEnclosing([returning], rule).length > 0;
    return destroyed.hosts.filter((rule) => (isSuccessor ? rule.host === host : isBelow(rule)));
  });
  return [[...onHost, ...replaced, ...gained], ofRenamers.filter(isStricter), ...ofDestroyed];
}

/** Untried code does not get its new paths yet, but their lists are the last that the user has asked for. */
function listPresentPlaces(view: ServiceView, record: ServiceRecord, before: Ingress): (Place & Access)[] {
  const inForce = readExposure(view, record, before.inForce).hosts;
  const untried = record.lastRun === undefined ? [] : readExposure(view, record, before.wanted).hosts;
  return [...inForce, ...untried.filter((place) => !inForce.some((one) => isSamePlace(one, place)))];
}

/** Returns the lists that a path had on each of the former hosts. */
function resolveFormer(rules: readonly (Place & Access)[], prefix: string): Access[] {
  const hosts = new Set(rules.map(({ host }) => host));
  return Array.from(hosts, (host) => listEnclosing(rules, { host, prefix })[0] ?? {});
}
