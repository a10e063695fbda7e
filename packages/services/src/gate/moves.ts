// A deploy can move a host, a port or an alias to another service. The first service keeps it until the second one has
// run, and for good if that fails, because otherwise nobody would answer there.
import { ACCESS_KINDS, type HostRule, listEnclosing, resolveAccess } from "@keelson/proxy/core";
import {
  type DeploymentRecord,
  LIST_MAX,
  type Move,
  type ServiceRecord,
  type Settings,
  type Spec,
} from "@keelson/service-records/schemas";
import { isOpen } from "../core/catalog.ts";
import { readPublished } from "../core/older-versions.ts";
import { isWaitingForData, wantsReplicas } from "../core/progress.ts";
import { type Proposal, refusal } from "../core/proposal.ts";
import { exceeds } from "../traffic/core/access/access-lists.ts";
import { isGeneral } from "../traffic/core/dropped-hosts.ts";
import { hasOldReplicas, listHostRules, readWays } from "../traffic/core/host-rules.ts";
import { buildRules, isSamePlace, listWantedRules, type Place } from "../traffic/core/host-settings.ts";
import { canServe, isAskedFor, listMoves, listOpenMoves } from "../traffic/core/moves.ts";
import { addYielded, amend, amendBoth } from "./amendments.ts";
import { type Claim, findClaim, giveUp, listClaims } from "./claims.ts";
import { guardPlace, isHttpPort, readExposure } from "./exposure.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";

/**
 * Notes what a deploy takes from other services, and a rollback from those that it destroys.
 *
 * @throws ServiceError if that could not return after a failure
 */
export function noteMoves(next: NextState): void {
  const orphans = next.listOrphans().map(({ name }) => name);
  const isDeploy = next.author === "deploy";
  for (const proposal of next.proposals.values()) {
    const { name, wanted, good } = next.get(proposal.name);
    // Scaling, a restart and a new secret keep the release, and with it the moves.
    if (!isDeploy && wanted.release === next.view.listedService(name)?.wanted.release) continue;
    const gained = listClaims(name, wanted).filter(({ subject }) => !(good && findClaim(name, good, subject)));
    const moves = listWatchedReplacements(next, name);
    for (const claim of gained) {
      const move = findMove(next, name, claim);
      if (move === undefined || (!isDeploy && !orphans.includes(move.from))) continue;
      if (!mayReturn(next, proposal, move)) continue;
      if (!orphans.includes(move.from)) moves.push(move);
      else if (wantsReplicas(next.get(name))) moves.push({ ...move, isReplacing: true });
      else refuseIdleSuccessor(next, proposal, move);
    }
    if (isDeploy) checkPublished(next, proposal);
    if (moves.length > 0) next.update(name, { wanted: amend(wanted, wanted.settings, { moves }) });
    for (const move of moves.filter(({ from }) => from !== name)) {
      // The service that gives something up may have taken it from the receiver once.
      forgetMove(next, move.from, move.subject);
      keepPathsRestricted(next, move);
    }
  }
}

/** A deploy keeps the service that it replaces until its end. A command that interrupts it goes on with that. */
function listWatchedReplacements({ view }: NextState, name: string): Move[] {
  const receiver = view.listedService(name);
  if (!isLive(receiver)) return [];
  return listMoves(receiver).filter((move) => {
    const orphan = view.listedService(move.from);
    const isKept = move.isReplacing === true && isLive(orphan) && isAskedFor(orphan.wanted, move);
    return isKept && !listOpenMoves(receiver).includes(move);
  });
}

/**
 * A successor without replicas will never run, so it can only replace a service that has none either.
 *
 * @throws ServiceError
 */
function refuseIdleSuccessor(next: NextState, successor: Proposal, { from, subject }: Move): void {
  const orphan = next.view.listedService(from);
  if (orphan?.good === undefined || !wantsReplicas(orphan)) return;
  throw refusal(
    successor,
    "",
    `it has no replicas, so nothing would answer at ${subject} after --prune has destroyed ${from}. Give it replicas in its file or with fleetctl scale, or destroy ${from} first`,
  );
}

/** Ends a move for good, so that it does not begin again if its receiver gets the subject in another way. */
function forgetMove(next: NextState, receiver: string, subject: string): void {
  const { wanted } = next.get(receiver);
  const earlier = wanted.amendments?.moves ?? [];
  const moves = earlier.filter((one) => one.subject !== subject);
  if (moves.length < earlier.length) next.update(receiver, { wanted: amend(wanted, wanted.settings, { moves }) });
}

/** As long as the first service answers at a host that it gives up, the restricted paths below keep their lists. */
function keepPathsRestricted(next: NextState, { from, host }: Move): void {
  if (host === undefined || !next.proposals.has(from)) return;
  const rules = listHostRules(next.view.listedServices());
  const own = rules.filter(({ service }) => service === from);
  const { wanted } = next.get(from);
  const asked = listWantedRules(next.list());
  const isBelow = (rule: HostRule) => listEnclosing([host], rule).length > 0 && !isSamePlace(host, rule);
  const dropped = own.filter((rule) => isBelow(rule) && !asked.some((one) => isSamePlace(one, rule)));
  const limits = dropped.map((rule) => guardPlace(rule, resolveAccess(rules, rule)));
  const stricter = limits.filter((limit) => exceeds(resolveAccess(rules, host), limit));
  next.update(from, { wanted: addYielded(wanted, stricter) });
}

function findMove(next: NextState, receiver: string, { subject }: Claim): Move | undefined {
  const { view } = next;
  const records = view.listedServices().filter(isLive);
  // A deploy that replaces an unfinished one continues its moves.
  const begun = records.flatMap(listOpenMoves).find((move) => move.subject === subject);
  if (begun?.host !== undefined)
    return { ...begun, host: copyRule(view.listedServices(), begun.from, begun.host) ?? begun.host };
  if (begun !== undefined) return begun;
  for (const record of records) {
    const { name, wanted, good = wanted } = record;
    const { place, listener, alias } = (name === receiver ? undefined : findClaim(name, good, subject)) ?? {};
    if ((place ?? listener ?? alias) === undefined) continue;
    const redirect = place && good.settings.redirects?.find(({ scope }) => isSamePlace(scope, place));
    const copied = place && copyRule(applyOwnDeploy(next, record), name, { ...place, redirect });
    const host = copied && renewLogins(copied, good.settings, next.find(name)?.wanted.settings);
    const lists = listener && readExposure(view, record, listHostRules(records)).hosts;
    if (place === undefined || host !== undefined) return { subject, from: name, host, listener, lists, alias };
  }
  return undefined;
}

/** Returns all services as they are when only one of them has begun its deploy, whose lists then apply. */
function applyOwnDeploy(next: NextState, giver: ServiceRecord): readonly ServiceRecord[] {
  const all = next.view.listedServices();
  if (!next.proposals.has(giver.name)) return all;
  const admitted = hasOldReplicas(giver) ? giver.admitted : undefined;
  const begun = { ...next.get(giver.name), ways: readWays(giver), admitted };
  return all.map((record) => (record === giver ? begun : record));
}

type MovedHost = NonNullable<Move["host"]>;

/** The logins for all hosts of a service also apply to one that it is giving up, even if they replace all earlier ones. */
function renewLogins(host: MovedHost, earlier: Settings, later: Settings | undefined): MovedHost {
  const former = earlier.logins ?? [];
  const general = later?.logins?.filter(isGeneral) ?? [];
  if (!former.every(isGeneral) || general.length === 0) return host;
  const users = new Set(host.logins?.map(({ user }) => user));
  const isOwn = users.isSubsetOf(new Set(former.map(({ user }) => user)));
  const isCurrent = users.isSubsetOf(new Set(general.map(({ user }) => user)));
  return isOwn && !isCurrent ? { ...host, logins: general } : host;
}

/** Returns the rule with which a service answers at a place, including the lists that it inherits. */
function copyRule(
  records: readonly ServiceRecord[],
  service: string,
  place: Place & Pick<MovedHost, "redirect">,
): MovedHost | undefined {
  const rules = listHostRules(records);
  const rule = rules.find((one) => one.service === service && isSamePlace(one, place));
  if (rule === undefined) return undefined;
  const access = resolveAccess(rules, place);
  return {
    ...place,
    logins: access.logins?.slice(),
    allowedClients: access.allowedClients?.slice(),
    lifts: ACCESS_KINDS.filter((kind) => access[kind] === undefined),
    stripPrefixes: rule.stripPrefixes?.slice(),
  };
}

/** Reports whether the first service can go on serving what it gives up. @throws ServiceError */
function mayReturn(next: NextState, receiver: Proposal, move: Move): boolean {
  const giver = next.find(move.from);
  if (!isLive(giver)) return false;
  const { wanted, good = wanted } = giver;
  if (!isAskedFor(wanted, move) && !canServe(wanted, move)) {
    const reason = "this deploy removes the port that it leads to. Keep that port until the move has succeeded, or";
    requireNoRevert(next, receiver, giver.name, move.subject, reason);
    return false;
  }
  if (move.listener === undefined || !leadsAroundNewList(good, wanted, move.listener.target)) return true;
  const reason = "it would lead around the lists that this deploy adds there. Deploy those lists first, or";
  requireNoRevert(next, receiver, giver.name, move.subject, reason);
  return false;
}

/** No list protects a port. Reports whether a port leads to the pages for which a service is getting stricter lists. */
function leadsAroundNewList(good: Spec, wanted: Spec, target: number): boolean {
  if (!isHttpPort(wanted, target)) return false;
  const before = buildRules("", good.settings);
  const after = buildRules("", wanted.settings);
  return after.some((rule) => exceeds(resolveAccess(before, rule), resolveAccess(after, rule)));
}

/**
 * Only one replica on a machine can publish a port, so the first service must close it before the second one starts.
 */
function checkPublished(next: NextState, receiver: Proposal): void {
  const { view } = next;
  const listPorts = (name: string, spec: Spec | undefined) =>
    (spec && readPublished(view, name, spec))?.map(
      ({ port }) => `port ${port.replace(/.*:/, "").replace("/tcp", "")}`,
    ) ?? [];
  const { wanted, good } = next.get(receiver.name);
  const own = listPorts(receiver.name, good);
  const gained = listPorts(receiver.name, wanted).filter((port) => !own.includes(port));
  if (gained.length === 0) return;
  const orphans = next.listOrphans();
  for (const giver of next.list().filter(isLive)) {
    const kept = orphans.includes(giver) ? [] : listPorts(giver.name, giver.wanted);
    const port = listPorts(giver.name, giver.good).find((one) => gained.includes(one) && !kept.includes(one));
    if (port === undefined) continue;
    const reason = "only one service can publish it. Try the new service on another port first, and then";
    requireNoRevert(next, receiver, giver.name, port, reason);
  }
}

/** @throws ServiceError unless the user accepts that a failure is not reverted, or the first service does not run */
function requireNoRevert(next: NextState, receiver: Proposal, giver: string, subject: string, reason: string): void {
  const present = next.view.listedService(giver);
  if (!next.get(receiver.name).mayRevert || present?.good === undefined || !wantsReplicas(present)) return;
  throw refusal(
    receiver,
    "",
    `if ${receiver.name} fails, ${subject} cannot return to ${giver}, because ${reason} add --no-revert to accept the risk`,
  );
}

/** Returns what a failed deploy was moving to the services that had it. */
export function undoFailedMoves(next: NextState): void {
  for (const difference of next.listDifferences()) {
    for (const move of listAbandoned(difference)) {
      const isWanted = next
        .list()
        .some(({ name, wanted }) => !isParty(name, difference, move) && isAskedFor(wanted, move));
      if (isWanted || !giveBack(next, move)) continue;
      if (difference.name !== move.from) {
        giveUp(next, difference.name, move.subject);
        forgetMove(next, difference.name, move.subject);
      }
      if (move.isReplacing) cancelReplacement(next, move.from);
    }
  }
}

const isParty = (name: string, receiver: Difference, { from }: Move): boolean =>
  name === receiver.name || name === from;

/** Returns what a service has asked for and will not serve, because its deploy has failed or has not tried its code. */
function listAbandoned({ before, after }: Difference): Move[] {
  if (before === undefined || after === undefined) return [];
  const hasStopped = ["failed", "paused", "destroying"].includes(after.phase) && !isWaitingForData(after);
  const isUntried = after.phase === "deployed" && after.lastRun !== undefined;
  if (hasStopped || isUntried) return listOpenMoves(before);
  // An atomic deploy also takes back the moves that were complete.
  const undone = after.isReverted ? listMoves(before) : listOpenMoves(before);
  const isGone = after.good === undefined && after.isReverted;
  return undone.filter((move) => isGone || !isAskedFor(after.wanted, move));
}

/**
 * Reports whether the first service has the subject of a move again. The rule on access then gives a host its lists.
 */
function giveBack(next: NextState, move: Move): boolean {
  const giver = next.find(move.from);
  if (!isLive(giver)) return false;
  const amended = amendBoth(giver, (spec) =>
    isAskedFor(spec, move) || !canServe(spec, move)
      ? spec
      : amend(spec, addSubject(spec.settings, move), { regained: [move.subject] }),
  );
  if (amended !== giver) next.put(amended);
  reinstate(next, move);
  return isAskedFor(amended.wanted, move);
}

/** Lets the rule on access accept that the subject of a move returns to its first service. */
export function reinstate(next: NextState, move: Move): void {
  if (!leadsAroundLaterList(next, move)) next.reinstated.add(move.subject);
}

/** Reports whether a port would return to pages that have been restricted since it began to move. */
function leadsAroundLaterList(next: NextState, { from, listener, lists = [] }: Move): boolean {
  if (listener === undefined || !isHttpPort(next.get(from).wanted, listener.target)) return false;
  const rules = listHostRules(next.view.listedServices());
  const own = rules.filter(({ service }) => service === from);
  return own.some((rule) => exceeds(listEnclosing(lists, rule)[0] ?? {}, resolveAccess(rules, rule)));
}

function addSubject(settings: Settings, { host, listener, alias }: Move): Settings {
  if (alias !== undefined) return { ...settings, aliases: [...settings.aliases, alias] };
  if (listener !== undefined) return { ...settings, listeners: [...settings.listeners, listener] };
  if (host === undefined) return settings;
  const scope = { host: host.host, prefix: host.prefix };
  const join = <Entry>(own: readonly Entry[] = [], added: readonly Entry[] = []) => {
    const entries = [...own, ...added].slice(0, LIST_MAX);
    return entries.length === 0 ? undefined : entries;
  };
  return {
    ...settings,
    hosts: [...settings.hosts, scope],
    redirects: join(settings.redirects, host.redirect && [host.redirect]),
    stripPrefixes: join(
      settings.stripPrefixes,
      host.stripPrefixes?.map((prefix) => ({ prefix, scope })),
    ),
  };
}

/** Returns the moves from a service that `--prune` replaces, and that still has their subjects. */
function listReplacements(next: NextState, orphan: ServiceRecord): { receiver: ServiceRecord; move: Move }[] {
  const isDue = (move: Move) =>
    move.isReplacing === true && move.from === orphan.name && isAskedFor(orphan.wanted, move);
  const receivers = next.list().filter((record) => isLive(record) && record.name !== orphan.name);
  return receivers.flatMap((receiver) =>
    listMoves(receiver)
      .filter(isDue)
      .map((move) => ({ receiver, move })),
  );
}

/** Leaves a service that `--prune` was to replace with all that it has. */
function cancelReplacement(next: NextState, name: string): void {
  for (const { receiver, move } of listReplacements(next, next.get(name))) giveUp(next, receiver.name, move.subject);
  // A deployment prunes only the generation that it has seen.
  next.update(name, { generation: next.get(name).generation + 1 });
}

/**
 * A service that `--prune` replaces stays if the deployment fails or the user wants it again. The deployment prunes it at
 * its end. If another command has interrupted that, it is destroyed when all of its successors have run.
 */
export function finishReplacements(next: NextState): void {
  const replacing = next
    .list()
    .flatMap(listMoves)
    .filter(({ isReplacing }) => isReplacing);
  for (const name of new Set(replacing.map(({ from }) => from))) {
    const orphan = next.view.listedService(name);
    const replacements = isLive(orphan) && isLive(next.find(name)) ? listReplacements(next, orphan) : [];
    if (replacements.length === 0) continue;
    const isWanted = next.consent.together?.some((one) => one.name === name) === true;
    const deployments = replacements.map(({ receiver }) => findOwnDeployment(next, receiver));
    const hasFailed = deployments.some((one) => one?.failure !== undefined);
    const isWatched = deployments.some((one) => one !== undefined && isOpen(one));
    const haveRun = replacements.every(({ receiver, move }) => !listOpenMoves(receiver).includes(move));
    if (isWanted || hasFailed) cancelReplacement(next, name);
    else if (haveRun && !isWatched) next.prune(name);
  }
}

const findOwnDeployment = (next: NextState, { wanted }: ServiceRecord): DeploymentRecord | undefined =>
  next.findDeployment(wanted.runtime.project, wanted.release ?? 0);
