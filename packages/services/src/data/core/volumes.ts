import type { ServiceView } from "@keelson/service-records/core";
import type { ImageConfig } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import {
  containerMounts,
  isScratchPath,
  parseRequirements,
  parseUnitName,
  type UnitOption,
  unnamedVolumeTarget,
} from "@keelson/unit";

export const NAMED = "/var/lib/rkt/volumes/";
export const PROJECTS = "/var/lib/rkt/projects/";
/** Empty directories that only keep the services of a Compose project on one machine. */
const MARKERS = `${PROJECTS}.pins/`;

/** A directory of the machine that a unit uses for data. */
export interface Volume {
  readonly path: string;
  /** The mount point in the container. Undefined for a unit without a `.container` file. */
  readonly target: string | undefined;
  readonly isWritable: boolean;
}

/** A volume on which a replica has run. */
export interface StoredVolume {
  readonly unit: UnitName;
  readonly path: string;
  readonly machineId: MachineId;
}

/** Reports whether Keelson has chosen a path, as opposed to a path of the host that the user has named. */
export const isManaged = (path: string): boolean => path.startsWith(NAMED) || path.startsWith(PROJECTS);

/** Reports whether a directory that pins a unit can hold data. */
export const isData = (path: string): boolean => !path.startsWith(MARKERS);

/** Reports whether a path is a directory or lies inside it. */
export const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** Reports whether two directories have files in common. */
export const overlap = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a);

/** Returns the volumes in a unit file, whether they pin it or not. */
export function listVolumes(options: readonly UnitOption[], unit: UnitName): Volume[] {
  const name = parseUnitName(unit);
  const own = options.filter(({ section }) => section === "Service");
  const paths = (parseRequirements(own, name).requirements.volumes ?? []).filter(isData);
  const mounts = paths.length === 0 ? [] : containerMounts(options, name);
  return paths.flatMap((path): Volume[] => {
    const uses = mounts.filter(({ source }) => source === path);
    if (uses.length === 0) return [{ path, target: undefined, isWritable: true }];
    return uses.map(({ target, isReadOnly }) => ({ path, target, isWritable: !isReadOnly }));
  });
}

/** Returns the paths of the host that a unit declares as its own state, with `StateDirectory=` or through a takeover. */
export function listStatePaths(options: readonly UnitOption[], unit: UnitName): string[] {
  const declaring = options.filter(
    ({ name, value }) => name === "StateDirectory" || value.startsWith("/usr/lib/rkt/rt-create existing "),
  );
  return declaring.length === 0 ? [] : listVolumes(declaring, unit).map(({ path }) => path);
}

/** Returns the directories that a container mounts by their absolute paths, and that pin it. Users may have prepared those. */
export function listMachinePaths({ name, options }: { name: string; options: readonly UnitOption[] }): string[] {
  const mounts = listVolumes(options, replicaUnit(name, 1)).filter(({ target }) => target !== undefined);
  return [...new Set(mounts.map(({ path }) => path))].filter((path) => !isWithin(path, "/var/lib/rkt"));
}

/** Returns the volumes on which the replicas of a service have run, even if it has been destroyed since. */
export function listStoredVolumes({ fleet }: ServiceView, service: string): StoredVolume[] {
  return [...fleet.pins()].flatMap(([unit, { created, machineId }]) =>
    unit.startsWith(`${service}@`) && parseReplicaUnit(unit) !== undefined
      ? created.filter(isData).map((path) => ({ unit, path, machineId }))
      : [],
  );
}

/** Returns the paths at which a new container gets an unnamed volume for data. */
export function listUnnamedTargets({
  name,
  options,
  imageConfig,
}: {
  name: string;
  options: readonly UnitOption[];
  imageConfig?: ImageConfig;
}): string[] {
  const mounts = containerMounts(options, parseUnitName(replicaUnit(name, 1)));
  const isCovered = (path: string) =>
    mounts.some(
      ({ source, target, isReadOnly }) =>
        target === path || (source.startsWith(NAMED) && !isReadOnly && isWithin(path, target)),
    );
  return [
    ...mounts.flatMap(({ source, target, isReadOnly }) => (source === "" && !isReadOnly ? target : [])),
    ...(imageConfig?.volumes ?? []).filter((path) => !isCovered(path)),
  ].filter((path) => !isScratchPath(path));
}

/** Returns what users call a volume: its name, its path on the machine, or `SERVICE:PATH` if it is unnamed. */
export function nameVolume({ unit, path }: Pick<StoredVolume, "unit" | "path">): string {
  const target = unnamedVolumeTarget(path);
  if (target !== undefined) return `${parseReplicaUnit(unit)?.service}:${target}`;
  return path.startsWith(NAMED) ? path.slice(NAMED.length) : path;
}
