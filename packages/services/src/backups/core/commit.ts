import type { ServiceView } from "@keelson/service-records/core";
import type { CopyFacts, OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { isData, isWithin } from "../../data/core/volumes.ts";
import { isFilled, isOptional } from "./assignments.ts";
import { isDispensable } from "./holds.ts";
import { findRestoredSet } from "./log-volumes.ts";
import { chooseTarget, isGone } from "./machines.ts";
import { listEarlierReturns } from "./moments.ts";
import { describeReplaced, keepUnsavedMoves } from "./old-copies.ts";
import { requireWholeGroup } from "./plan.ts";
import { listAncestors } from "./sources.ts";
import { URGENT } from "./state.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { findOwner, formatName, isNeeded, listPins, listUsers, readVolumes } from "./usage.ts";

/** Bounds the record of a volume. */
const GAPS_MAX = 10;

/**
 * The one transaction with which a move, a restore, an import or an undo takes effect. Before it the old data counts, and after it only the new data
 * does. It keeps units away from both paths until each machine has renamed its directory.
 *
 * @throws ServiceError before it writes anything
 */
export function commitSwitch(situation: Situation, change: Transaction, operation: OperationRecord): void {
  const { view, nowMs } = situation;
  const { id, kind, plan } = operation;
  const targetId = plan?.targetId ?? "";
  const volumes = readVolumes(view, operation.volumes);
  const isImport = kind === "import" && operation.request.isEmpty !== true;
  const isLeaving = volumes.some(({ machineId }) => machineId !== targetId);
  if (isLeaving) moveUnits(situation, change, operation, targetId);
  // Like the pin of a destroyed unit, this one brings the first service that uses the volume to its machine.
  for (const volume of volumes.filter((one) => listPins(view, one).length === 0)) {
    // A volume that returns must stay with a stopped service, which has no unit that could claim it.
    const user = volume.formerUsers?.find((one) => view.fleet.pin(one)?.machineId === targetId);
    const unit = findOwner(volume.path) ?? user ?? `${volume.id}.volume`;
    const { machineId = targetId, volumes: paths = [], created = [] } = view.fleet.pin(unit) ?? {};
    if (machineId === targetId)
      change.putPin(unit, { machineId, volumes: [...paths, volume.path], created: [...created, volume.path] });
  }
  change.updateVolumes(operation.volumes, (volume) => {
    const leavesCopy = isLeaving && !volume.isLost && !volume.isRemoved && !isGone(situation, volume.machineId);
    const leaves = describeReplaced(view, volume, operation);
    const returning = volume.oldCopies.find((one) => one.operation === plan?.copies?.[0] && one.machineId === targetId);
    // Restored files are in their backup until the service changes them.
    const savedMs = kind === "restore" ? nowMs : returning?.savedMs;
    const copy = {
      ...leaves,
      operation: id,
      machineId: volume.machineId,
      atMs: nowMs,
      isInPlace: true,
      isMoved: kind === "move",
    };
    const savedAs = plan?.cleared?.includes(volume.id) ? (volume.incoming?.savedAs ?? id) : undefined;
    const incoming = {
      operation: id,
      copy: plan?.copies?.[0],
      isOptional: isOptional(view, operation, volume),
      savedAs,
      leaves: isLeaving ? undefined : leaves,
    };
    const lastBackupMs = returning?.lastBackupMs ?? findEndOfHistoryMs(view, operation, volume) ?? nowMs;
    const restoredMs = returning?.restoredMs ?? findRestoredMs(operation, volume);
    const gaps = listGaps(returning ?? volume.replaced, returning?.atMs ?? restoredMs, nowMs);
    const replaced = { operation: id, atMs: nowMs, savedMs, lastBackupMs, restoredMs, gaps };
    const oldCopies = kind === "move" ? volume.oldCopies : keepUnsavedMoves(volume);
    return {
      machineId: targetId,
      machineName: view.nameOf(targetId),
      replaced: kind === "move" ? volume.replaced : replaced,
      earlierReturns: kind === "move" ? volume.earlierReturns : listEarlierReturns(volume, nowMs),
      arrivedMs: nowMs,
      awaitsService: isImport && listUsers(view, volume).length === 0 ? true : volume.awaitsService,
      backups: volume.backups.map((one) => (one.id === savedAs ? { ...one, replacedMs: nowMs } : one)),
      incoming: isFilled(operation, volume) ? incoming : undefined,
      oldCopies: leavesCopy ? [...oldCopies, copy] : oldCopies,
      failures: { ...volume.failures, recovery: undefined, drain: undefined, tidy: undefined },
      isLost: undefined,
      isBackedUpElsewhere: undefined,
      isLeftOut: isFilled(operation, volume) ? undefined : isImport || volume.isLeftOut,
      isRemoved: undefined,
    };
  });
  markAncestors(situation, change, operation);
  change.updateState(URGENT);
}

/**
 * A restore can take the backups of a deleted volume with the same path. Until the next backup a recovery takes those
 * too, so that volume's record must also say which time was restored.
 */
function markAncestors({ view, nowMs }: Situation, change: Transaction, operation: OperationRecord): void {
  const { id, plan } = operation;
  const ancestors = readVolumes(view, operation.volumes).flatMap((volume) => listAncestors(view, volume));
  const foreign = plan?.restores?.filter(({ volume, repository }) => repository !== volume) ?? [];
  const inherited = foreign.filter(({ repository }) => ancestors.some((one) => one.id === repository));
  if (plan === undefined || inherited.length === 0) return;
  const restores = inherited.map((one) => ({ ...one, volume: one.repository }));
  const ofAncestors = { ...operation, plan: { ...plan, restores } };
  const ids = restores.map(({ volume }) => volume);
  change.updateVolumes(ids, (ancestor) => {
    const lastBackupMs = findEndOfHistoryMs(view, ofAncestors, ancestor);
    const restoredMs = findRestoredMs(ofAncestors, ancestor);
    return {
      replaced: { operation: id, atMs: nowMs, lastBackupMs, restoredMs },
      earlierReturns: listEarlierReturns(ancestor, nowMs),
    };
  });
}

/** Returns the time to which an operation returns a volume, if it uses that volume's own backups. */
function findRestoredMs({ plan }: OperationRecord, { id }: VolumeRecord): number | undefined {
  const restores = plan?.restores ?? [];
  const own = restores.find(({ volume, repository }) => volume === id && repository === id);
  const log = restores.find(({ backup, replay }) => replay !== undefined && backup.log?.volumes.includes(id));
  if (own === undefined || log === undefined) return own?.backup.atMs;
  return Math.min(log.backup.atMs, log.replay?.untilMs ?? Infinity);
}

/** Returns the time of a volume's last backup in the history to which a restore returns. */
function findEndOfHistoryMs(view: ServiceView, { plan }: OperationRecord, volume: VolumeRecord): number | undefined {
  // The history of a deleted volume with the same path has none of this one's backups.
  const ancestors = listAncestors(view, volume).map(({ id }) => id);
  if (plan?.restores?.some((one) => one.volume === volume.id && ancestors.includes(one.repository))) return 0;
  const fromOwnBackups = plan?.restores?.filter((one) => one.repository === one.volume) ?? [];
  // A log that starts empty has the history of its data.
  const restored = fromOwnBackups.find((one) => one.volume === volume.id) ?? fromOwnBackups[0];
  if (restored?.backup.stamp === undefined) return undefined;
  // Without a log, the later backups of the same history have only what the restore gives up.
  const logs = fromOwnBackups.filter(({ replay }) => replay !== undefined);
  const isReplayed = logs.some((log) => log.volume === volume.id || log.backup.log?.volumes.includes(volume.id));
  const hasEmptyLog = plan?.empty !== undefined && findRestoredSet(view, volume) !== undefined;
  if (!isReplayed && !hasEmptyLog && restored.volume === volume.id) return restored.backup.atMs;
  const { lineage } = restored.backup.stamp;
  const last = volume.backups.findLast(({ stamp }) => stamp?.lineage === lineage);
  return (last ?? restored.backup).atMs;
}

/** @throws ServiceError if a deploy or another unit has got in the way since the operation was planned */
function moveUnits({ view }: Situation, change: Transaction, operation: OperationRecord, targetId: MachineId): void {
  const volumes = readVolumes(view, operation.volumes);
  const group = requireWholeGroup(view, volumes);
  chooseTarget(view, group, targetId);
  // A command may be pinning another service to these volumes. The gate makes it take turns through this key.
  change.putSingle("serial", {});
  const empty = volumes.filter((volume) => !isFilled(operation, volume));
  const isMissed = (volume: VolumeRecord) =>
    isNeeded(view, volume, operation) &&
    !isDispensable(view, volume) &&
    !operation.request.forgetData?.includes(volume.id);
  const missing = empty.find(isMissed);
  if (missing !== undefined) throw new ServiceError(`${view.nameOf(targetId)} has no copy of ${formatName(missing)}`);
  for (const unit of group.units) {
    const pin = view.fleet.pin(unit);
    if (pin !== undefined && pin.machineId === volumes[0]?.machineId) {
      const created = pin.created.filter(
        (path) => isData(path) && !empty.some((volume) => isWithin(path, volume.path)),
      );
      change.putPin(unit, { ...pin, machineId: targetId, created });
    }
    change.schedule(unit, targetId);
  }
}

/** Returns the gaps of data that goes on now from where it was at `dataMs`. That time is unknown for an import. */
function listGaps(source: CopyFacts | undefined, dataMs: number | undefined, nowMs: number): CopyFacts["gaps"] {
  if (dataMs === undefined) return undefined;
  const earlier = source?.gaps?.filter(({ untilMs }) => untilMs <= dataMs) ?? [];
  return [...earlier, { fromMs: dataMs, untilMs: nowMs }].slice(-GAPS_MAX);
}
