// A directory inside another volume is a part of that volume, and can only be restored together with the rest of it.

import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type VolumeRecord } from "@keelson/service-records/schemas";
import { isManaged } from "../../data/core/volumes.ts";
import { isOnline } from "./machines.ts";
import { formatName } from "./usage.ts";

/**
 * Refuses the restore of a service or a project that writes to only a part of a directory of the user. The rest may be
 * a list of passwords, or the data of another project.
 * @param isMeant recognizes the units of that service or project
 * @throws ServiceError
 */
export function requireWholeVolumes(
  view: ServiceView,
  name: string,
  volumes: readonly VolumeRecord[],
  isMeant: (unit: string) => boolean,
): void {
  for (const volume of volumes) {
    const { path, writers = [], isStateDirectory, isLost, isRemoved, machineId } = volume;
    const isOfUser = !isManaged(path) || isStateDirectory === true;
    const isIntact = !isLost && !isRemoved && isOnline(view, machineId);
    const written = writers.filter(({ unit }) => isMeant(unit)).flatMap(({ layout }) => layout.volumes);
    if (!isOfUser || !isIntact || writers.length === 0 || written.some((one) => one.path === path)) continue;
    throw new ServiceError(
      `${formatName(volume)} can only be restored as a whole, but ${name} does not write to all of it. Its other files, such as lists of users or the data of other services, would be set back too. Save the ones that you need, and then add --force`,
    );
  }
}
