// Volumes, backups and operations as the API shows them.

import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { Backup, OperationRecord, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { AWAITING_CLIENT } from "@keelson/volumes/core";
import type {
  BackupEntity,
  BackupStatusEntity,
  OperationEntity,
  ServiceEntity,
  VolumeEntity,
} from "../api/entities.ts";
import { listAssignments } from "./core/assignments.ts";
import { suggestRestores } from "./core/choice-text.ts";
import { assessState, assessVolume, listClusterProblems, listVolumeProblems } from "./core/health.ts";
import { isLogVolume } from "./core/log-volumes.ts";
import { findSize } from "./core/machines.ts";
import { describePhase } from "./core/messages.ts";
import { isConsistent } from "./core/moments.ts";
import { findVolumes, listKnownVolumes } from "./core/names.ts";
import { chooseCopy, identifyCopy } from "./core/old-copies.ts";
import { findDueMs, findSchedule } from "./core/policy.ts";
import { canCancel, findPredecessor, readPhase } from "./core/queue.ts";
import { findRecoverableMs } from "./core/recoverable.ts";
import { isAwaited, isRestoreDue } from "./core/recovery.ts";
import { readRetention } from "./core/retention.ts";
import { listAncestors } from "./core/sources.ts";
import { findObstacle } from "./core/step.ts";
import type { Situation } from "./core/transaction.ts";
import { formatName, listTouching, listUsers, readVolumes } from "./core/usage.ts";
import { describeCopy } from "./describe-times.ts";

export function describeOperation(view: ServiceView, operation: OperationRecord): OperationEntity {
  const { id, kind, cause, subject, createdMs, end } = operation;
  const { session } = operation.request;
  const backup = session && describeSource(view, operation);
  const common = { id, kind: session ?? kind, cause, subject, createdMs, end, backup, canCancel: canCancel(operation) };
  const phase = readPhase(operation);
  if (end !== undefined) return { ...common, activity: end.isSuccess ? "done" : "failed" };
  if (phase === undefined) {
    const other = findPredecessor(view, operation);
    return {
      ...common,
      activity:
        other === undefined
          ? "queued"
          : `waiting for the operation ${other.id} (${other.request.session ?? other.kind} of ${other.subject})`,
    };
  }
  const [first] = listAssignments(view, operation);
  const { activity, ...bytes } = (first && view.get("volumes", first.machineId)?.tasks[first.id]?.progress) ?? {};
  const [summary, detail] = [describePhase(view, operation, phase), findObstacle(view, operation)?.reason ?? activity];
  return {
    ...common,
    ...bytes,
    activity: detail === undefined || summary.startsWith(detail) ? summary : `${summary} (${detail})`,
    transfer:
      first && (phase === "import" || phase === "export" || activity === AWAITING_CLIENT)
        ? { machineId: first.machineId, assignment: first.id }
        : undefined,
  };
}

function describeSource(view: ServiceView, { plan, volumes, request }: OperationRecord): OperationEntity["backup"] {
  const copy = plan?.copies && chooseCopy(readVolumes(view, volumes), request.backup);
  if (copy !== undefined) return { id: identifyCopy(copy), atMs: copy.atMs };
  const { restores = [] } = plan ?? {};
  const [data, log] = [restores.find(({ replay }) => !replay), restores.find(({ replay }) => replay)];
  const replayedMs = log && Math.min(log.replay?.untilMs ?? Infinity, log.backup.atMs);
  return data && { id: data.backup.id, atMs: data.backup.atMs, replayedMs };
}

function findState(
  { fleet }: ServiceView,
  { isRemoved, isLost, machineId }: VolumeRecord,
  isUsed: boolean,
): VolumeEntity["state"] {
  if (isRemoved || isLost) return isUsed ? "lost" : "removed";
  if (fleet.machine(machineId) === undefined) return "offline";
  return isUsed ? "in-use" : "unused";
}

export function describeVolume(situation: Situation, volume: VolumeRecord): VolumeEntity {
  const { view } = situation;
  const { id, path, machineId, backups, oldCopies } = volume;
  const [users, schedule, last] = [listUsers(view, volume), findSchedule(view, volume), backups.at(-1)];
  const usedBy = users.length > 0 ? users : listTouching(view, [volume]);
  const operation = listOpen(view).find(({ volumes }) => volumes.includes(id));
  return {
    id: view.get("volume", id)?.id,
    name: formatName(volume),
    path,
    machineId,
    machine: volume.machineName,
    state: findState(view, volume, volume.isLost || volume.isRemoved ? isAwaited(view, volume) : usedBy.length > 0),
    sizeBytes: volume.isRemoved ? undefined : findSize(view, volume),
    usedBy,
    schedule:
      schedule && isLogVolume(volume)
        ? "* * * * * UTC"
        : typeof schedule === "object"
          ? `${schedule.cron} ${schedule.zone}`
          : schedule,
    nextBackupMs: view.single("backup")?.isSuspended ? undefined : findDueMs(situation, volume, last?.atMs),
    server: last?.serverId && view.nameOf(last.serverId),
    test: {},
    ...assessVolume(situation, volume),
    recoverableMs: findRecoverableMs(view, volume),
    oldCopies: oldCopies.map((copy) => describeCopy(view, volume, copy)),
    isLog: isLogVolume(volume) || backups.some(({ log }) => log !== undefined),
    operation: operation && describeOperation(view, operation),
    isRestoreDue: (volume.isLost ?? volume.isRemoved) && isRestoreDue(situation, volume),
    problems: listVolumeProblems(situation, volume),
  };
}

export function describeVolumes(situation: Situation): VolumeEntity[] {
  return listKnownVolumes(situation)
    .filter(({ isRemoved, backups, servers }) => !isRemoved || backups.length + servers.length > 0)
    .map((volume) => describeVolume(situation, volume))
    .sort((a, b) => a.name.localeCompare(b.name) || a.machine.localeCompare(b.machine));
}

export function describeCause({ cause, log, isAfterDeploy }: Backup): string {
  if (cause !== "schedule") return cause;
  return log === undefined ? (isAfterDeploy ? "after-deploy" : cause) : "log";
}

export function describeBackups(situation: Situation, name: string | undefined): BackupEntity[] {
  const { view } = situation;
  const volumes =
    name === undefined
      ? view.all("volume").values()
      : findVolumes(situation, name).flatMap((one) => [one, ...listAncestors(view, one)]);
  const protectedIds = view.listedServices().flatMap(({ protectedBackups = [] }) => protectedBackups.flat());
  const entities = [...new Set(volumes)].flatMap((volume) =>
    volume.backups.map((backup): BackupEntity => {
      const { id, snapshot, atMs, sizeBytes, pauseMs, image, serverId } = backup;
      return {
        id,
        volume: formatName(volume),
        volumeId: volume.id,
        snapshot,
        atMs,
        cause: describeCause(backup),
        release: view.get("saved", backup.stamp?.release ?? "")?.number,
        isProtected: backup.loss !== undefined || protectedIds.includes(id),
        sizeBytes,
        pauseMs,
        image,
        server: serverId && view.nameOf(serverId),
        isOffSite: backup.location !== undefined,
        isConsistent: isConsistent(backup),
        isTested: backup.tested !== undefined,
      };
    }),
  );
  return entities.sort((a, b) => a.atMs - b.atMs);
}

export function describeBackupStatus(situation: Situation): BackupStatusEntity {
  const { view } = situation;
  const settings = view.single("backup");
  if (settings === undefined) return { isActive: false, problems: [] };
  return {
    isActive: true,
    isSuspended: settings.isSuspended,
    isCopy: settings.isCopy,
    location: settings.locations.find(({ id }) => id === settings.location)?.url,
    server: settings.serverId && view.nameOf(settings.serverId),
    retention: readRetention(settings),
    state: assessState(situation, settings),
    recoverable: [...view.all("volume").values()]
      .filter((volume) => volume.scheduledMs !== undefined && !isLogVolume(volume))
      .map((volume) => ({
        volume: formatName(volume),
        machine: volume.machineName,
        untilMs: findRecoverableMs(view, volume),
      }))
      .sort((a, b) => a.volume.localeCompare(b.volume)),
    problems: [
      ...view
        .all("volume")
        .values()
        .flatMap((volume) => listVolumeProblems(situation, volume)),
      ...listClusterProblems(situation, settings),
    ],
  };
}

export function describeDeployBackup(
  view: ServiceView,
  { backup, phase, protectedBackups = [] }: ServiceRecord,
): ServiceEntity["backup"] {
  if (backup === undefined) return undefined;
  const { isPending, error, operations = [] } = backup;
  const operation = listOpen(view).find(({ id }) => isPending && operations.includes(id));
  const listCommands = (ids: readonly string[]) =>
    suggestRestores(
      view,
      readVolumes(view, backup.volumes).flatMap((volume) =>
        volume.backups.filter(({ id }) => ids.includes(id)).map((one) => [volume, one] as const),
      ),
    );
  const first = protectedBackups[0]?.filter((id) => !operations.includes(id)) ?? [];
  return {
    isPending: isPending && phase === "deploying",
    error,
    restoreCommands: listCommands(operations),
    firstRestoreCommands: listCommands(first),
    operation: operation && describeOperation(view, operation),
  };
}
