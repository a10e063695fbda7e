// What the restore of a project means for its services, its volumes and the operations on them.

import type { ServiceView } from "@keelson/service-records/core";
import type { Choice, OperationRecord, ProjectRestore, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { findSchedule } from "./policy.ts";
import { listUsers, readVolumes } from "./usage.ts";

/** Returns the services that must have no replicas, because the data may not be that of their release. */
export const listHeld = ({ phase, services, heldServices = [] }: ProjectRestore): string[] =>
  phase === "stopping" || phase === "switching" || phase === "releasing"
    ? [...services, ...heldServices]
    : heldServices;

/** Returns the services that a restore returns to its saved release. */
export const listReturning = ({ services, keptServices = [] }: ProjectRestore): string[] =>
  services.filter((name) => !keptServices.includes(name));

export const isHolding = (restore: ProjectRestore): boolean => listHeld(restore).length > 0;

/** Reports whether a restore keeps a service stopped. */
export function isHeld(view: ServiceView, project: string, service: string): boolean {
  const restore = view.get("restore", project);
  return restore !== undefined && listHeld(restore).includes(service);
}

export const listOpenRestores = (view: ServiceView): ProjectRestore[] =>
  [...view.all("restore").values()].filter(({ end }) => end === undefined);

/** Returns what the recovery of a lost cluster has chosen for the volumes that it has not restored yet. */
export function listRecoveryChoices(view: ServiceView): Choice[] {
  return listOpenRestores(view).flatMap(({ cause, choices, createdMs }) =>
    choices.filter(({ volume }) => {
      const { isLost, isRemoved, replaced } = view.get("volume", volume) ?? {};
      return cause === "recovery" && (isLost === true || (isRemoved === true && (replaced?.atMs ?? 0) < createdMs));
    }),
  );
}

/** Reports whether a lost volume has no backup to return to, because it is younger than the release of the recovery. */
export function isDispensable(view: ServiceView, volume: VolumeRecord): boolean {
  const wantedMs = view.single("backup")?.recovery?.atMs ?? Infinity;
  if (!volume.isLost || volume.backups.some(({ atMs }) => atMs <= wantedMs)) return false;
  // A volume that is never backed up is in no saved release, however old it is.
  if (!findSchedule(view, { ...volume, isLost: undefined })) return false;
  const users = listUsers(view, volume).map((unit) => parseReplicaUnit(unit)?.service ?? "");
  return listOpenRestores(view).some((restore) => {
    const { cause, release = "", choices } = restore;
    // A volume that was deleted and created again gets the backup of its predecessor.
    const isChosen = choices.some((one) => one.volume === volume.id && one.from !== undefined);
    // A release does not list a volume whose backups were turned on later, either.
    const wasInUse = (volume.unscheduledMs ?? Infinity) <= restore.atMs;
    const isLater = !isChosen && !wasInUse && view.get("saved", release)?.volumes[volume.id] === undefined;
    return cause === "recovery" && isLater && users.every((name) => listReturning(restore).includes(name));
  });
}

/**
 * Returns the restore of which an operation is a part. A recovery's operation never belongs to a user's restore, which
 * may be waiting for it to end.
 */
export function findParent(view: ServiceView, { id, cause, volumes }: OperationRecord): ProjectRestore | undefined {
  const restores = listOpenRestores(view);
  if (cause !== "recovery") return restores.find(({ operations }) => operations.includes(id));
  const recoveries = restores.filter((restore) => restore.cause === "recovery");
  return recoveries.find(({ choices }) => choices.some(({ volume }) => volumes.includes(volume)));
}

/** Returns why an operation with its new data must not switch to it yet. */
export function explainBarrier(view: ServiceView, operation: OperationRecord): string | undefined {
  const { phase, project } = findParent(view, operation) ?? {};
  if (phase === "preparing") return `the restore of ${project} is still being prepared`;
  return phase === "stopping" ? `the services of ${project} are still stopping` : undefined;
}

/** A lost volume gets the backup of its project's restore point, unless the operator asks for another one. */
export function addRecoveryChoices(view: ServiceView, operation: OperationRecord): OperationRecord {
  const { cause, request, volumes } = operation;
  const hasOwnChoice = (request.choices ?? request.backup ?? request.from ?? request.atMs) !== undefined;
  if (hasOwnChoice && cause !== "recovery") return operation;
  const choices = listRecoveryChoices(view).filter(({ volume }) => volumes.includes(volume));
  const dispensable = readVolumes(view, volumes).flatMap((volume) => (isDispensable(view, volume) ? volume.id : []));
  return {
    ...operation,
    request: { ...request, choices, forgetData: [...(request.forgetData ?? []), ...dispensable] },
  };
}
