// Notices that a volume has suddenly lost its data. A database then starts empty and healthy, and its next backups pass every test.

import { formatSize } from "@keelson/cli/quantities";
import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";

/** A service with fewer files may well replace all of them, as Redis does with its dump. */
const FILES_MIN = 10;
const SIZE_BYTES_MIN = 2 ** 20;

/** Reports whether none of the files in `before` is still there. */
const isRenewed = (before: Backup | undefined, { oldestFileMs }: Backup): boolean =>
  before?.oldestFileMs !== undefined && (oldestFileMs ?? 0) > Math.max(before.atMs, before.oldestFileMs);

function explainLoss(earlier: readonly Backup[], next: Backup, arrivedMs: number): string | undefined {
  const last = earlier.at(-1);
  if (last === undefined || last.files === 0) return undefined;
  const hasMany = last.files >= FILES_MIN;
  if (next.files === 0 || (hasMany && next.files < last.files / 2))
    return `it has ${next.files} files instead of ${last.files}`;
  if (last.sizeBytes >= SIZE_BYTES_MIN && next.sizeBytes < last.sizeBytes / 10)
    return `it has shrunk from ${formatSize(last.sizeBytes)} to ${formatSize(next.sizeBytes)}`;
  // A move creates all files again, and a cache does so all the time.
  const isSudden = last.atMs > arrivedMs && isRenewed(last, next) && !isRenewed(earlier.at(-2), last);
  return isSudden && (hasMany || next.sizeBytes < last.sizeBytes / 2) ? "all of its files are new" : undefined;
}

/** Returns a volume's backups together with a new one. If that shows a loss, the last good backup gets a mark that protects it. */
export function addBackup({ backups, arrivedMs = 0, replaced }: VolumeRecord, next: Backup): Backup[] {
  // The lineage also changes when a log begins again, which is just what happens if it is emptied with the data.
  const isOfSameData = ({ stamp, atMs }: Backup) =>
    (stamp?.lineage ?? "") === next.stamp?.lineage || (stamp !== undefined && atMs > (replaced?.atMs ?? 0));
  const earlier = backups.filter((one) => one.inconsistency === undefined && isOfSameData(one));
  const message = next.log === undefined ? explainLoss(earlier, next, arrivedMs) : undefined;
  const mark = (one: Backup) =>
    message === undefined ? one : { ...one, loss: one.loss ?? { message, atMs: next.atMs } };
  return [...backups.map((one) => (one === earlier.at(-1) ? mark(one) : one)), next];
}

/** Reports whether a backup marks a loss that is still a part of the volume's history. A restore to a later time repairs nothing. */
export function isLossPresent({ replaced }: VolumeRecord, { atMs, loss }: Backup): boolean {
  if (loss === undefined) return false;
  if (atMs > (replaced?.atMs ?? 0)) return true;
  // Imported data has no gaps, and no earlier history either.
  return replaced?.gaps?.every(({ fromMs, untilMs }) => loss.atMs <= fromMs || loss.atMs > untilMs) === true;
}
