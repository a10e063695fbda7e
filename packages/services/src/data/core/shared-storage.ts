// Some volumes are on no particular machine: those with a device, such as an NFS share, and the directories that
// `AtMostOnce=` takes for shared storage. They have no pins and no backups.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import type { UnitOption } from "@keelson/unit";
import { type Proposal, requirementsOf } from "../../core/proposal.ts";
import { isWithin, listVolumes } from "./volumes.ts";

/** Returns the paths on shared storage to which a service writes. */
export function listSharedPaths(view: ServiceView, file: Pick<Proposal, "name" | "options" | "runtime">): string[] {
  const written = listVolumes(file.options, replicaUnit(file.name, 1)).filter(({ isWritable }) => isWritable);
  const { volumes: pinning = [], isPinned } = requirementsOf(file);
  if (written.length === 0 || isPinned === false || file.runtime.isGlobal) return [];
  const mountPoints = [...view.fleet.eachUnit()].flatMap(({ requirements }) => requirements.mountPoints ?? []);
  return written.map(({ path }) => path).filter((path) => mountPoints.includes(path) || !pinning.includes(path));
}

/**
 * Makes a replica wait for the units that mount a device on its volumes. Its own file may not know them, as after a
 * rollback to before the device. It would then start on the directory below the mount.
 */
export function awaitMounts(view: ServiceView, unit: UnitName, options: readonly UnitOption[]): readonly UnitOption[] {
  const paths = listVolumes(options, unit).map(({ path }) => path);
  if (paths.length === 0) return options;
  const required = options.filter(({ name }) => name === "Requires").flatMap(({ value }) => value.split(" "));
  const isUsed = (mountPoint: string) => paths.some((path) => isWithin(path, mountPoint));
  const mounts = [...view.fleet.eachUnit()].filter(({ name, desired, requirements }) => {
    const isEverywhere = requirements.global && requirements.machineMetadata.size === 0 && desired === "launched";
    return isEverywhere && requirements.mountPoints?.some(isUsed) && !required.includes(name);
  });
  const dependencies = mounts.flatMap((mount) =>
    ["Requires", "After"].map((name) => ({ section: "Unit", name, value: mount.name })),
  );
  return [...dependencies, ...options];
}
