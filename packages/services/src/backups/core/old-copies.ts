// An old copy is what a volume contained before an operation replaced it. It can be the only copy of those writes.

import type { ServiceView } from "@keelson/service-records/core";
import type { CopyFacts, OldCopy, OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { findProject } from "./code.ts";
import { findParent } from "./holds.ts";
import { isLogVolume } from "./log-volumes.ts";
import { isConsistent } from "./moments.ts";
import { isAwaitingReplay } from "./replay.ts";
import { findReleaseOfFiles } from "./saved.ts";
import { formatTime } from "./sources.ts";
import { formatName } from "./usage.ts";

/** Returns the id by which users choose a copy. The copies that the restore of a project has left share one. */
export const identifyCopy = ({ restore, operation }: OldCopy): string => restore ?? operation;

export const findCopy = ({ oldCopies }: VolumeRecord, id: string | undefined): OldCopy | undefined =>
  oldCopies.findLast((copy) => identifyCopy(copy) === id);

/** Returns the copy that `--id` means for some volumes. A backup with that id comes first. */
export function chooseCopy(volumes: readonly VolumeRecord[], id: string | undefined): OldCopy | undefined {
  if (volumes.some(({ backups }) => backups.some((backup) => backup.id === id))) return undefined;
  return volumes.map((volume) => findCopy(volume, id)).find((copy) => copy !== undefined);
}

/**
 * The copy of the last operation may have expired, or have been on a machine that is gone. An earlier one lacks more than
 * the user expects.
 *
 * @throws ServiceError
 */
export function requireLastCopy(volumes: readonly VolumeRecord[], copy: OldCopy): void {
  const replaced = volumes.find(({ arrivedMs = 0 }) => arrivedMs > copy.atMs);
  if (replaced === undefined) return;
  throw new ServiceError(
    `${formatName(replaced)} has no old copy from its last restore, import or move. To return to the earlier one of ${formatTime(copy.atMs)}, add --id ${identifyCopy(copy)}`,
  );
}

/** Returns the volumes that one operation has replaced on one machine. They belong together. */
export const listCopiedWith = (view: ServiceView, { operation, machineId }: OldCopy): VolumeRecord[] =>
  [...view.all("volume").values()].filter(({ oldCopies }) =>
    oldCopies.some((one) => one.operation === operation && one.machineId === machineId),
  );

/** Describes the present data of a volume, which an operation is about to replace. */
export function describeReplaced(view: ServiceView, volume: VolumeRecord, operation: OperationRecord): CopyFacts {
  const { backups, replaced } = volume;
  const last = backups.findLast((one) => isConsistent(one) && one.atMs >= (replaced?.atMs ?? 0));
  const facts = {
    savedMs: last?.atMs ?? replaced?.savedMs,
    lastBackupMs: last?.atMs ?? replaced?.lastBackupMs,
    restoredMs: last === undefined ? replaced?.restoredMs : undefined,
    gaps: replaced?.gaps,
    isUnreplayed: (!isLogVolume(volume) && isAwaitingReplay(view, volume)) || undefined,
  };
  const parent = findParent(view, operation);
  if (parent !== undefined)
    return { ...facts, restore: parent.id, release: parent.canUndo ? parent.previous : undefined };
  const project = findProject(view, volume);
  return { ...facts, release: project && findReleaseOfFiles(view, project) };
}

/**
 * Returns the old copies of a volume whose data is being replaced. If that data has had no backup since a move, the
 * copy that the move has left is no longer a mere duplicate.
 */
export function keepUnsavedMoves({ oldCopies, backups }: VolumeRecord): OldCopy[] {
  const isSaved = (copy: OldCopy) => backups.some((backup) => isConsistent(backup) && backup.atMs > copy.atMs);
  return oldCopies.map((copy) => (copy.isMoved && !isSaved(copy) ? { ...copy, isMoved: undefined } : copy));
}

/** Reports whether a copy may have writes that are nowhere else. Those of a log are in the copy of its data, too. */
export function hasUnsavedChanges(volume: VolumeRecord, copy: OldCopy): boolean {
  const { changedMs = Infinity } = copy;
  return !isSuperseded(volume, copy) && !isLogVolume(volume) && changedMs > findSavedMs(volume, copy);
}

/** Returns the time up to which backups have the changes of a copy. The one that was made last may have expired. */
function findSavedMs({ backups }: VolumeRecord, { savedMs, lastBackupMs }: OldCopy): number {
  if (savedMs === undefined) return -Infinity;
  // Otherwise the data had only been restored, and has had no backup of its own.
  if (savedMs !== lastBackupMs) return savedMs;
  return backups.findLast((one) => isConsistent(one) && one.atMs <= savedMs)?.atMs ?? -Infinity;
}

/**
 * The copy that a move leaves has nothing of its own, unless version 0.6.0 has replaced the moved data before its
 * backup.
 */
function isSuperseded({ replaced, backups }: VolumeRecord, { isMoved, atMs }: OldCopy): boolean {
  if (isMoved !== true) return false;
  if (replaced === undefined || replaced.atMs < atMs) return true;
  return backups.some((one) => isConsistent(one) && atMs < one.atMs && one.atMs < replaced.atMs);
}
