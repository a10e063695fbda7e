// Which units use which volumes. The pins are the source of truth.

import type { ServiceView } from "@keelson/service-records/core";
import type { OperationRecord, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { containerMounts, parseUnitName, type UnitOption, unnamedVolumeTarget } from "@keelson/unit";
import type { VolumeUser } from "@keelson/volumes/core";
import { isData, isWithin, listVolumes, NAMED, nameVolume, overlap, PROJECTS } from "../../data/core/volumes.ts";

export type Place = Pick<VolumeRecord, "machineId" | "path" | "formerUsers" | "isRemoved">;

/** Reports whether an entry of a pin can be copied. Docker's volumes cannot, nor can a directory that contains all other volumes. */
export function isCopyable(path: string): boolean {
  if (isWithin(NAMED, path) || isWithin(PROJECTS, path) || /\/\.\.?(?:\/|$)/.test(path)) return false;
  // Machines report their unnamed volumes, and must not make a move write anywhere else.
  if (findOwner(path) !== undefined) return path.startsWith(`${NAMED}.units/`);
  return isData(path) && path.startsWith("/") && !/[%$]/.test(path);
}

/** Returns the unit to which an unnamed volume belongs. */
export function findOwner(path: string): UnitName | undefined {
  const pod = /\/volumes\/\.units\/([^/]+)\//.exec(path)?.[1];
  return pod && `${pod}.service`;
}

/** Returns what users call a volume. */
export function formatName({ path }: Pick<Place, "path">): string {
  const unit = findOwner(path) ?? "";
  return unit !== "" && parseReplicaUnit(unit) === undefined ? path : nameVolume({ unit, path });
}

export const formatUnit = (unit: UnitName): string => unit.replace(/\.service$/, "");

/** Returns the records of some volumes, in the same order. */
export const readVolumes = (view: ServiceView, ids: readonly string[]): VolumeRecord[] =>
  ids.flatMap((id) => view.get("volume", id) ?? []);

/** Returns the volumes of a machine. A directory inside another volume is left out, since it is copied with that one. */
export function listVolumesOn(view: ServiceView, machineId: MachineId): VolumeRecord[] {
  const here = [...view.all("volume").values()].filter((one) => one.machineId === machineId && !one.isRemoved);
  const paths = new Set(here.map(({ path }) => path));
  return here.filter(({ path }) => !path.matchAll(/\//g).some(({ index }) => paths.has(path.slice(0, index))));
}

/** Returns the pins that mention a volume, including the pins of destroyed units. */
export function listPins({ fleet }: ServiceView, { machineId, path, isRemoved }: Place) {
  return [...(isRemoved ? [] : fleet.pins())].filter(
    ([, pin]) => pin.machineId === machineId && pin.volumes.some((one) => isWithin(one, path)),
  );
}

/** Returns the machine to which the services of a removed volume are pinned now. The volume must return there. */
export function findUsersMachine(
  { fleet }: ServiceView,
  { isRemoved, formerUsers = [] }: Place,
): MachineId | undefined {
  const ids = isRemoved ? formerUsers.map((unit) => fleet.pin(unit)?.machineId) : [];
  return ids.find((id) => id !== undefined);
}

/** Reports whether a unit has run on a volume, so that it must exist. */
export const isCreated = (view: ServiceView, place: Place): boolean =>
  listPins(view, place).some(([, pin]) => pin.created.some((one) => isWithin(one, place.path)));

/** Also counts a volume that only its machine has seen, since a short job may never be reported as active. */
export const hasData = (view: ServiceView, volume: VolumeRecord): boolean =>
  volume.scheduledMs !== undefined ||
  isCreated(view, volume) ||
  view.get("volumes", volume.machineId)?.inventory?.volumes.some(({ path }) => path === volume.path) === true;

export const findService = (view: ServiceView, unit: UnitName): ServiceRecord | undefined =>
  view.listedService(parseReplicaUnit(unit)?.service ?? "");

/** Returns the units that use a volume. They include jobs between their runs and services that are scaled to 0. */
export function listUsers(view: ServiceView, place: Place): UnitName[] {
  const isUser = (name: UnitName) => {
    const unit = view.fleet.unit(name);
    if (unit !== undefined) return unit.requirements.volumes?.some((one) => isWithin(one, place.path)) === true;
    const replicas = findService(view, name)?.wanted.settings.replicas;
    if (replicas === undefined || place.formerUsers?.includes(name)) return false;
    return replicas === 0 || (parseReplicaUnit(name)?.index ?? 0) <= replicas;
  };
  return listPins(view, place)
    .map(([name]) => name)
    .filter(isUser)
    .sort();
}

/**
 * Reports whether a service would miss the data of a volume. A destroyed one may return, and so may a replica that was
 * scaled away. But nobody can be asked about those during a recovery.
 */
export function isNeeded(view: ServiceView, volume: Place, { cause }: Pick<OperationRecord, "cause">): boolean {
  if (!isCreated(view, volume)) return false;
  if (listUsers(view, volume).length > 0) return true;
  const isAbsent = (unit: UnitName) => view.fleet.unit(unit) === undefined && !volume.formerUsers?.includes(unit);
  return cause !== "recovery" && listPins(view, volume).some(([unit]) => isAbsent(unit));
}

/** Returns undefined if the unit has no file at present. */
export function mountsReadOnly({ fleet }: ServiceView, unit: UnitName, volume: VolumeRecord): boolean | undefined {
  const options = fleet.unit(unit)?.options;
  if (options === undefined) return undefined;
  const mounts = listVolumes(options, unit).filter(({ path }) => overlap(path, volume.path));
  return mounts.every(({ isWritable }) => !isWritable);
}

/** A unit without a file keeps what it has last done. */
export const onlyReads = (view: ServiceView, unit: UnitName, volume: VolumeRecord): boolean =>
  mountsReadOnly(view, unit, volume) ?? volume.readers?.includes(unit) === true;

/** Reports whether a unit file reads or writes one of some paths, whether or not they pin it. */
export function touches(unit: UnitName, options: readonly UnitOption[], paths: readonly string[]): boolean {
  if (paths.length === 0) return false;
  const written = listVolumes(options, unit).filter(({ path }) => isCopyable(path));
  const mounts = containerMounts(options, parseUnitName(unit));
  return paths.some(
    (path) =>
      findOwner(path) === unit ||
      written.some((one) => overlap(one.path, path)) ||
      mounts.some(({ source }) => isWithin(source, path)),
  );
}

/** Returns the users of some volumes, and the other units on their machine that have mounted them. */
export function listTouching(view: ServiceView, volumes: readonly Place[]): UnitName[] {
  const units = volumes.flatMap((volume) => [
    ...listUsers(view, volume),
    ...[...view.fleet.unitsFor(volume.machineId)].flatMap(({ name, options }) =>
      !volume.isRemoved && touches(name, options, [volume.path]) ? name : [],
    ),
  ]);
  return [...new Set(units)].sort();
}

/** Units and volumes that can only change their machine together. */
export interface Group {
  readonly units: readonly UnitName[];
  readonly volumes: readonly VolumeRecord[];
  /** Entries of the units' pins that hold data but have no record. */
  readonly others: readonly string[];
}

/** Returns everything that is tied to some paths of a machine, by shared volumes or by `MachineOf=`. */
export function findGroup(view: ServiceView, machineId: MachineId, seeds: readonly string[]): Group {
  const here = listVolumesOn(view, machineId);
  const pins = [...view.fleet.pins()].filter(([, pin]) => pin.machineId === machineId);
  const ties = [...view.fleet.eachUnit()].flatMap(({ name, requirements }) =>
    requirements.machineOf.flatMap((peer) => (view.fleet.unit(peer)?.requirements.global ? [] : [[name, peer]])),
  );
  const widen = (path: string) => here.find((volume) => isWithin(path, volume.path))?.path ?? path;
  const [paths, units] = [new Set(seeds.map(widen)), new Set<UnitName>()];
  for (let size = -1; size < paths.size + units.size; ) {
    size = paths.size + units.size;
    for (const [unit, pin] of pins) {
      const own = pin.volumes.map(widen);
      if (!units.has(unit) && !own.some((path) => paths.has(path))) continue;
      units.add(unit);
      for (const path of own) paths.add(path);
    }
    for (const unit of ties.filter((pair) => pair.some((one) => units.has(one))).flat()) units.add(unit);
  }
  return {
    units: [...units].sort(),
    volumes: here.filter(({ path }) => paths.has(path)),
    others: [...paths].filter((path) => isData(path) && !here.some((volume) => volume.path === path)),
  };
}

/** Returns the volumes of a unit, with their mount points if it has a container. */
export function listMounts({ fleet }: ServiceView, unit: UnitName): VolumeUser["mounts"] {
  const { options = [], requirements } = fleet.unit(unit) ?? {};
  const unnamed = (requirements?.volumes ?? []).map((path) => ({ path, target: unnamedVolumeTarget(path) }));
  return [...listVolumes(options, unit), ...unnamed.filter(({ target }) => target !== undefined)].map(
    ({ path, target }) => ({ name: formatName({ path }), path, target }),
  );
}
