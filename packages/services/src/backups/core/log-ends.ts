// The state of a lost cluster is older than its logs. This adds what the storage has, whatever that state knows.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import type { LogEnd } from "@keelson/volumes/core";
import { findLoggedSet } from "./log-volumes.ts";
import { isConsistent } from "./moments.ts";
import { DAY_MS, WEEK_MS } from "./policy.ts";
import { listBases } from "./shipping.ts";
import { listStretches, selectCover } from "./stretches.ts";
import { isTimelineCurrent } from "./timeline.ts";

/** Returns the first backup of a series of which the state only knows the base. */
function createShipment(view: ServiceView, log: VolumeRecord, end: LogEnd, location: string): Backup[] {
  const { series, snapshot } = end;
  const data = findLoggedSet(view, log)?.data ?? [];
  if (data.length === 0 || data.some((volume) => listBases(volume, series).length === 0)) return [];
  const volumes = data.map(({ id }) => id);
  // The limit only concerns a series that had begun by then.
  const limitMs = limitEnd(end, log.replaced);
  const hasBegun = data.every((volume) => listBases(volume, series).some((base) => base.atMs <= limitMs));
  const atMs = hasBegun ? limitMs : end.atMs;
  // For a week, a log keeps what continues the last backups that a recovery knows.
  const basesMs = data.map((volume) => listBases(volume, series).at(-1)?.atMs ?? atMs);
  const sinceMs = Math.max(atMs - WEEK_MS, Math.min(atMs - DAY_MS, ...basesMs));
  const span = { volumes, sinceMs, series, fromMs: atMs, isOpen: true, isFound: true };
  const facts = { id: snapshot.slice(0, 8), snapshot, files: 0, sizeBytes: 0, atMs, location };
  return [{ ...facts, cause: "schedule", stamp: { lineage: series }, log: span }];
}

/**
 * The state tells histories apart by the times of their backups. A series that has ended before a restore or an undo
 * can therefore only grow up to the backup which that has returned to.
 */
function limitEnd({ atMs }: LogEnd, replaced: VolumeRecord["replaced"]): number {
  if (replaced === undefined || atMs > replaced.atMs) return atMs;
  const { lastBackupMs = 0 } = replaced;
  return atMs >= lastBackupMs ? lastBackupMs : 0;
}

/** Lets the last backup of a series stand for those that have replaced it. */
function extend(view: ServiceView, volume: VolumeRecord, last: Backup, end: LogEnd | undefined): Backup {
  const log = last.log && { ...last.log, isOpen: true, isFound: end === undefined ? last.log.isFound : true };
  const atMs = end === undefined ? last.atMs : limitEnd(end, volume.replaced);
  if (end === undefined || atMs <= last.atMs) return { ...last, log };
  // Other code may have run since, which only the timeline knows.
  const project = last.stamp?.release && view.get("saved", last.stamp.release)?.project;
  const hasTimeline = project !== undefined && isTimelineCurrent(view, project, volume, last);
  return { ...last, log, atMs, stamp: hasTimeline ? { lineage: end.series } : last.stamp };
}

/** The state may know a series only from an earlier location, where it has stopped growing. */
function relocate(last: Backup, end: LogEnd | undefined, location: string): Backup {
  const hasMoved = end !== undefined && end.atMs >= last.atMs && last.location !== location;
  return hasMoved ? { ...last, location, snapshot: end.snapshot } : last;
}

/** Reports whether the lost cluster will have deleted a backup, because a later one has all of its times. */
function isReplaced(view: ServiceView, log: VolumeRecord, backup: Backup, last: Backup): boolean {
  if (backup === last || backup.log?.series !== last.log?.series) return false;
  // Version 0.6.0 kept the last backup of each day.
  if (last.log?.series !== last.stamp?.lineage)
    return Math.floor(backup.atMs / DAY_MS) === Math.floor(last.atMs / DAY_MS);
  return !selectCover(listStretches(view, log), 0).some(({ shipped }) => shipped === backup);
}

/** Returns the backups of a volume after the loss of its cluster, if it is a log with the ends that `location` has. */
export function openLog(view: ServiceView, log: VolumeRecord, ends: readonly LogEnd[], location: string): Backup[] {
  const findLastOf = (series: string) => log.backups.findLast((one) => isConsistent(one) && one.log?.series === series);
  const newest = log.backups.findLast(isConsistent);
  const kept = log.backups.filter((one) => newest?.log === undefined || !isReplaced(view, log, one, newest));
  const opened = kept.map((backup) => {
    const end = ends.find(({ series }) => findLastOf(series) === backup);
    return backup.log !== undefined && (backup === newest || end !== undefined)
      ? extend(view, log, relocate(backup, end, location), end)
      : backup;
  });
  const unknown = ends.filter(({ series }) => findLastOf(series) === undefined);
  const found = unknown.flatMap((end) => createShipment(view, log, end, location)).sort((a, b) => a.atMs - b.atMs);
  // The known backups keep their order, which says more than their times if a clock has been wrong.
  const isEarlier = ({ atMs }: Backup) => atMs < (opened.at(-1)?.atMs ?? 0);
  return [...found.filter(isEarlier), ...opened, ...found.filter((one) => !isEarlier(one))];
}
