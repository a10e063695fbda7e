// Without an off-site location, a backup is only as good as the server that has it.

import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import { findLocation, isOnline } from "./machines.ts";
import { isOlder, MINUTE_MS } from "./policy.ts";
import type { Situation } from "./transaction.ts";

/** A restart of fleetd or a reboot is usually over within this time, and is no reason to store everything again. */
const GRACE_MS = 2 * MINUTE_MS;

/** Returns a volume in which the backups are marked that no restore could read now. */
export function markStranded(situation: Situation, volume: VolumeRecord): VolumeRecord {
  const { view, nowMs } = situation;
  const isAway = ({ serverId, location }: Backup) => {
    if (serverId === undefined || location !== undefined || findLocation(view) !== undefined) return false;
    return !isOnline(view, serverId) && view.fleet.cordonsOf(serverId).update === undefined;
  };
  const serverOfflineMs = volume.backups.some(isAway) ? (volume.serverOfflineMs ?? nowMs) : undefined;
  const hasLasted = serverOfflineMs !== undefined && isOlder(situation, serverOfflineMs, GRACE_MS);
  const judge = (backup: Backup) => (hasLasted && isAway(backup)) || undefined;
  if (volume.backups.every((one) => one.isStranded === judge(one))) return { ...volume, serverOfflineMs };
  return { ...volume, serverOfflineMs, backups: volume.backups.map((one) => ({ ...one, isStranded: judge(one) })) };
}
