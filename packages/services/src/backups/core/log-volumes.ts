// Which volume has the log of which others. docs/internals/restore-points.md explains log volumes.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { findService, listMounts, listUsers, listVolumesOn, onlyReads, readVolumes } from "./usage.ts";

/** A log volume, and the other volumes that its service writes and that are backed up. */
export interface LoggedSet {
  readonly log: VolumeRecord;
  readonly data: readonly VolumeRecord[];
}

/** `BackupLog=` counts only when its deploy has succeeded. Until then the service may not be writing a log. */
function readBackupLog(view: ServiceView, unit: UnitName): string | undefined {
  const { good, wanted, isRestored } = findService(view, unit) ?? {};
  const isStopped = view.fleet.unit(unit) === undefined;
  // A restore takes the good revision away for a moment, and a stopped service has no unit file in which to find its log again.
  return (good ?? (isStopped || isRestored ? wanted : undefined))?.settings.backupLog;
}

function findLog(view: ServiceView, unit: UnitName, own: readonly VolumeRecord[]): VolumeRecord | undefined {
  const wanted = readBackupLog(view, unit);
  // A service that is stopped has no unit file, and keeps the log that it had.
  if (view.fleet.unit(unit) === undefined) return own.find(isLogVolume);
  const mount = listMounts(view, unit).find(({ path, target = path }) => target === wanted);
  return own.find(({ path }) => path === mount?.path);
}

/** Returns the set to which a volume belongs by the present settings of its users. */
export function findLoggedSet(view: ServiceView, volume: VolumeRecord): LoggedSet | undefined {
  for (const unit of listUsers(view, volume)) {
    if (readBackupLog(view, unit) === undefined) continue;
    const own = listVolumesOn(view, volume.machineId).filter((one) => listUsers(view, one).includes(unit));
    const log = findLog(view, unit, own);
    const data = own.filter((one) => one !== log && one.scheduledMs !== undefined && !one.readers?.includes(unit));
    if (log !== undefined && [log, ...data].some(({ id }) => id === volume.id)) return { log, data };
  }
  return undefined;
}

/**
 * Reports whether a volume of a set has changes that the log lacks, because another service writes to it. If that holds
 * for all of its volumes, the database's own files are among them, and nobody knows where.
 */
export function hasUnloggedChanges(view: ServiceView, volume: VolumeRecord): boolean {
  const { data = [] } = findLoggedSet(view, volume) ?? {};
  const isOther = (unit: UnitName) => readBackupLog(view, unit) === undefined && !findService(view, unit)?.isOneOff;
  const hasOtherWriter = (one: VolumeRecord) =>
    listUsers(view, one).some((unit) => isOther(unit) && !onlyReads(view, unit, one));
  const shared = data.length < 2 ? [] : data.filter(hasOtherWriter);
  return shared.length < data.length && shared.some(({ id }) => id === volume.id);
}

/**
 * Returns the set that a backup of a log volume continues, without the volumes that were deleted with their backups.
 */
export function readShippedSet(view: ServiceView, log: VolumeRecord, shipped: Backup): LoggedSet {
  const listed = readVolumes(view, shipped.log?.volumes ?? []);
  return { log, data: listed.filter(({ isRemoved, backups }) => !isRemoved || backups.length > 0) };
}

/** Returns the set with which a volume is restored. The backups of a log still name its data after the service is gone. */
export function findRestoredSet(view: ServiceView, volume: VolumeRecord): LoggedSet | undefined {
  const live = findLoggedSet(view, volume);
  for (const log of live === undefined ? view.all("volume").values() : [live.log]) {
    const shipped = log.backups.findLast((one) => one.log !== undefined);
    if (shipped === undefined || ![log.id, ...(shipped.log?.volumes ?? [])].includes(volume.id)) continue;
    // A service may have begun to use the volume for something else.
    if (shipped === log.backups.at(-1) || listUsers(view, log).length === 0) return readShippedSet(view, log, shipped);
  }
  return live;
}

/** Reports whether a service lives on without its log volume, and so could not replay it. */
export const isLogGivenUp = (view: ServiceView, { log, data }: LoggedSet): boolean =>
  listUsers(view, log).length === 0 && data.some((volume) => listUsers(view, volume).length > 0);

/** Returns the logs on a volume's machine that have continued it at some time. */
export const listFormerLogs = (view: ServiceView, { id, machineId }: VolumeRecord): VolumeRecord[] =>
  listVolumesOn(view, machineId).filter(({ backups }) => backups.some(({ log }) => log?.volumes.includes(id)));

export const isLogVolume = ({ loggedMs }: VolumeRecord): boolean => loggedMs !== undefined;

/**
 * Returns some volumes, and those that must be restored together with them. A service that lives on without a removed
 * volume does not get it back.
 */
export function addLogs(view: ServiceView, volumes: readonly VolumeRecord[]): VolumeRecord[] {
  const sets = volumes.flatMap((volume) => findRestoredSet(view, volume) ?? []);
  const others = sets.flatMap(({ log, data }) => [...data, log]);
  const isUnused = others.every((one) => listUsers(view, one).length === 0);
  const isNear = ({ machineId, isRemoved }: VolumeRecord) =>
    volumes.some((one) => one.machineId === machineId && (one.isRemoved === isRemoved || isUnused));
  return [...new Map([...volumes, ...others.filter(isNear)].map((volume) => [volume.id, volume])).values()];
}
