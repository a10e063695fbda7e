// Finds the volumes that a user means.

import type { VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { findProject } from "./code.ts";
import { findSchedule } from "./policy.ts";
import type { Situation } from "./transaction.ts";
import { createVolume, listUnrecorded } from "./upkeep.ts";
import { formatName, formatUnit, listUsers } from "./usage.ts";

/** Returns all volumes. Directories without a record get one that is not stored yet. */
export function listKnownVolumes(situation: Situation): VolumeRecord[] {
  const { view } = situation;
  const unrecorded = listUnrecorded(view, "all").map(({ machineId, path }) => createVolume(situation, machineId, path));
  return [...view.all("volume").values(), ...unrecorded];
}

/** Returns all volumes to which a name, a path, an id or `NAME@MACHINE` applies. */
export function matchVolumes(situation: Situation, given: string): VolumeRecord[] {
  const wanted = given.replace(/(.)\/$/, "$1");
  return listKnownVolumes(situation).filter((volume) =>
    [volume.id, volume.path, formatName(volume)].some(
      (name) => wanted === name || wanted === `${name}@${volume.machineName}`,
    ),
  );
}

/** Reports whether a name means a unit, as its own or that of its service does. */
export const isCalled = (unit: string, given: string): boolean =>
  [unit, formatUnit(unit), parseReplicaUnit(unit)?.service].includes(given);

/** Returns the volumes of a service, a replica or a unit. */
export function matchUsers(situation: Situation, given: string): VolumeRecord[] {
  const isMeant = (unit: string) => isCalled(unit, given);
  return listKnownVolumes(situation).filter((volume) => listUsers(situation.view, volume).some(isMeant));
}

/** Of several volumes with one name, the ones in use are meant, and a removed one only if there is no other. @throws ServiceError */
export function findVolumes(situation: Situation, given: string): VolumeRecord[] {
  const named = matchVolumes(situation, given);
  const found = [
    named.filter((volume) => listUsers(situation.view, volume).length > 0),
    named.filter(({ isRemoved }) => !isRemoved),
    named,
    matchUsers(situation, given),
  ].find(({ length }) => length > 0);
  if (found === undefined) throw new ServiceError(`there is no volume ${given} (see: fleetctl volume list)`);
  return found;
}

/** Like `findVolumes`, but the name of a project stands for those of its volumes that have backups turned on. @throws ServiceError */
export function findVolumesOrProject(situation: Situation, given: string): VolumeRecord[] {
  const { view } = situation;
  const isOther = matchVolumes(situation, given).length + matchUsers(situation, given).length > 0;
  const own = listKnownVolumes(situation).filter((one) => findProject(view, one) === given && findSchedule(view, one));
  return isOther || own.length === 0 ? findVolumes(situation, given) : own;
}

/** Returns the first of some volumes, if it is the only one or `areTogether` accepts each of the others. @throws ServiceError */
export function requireUnambiguous(
  given: string,
  volumes: readonly VolumeRecord[],
  areTogether: (first: VolumeRecord, other: VolumeRecord) => boolean = () => false,
): VolumeRecord {
  const [first, ...others] = volumes;
  if (first === undefined) throw new ServiceError(`there is no volume ${given} (see: fleetctl volume list)`);
  if (others.every((other) => areTogether(first, other))) return first;
  const choices = volumes.map((one) => (one.isRemoved ? one.id : `${formatName(one)}@${one.machineName}`));
  throw new ServiceError(`${given} can mean several volumes: choose one of ${choices.sort().join(", ")}`);
}
