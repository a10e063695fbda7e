// The backups of log volumes, which are made every minute and apart from all others.

import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { Backup, Plan, VolumeRecord } from "@keelson/service-records/schemas";
import type { LogShipment, TaskResult } from "@keelson/volumes/core";
import { readCode } from "./code.ts";
import { findLoggedSet, isLogVolume } from "./log-volumes.ts";
import { isOnline, listServers } from "./machines.ts";
import { VANISHED } from "./off-site-checks.ts";
import { DAY_MS, HOUR_MS, LOG_AGE_MS_MAX, LOG_INTERVAL_MS, MINUTE_MS } from "./policy.ts";
import { conflicts, createOperation } from "./queue.ts";
import { findAvailability } from "./recoverable.ts";
import { readLineage } from "./stamps.ts";
import { queueLogBackup } from "./state.ts";
import type { Situation, Transaction } from "./transaction.ts";

/**
 * Each backup of a log reaches back to a backup of the data from the day before, so that one for each day is enough.
 */
const OVERLAP_MS = 25 * HOUR_MS;
/** The times of the files come from another clock than the times of the backups. */
const SKEW_MS = 10 * MINUTE_MS;

/** Returns the backups of a volume that a log of some lineage can continue. */
export const listBases = ({ backups }: VolumeRecord, lineage: string | undefined): Backup[] =>
  backups.filter(({ stamp, inconsistency }) => inconsistency === undefined && stamp && stamp.lineage === lineage);

/** Returns what the next backup of a log volume will contain. */
export function planShipment({ view, nowMs }: Situation, log: VolumeRecord): Plan["log"] {
  const data = findLoggedSet(view, log)?.data ?? [];
  const lineage = readLineage(view, log);
  const { log: previous, atMs: shippedMs = Infinity } = listBases(log, lineage).at(-1) ?? {};
  const isAvailable = findAvailability(view);
  // After a long pause, the files since the last backup of the log are in none yet.
  const limitMs = Math.min(nowMs - OVERLAP_MS, shippedMs);
  const isOldEnough = (base: Backup) => base.atMs <= limitMs && isAvailable(base);
  const neededMs = data.map((volume) => listBases(volume, lineage).findLast(isOldEnough)?.atMs ?? 0);
  const { stamp, log: last } = log.backups.at(-1) ?? {};
  const hasSameCode = last !== undefined && stamp?.lineage === lineage && stamp.code === readCode(view, log);
  const oldestMs = Math.floor((nowMs - LOG_AGE_MS_MAX) / DAY_MS) * DAY_MS + DAY_MS;
  // If the clock has been ahead, all files until now may have been deleted.
  const deletedMs = Math.min(previous?.sinceMs ?? 0, nowMs);
  return {
    volumes: data.map((volume) => volume.id),
    sinceMs: Math.max(deletedMs, oldestMs, Math.min(nowMs - OVERLAP_MS, ...neededMs)),
    series: lineage,
    fromMs: hasSameCode ? last.fromMs : nowMs,
  };
}

/** Returns the backup that stays valid if the files of a log volume have not changed. */
export const findUnchangedBackup = ({ backups }: VolumeRecord, { log, isDirect, location }: Plan): Backup | undefined =>
  backups
    .slice(-1)
    // No upload follows a direct backup.
    .filter((one) => !isDirect || one.location === location)
    .find((one) => log && one.log?.series === log.series && one.inconsistency === undefined && !one.isStranded);

/** Returns what a machine needs to know in order to back up a log volume. */
export function describeShipment(plan: Plan, [volume]: readonly VolumeRecord[]): LogShipment | undefined {
  if (plan.log === undefined || volume === undefined) return undefined;
  const last = findUnchangedBackup(volume, plan);
  const previous = last && {
    snapshot: last.snapshot,
    files: last.files,
    sizeBytes: last.sizeBytes,
    digest: last.digest,
  };
  const { series, sinceMs } = plan.log;
  const { needed, inconsistency } = volume.backups.findLast(({ log }) => log?.series === series) ?? {};
  const lastProblem = inconsistency === VANISHED ? undefined : inconsistency;
  return { series, deleteBeforeMs: sinceMs - SKEW_MS, previous, needed, lastProblem };
}

/** Returns how many files have vanished from a log volume since its last backup. */
export function countMissingFiles(log: VolumeRecord, plan: Plan, { missingFiles, snapshots }: TaskResult): number {
  const snapshot = snapshots?.[log.id];
  if (snapshot === undefined || snapshot.needed !== undefined) return missingFiles ?? 0;
  // A machine of version 0.6.0 does not look. But the number of files can only fall when older ones become deletable.
  const last = log.backups.at(-1);
  const isComparable = last?.log?.series === plan.log?.series && last?.log?.sinceMs === plan.log?.sinceMs;
  return last !== undefined && isComparable ? Math.max(0, last.files - snapshot.files) : 0;
}

/** A log is of no use without a backup of the data. Besides, the service may still be replaying it until then. */
function hasBases(view: ServiceView, log: VolumeRecord): boolean {
  const lineage = readLineage(view, log);
  return findLoggedSet(view, log)?.data.every((volume) => listBases(volume, lineage).length > 0) === true;
}

/** Starts the next backup of a log volume that is due. It waits for no operation on other volumes. */
export function shipLogs(situation: Situation, change: Transaction): void {
  const { view, nowMs } = situation;
  if (view.single("backup")?.isSuspended !== undefined || listServers(view).length === 0) return;
  for (const volume of view.all("volume").values()) {
    const { backups, failures, machineId, scheduledMs, incoming } = volume;
    const lastMs = Math.max(backups.at(-1)?.atMs ?? 0, failures.backup?.atMs ?? 0);
    if (!isLogVolume(volume) || scheduledMs === undefined || Math.abs(nowMs - lastMs) < LOG_INTERVAL_MS) continue;
    if (incoming !== undefined || !isOnline(view, machineId) || !hasBases(view, volume)) continue;
    const order = { kind: "backup", cause: "schedule", volumes: [volume], request: { isLog: true } } as const;
    const operation = createOperation(situation, order);
    if (listOpen(view).some((other) => conflicts(operation, other))) continue;
    queueLogBackup(situation, change, operation);
    return;
  }
}
