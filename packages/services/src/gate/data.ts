// The rule: no data is left behind, or gets a second writer.
import { ServiceError, type Spec } from "@keelson/service-records/schemas";
import { findRunningSpec, leavesVolume, wantsReplicas } from "../core/progress.ts";
import type { Proposal } from "../core/proposal.ts";
import { pinAdopted } from "../data/core/adoption.ts";
import { checkDatabaseReplicas, checkOtherServers, findOpenDatabase } from "../data/core/databases.ts";
import { findNewDatabase } from "../data/core/databases-in-use.ts";
import { noteFormerUsers } from "../data/core/former-users.ts";
import {
  checkGivenUpVolumes,
  checkPinning,
  checkUnpinning,
  givesUpReplacement,
  isForgotten,
} from "../data/core/given-up.ts";
import { guardData } from "../data/core/guard.ts";
import { pinHomes } from "../data/core/homes.ts";
import { checkLostVolumes } from "../data/core/lost-volumes.ts";
import { checkMachine } from "../data/core/machine.ts";
import { applyPins, type PinChange } from "../data/core/pins.ts";
import { pinSharers } from "../data/core/placement.ts";
import { noteGivenUp } from "../data/core/unnamed.ts";
import { checkNewlyUnpinned } from "../data/core/unpinning.ts";
import { listStoredVolumes, type StoredVolume } from "../data/core/volumes.ts";
import { findRivals } from "../data/core/writers.ts";
import { amendBoth } from "./amendments.ts";
import { checkHandover } from "./handover.ts";
import type { NextState } from "./next-state.ts";
import { pinReverted, pinRolledBack } from "./unnamed.ts";

/** Stops an orphan whose volume another service takes, and pins each service to its data. @throws ServiceError */
export function keepDataSafe(next: NextState): void {
  const { view, consent } = next;
  const proposals = [...next.proposals.values()];
  for (const proposal of proposals) checkVolumes(next, proposal);
  const guarded = guardData(view, proposals, consent);
  const rolledBack = proposals.filter(({ name }) => isRollingBack(next, name));
  const regained = rolledBack.flatMap((proposal) => returnToVolumes(next, proposal));
  for (const { name } of proposals) {
    const givenUpVolumes = noteGivenUp(view, next.get(name), guarded.pins, consent.forgetData ?? []);
    if (givenUpVolumes !== undefined) next.update(name, { givenUpVolumes });
  }
  keepSingleWriters(next);
  displaceOrphans(next, guarded.displaced);
  for (const proposal of proposals) checkOpening(next, proposal);
  if (next.author === "deploy") for (const { name } of next.list()) keepWithSharers(next, name);
  writePins(next, [...guarded.pins, ...regained, ...pinReverted(next)]);
}

function isRollingBack(next: NextState, name: string): boolean {
  const { isRolledBack, wanted } = next.get(name);
  return isRolledBack === true && wanted.release !== next.view.listedService(name)?.wanted.release;
}

/** Checks the volumes of one service by itself. @throws ServiceError */
function checkVolumes(next: NextState, proposal: Proposal): void {
  const { view, consent } = next;
  const isRollback = isRollingBack(next, proposal.name);
  const hasNewFile = isRollback || next.author === "deploy";
  if (hasNewFile || isStarting(next, proposal.name))
    checkLostVolumes(view, proposal, { forgetData: consent.forgetData, isRollback });
  if (hasNewFile && next.get(proposal.name).mayRevert) checkMachine(view, proposal);
  if (next.author === "deploy") {
    checkNewlyUnpinned(view, proposal, consent);
    checkPinning(view, proposal, consent);
  }
  checkDatabaseReplicas(proposal);
}

/** Returns the pins that a rollback needs for the volumes of its code. @throws ServiceError */
function returnToVolumes(next: NextState, proposal: Proposal): PinChange[] {
  const { view, consent } = next;
  const isConfirmed = consent.isForced === true || givesUpReplacement(view, proposal, consent);
  if (!isConfirmed) checkGivenUpVolumes(view, proposal, consent);
  if (consent.isForced !== true) checkLeftDatabase(next, proposal.name);
  if (consent.isForced !== true) checkUnpinning(view, proposal, consent);
  return pinRolledBack(next, proposal, isConfirmed);
}

/** Refuses to return a service to a database that it has left. @throws ServiceError */
function checkLeftDatabase(next: NextState, name: string): void {
  const { view } = next;
  const service = next.get(name);
  const present = view.listedService(name);
  // A pruned service returns in place of those that the rollback destroys.
  const successors = present === undefined ? next.listOrphans() : [present];
  for (const successor of successors) {
    const revision = findRunningSpec(successor)?.revision;
    if (revision === undefined) continue;
    const earlier = { service, revision: service.wanted.revision };
    const database = findNewDatabase(view, earlier, { service: successor, revision });
    const isGivenUp = (volume: StoredVolume) => isForgotten(volume, next.consent);
    if (database !== undefined && !listStoredVolumes(view, database).some(isGivenUp))
      throw new ServiceError(
        `the earlier version of ${name} does not use ${database}, and would miss everything that was written there. To go on with the old data, add --force`,
      );
  }
}

/** A service may open a database only if no other one has it open. @throws ServiceError */
function checkOpening(next: NextState, proposal: Proposal): void {
  const { name } = proposal;
  const directory = findOpenDatabase(next.get(name));
  if (directory === undefined || directory === findOpenDatabase(next.view.listedService(name))) return;
  const others = next.list().filter((other) => other.name !== name);
  checkOtherServers(next.view, proposal, others, next.proposals);
}

/** Other services and one-off commands write to a new volume even if this service fails, so it must not return to the one before. */
function keepWithSharers(next: NextState, name: string): void {
  const { wanted, lastRun, served, good, mayRevert } = next.get(name);
  const fallback = lastRun ?? served ?? good;
  if (!mayRevert || wanted.runtime.isJob || !leavesVolume(fallback, wanted)) return;
  const gained = wanted.writes?.filter((path) => fallback?.writes?.includes(path) !== true) ?? [];
  const others = next.list().filter((other) => other.name !== name && other.phase !== "destroying");
  const isShared = others.some((other) => other.wanted.writes?.some((path) => gained.includes(path)));
  if (isShared) next.update(name, { mayRevert: false });
}

/** A revert keeps the present number of replicas, which the user may have chosen for code with other volumes. */
function keepSingleWriters(next: NextState): void {
  const limit = (spec: Spec): Spec =>
    spec.isSingleWriter && spec.settings.replicas > 1 ? { ...spec, settings: { ...spec.settings, replicas: 1 } } : spec;
  for (const { after } of next.listDifferences()) if (after !== undefined) next.put(amendBoth(after, limit));
}

/** Destroys the orphans whose volumes other services take. @throws ServiceError */
function displaceOrphans(next: NextState, displaced: readonly string[]): void {
  if (displaced.length === 0) return;
  for (const heir of next.proposals.values()) {
    const orphans = findRivals(next.view, heir).filter(({ name }) => displaced.includes(name));
    for (const { name } of orphans) checkHandover(next, name, heir, "its volume");
  }
  for (const name of new Set(displaced)) if (next.get(name).phase !== "destroying") next.prune(name);
}

/** Writes some pins, and those that the changed services need besides. @throws ServiceError */
function writePins(next: NextState, given: readonly PinChange[]): void {
  const { view, consent } = next;
  const proposals = [...next.proposals.values()];
  const changes = proposals.map((proposal) => ({ proposal, record: next.get(proposal.name) }));
  const pins = [...given, ...pinHomes(view, changes), ...pinAdopted(view, changes)];
  // A service that takes over a plain unit gets that unit's pin.
  const placed = proposals.filter(({ name }) => next.get(name).takeover.length === 0);
  const { together = proposals, forgetData = [] } = consent;
  const deployed = together.map(({ name }) => name);
  const ofSharers =
    placed.length === 0
      ? []
      : pinSharers({ view, pins: applyPins(view, pins), proposals: placed, deployed, forgetData });
  for (const { condition, write } of [...pins, ...ofSharers, ...noteFormerUsers(view, changes)])
    next.add({ conditions: [condition], writes: [write] });
}

/** A service may have got its volumes while it had no replicas. A restore brings its own data. */
function isStarting(next: NextState, name: string): boolean {
  const before = next.view.listedService(name);
  const after = next.get(name);
  const isRestoring = after.isRestored === true && after.wanted.release !== before?.wanted.release;
  return before !== undefined && !wantsReplicas(before) && wantsReplicas(after) && !isRestoring;
}
