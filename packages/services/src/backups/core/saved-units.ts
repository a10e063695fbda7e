// The copy of a service runs the release that ran on its backup. Today's image may be unable to read that data, or the service may be gone.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { Plan, SavedService, SavedUnit, Stamp, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { unnamedVolumeTarget } from "@keelson/unit";
import type { VolumeUser } from "@keelson/volumes/core";
import { findHash, readOwn } from "../../core/catalog.ts";
import { isWithin, listVolumes } from "../../data/core/volumes.ts";
import { findOwner, findService, formatName, listPins, listTouching } from "./usage.ts";

/** Returns what a unit's service ran when a backup was made, if that is known. */
export function findSavedEntry(view: ServiceView, { stamp }: { stamp?: Pick<Stamp, "release"> }, unit: UnitName) {
  const { services = {} } = view.get("saved", stamp?.release ?? "") ?? {};
  return readOwn(services, parseReplicaUnit(unit)?.service ?? "");
}

/** Returns the saved release of each unit that has one. The backup of the data decides, not that of its log. */
export function planSavedUnits(view: ServiceView, { restores = [] }: Plan, units: readonly UnitName[]) {
  return [...new Set(units)].flatMap((unit) => {
    const [entry] = restores.flatMap(({ backup }) => (backup.log ? [] : (findSavedEntry(view, backup, unit) ?? [])));
    return entry === undefined ? [] : { unit, ...entry };
  });
}

/** Returns the units for which a restore test cannot use what is loaded on the machine. They include those of destroyed services. */
export function listChangedUnits(view: ServiceView, plan: Plan, volumes: readonly VolumeRecord[]): SavedUnit[] {
  const pinned = volumes.flatMap((volume) => listPins(view, volume).map(([unit]) => unit));
  return planSavedUnits(view, plan, [...listTouching(view, volumes), ...pinned]).filter(({ unit, hash }) => {
    const [service, loaded] = [findService(view, unit), view.fleet.unit(unit)];
    const revision = loaded?.target === plan.targetId ? replicaInfo(loaded?.options ?? [])?.revision : undefined;
    return service === undefined || revision === undefined || findHash(service, revision) !== hash;
  });
}

/** Returns the mounts of a saved unit that lie in some volumes. */
export function listSavedMounts(
  { options }: SavedService,
  unit: UnitName,
  volumes: readonly Pick<VolumeRecord, "path">[],
): VolumeUser["mounts"] {
  const unnamed = volumes.flatMap(({ path }) =>
    findOwner(path) === unit ? { path, target: unnamedVolumeTarget(path) } : [],
  );
  return [...listVolumes(options, unit), ...unnamed]
    .filter(({ path }) => volumes.some((volume) => isWithin(path, volume.path)))
    .map(({ path, target }) => ({ name: formatName({ path }), path, target }));
}
