// The rule: no data is left behind, or gets a second writer.
import { pinAdopted } from "../data/core/adoption.ts";
import { noteFormerUsers } from "../data/core/former-users.ts";
import { guardData } from "../data/core/guard.ts";
import { pinHomes } from "../data/core/homes.ts";
import { checkLostVolumes } from "../data/core/lost-volumes.ts";
import { checkReplacedStores } from "../data/core/replaced-stores.ts";
import type { NextState } from "./next-state.ts";

/** Stops an orphan whose volume another service takes, and pins each service to its data. @throws ServiceError */
export function keepDataSafe(next: NextState): void {
  const { view, consent } = next;
  const proposals = [...next.proposals.values()];
  for (const proposal of proposals) {
    const { isRolledBack, wanted } = next.get(proposal.name);
    const isRollback = isRolledBack === true && wanted.release !== view.listedService(proposal.name)?.wanted.release;
    if (isRollback || next.author === "deploy")
      checkLostVolumes(view, proposal, { forgetData: consent.forgetData, isRollback });
    if (isRollback) checkReplacedStores(view, proposal, consent);
  }
  const guarded = guardData(view, proposals, consent);
  for (const name of new Set(guarded.displaced)) if (next.get(name).phase !== "destroying") next.prune(name);

  const changes = proposals.map((proposal) => ({ proposal, record: next.get(proposal.name) }));
  const pins = [...guarded.pins, ...pinHomes(view, changes), ...pinAdopted(view, changes)];
  const updates = [...pins, ...noteFormerUsers(view, changes)];
  for (const { condition, write } of updates) next.add({ conditions: [condition], writes: [write] });
}
