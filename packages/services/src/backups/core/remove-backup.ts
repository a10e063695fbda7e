import { listOpen } from "@keelson/service-records/core";
import type { OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { findLocation } from "./machines.ts";
import { findVolumes } from "./names.ts";
import { enqueue } from "./orders.ts";
import { listAncestors } from "./sources.ts";
import { queueSave } from "./state.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { formatName } from "./usage.ts";

/** `fleetctl backup rm`. Takes a backup out of the records, and queues the prunes that free its space. @throws ServiceError */
export function removeBackup(situation: Situation, change: Transaction, name: string, id: string): OperationRecord[] {
  const { view } = situation;
  const settings = view.single("backup");
  const listed = new Set(findVolumes(situation, name).flatMap((one) => [one, ...listAncestors(view, one)]));
  const volumes = [...listed].filter(({ backups }) => backups.some((one) => one.id === id));
  // A damaged backup would keep a recovery from using an earlier one. It only leaves the records, and stays in the storage.
  const isOnlyForgotten = volumes.length > 0 && volumes.every(({ isLost, failures }) => isLost && failures.recovery);
  if (settings?.isSuspended && !isOnlyForgotten)
    throw new ServiceError(
      "this cluster has been recovered, and deletes no backup until you run fleetctl backup resume",
    );
  if (volumes.length === 0)
    throw new ServiceError(`${name} has no backup ${id} (see: fleetctl backup list ${quoteShellWord(name)})`);
  const user = listOpen(view).find((one) => isUsing(one, id));
  if (user !== undefined)
    throw new ServiceError(
      `the operation ${user.id} is using that backup. Wait for it, or run fleetctl volume cancel ${user.id}`,
    );
  // The state off-site must stop naming the backup before it is deleted there.
  const after = findLocation(view) === undefined ? undefined : [queueSave(situation, change)];
  return volumes.flatMap((volume) => {
    if (volume.incoming?.savedAs === id)
      throw new ServiceError(
        `that backup has the only copy of the last data of ${formatName(volume)}. Restore the volume first`,
      );
    if (volume.backups.length === 1)
      throw new ServiceError(
        `that is the only backup of ${formatName(volume)}. Make another one first, or delete an unused volume with fleetctl volume rm --backups`,
      );
    const dropRecord = ({ backups }: VolumeRecord) => ({ backups: backups.filter((one) => one.id !== id) });
    if (isOnlyForgotten) {
      change.updateVolumes([volume.id], dropRecord);
      return [];
    }
    const url = settings?.locations.find(
      (one) => one.isReadOnly && volume.backups.some((backup) => backup.id === id && backup.location === one.id),
    )?.url;
    if (url !== undefined) throw new ServiceError(`that backup is at ${url}, which this cluster only reads`);
    const { location, serverId } = volume.backups.find((one) => one.id === id) ?? {};
    const earlier = settings?.locations.find((one) => one.id === location && one.url !== findLocation(view)?.url);
    if (earlier !== undefined && serverId === undefined)
      throw new ServiceError(
        `that backup is only at ${earlier.url}, and the cluster deletes nothing at an earlier location`,
      );
    change.updateVolumes([volume.id], (record) => ({ ...dropRecord(record), needsPrune: true }));
    change.updateState({ isStale: true });
    return enqueue(situation, change, { kind: "tidy", volumes: [volume], request: { backup: id, after } });
  });
}

const isUsing = ({ id: own, kind, request, plan }: OperationRecord, id: string): boolean =>
  own === id ||
  (kind === "restore" && request.backup === id) ||
  [
    ...(request.choices ?? []).map(({ from }) => from?.backup),
    ...(plan?.restores ?? []).map(({ backup }) => backup.id),
  ].includes(id);
