// The part of the rule on data that concerns earlier code whose unnamed volume the user has given up.
import { ServiceError } from "@keelson/service-records/schemas";
import type { Proposal } from "../core/proposal.ts";
import type { PinChange } from "../data/core/pins.ts";
import { isOutOfReach, listRegained, listUsedBy, pinAgain } from "../data/core/unnamed.ts";
import { nameVolume } from "../data/core/volumes.ts";
import { advance } from "../replicas/core/rollout/states.ts";
import type { NextState } from "./next-state.ts";

/** Returns the pins that lead reverted code to its volumes. If it cannot get there, the deploy pauses instead. */
export function pinReverted(next: NextState): PinChange[] {
  const { view } = next;
  const pins: PinChange[] = [];
  for (const { before, after } of next.listDifferences()) {
    if (before === undefined || after === undefined || after.wanted.revision >= before.wanted.revision) continue;
    const volumes = listUsedBy(view, after, after.wanted.revision);
    if (!volumes.some((volume) => isOutOfReach(view, volume))) pins.push(...pinAgain(view, volumes, true));
    else if (before.phase !== "deploying") next.withdraw(before.name);
    else next.put(advance({ ...before, mayRevert: false }, "fail", after.failure));
  }
  return pins;
}

/** Returns the pins that lead a rollback to the volumes of its code. @throws ServiceError */
export function pinRolledBack(next: NextState, proposal: Proposal, isConfirmed: boolean): PinChange[] {
  const { view, consent } = next;
  const { name } = proposal;
  const volumes = listRegained(view, next.get(name), proposal);
  const stranded = volumes.filter((one) => isOutOfReach(view, one) || view.fleet.machine(one.machineId) === undefined);
  if (stranded[0] !== undefined && consent.isForced !== true)
    throw new ServiceError(
      `${name} would need the volume ${nameVolume(stranded[0])}, which you have left on ${view.nameOf(stranded[0].machineId)}. First move the service there. To start with an empty volume, add --force`,
    );
  if (volumes[0] !== undefined && !isConfirmed)
    throw new ServiceError(
      `${name} would return to the volume ${nameVolume(volumes[0])}, which you have given up. It lacks everything that was written elsewhere since then. To go on with that old data, add --force`,
    );
  return stranded.length > 0 ? [] : pinAgain(view, volumes, consent.isForced !== true);
}
