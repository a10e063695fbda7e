// The restore of a project must end even if a machine is lost after it has got its new data.

import type { ServiceView } from "@keelson/service-records/core";
import {
  type ProjectRestore,
  parseReplicaUnit,
  ServiceError,
  type VolumeRecord,
} from "@keelson/service-records/schemas";
import { formatName, listUsers, readVolumes } from "../../backups/core/usage.ts";

/** A service that cannot start, and the name of the machine that has its data. */
export interface Absence {
  readonly service: string;
  readonly machine: string;
}

export const isOnOfflineMachine = (view: ServiceView, { machineId }: VolumeRecord): boolean =>
  view.fleet.machine(machineId) === undefined;

/** Returns one of some services that has a volume on a machine that is offline. */
export function findAbsence(view: ServiceView, restore: ProjectRestore, services: string[]): Absence | undefined {
  for (const volume of view.all("volume").values()) {
    // A recovery brings its lost volumes to other machines by itself.
    if (!isOnOfflineMachine(view, volume) || (volume.isLost && restore.cause === "recovery")) continue;
    const users = listUsers(view, volume).map((unit) => parseReplicaUnit(unit)?.service);
    const service = services.find((name) => users.includes(name));
    if (service !== undefined) return { service, machine: volume.machineName };
  }
  return undefined;
}

export const describeAbsence = ({ service, machine }: Absence): string =>
  `${machine} is offline, so ${service} cannot start until it is back. If ${machine} is lost, make sure that it is switched off, and repeat the restore with --machine MACHINE --force`;

/** A restore stops all services, and a cordoned machine would not take its replicas back. @throws ServiceError */
export function checkCordons(view: ServiceView, { project, choices }: ProjectRestore): void {
  const ids = choices.map(({ volume }) => volume);
  for (const volume of readVolumes(view, ids)) {
    const isCordoned = Object.keys(view.fleet.cordonsOf(volume.machineId)).length > 0;
    if (!isCordoned || isOnOfflineMachine(view, volume)) continue;
    const machine = view.nameOf(volume.machineId);
    throw new ServiceError(
      `${formatName(volume)} is on ${machine}, which is cordoned, so ${project} would not start again. First run fleetctl uncordon ${machine}, or add --force`,
    );
  }
}
