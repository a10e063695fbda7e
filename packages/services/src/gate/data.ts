// The rule: no data is left behind, or gets a second writer.
import { wantsReplicas } from "../core/progress.ts";
import type { Proposal } from "../core/proposal.ts";
import { pinAdopted } from "../data/core/adoption.ts";
import { noteFormerUsers } from "../data/core/former-users.ts";
import { checkGivenUpVolumes, checkUnpinning } from "../data/core/given-up.ts";
import { guardData } from "../data/core/guard.ts";
import { pinHomes } from "../data/core/homes.ts";
import { checkLostVolumes } from "../data/core/lost-volumes.ts";
import { checkMachine } from "../data/core/machine.ts";
import { applyPins } from "../data/core/pins.ts";
import { pinSharers } from "../data/core/placement.ts";
import { noteGivenUp } from "../data/core/unnamed.ts";
import { listStoredVolumes, nameVolume } from "../data/core/volumes.ts";
import { checkDatabaseReplicas, findRivals } from "../data/core/writers.ts";
import { checkHandover } from "./handover.ts";
import type { NextState } from "./next-state.ts";
import { pinReverted, pinRolledBack } from "./unnamed.ts";

/** Stops an orphan whose volume another service takes, and pins each service to its data. @throws ServiceError */
export function keepDataSafe(next: NextState): void {
  const { view, consent } = next;
  const proposals = [...next.proposals.values()];
  const rolledBack = proposals.filter(({ name }) => {
    const { isRolledBack, wanted } = next.get(name);
    return isRolledBack === true && wanted.release !== view.listedService(name)?.wanted.release;
  });
  for (const proposal of proposals) {
    const isRollback = rolledBack.includes(proposal);
    if (isRollback || next.author === "deploy" || isStarting(next, proposal.name))
      checkLostVolumes(view, proposal, { forgetData: consent.forgetData, isRollback });
    if ((isRollback || next.author === "deploy") && next.get(proposal.name).mayRevert) checkMachine(view, proposal);
  }
  for (const proposal of proposals) checkDatabaseReplicas(proposal);
  const guarded = guardData(view, proposals, consent);
  for (const proposal of rolledBack)
    if (!hasConfirmedReturn(next, proposal)) checkGivenUpVolumes(view, proposal, consent);
  const regained = rolledBack.flatMap((one) => pinRolledBack(next, one, hasConfirmedReturn(next, one)));
  for (const { name } of proposals) {
    const givenUpVolumes = noteGivenUp(view, next.get(name), guarded.pins, consent.forgetData ?? []);
    if (givenUpVolumes !== undefined) next.update(name, { givenUpVolumes });
  }
  for (const proposal of consent.isForced ? [] : rolledBack) checkUnpinning(view, proposal, consent);
  for (const proposal of guarded.displaced.length === 0 ? [] : proposals) {
    const orphans = findRivals(view, proposal).filter(({ name }) => guarded.displaced.includes(name));
    for (const { name } of orphans) checkHandover(next, name, proposal, "its volume");
  }
  for (const name of new Set(guarded.displaced)) if (next.get(name).phase !== "destroying") next.prune(name);

  const changes = proposals.map((proposal) => ({ proposal, record: next.get(proposal.name) }));
  const pins = [
    ...guarded.pins,
    ...regained,
    ...pinReverted(next),
    ...pinHomes(view, changes),
    ...pinAdopted(view, changes),
  ];
  // A service that takes over a plain unit gets that unit's pin.
  const placed = proposals.filter(({ name }) => next.get(name).takeover.length === 0);
  const deployed = (consent.together ?? proposals).map(({ name }) => name);
  const site = { view, pins: applyPins(view, pins), proposals: placed, deployed, forgetData: consent.forgetData ?? [] };
  const updates = [...pins, ...pinSharers(site), ...noteFormerUsers(view, changes)];
  for (const { condition, write } of updates) next.add({ conditions: [condition], writes: [write] });
}

/** A user who gives up a service's newer volume, or that of its successor, has confirmed its return to the older one. */
function hasConfirmedReturn({ view, consent }: NextState, { name }: Proposal): boolean {
  const { isForced = false, forgetData = [], orphans = [] } = consent;
  const newer = [name, ...orphans].flatMap((service) => listStoredVolumes(view, service));
  return isForced || newer.some((one) => forgetData.includes(nameVolume(one)) || forgetData.includes(one.path));
}

/** A service may have got its volumes while it had no replicas. A restore brings its own data. */
function isStarting(next: NextState, name: string): boolean {
  const before = next.view.listedService(name);
  const after = next.get(name);
  const isRestoring = after.isRestored === true && after.wanted.release !== before?.wanted.release;
  return before !== undefined && !wantsReplicas(before) && wantsReplicas(after) && !isRestoring;
}
