// Somebody may delete a repository at the off-site location. The records must then stop counting on its backups.

import { listOpen } from "@keelson/service-records/core";
import type { Backup, Plan, StoredLocation, VolumeRecord } from "@keelson/service-records/schemas";
import { findLoggedSet } from "./log-volumes.ts";
import { findLocation, listServers } from "./machines.ts";
import { HOUR_MS, isOlder, MINUTE_MS } from "./policy.ts";
import { createOperation, listHolding } from "./queue.ts";
import { URGENT } from "./state.ts";
import type { Situation, Transaction } from "./transaction.ts";

/** Each check starts restic and makes a few requests, so only a database with a log gets the shorter interval. */
const INTERVAL_MS = HOUR_MS;
const LOGGED_INTERVAL_MS = 10 * MINUTE_MS;

/** The `inconsistency` of a backup whose only copy is gone. It stays listed, because somebody may put it back. */
export const VANISHED = "it has been deleted from the off-site location";

/** Returns the snapshots of a volume that a location should have. */
export function listExpected({ backups }: VolumeRecord, location: string): string[] {
  const copied = backups.filter((backup) => backup.location === location);
  return [...new Set(copied.map(({ snapshot }) => snapshot))];
}

function isCheckDue(situation: Situation, volume: VolumeRecord, location: StoredLocation): boolean {
  const first = volume.backups.find((backup) => backup.location === location.id);
  if (first === undefined) return false;
  const intervalMs = findLoggedSet(situation.view, volume) === undefined ? INTERVAL_MS : LOGGED_INTERVAL_MS;
  return isOlder(situation, volume.checkedMs ?? first.offSiteMs, intervalMs);
}

/** Starts the check that has waited longest. They run one at a time, and only on volumes that nothing else needs. */
export function startCheck(situation: Situation, change: Transaction): void {
  const { view, nowMs } = situation;
  const location = findLocation(view);
  const [serverId] = listServers(view);
  if (location === undefined || serverId === undefined || view.single("backup")?.isSuspended) return;
  if (!view.fleet.supports("offSiteChecks") || listOpen(view).some(({ request }) => request.isCheck)) return;
  const busy = listHolding(view).flatMap(({ volumes }) => volumes);
  const idle = [...view.all("volume").values()].filter(({ id }) => !busy.includes(id));
  const due = idle.filter((one) => isCheckDue(situation, one, location));
  const [volume] = due.sort((a, b) => (a.checkedMs ?? 0) - (b.checkedMs ?? 0));
  if (volume === undefined) return;
  const order = { kind: "tidy", cause: "schedule", volumes: [volume], request: { isCheck: true } } as const;
  const operation = createOperation(situation, order);
  // A controller of version 0.6.0 finds nothing to do in this phase, whereas a new one would stop all of its work.
  const plan: Plan = { phases: ["verify"], serverId, location: location.id };
  change.put("operation", operation.id, { ...operation, plan, phaseMs: nowMs });
  change.updateVolumes([volume.id], () => ({ checkedMs: nowMs }));
}

/** A backup that a server still has is copied again. */
function markMissing(backup: Backup): Backup {
  if (backup.serverId !== undefined) return { ...backup, location: undefined, offSiteMs: undefined };
  return { ...backup, inconsistency: backup.inconsistency ?? VANISHED };
}

const markPresent = (backup: Backup): Backup =>
  backup.inconsistency === VANISHED ? { ...backup, inconsistency: undefined } : backup;

/** Records which snapshots of a volume a check has missed at a location. */
export function recordCheck(
  { nowMs }: Situation,
  change: Transaction,
  volume: VolumeRecord,
  { location, missing }: { readonly location: string | undefined; readonly missing: readonly string[] },
): void {
  const isMissing = (backup: Backup) => backup.location === location && missing.includes(backup.snapshot);
  const mark = (backup: Backup) => (isMissing(backup) ? markMissing(backup) : markPresent(backup));
  const backups = volume.backups.map((backup) => (backup.location === location ? mark(backup) : backup));
  const count = volume.backups.filter((backup) => isMissing(backup) && backup.inconsistency === undefined).length;
  const message = `${count} of its backups ${count === 1 ? "has" : "have"} been deleted from the off-site location`;
  const offSite = count === 0 ? volume.failures.offSite : { message, atMs: nowMs };
  change.updateVolumes([volume.id], ({ failures }) => ({
    backups,
    failures: { ...failures, offSite, check: undefined },
  }));
  // Otherwise a recovery would still choose them.
  if (count > 0) change.updateState(URGENT);
}
