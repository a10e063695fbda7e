// A deploy can move a host or a port to another service. If that service fails, the first one keeps it, because
// otherwise nobody would answer there.
import type { ServiceView } from "@keelson/service-records/core";
import {
  type ReleaseRecord,
  type ServiceRecord,
  type Settings,
  type Spec,
  specsOf,
} from "@keelson/service-records/schemas";
import { findDeployment, listStoredReleases, readOwn } from "../core/catalog.ts";
import { amend, amendBoth } from "./amendments.ts";
import { type Claim, findClaim, listClaims } from "./claims.ts";
import type { Difference, NextState } from "./next-state.ts";

/** Notes which hosts and ports a deploy takes from other services. */
export function noteMoves(next: NextState): void {
  const listHeld = (record: ServiceRecord, specs: readonly Spec[]) =>
    specs.flatMap((spec) => listClaims(record.name, spec)).map(({ subject }) => subject);
  for (const name of next.proposals.keys()) {
    const before = next.view.listedService(name);
    const own = before?.good === undefined ? [] : listHeld(before, [before.good]);
    const { wanted } = next.get(name);
    const gained = listClaims(name, wanted).filter(
      ({ subject, addTo }) => addTo !== undefined && !own.includes(subject),
    );
    if (gained.length === 0) continue;
    const others = next.view.listedServices().filter((one) => one.name !== name && one.phase !== "destroying");
    const held = new Set(others.flatMap((other) => listHeld(other, specsOf(other))));
    // A deploy that replaces an unfinished one continues its moves.
    const begun = before?.wanted.amendments?.taken ?? [];
    const taken = gained
      .map(({ subject }) => subject)
      .filter((subject) => held.has(subject) || begun.includes(subject));
    if (taken.length > 0) next.update(name, { wanted: amend(wanted, wanted.settings, { taken }) });
  }
}

/** Returns the hosts and ports that a failed deploy was moving to their previous owners. */
export function undoFailedMoves(next: NextState): void {
  for (const difference of next.listDifferences()) {
    const { before } = difference;
    if (before === undefined) continue;
    for (const { subject } of listAbandoned(difference)) {
      const previous = findPreviousOwner(next.view, before, subject);
      const isWanted = next.list().some(({ name, wanted }) => name !== before.name && findClaim(name, wanted, subject));
      if (previous !== undefined && !isWanted) restoreClaim(next, previous);
    }
  }
}

/** Returns what a service has asked for and will not serve, because its deploy has failed, is paused or is given up. */
function listAbandoned({ name, before, after }: Difference): Claim[] {
  if (before?.wanted.amendments === undefined || after === undefined) return [];
  const pending = listPendingMoves(before);
  const hasStopped = after.phase !== before.phase && ["failed", "paused", "destroying"].includes(after.phase);
  if (hasStopped) return pending;
  if (before.wanted === after.wanted) return [];
  // An atomic deploy also takes back the moves that were complete.
  const undone = after.isReverted ? listMoves(before) : pending;
  return undone.filter(({ subject }) => findClaim(name, after.wanted, subject) === undefined);
}

const listMoves = ({ name, wanted }: ServiceRecord): Claim[] =>
  listClaims(name, wanted).filter(({ subject }) => wanted.amendments?.taken.includes(subject) === true);

/** Returns the hosts and ports that a service is taking from others in a deploy that has not succeeded yet. */
function listPendingMoves(record: ServiceRecord): Claim[] {
  const { name, good } = record;
  return listMoves(record).filter(({ subject }) => good === undefined || findClaim(name, good, subject) === undefined);
}

/**
 * Returns the releases from before the deploy of a service: that of its project, and those of the command's other
 * projects.
 */
function listEarlierReleases(view: ServiceView, receiver: ServiceRecord, subject: string): ReleaseRecord[] {
  const { runtime, release = 0 } = receiver.wanted;
  const listBefore = (project: string, limit: number) =>
    listStoredReleases(view, project).filter(({ number }) => number < limit);
  // The deploy may continue the move of an unfinished one.
  const own = listBefore(runtime.project, release).findLast(({ services }) => {
    const settings = readOwn(services, receiver.name)?.settings;
    return settings === undefined || findClaim(receiver.name, { runtime, settings }, subject) === undefined;
  });
  const command = findDeployment(view, receiver)?.id;
  const related = [...view.all("deployment").values()].filter(
    ({ id, project }) => id === command && project !== runtime.project,
  );
  const others = related.map((one) => listBefore(one.project, one.release).at(-1));
  return [own, ...others].filter((one) => one !== undefined);
}

interface Owner {
  readonly name: string;
  readonly settings: Settings;
  readonly claim: Claim;
}

function findPreviousOwner(view: ServiceView, receiver: ServiceRecord, subject: string): Owner | undefined {
  const { runtime } = receiver.wanted;
  for (const { services } of listEarlierReleases(view, receiver, subject)) {
    for (const [name, { settings }] of Object.entries(services)) {
      const claim = findClaim(name, { runtime, settings }, subject);
      if (claim !== undefined) return { name, settings, claim };
    }
  }
  return undefined;
}

function restoreClaim(next: NextState, { name, settings: earlier, claim }: Owner): void {
  const { subject, addTo } = claim;
  const owner = next.find(name);
  if (owner === undefined || owner.phase === "destroying") return;
  const amended = amendBoth(owner, (spec) => {
    const settings = findClaim(name, spec, subject) === undefined ? addTo?.(spec) : undefined;
    return settings === undefined ? spec : amend(spec, settings, { regained: [subject] });
  });
  if (amended === owner) return;
  next.put(amended);
  const formatLists = ({ logins, allowedClients }: Settings) => JSON.stringify([logins, allowedClients]);
  if (formatLists(earlier) === formatLists(owner.wanted.settings)) next.reinstated.add(subject);
}
