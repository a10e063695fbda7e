// Finds the volumes and the unit that a user wants to look into. A service may have used other volumes at the time, or may be gone.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, OperationRecord, SavedService, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { addLogs, isLogVolume, listFormerLogs } from "./log-volumes.ts";
import { isConsistent } from "./moments.ts";
import { findVolumes, matchUsers, matchVolumes, requireUnambiguous } from "./names.ts";
import { chooseCopy, listCopiedWith } from "./old-copies.ts";
import type { UserOrder } from "./orders.ts";
import { findSavedEntry, listSavedMounts } from "./saved-units.ts";
import { chooseBackup, findChosenBackup } from "./sources.ts";
import type { Situation } from "./transaction.ts";
import { findService, formatUnit, listUsers } from "./usage.ts";

type Request = OperationRecord["request"];
/** Saved services by their files. */
type Saved = ReadonlyMap<string, SavedService>;

const choose = (view: ServiceView, volume: VolumeRecord, request: Request) =>
  chooseBackup(view, volume, { kind: "restore", request, volumes: [volume.id] });

export function orderBrowse(situation: Situation, name: string, request: Request): UserOrder {
  const volume = requireUnambiguous(name, findVolumes(situation, name));
  if (chooseCopy([volume], request.backup) !== undefined)
    return { kind: "test", volumes: [volume], request: { session: "browse", backup: request.backup } };
  return {
    kind: "test",
    volumes: [volume],
    request: { session: "browse", choices: [choose(situation.view, volume, request)] },
  };
}

/** Returns the unit for the name of a service, a replica or a unit, or else the volume with that name. A service stands for its first replica. */
function resolveName(situation: Situation, name: string): UnitName | VolumeRecord {
  const { view } = situation;
  const unit = name.endsWith(".service") ? name : `${name}.service`;
  if (view.fleet.unit(unit) !== undefined || parseReplicaUnit(unit) !== undefined) return unit;
  return view.listedService(name) === undefined && matchVolumes(situation, name).length > 0
    ? requireUnambiguous(name, findVolumes(situation, name))
    : replicaUnit(name, 1);
}

/** Returns the backups that a request allows for a unit, the newest first. */
function listCandidates(view: ServiceView, unit: UnitName, { backup: id, atMs = Infinity }: Request) {
  const service = parseReplicaUnit(unit)?.service;
  // The replicas of a service may have volumes with the same path on different machines.
  const isOfSibling = (users: readonly UnitName[]) =>
    !users.includes(unit) && service !== undefined && users.some((one) => parseReplicaUnit(one)?.service === service);
  const isAllowed = (one: Backup) => (id === undefined ? isConsistent(one) && one.atMs <= atMs : one.id === id);
  return [...view.all("volume").values()]
    .filter((volume) => !isOfSibling(listUsers(view, volume)))
    .flatMap((volume) =>
      volume.backups
        .filter(isAllowed)
        .map((backup) => ({ volume, backup, file: findSavedEntry(view, backup, unit)?.file })),
    )
    .sort((a, b) => b.backup.atMs - a.backup.atMs);
}

/** Returns the files of all services that were running when the chosen backup of a volume was made. */
function listFilesOf(view: ServiceView, volume: VolumeRecord, request: Request): string[] {
  const { stamp } = findChosenBackup(view, choose(view, volume, request)) ?? {};
  return Object.values(view.get("saved", stamp?.release ?? "")?.services ?? {}).map(({ file }) => file);
}

const findNamedCopy = (situation: Situation, name: string, { backup }: Request) =>
  chooseCopy([...matchVolumes(situation, name), ...matchUsers(situation, name)], backup);

/** Returns the saved services that {@link orderExec} needs. @throws ServiceError */
export function listSavedFiles(situation: Situation, name: string, request: Request): string[] {
  const [{ view }, named] = [situation, resolveName(situation, name)];
  if (findNamedCopy(situation, name, request) !== undefined) return [];
  if (typeof named !== "string") return listFilesOf(view, named, request);
  return [...new Set(listCandidates(view, named, request).flatMap(({ file }) => file ?? []))];
}

/** Returns the one unit, apart from jobs, that has run on a volume. @throws ServiceError */
function findUser(view: ServiceView, name: string, volume: VolumeRecord, saved: Saved): UnitName {
  const present = listUsers(view, volume).filter((unit) => !findService(view, unit)?.wanted.runtime.isJob);
  const former = [...saved.values()].flatMap((service) => {
    const unit = present.find((one) => parseReplicaUnit(one)?.service === service.name) ?? replicaUnit(service.name, 1);
    return service.runtime.isJob || listSavedMounts(service, unit, [volume]).length === 0 ? [] : unit;
  });
  const [unit, ...others] = saved.size === 0 ? present : former;
  if (unit === undefined)
    throw new ServiceError(
      `no service is known to have run on this backup of ${name}. Name the service, choose an earlier backup, or read its files with fleetctl backup cat`,
    );
  if (others.length === 0) return unit;
  throw new ServiceError(`several services use ${name}: name one of ${[unit, ...others].map(formatUnit).join(", ")}`);
}

/** Orders a command in the copy of a service, on the volumes that it was using at the requested time. @throws ServiceError */
export function orderExec(situation: Situation, name: string, request: Request, saved: Saved): UserOrder {
  const [{ view }, named] = [situation, resolveName(situation, name)];
  const unit = typeof named === "string" ? named : findUser(view, name, named, saved);
  const copy = findNamedCopy(situation, name, request);
  if (copy !== undefined)
    return { kind: "test", volumes: listCopiedWith(view, copy), request: { ...request, session: "exec", unit } };
  const isUsed = (volume: VolumeRecord, file = "") => {
    const service = saved.get(file);
    if (service === undefined) return listUsers(view, volume).includes(unit);
    const exists = (parseReplicaUnit(unit)?.index ?? 1) <= Math.max(1, service.settings.replicas);
    return exists && listSavedMounts(service, unit, [volume]).length > 0;
  };
  const candidates = listCandidates(view, unit, request);
  const usable = candidates.filter(({ volume, file }) => isUsed(volume, file));
  // After a rollback, the newest backup may be that of a volume which the service has left.
  const present = request.atMs === undefined ? usable.find(({ volume }) => isUsed(volume)) : undefined;
  const newest =
    typeof named === "string" ? (present ?? usable[0]) : usable.find(({ volume }) => volume.id === named.id);
  if (newest === undefined) {
    // This throws a more exact error.
    for (const volume of matchUsers(situation, name)) choose(view, volume, request);
    throw new ServiceError(`${name} is not a service with such a backup (see: fleetctl backup list)`);
  }
  const used = [...new Set([newest, ...candidates].map(({ volume }) => volume))].filter(
    (volume) => volume.machineId === newest.volume.machineId && isUsed(volume, newest.file),
  );
  // A removed volume may have had the same path as a present one.
  const volumes = used.filter((volume) => used.find(({ path }) => path === volume.path) === volume);
  // A later backup may have been made while the service was being destroyed.
  const isLast = candidates.find(({ volume }) => volume === newest.volume) === newest;
  const time = isLast ? {} : { atMs: newest.backup.doneMs ?? newest.backup.atMs, exactMs: undefined };
  // A log may have moved on to other volumes since then, which are not wanted here.
  const data = volumes.filter((volume) => !isLogVolume(volume));
  const all = [...new Set([...volumes, ...addLogs(view, data), ...data.flatMap((one) => listFormerLogs(view, one))])];
  return { kind: "test", volumes: all, request: { ...request, ...time, session: "exec", unit } };
}
