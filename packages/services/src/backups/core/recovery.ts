// Brings the volumes back in a cluster that was started from a backup.

import type { ServiceView } from "@keelson/service-records/core";
import type { OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { isData } from "../../data/core/volumes.ts";
import { findProject } from "./code.ts";
import { isDispensable, listOpenRestores, listRecoveryChoices } from "./holds.ts";
import { listMissingLabels } from "./labels.ts";
import { chooseTarget, findHeir, isOnline, listServers } from "./machines.ts";
import { planOperation } from "./plan.ts";
import { MINUTE_MS } from "./policy.ts";
import { createOperation, listHolding, listWaitingUnits } from "./queue.ts";
import { formatInstant } from "./sources.ts";
import { describeSurvivor, isOnlySurvivor } from "./survivors.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { findGroup, findUsersMachine, type Group, listUsers, listVolumesOn, readVolumes } from "./usage.ts";

const RETRY_MS = 5 * MINUTE_MS;

/** Why a restore cannot start yet, and what has to happen first: a machine joins, a machine finishes its start, or the operator acts. */
interface Obstacle {
  readonly reason: string;
  readonly needs: "join" | "start" | "operator";
}

/** Returns the record of a volume after the loss of its cluster. `rescued` is a location that has the repositories of a former server. */
export function markLost(volume: VolumeRecord, rescued?: { serverId: MachineId; location: string }): VolumeRecord {
  const backups = volume.backups.flatMap(({ serverId, ...backup }) => {
    const location = rescued !== undefined && serverId === rescued.serverId ? rescued.location : backup.location;
    return location === undefined ? [] : { ...backup, location };
  });
  const isElsewhere = rescued !== undefined && volume.backups.length > 0 && backups.length === 0;
  return {
    ...volume,
    backups,
    servers: [],
    oldCopies: [],
    failures: {},
    isLost: !volume.isRemoved || undefined,
    isBackedUpElsewhere: volume.isBackedUpElsewhere ?? (isElsewhere || undefined),
  };
}

/** @throws ServiceError if all backups are from after the time to which the cluster is to return */
export function requireBackupUntil(view: ServiceView, atMs: number | undefined): void {
  const times = [...view.all("volume").values()].flatMap(({ backups }) => backups.map((backup) => backup.atMs));
  if (atMs === undefined || times.some((one) => one <= atMs)) return;
  const first = times.length === 0 ? "" : `; the first one is from ${formatInstant(Math.min(...times))}`;
  throw new ServiceError(
    `no volume has a backup up to ${formatInstant(atMs)}${first}. Repeat the command with another time`,
  );
}

/** No pin says which deleted volumes belong together, so those that a project had on one machine return to one machine. */
function groupRemoved(view: ServiceView, volume: VolumeRecord): Group {
  const restore = listOpenRestores(view).find(({ choices }) => choices.some((one) => one.volume === volume.id));
  const ofProject = readVolumes(view, restore?.choices.map((one) => one.volume) ?? [volume.id]);
  const removed = ofProject.filter(({ isRemoved, machineId }) => isRemoved && machineId === volume.machineId);
  const homeId = findUsersMachine(view, volume);
  return { units: [], volumes: removed.filter((one) => findUsersMachine(view, one) === homeId), others: [] };
}

/**
 * Returns what the operator has to decide before a recovery restores a volume. All volumes of the project wait, since
 * the answer may name a point with other volumes than the proposed one.
 */
function findQuestion(view: ServiceView, volume: VolumeRecord): string | undefined {
  const asking = listOpenRestores(view).filter(({ question }) => question !== undefined);
  const choosing = asking.find(({ choices }) => choices.some((one) => one.volume === volume.id));
  const restore = choosing ?? asking.find(({ project }) => project === findProject(view, volume));
  return restore?.question;
}

/** Returns the operation that restores a lost volume, or why it cannot start yet. */
export function planRecovery(situation: Situation, volume: VolumeRecord): OperationRecord | Obstacle {
  const { view, nowMs } = situation;
  const { machineId, machineName, path } = volume;
  const heir = findHeir(view, volume);
  const leftMs = (view.single("backup")?.recovery?.waitUntilMs ?? 0) - nowMs;
  if (heir === undefined && leftMs > 0)
    return {
      reason: `it waits for a machine named ${machineName}, and goes to another one in ${Math.ceil(leftMs / MINUTE_MS)} minutes`,
      needs: "join",
    };
  if (listServers(view).length === 0 || (heir !== undefined && view.get("volumes", heir)?.inventory === undefined))
    return { reason: "its machine is still starting", needs: "start" };
  const choice = describeSurvivor(view, volume) ?? findQuestion(view, volume);
  if (choice !== undefined) return { reason: choice, needs: "operator" };
  if (listMissingLabels(situation).length > 0)
    return { reason: "its machine is about to get the labels of the lost one", needs: "start" };
  const homeId = findUsersMachine(view, volume);
  const companions = homeId === undefined ? [] : listVolumesOn(view, homeId);
  if (companions.some((one) => one.isLost && isAwaited(view, one)))
    return { reason: "it follows the other volumes of its service", needs: "start" };
  try {
    const group = volume.isRemoved ? groupRemoved(view, volume) : findGroup(view, machineId, [path]);
    const { atMs, exactMs } = view.single("backup")?.recovery ?? {};
    const request = { machineId: chooseTarget(view, group, isOnline(view, homeId) ? homeId : heir), atMs, exactMs };
    const operation = createOperation(situation, {
      kind: "restore",
      cause: "recovery",
      volumes: group.volumes,
      request,
    });
    planOperation(situation, operation);
    return operation;
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    return { reason: error.message, needs: "operator" };
  }
}

/** Reports whether a service needs a lost volume, now or when its project has returned to a restore point. */
export const isAwaited = (view: ServiceView, volume: VolumeRecord): boolean =>
  (volume.isLost === true && listUsers(view, volume).length > 0 && !isDispensable(view, volume)) ||
  listRecoveryChoices(view).some((one) => one.volume === volume.id);

/** Reports whether the cluster is going to restore a volume with the machines that it has. */
export function isRestoreDue(situation: Situation, volume: VolumeRecord): boolean {
  if (!isAwaited(situation.view, volume) || volume.failures.recovery !== undefined) return false;
  const planned = planRecovery(situation, volume);
  return "id" in planned || planned.needs === "start";
}

const isWaitingClient = (view: ServiceView, volume: VolumeRecord): boolean =>
  volume.isLost === true && listUsers(view, volume).some((unit) => listWaitingUnits(view).includes(unit));

/** Returns a unit that only dispensable volumes tie to a lost machine. No restore would ever move its pin. */
function findStrandedUnit(view: ServiceView, volume: VolumeRecord): string | undefined {
  if (!isDispensable(view, volume)) return undefined;
  const { units, volumes, others } = findGroup(view, volume.machineId, [volume.path]);
  if (others.length > 0 || !volumes.every((one) => isDispensable(view, one))) return undefined;
  return units.find((unit) => view.fleet.pin(unit) !== undefined);
}

/** Starts the restore of the next lost volume. They run one after another, since each one changes where the others fit. */
export function recoverVolumes(situation: Situation, change: Transaction): void {
  const { view, nowMs } = situation;
  const open = listHolding(view);
  if (open.some(({ cause, plan }) => cause === "recovery" && plan?.phases.includes("stop") !== false)) return;
  const volumes = [...view.all("volume").values()];
  const isClient = (volume: VolumeRecord) => Number(isWaitingClient(view, volume));
  for (const volume of volumes.sort((a, b) => isClient(a) - isClient(b))) {
    const { id, isLost, failures } = volume;
    if ((!isLost && !isAwaited(view, volume)) || open.some(({ volumes }) => volumes.includes(id))) continue;
    if (isOnlySurvivor(view, volume)) return change.updateVolumes([id], () => ({ isLost: undefined }));
    const stranded = findStrandedUnit(view, volume);
    if (stranded !== undefined) return change.unpin(stranded);
    if (!isAwaited(view, volume) || (failures.recovery && Math.abs(nowMs - failures.recovery.atMs) < RETRY_MS))
      continue;
    const planned = planRecovery(situation, volume);
    if ("id" in planned) return change.put("operation", planned.id, planned);
  }
}

/** Returns the units that are pinned although neither they nor their companions have data, such as services that only talk over loopback. */
export function listPinnedWithoutData({ view }: Situation): string[] {
  return [...view.fleet.pins()].flatMap(([unit, pin]) => {
    const { units, volumes } = findGroup(view, pin.machineId, pin.volumes);
    const isNeeded =
      units.some((one) => view.fleet.pin(one)?.created.some(isData)) ||
      volumes.some(({ backups }) => backups.length > 0);
    return isNeeded ? [] : unit;
  });
}
