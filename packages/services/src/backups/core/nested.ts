// A directory of the user can hold more than the data of one service, but it can only be restored as a whole.

import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type VolumeRecord } from "@keelson/service-records/schemas";
import { isManaged, isWithin } from "../../data/core/volumes.ts";
import { isIntact } from "./machines.ts";
import { formatName } from "./usage.ts";

/** The source of a mount that contains the Compose file, such as `.` or `./..`. */
const OF_PROJECT = /^\.(?:\/\.\.)*$/;

/** Returns what else the restore of a volume would set back, if anything. */
function describeRest(view: ServiceView, volume: VolumeRecord, isMeant: (unit: string) => boolean): string | undefined {
  const { path, writers = [], isStateDirectory } = volume;
  const fromDocker = [...view.all("origin").values()].flatMap(({ paths }) => paths);
  const inPlace = fromDocker.filter((one) => !isManaged(one.path) && isWithin(one.path, path));
  if (inPlace.some(({ source }) => OF_PROJECT.test(source)))
    return "the project's own files, such as compose.yaml and .env, from which the next deploy takes its ports and passwords";
  const isOfUser = !isManaged(path) || isStateDirectory === true;
  const written = writers.filter(({ unit }) => isMeant(unit)).flatMap(({ layout }) => layout.volumes);
  if (isOfUser && writers.length > 0 && !written.some((one) => one.path === path))
    return "files that are only read here, such as lists of users, or that other services have written";
  return undefined;
}

/**
 * Refuses the restore of a service or a project if that would set back more than its data.
 * @param isMeant recognizes the units of that service or project
 * @throws ServiceError
 */
export function requireWholeVolumes(
  view: ServiceView,
  volumes: readonly VolumeRecord[],
  isMeant: (unit: string) => boolean,
): void {
  for (const volume of volumes) {
    const rest = isIntact(view, volume) ? describeRest(view, volume, isMeant) : undefined;
    if (rest !== undefined)
      throw new ServiceError(
        `${formatName(volume)} can only be restored as a whole, which would also set back ${rest}. Copy those to another place, and add --force. Afterwards, enter the directory again with cd, and put them back`,
      );
  }
}
