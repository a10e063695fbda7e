// Starts the backups, uploads and restore tests that are due.

import { listOpen } from "@keelson/service-records/core";
import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { readOwn } from "../../core/catalog.ts";
import { findLastOnServer } from "./backup-plan.ts";
import { findProject, IN_TRANSIT, listDependents, readCode } from "./code.ts";
import { addLogs, findLoggedSet, isLogVolume } from "./log-volumes.ts";
import { chooseServer, findLocation, isOnline, listServers } from "./machines.ts";
import { findLastBackup, isConsistent } from "./moments.ts";
import { VANISHED } from "./off-site-checks.ts";
import { DAY_MS, findDueMs, groupForBackup, HOUR_MS, isOlder, MINUTE_MS, RETRY_MS, WEEK_MS } from "./policy.ts";
import { createOperation, findPredecessor, listHolding, type Order } from "./queue.ts";
import { checkReady } from "./readiness.ts";
import { isAwaitingReplay, UNREPLAYED } from "./replay.ts";
import { listBases } from "./shipping.ts";
import { readLineage, readStamp } from "./stamps.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { listUsers, readVolumes } from "./usage.ts";

/** A log is of no use until its base backup has succeeded, so that is repeated sooner than routine work. */
const BASE_RETRY_MS = 5 * MINUTE_MS;

/** A machine that is cordoned for an update is about to reboot. */
const isSteady = ({ view }: Situation, id: MachineId | undefined): boolean =>
  isOnline(view, id) && view.fleet.cordonsOf(id ?? "").update === undefined;

/** Volumes take turns by this time, so the ones that keep failing cannot starve the others. */
const findLastAttemptMs = ({ backups, failures }: VolumeRecord): number =>
  Math.max(backups.at(-1)?.atMs ?? 0, failures.backup?.atMs ?? 0, failures.offSite?.atMs ?? 0);

/** Starts the most urgent operation that is due. Each machine does one at a time, so that its services keep most of its disk and CPU. */
export function startScheduled(situation: Situation, change: Transaction): void {
  const { view } = situation;
  if (view.single("backup")?.isSuspended !== undefined || listServers(view).length === 0) return;
  const busy = listHolding(view)
    .filter(({ request }) => !request.isLog)
    .flatMap(({ volumes }) => readVolumes(view, volumes).map(({ machineId }) => machineId));
  const idle = [...view.all("volume").values()]
    .filter(({ machineId, incoming }) => !busy.includes(machineId) && incoming === undefined)
    .filter((volume) => !isAwaitingReplay(view, volume))
    .sort((a, b) => findLastAttemptMs(a) - findLastAttemptMs(b));
  const find = (isDue: typeof isBackupDue) =>
    idle.filter((volume) => !isLogVolume(volume) && isDue(situation, volume)).slice(0, 1);
  // A test can wait, and a small server lacks the memory to run it while it saves the cluster's state.
  const isSavingState = listOpen(view).some((one) => one.kind === "state" && findPredecessor(view, one) === undefined);
  const orders: Omit<Order, "cause">[] = [
    ...groupForBackup(view, find(isBackupDue)).map((volumes) => ({ kind: "backup" as const, volumes })),
    ...groupForBackup(view, find(isOutdated)).map((volumes) => ({
      kind: "backup" as const,
      volumes,
      request: { isAfterDeploy: true },
    })),
    ...find(isUploadDue).map((volume) => ({
      kind: "backup" as const,
      volumes: [volume],
      request: { isOffSite: true },
    })),
    ...groupForTest(situation, isSavingState ? [] : find(isTestDue)).map((volumes) => ({
      kind: "test" as const,
      volumes,
    })),
  ];
  if (orders[0] === undefined) return;
  const operation = createOperation(situation, { ...orders[0], cause: "schedule" });
  change.put("operation", operation.id, operation);
}

/** Starts the backup or the upload that a log is waiting for. It does not wait for other volumes of its machine. */
export function startBases(situation: Situation, change: Transaction): void {
  const { view } = situation;
  if (view.single("backup")?.isSuspended !== undefined || listServers(view).length === 0) return;
  const busy = listHolding(view).flatMap(({ volumes }) => volumes);
  const logs = [...view.all("volume").values()].filter(isLogVolume);
  for (const log of logs)
    for (const volume of findLoggedSet(view, log)?.data ?? []) {
      if (busy.includes(volume.id) || volume.incoming !== undefined) continue;
      const order = orderBase(situation, volume, log);
      if (order === undefined) continue;
      const operation = createOperation(situation, { ...order, cause: "schedule" });
      return change.put("operation", operation.id, operation);
    }
}

function orderBase(situation: Situation, volume: VolumeRecord, log: VolumeRecord): Omit<Order, "cause"> | undefined {
  const { view, nowMs } = situation;
  const { backups, failures, machineId } = volume;
  const lineage = readLineage(view, volume);
  const isPast = (atMs: number) => atMs < nowMs + MINUTE_MS;
  const sinceMs = listBases(log, lineage).findLast(({ atMs }) => isPast(atMs))?.log?.sinceMs ?? 0;
  // A log does not continue a backup from before its oldest file, or one that a wrong clock has dated to the future.
  const bases = listBases(volume, lineage).filter(
    ({ atMs, isStranded }) => atMs >= sinceMs && isPast(atMs) && !isStranded,
  );
  if (bases.length > 0) {
    const isOffSite = bases.some(({ location }) => location === findLocation(view)?.id);
    const isDue = !isOffSite && isUploadDue(situation, volume, MINUTE_MS);
    return isDue ? { kind: "backup", volumes: [volume], request: { isOffSite: true } } : undefined;
  }
  const last = backups.at(-1);
  // The last attempt was inconsistent, and the next one would freeze the service again.
  const hasFailed = last?.stamp?.lineage === lineage && ![undefined, UNREPLAYED, VANISHED].includes(last.inconsistency);
  const isTooSoon = hasFailed && !isOlder(situation, last.atMs, HOUR_MS);
  if (isTooSoon || !isOlder(situation, failures.backup?.atMs, BASE_RETRY_MS)) return undefined;
  if (!isSteady(situation, machineId) || isAwaitingReplay(view, volume) || !areUsersReady(situation, volume))
    return undefined;
  const [volumes = [volume]] = groupForBackup(view, [volume]);
  return { kind: "backup", volumes, request: { isAfterDeploy: true } };
}

const areUsersReady = ({ view }: Situation, volume: VolumeRecord): boolean =>
  listUsers(view, volume).every((unit) => checkReady(view, unit, volume.machineId) === undefined);

/** A test replica gets all of its volumes that have a backup, and its log. */
export function groupForTest({ view }: Situation, given: readonly VolumeRecord[]): VolumeRecord[][] {
  const seeds = addLogs(view, given).filter((one) => !isLogVolume(one));
  return groupForBackup(view, seeds).map((group) =>
    addLogs(
      view,
      group.filter((one) => seeds.includes(one) || one.backups.some(isConsistent)),
    ),
  );
}

/** Reports whether the last backup would bring back the wrong thing, because the code, a secret or the data has been replaced. */
function isOutdated(situation: Situation, volume: VolumeRecord): boolean {
  const { view } = situation;
  const { machineId, failures, scheduledMs, replaced } = volume;
  const stamp = volume.backups.at(-1)?.stamp;
  // A new volume waits for its first backup, unless it has been given data.
  const isFilled = volume.backups.length === 0 && replaced !== undefined;
  if (scheduledMs === undefined || (stamp === undefined && !isFilled)) return false;
  if (!isSteady(situation, machineId) || !isOlder(situation, failures.backup?.atMs, RETRY_MS)) return false;
  // A deploy imports the files that it sends, and is about to start their service.
  if (volume.awaitsService === true && !isOlder(situation, replaced?.atMs, RETRY_MS)) return false;
  const code = readCode(view, volume);
  // The operator may still be trying out backups. But a project needs a complete restore point.
  const restored = findLastBackup(volume, { atMs: Infinity })?.stamp;
  const isFromOtherCode = code !== undefined && restored !== undefined && restored.code !== code;
  const project = findProject(view, volume);
  const isProjectRestored = project !== undefined && view.get("restore", project) !== undefined;
  const isUrgent = isFromOtherCode || isProjectRestored || hasOtherSecrets(situation, volume, restored);
  const isReplaced =
    stamp?.lineage !== readLineage(view, volume) && (isUrgent || isOlder(situation, replaced?.atMs, RETRY_MS));
  // The last backup is no restore point if its release had not been saved yet.
  const lacksRelease = stamp?.release === undefined && readStamp(view, volume).release !== undefined;
  // While it was not in use, another volume may have got the newest restore point, as in an upgrade that was rolled back.
  const hasReturned = code !== undefined && (volume.backups.at(-1)?.atMs ?? Infinity) < scheduledMs;
  const hasOtherCode = code !== undefined && code !== stamp?.code;
  const isDue = isReplaced || lacksRelease || hasReturned || hasOtherCode || hasOtherSecrets(situation, volume, stamp);
  return code !== IN_TRANSIT && isDue && areUsersReady(situation, volume);
}

/** A recovery gives a service the secrets of its backup, so a replaced password would return. A log has the change already. */
function hasOtherSecrets({ view }: Situation, volume: VolumeRecord, stamp: Backup["stamp"]): boolean {
  const earlier = stamp?.release;
  const present = readStamp(view, volume).release;
  if (earlier === undefined || present === undefined || earlier === present) return false;
  if (findLoggedSet(view, volume) !== undefined) return false;
  // A password can also be in a variable, in a file, or in a secret with a new name.
  const readContents = (release: string, name: string) =>
    readOwn(view.get("saved", release)?.services ?? {}, name)?.contents;
  return listDependents(view, volume).some(({ name }) => {
    const before = readContents(earlier, name);
    return before !== undefined && readContents(present, name)?.some((content) => !before.includes(content));
  });
}

function isBackupDue(situation: Situation, volume: VolumeRecord): boolean {
  const { view, nowMs } = situation;
  const { machineId, failures, scheduledMs = 0 } = volume;
  const last = volume.backups.at(-1);
  const dueMs = findDueMs(situation, volume, last?.atMs);
  if (dueMs === undefined || !isOnline(view, machineId) || !isOlder(situation, failures.backup?.atMs, RETRY_MS))
    return false;
  if (last?.isStranded || last?.inconsistency === VANISHED) return true;
  // A reboot is over within an hour. After that another server takes over, although it has to store everything again.
  if (nowMs >= dueMs + HOUR_MS || (last?.atMs ?? scheduledMs) > nowMs + DAY_MS) return true;
  if (!isSteady(situation, machineId) || !isSteady(situation, last?.serverId ?? machineId)) return false;
  if (nowMs >= dueMs || failures.backup !== undefined) return true;
  if (last === undefined) return scheduledMs <= (findLocation(view)?.createdMs ?? -Infinity) + MINUTE_MS;
  // The backup is only at an earlier location, or the volume has moved to the server that has it.
  if (last.serverId === undefined) return last.location !== findLocation(view)?.id;
  return last.serverId === machineId && chooseServer(view, volume) !== machineId;
}

function isUploadDue(situation: Situation, volume: VolumeRecord, retryMs = RETRY_MS): boolean {
  const {
    failures: { offSite },
    isRemoved,
    needsRepair,
  } = volume;
  // A repair downloads the whole repository, and needs a new backup to replace what is damaged.
  if (needsRepair) return false;
  const [last, location] = [findLastOnServer(volume), findLocation(situation.view)];
  if (last === undefined || location === undefined || last.location === location.id || isRemoved) return false;
  const hasNewCredentials = (offSite?.atMs ?? 0) < location.createdMs && location.createdMs < situation.nowMs;
  return isSteady(situation, last.serverId) && (hasNewCredentials || isOlder(situation, offSite?.atMs, retryMs));
}

/** A test should replay the log, so it waits for a backup of the log that continues the last one of the data. */
function isAwaitingLog({ view }: Situation, volume: VolumeRecord, { atMs, doneMs = atMs }: Backup): boolean {
  const log = findLoggedSet(view, volume)?.log;
  if (log === undefined) return false;
  const shipped = listBases(log, readLineage(view, log)).at(-1);
  return shipped === undefined || (shipped.atMs <= doneMs && log.failures.backup === undefined);
}

function isTestDue(situation: Situation, volume: VolumeRecord): boolean {
  const { backups, failures, scheduledMs, machineId } = volume;
  const last = backups.findLast(isConsistent);
  if (
    last === undefined ||
    scheduledMs === undefined ||
    !isSteady(situation, machineId) ||
    !isSteady(situation, last.serverId ?? machineId)
  )
    return false;
  if (isAwaitingLog(situation, volume, last)) return false;
  // The deploy that has asked for the backup is just replacing the replica.
  if (last.cause === "deploy" && !isOlder(situation, last.atMs, HOUR_MS)) return false;
  if (failures.test !== undefined)
    return isOlder(situation, failures.test.atMs, last.atMs > failures.test.atMs ? HOUR_MS : DAY_MS);
  const testedMs = backups.findLast(({ tested }) => tested)?.tested?.atMs;
  const location = findLocation(situation.view);
  const hasNewLocation =
    location !== undefined && last.location === location.id && (testedMs ?? 0) < location.createdMs;
  return isOlder(situation, testedMs, hasNewLocation ? HOUR_MS : WEEK_MS - HOUR_MS);
}
