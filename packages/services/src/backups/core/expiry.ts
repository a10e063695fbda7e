// Drops expired backups from the records, whether or not new ones succeed. A prune frees their space later.

import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { Backup, Retention, VolumeRecord } from "@keelson/service-records/schemas";
import { listOpenRestores } from "./holds.ts";
import { listHolding } from "./queue.ts";
import { findAvailability, selectForRecovery } from "./recoverable.ts";
import { applyRetention, findLogHorizonMs, readRetention } from "./retention.ts";
import { listStretches, selectCover } from "./stretches.ts";
import type { Situation, Transaction } from "./transaction.ts";

const BATCH_MAX = 5;

/** Returns the ids of the backups from before failed deploys, and of those that a restore is about to read. */
function listProtectedIds(view: ServiceView): Set<string | undefined> {
  return new Set([
    ...[...view.all("service").values(), ...view.all("pruned").values()].flatMap(({ protectedBackups = [] }) =>
      protectedBackups.flat(),
    ),
    ...listOpenRestores(view).flatMap(({ choices }) => choices.map(({ from }) => from?.backup)),
    ...listOpen(view).flatMap(({ request, plan }) => [
      request.backup,
      ...(request.choices ?? []).map(({ from }) => from?.backup),
      ...(plan?.restores ?? []).map(({ backup }) => backup.id),
    ]),
  ]);
}

/**
 * Returns the backups without which some time of a log could no longer be restored, from the cluster or from
 * off-site.
 */
function listNeededByLog(view: ServiceView, log: VolumeRecord, retention: Retention): Backup[] {
  const sinceMs = findLogHorizonMs(log.backups, retention);
  const places = [undefined, findAvailability(view), ({ location }: Backup) => location !== undefined];
  const stretches = places.flatMap((isAvailable) => selectCover(listStretches(view, log, isAvailable), sinceMs));
  return stretches.flatMap(({ shipped, bases }) => [
    shipped,
    ...[...bases.values()].flatMap((some) => some.slice(0, 1)),
  ]);
}

/** Returns the backups that the logs need, and those that a recovery would use now. */
function listNeeded(view: ServiceView, retention: Retention): Set<Backup | undefined> {
  const volumes = [...view.all("volume").values()];
  const logs = volumes.filter(({ backups }) => backups.some(({ log }) => log !== undefined));
  return new Set([
    ...logs.flatMap((log) => listNeededByLog(view, log, retention)),
    ...volumes.flatMap((volume) => selectForRecovery(view, volume).map(({ backup }) => backup)),
  ]);
}

/** Reports whether a restore point would take a backup. It takes the last one until its own time, if that has run with the same code. */
function isPartOfPoint(view: ServiceView, volume: VolumeRecord, backup: Backup, anchors: readonly Backup[]): boolean {
  const code = backup.stamp?.code;
  if (!code || backup.log !== undefined || backup.inconsistency !== undefined) return false;
  const next = volume.backups
    .slice(volume.backups.indexOf(backup) + 1)
    .find(({ stamp, inconsistency }) => Boolean(stamp?.code) && inconsistency === undefined);
  return anchors.some(
    ({ atMs, stamp }) =>
      atMs >= backup.atMs &&
      atMs < (next?.atMs ?? Infinity) &&
      view.get("saved", stamp?.release ?? "")?.volumes[volume.id] === code,
  );
}

export function expireBackups({ view, nowMs }: Situation, change: Transaction): void {
  const settings = view.single("backup");
  // The backups of a suspended cluster belong to another one.
  if (settings === undefined || settings.isSuspended) return;
  const [protectedIds, open] = [listProtectedIds(view), listHolding(view)];
  const needed = listNeeded(view, readRetention(settings));
  const selections = Array.from(view.all("volume").values(), (volume) => ({
    volume,
    own: new Set([
      ...applyRetention(volume.backups, settings, nowMs),
      ...volume.backups.filter((one) => protectedIds.has(one.id) || needed.has(one)),
    ]),
  }));
  const anchors = selections.flatMap(({ own }) => [...own].filter(({ inconsistency }) => inconsistency === undefined));
  for (const { volume, own } of selections) {
    // A running task has been told which snapshots there are.
    if (open.some(({ kind, plan, volumes }) => plan && kind !== "test" && volumes.includes(volume.id))) continue;
    const backups = volume.backups.filter((one) => own.has(one) || isPartOfPoint(view, volume, one, anchors));
    if (backups.length < volume.backups.length)
      change.updateVolumes([volume.id], () => ({ backups, needsPrune: true }));
    if (change.writes.length === BATCH_MAX) return;
  }
}
