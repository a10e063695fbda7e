// Starts the backups, uploads and restore tests that are due.

import { listOpen } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { findLastOnServer } from "./backup-plan.ts";
import { findProject, IN_TRANSIT, readCode } from "./code.ts";
import { addLogs, findLoggedSet, isLogVolume } from "./log-volumes.ts";
import { chooseServer, findLocation, isOnline, listServers } from "./machines.ts";
import { isConsistent } from "./moments.ts";
import { DAY_MS, findDueMs, groupForBackup, HOUR_MS, MINUTE_MS, WEEK_MS } from "./policy.ts";
import { createOperation, findPredecessor, listHolding, type Order } from "./queue.ts";
import { checkReady } from "./readiness.ts";
import { isAwaitingReplay } from "./replay.ts";
import { listBases } from "./shipping.ts";
import { readLineage, readStamp } from "./stamps.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { listUsers, readVolumes } from "./usage.ts";

const RETRY_MS = 15 * MINUTE_MS;

/** A time in the future came from a wrong clock, and must not hold anything up. */
const isOlder = ({ nowMs }: Situation, atMs: number | undefined, ageMs: number): boolean =>
  atMs === undefined || Math.abs(nowMs - atMs) >= ageMs;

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
    ...(isStateDue(situation) ? [{ kind: "state" as const, volumes: [] }] : []),
    ...groupForTest(situation, isSavingState ? [] : find(isTestDue)).map((volumes) => ({
      kind: "test" as const,
      volumes,
    })),
  ];
  if (orders[0] === undefined) return;
  const operation = createOperation(situation, { ...orders[0], cause: "schedule" });
  change.put("operation", operation.id, operation);
}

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

/** Reports whether the last backup would bring back the wrong thing, because a deploy has changed the code or an operation has replaced the data. */
function isOutdated(situation: Situation, volume: VolumeRecord): boolean {
  const { view } = situation;
  const { machineId, failures, scheduledMs, replaced } = volume;
  const [stamp, log] = [volume.backups.at(-1)?.stamp, findLoggedSet(view, volume)?.log];
  if (scheduledMs === undefined || (log === undefined ? stamp === undefined : !isLogVolume(log))) return false;
  if (!isSteady(situation, machineId) || !isOlder(situation, failures.backup?.atMs, RETRY_MS)) return false;
  const code = readCode(view, volume);
  // The operator may still be trying out backups. But a log needs a backup to continue, and a project needs a complete restore point.
  const isUrgent = log !== undefined || view.get("restore", findProject(view, volume) ?? "") !== undefined;
  const isReplaced =
    stamp?.lineage !== readLineage(view, volume) && (isUrgent || isOlder(situation, replaced?.atMs, RETRY_MS));
  // The last backup is no restore point if its release had not been saved yet.
  const lacksRelease = stamp?.release === undefined && readStamp(view, volume).release !== undefined;
  if (code === IN_TRANSIT || !(isReplaced || lacksRelease || (code !== undefined && code !== stamp?.code)))
    return false;
  return listUsers(view, volume).every((unit) => checkReady(view, unit, machineId) === undefined);
}

function isBackupDue(situation: Situation, volume: VolumeRecord): boolean {
  const { view, nowMs } = situation;
  const { machineId, failures, scheduledMs = 0 } = volume;
  const last = volume.backups.at(-1);
  const dueMs = findDueMs(situation, volume, last?.atMs);
  if (dueMs === undefined || !isOnline(view, machineId) || !isOlder(situation, failures.backup?.atMs, RETRY_MS))
    return false;
  // A reboot is over within an hour. After that another server takes over, although it has to store everything again.
  if (nowMs >= dueMs + HOUR_MS || (last?.atMs ?? scheduledMs) > nowMs + DAY_MS) return true;
  if (!isSteady(situation, machineId) || !isSteady(situation, last?.serverId ?? machineId)) return false;
  if (nowMs >= dueMs || failures.backup !== undefined) return true;
  if (last === undefined) return scheduledMs <= (findLocation(view)?.createdMs ?? -Infinity) + MINUTE_MS;
  // The backup is only at an earlier location, or the volume has moved to the server that has it.
  if (last.serverId === undefined) return last.location !== findLocation(view)?.id;
  return last.serverId === machineId && chooseServer(view, volume) !== machineId;
}

function isUploadDue(situation: Situation, volume: VolumeRecord): boolean {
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
  return isSteady(situation, last.serverId) && (hasNewCredentials || isOlder(situation, offSite?.atMs, RETRY_MS));
}

function isTestDue(situation: Situation, volume: VolumeRecord): boolean {
  const { backups, failures, scheduledMs, machineId } = volume;
  // A test should replay the log.
  const { log } = findLoggedSet(situation.view, volume) ?? {};
  if (log !== undefined && listBases(log, readLineage(situation.view, log)).length === 0) return false;
  const last = backups.findLast(isConsistent);
  if (
    last === undefined ||
    scheduledMs === undefined ||
    !isSteady(situation, machineId) ||
    !isSteady(situation, last.serverId ?? machineId)
  )
    return false;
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

function isStateDue(situation: Situation): boolean {
  const [settings, open] = [situation.view.single("backup"), listOpen(situation.view)];
  if (
    settings === undefined ||
    open.some(({ volumes, request }) => volumes.length === 0 && request.after === undefined)
  )
    return false;
  const { startedMs, isStale, backup, offSite } = settings.state;
  if (isOlder(situation, startedMs ?? settings.createdMs, backup.failure || offSite.failure ? RETRY_MS : HOUR_MS))
    return true;
  // A recovery knows only the backups that the saved state lists. One copy of the state after all of them is enough.
  return (
    isStale === true &&
    open.every(({ kind, request }) => kind === "test" || request.isLog) &&
    isOlder(situation, startedMs, MINUTE_MS)
  );
}
