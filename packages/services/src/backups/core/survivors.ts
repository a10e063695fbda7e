// A machine of a lost cluster may still have its volumes. They are newer than any backup, unless its disk comes from a
// snapshot or has been emptied. The cluster cannot tell which, so the operator chooses.

import type { ServiceView } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { isOnline } from "./machines.ts";
import { measureSelections, selectNewest } from "./recoverable.ts";
import { nameSubject } from "./rescue.ts";
import { formatInstant } from "./sources.ts";
import { findGroup, formatName } from "./usage.ts";

/** Reports whether the machine of a lost volume still has something at its path. */
export function hasSurvived(view: ServiceView, { isLost, machineId, path, incoming }: VolumeRecord): boolean {
  if (isLost !== true || incoming !== undefined || !isOnline(view, machineId)) return false;
  const present = view.get("volumes", machineId)?.inventory?.volumes ?? [];
  return present.some((one) => one.path === path);
}

/** Returns the volumes that have survived among a volume and those that are tied to it. */
export function listSurvivors(view: ServiceView, { machineId, path }: VolumeRecord): VolumeRecord[] {
  return findGroup(view, machineId, [path]).volumes.filter((one) => hasSurvived(view, one));
}

/** Reports whether a volume has survived, and the recovery has no backup that could replace it. */
export function isOnlySurvivor(view: ServiceView, volume: VolumeRecord): boolean {
  const wantedMs = view.single("backup")?.recovery?.atMs ?? Infinity;
  return hasSurvived(view, volume) && !volume.backups.some(({ atMs }) => atMs <= wantedMs);
}

/** Returns the choice that the operator has to make for a lost volume. Naming a time has already made it. */
export function describeSurvivor(view: ServiceView, volume: VolumeRecord): string | undefined {
  if (view.single("backup")?.recovery?.atMs !== undefined) return undefined;
  const survivor = listSurvivors(view, volume).find(({ backups }) => backups.length > 0);
  if (survivor === undefined) return undefined;
  const newest = selectNewest(view, survivor, () => true);
  const savedMs = measureSelections(newest, survivor);
  const backups = savedMs === undefined ? "its backups" : `its backups, which reach ${formatInstant(savedMs)}`;
  const subject = quoteShellWord(nameSubject(view, survivor));
  return (
    `${survivor.machineName} still has ${formatName(survivor)}, which may be newer or older than ${backups}. ` +
    `If that disk was in use until the cluster was lost, keep its data with: fleetctl volume undo ${subject}. ` +
    `Otherwise, for example if it comes from a snapshot, run: fleetctl backup restore ${subject}`
  );
}
