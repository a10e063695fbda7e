// Completes what a commit has left to the machines, however long they were offline, and deletes expired old copies.

import type { ServiceView } from "@keelson/service-records/core";
import type { OldCopy, Plan, VolumeRecord } from "@keelson/service-records/schemas";
import { isOnline } from "./machines.ts";
import { isConsistent } from "./moments.ts";
import { hasUnsavedChanges, identifyCopy } from "./old-copies.ts";
import { DAY_MS, isOlder, MINUTE_MS, RETRY_MS, WEEK_MS } from "./policy.ts";
import { createOperation, listHolding } from "./queue.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { listPins } from "./usage.ts";

/** Returns the tidy-up that a volume needs now. It comes before all queued operations. */
export function planTidy({ view, nowMs }: Situation, volume: VolumeRecord): Plan | undefined {
  const { incoming, machineId, failures } = volume;
  // Only an installation keeps a service down.
  const retryMs = incoming === undefined ? 15 * MINUTE_MS : MINUTE_MS;
  if (failures.tidy !== undefined && Math.abs(nowMs - failures.tidy.atMs) < retryMs) return undefined;
  const reachable = volume.oldCopies.filter((copy) => isOnline(view, copy.machineId));
  const inPlace = reachable.find(({ isInPlace }) => isInPlace);
  const isInstallable = incoming !== undefined && isOnline(view, machineId);
  // If the installation keeps failing, an undo needs the old copy.
  if (isInstallable && !(inPlace && failures.tidy))
    return { phases: ["install"], targetId: machineId, copies: [incoming.operation] };
  if (inPlace !== undefined) return { phases: ["set-aside"], targetId: inPlace.machineId, copies: [inPlace.operation] };
  // While the volume's machine is offline, an old copy may be all that is left.
  if (incoming !== undefined || !isOnline(view, machineId)) return undefined;
  const [expired] =
    [...Map.groupBy(volume.oldCopies, ({ operation }) => operation)].find(([, copies]) =>
      copies.every((copy) => reachable.includes(copy) && hasExpired(volume, copy, nowMs) && !isOnlyCopy(view, copy)),
    ) ?? [];
  return expired === undefined ? undefined : { phases: ["remove"], copies: [expired] };
}

/**
 * Returns the tidy-up that finds out whether an old copy has changes that no backup has. Nothing has to wait for it.
 */
function planMeasurement(situation: Situation, volume: VolumeRecord): Plan | undefined {
  if (volume.incoming !== undefined || !isOlder(situation, volume.failures.tidy?.atMs, DAY_MS)) return undefined;
  const isDue = (copy: OldCopy) =>
    copy.changedMs === undefined &&
    !copy.isInPlace &&
    hasUnsavedChanges(volume, copy) &&
    isOlder(situation, copy.atMs, RETRY_MS);
  const copy = volume.oldCopies.find((one) => isDue(one) && isOnline(situation.view, one.machineId));
  return copy && { phases: ["check-copy"], targetId: copy.machineId, copies: [copy.operation] };
}

/** The volumes that were replaced together are only of use together, so one with unsaved changes keeps all of them. */
const isOnlyCopy = (view: ServiceView, copy: OldCopy): boolean =>
  view
    .all("volume")
    .values()
    .some((volume) =>
      volume.oldCopies.some((one) => identifyCopy(one) === identifyCopy(copy) && hasUnsavedChanges(volume, one)),
    );

function hasExpired({ oldCopies, backups, scheduledMs }: VolumeRecord, copy: OldCopy, nowMs: number): boolean {
  // Otherwise each update of the cluster would leave a copy on every machine.
  if (copy.isMoved && oldCopies.findLast(({ isMoved }) => isMoved) !== copy) return true;
  const hasBackup = backups.some((backup) => isConsistent(backup) && backup.atMs > copy.atMs);
  return nowMs - copy.atMs >= WEEK_MS && (hasBackup || (copy.isMoved === true && scheduledMs === undefined));
}

/** Starts the next tidy-up. */
export function startTidy(situation: Situation, change: Transaction): void {
  const { view, nowMs } = situation;
  const busy = listHolding(view).flatMap(({ plan, volumes }) => (plan === undefined ? [] : volumes));
  for (const volume of view.all("volume").values()) {
    const plan = busy.includes(volume.id)
      ? undefined
      : (planTidy(situation, volume) ?? planMeasurement(situation, volume));
    if (plan === undefined) continue;
    const operation = createOperation(situation, { kind: "tidy", cause: "schedule", volumes: [volume] });
    change.put("operation", operation.id, { ...operation, plan, phaseMs: nowMs });
    change.updateVolumes([volume.id], () => ({}));
    // The engine may have sent a new user to the old machine just as the volume left. It has not been allowed to start there.
    const strays =
      plan.phases[0] === "set-aside" ? listPins(view, { path: volume.path, machineId: plan.targetId ?? "" }) : [];
    for (const [unit, pin] of strays) if (pin.created.length === 0) change.unpin(unit);
    return;
  }
}
