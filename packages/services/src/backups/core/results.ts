// Records what the phases of an operation have achieved, or why they have failed.

import type {
  Activity,
  Backup,
  OldCopy,
  OperationRecord,
  Phase,
  Plan,
  VolumeRecord,
} from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { TaskResult } from "@keelson/volumes/core";
import { isWithin } from "../../data/core/volumes.ts";
import { listStored, needsUpload } from "./assignments.ts";
import { commitSwitch } from "./commit.ts";
import { findLoggedSet } from "./log-volumes.ts";
import { addBackup } from "./loss.ts";
import { isConsistent } from "./moments.ts";
import { recordCheck } from "./off-site-checks.ts";
import { isPrune } from "./pruning.ts";
import { readPhase } from "./queue.ts";
import { UNREPLAYED } from "./replay.ts";
import { changeSettings } from "./settings.ts";
import { countMissingFiles, findUnchangedBackup } from "./shipping.ts";
import { readStamp, settleStamp } from "./stamps.ts";
import { queueSave, URGENT } from "./state.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { findService, formatName, listPins, listUsers, readVolumes } from "./usage.ts";

/** A phase whose tasks have all succeeded. */
export interface Success extends Situation {
  readonly change: Transaction;
  readonly operation: OperationRecord;
  readonly plan: Plan;
  readonly result: TaskResult;
}

/** Why a restore test without enough room counts as `files only`. */
export const ONLY_READ = "there is no room for a second copy, so all data was read and checked without restoring it";

const clear = ({ failures }: VolumeRecord, activity: Activity) => ({ ...failures, [activity]: undefined });

/** What each phase writes when it has succeeded. A ServiceError turns the success into a failure. */
export const EFFECTS: Partial<Record<Phase, (success: Success) => void>> = {
  open: ({ change, operation, plan: { serverId = "", isDirect } }) =>
    change.updateVolumes(isDirect ? [] : listStored(operation), ({ servers }) => ({
      servers: [...new Set([...servers, serverId])],
    })),
  backup: recordBackup,
  upload(success) {
    const { change, operation, plan, result, nowMs } = success;
    const { skipped = [] } = result;
    change.updateVolumes(operation.volumes, (volume) => ({
      backups: volume.backups.map((one) =>
        needsUpload(plan, one) && !skipped.includes(one.snapshot)
          ? { ...one, location: plan.location ?? one.location, offSiteMs: nowMs }
          : one,
      ),
      needsRepair: undefined,
      failures: clear(volume, "offSite"),
    }));
    noteNewBackups(success, true);
  },
  prune: ({ change, operation }) => change.updateVolumes(operation.volumes, () => ({ needsLocalPrune: undefined })),
  "prune-off-site": ({ change, operation, plan }) =>
    change.updateVolumes(operation.volumes, (volume) => ({
      prunedMs: operation.createdMs,
      servers: volume.servers.filter(
        (id) => !plan.machines?.includes(id) || volume.backups.some(({ serverId }) => serverId === id),
      ),
      failures: clear(volume, "prune"),
    })),
  trial: (success) => recordTest(success, success.result.filesOnly),
  verify(success) {
    const { view, change, operation, plan, result } = success;
    if (operation.kind === "test") recordTest(success, ONLY_READ);
    if (operation.request.isCheck !== true) return;
    for (const volume of readVolumes(view, operation.volumes))
      recordCheck(success, change, volume, { location: plan.location, missing: result.missing ?? [] });
  },
  wait({ change, operation, plan }) {
    if (plan.keepsData)
      change.updateVolumes(operation.volumes, (volume) => ({ isLost: undefined, failures: clear(volume, "recovery") }));
  },
  stop(success) {
    if (!success.plan.phases.includes("verify-saved")) commitSwitch(success, success.change, success.operation);
  },
  "verify-saved"(success) {
    const { view, change, operation } = success;
    for (const volume of readVolumes(view, listStored(operation))) {
      const saved = volume.backups.find(({ id }) => id === operation.id);
      if (saved === undefined || ![undefined, UNREPLAYED].includes(saved.inconsistency))
        throw new ServiceError(`nothing was changed, since something still writes to ${formatName(volume)}`);
    }
    commitSwitch(success, change, operation);
  },
  install: ({ change, operation, result, nowMs }) =>
    change.updateVolumes(operation.volumes, (volume) => {
      const { id, incoming, machineId } = volume;
      const oldCopies = volume.oldCopies.filter(
        (copy) => copy.operation !== incoming?.copy || copy.machineId !== machineId,
      );
      if (incoming !== undefined && result.setAside?.includes(id)) {
        // An undo returns to the last entry, which must remain what the service has run on.
        const left = oldCopies.findIndex((copy) => copy.operation === incoming.operation);
        oldCopies.splice(left === -1 ? oldCopies.length : left, 0, {
          ...incoming.leaves,
          operation: incoming.operation,
          machineId,
          atMs: nowMs,
        });
      }
      return { incoming: undefined, oldCopies, failures: clear(volume, "tidy") };
    }),
  "set-aside": ({ change, operation, plan, result, nowMs }) =>
    change.updateVolumes(operation.volumes, (volume) => ({
      oldCopies: volume.oldCopies.flatMap((copy) => {
        if (!copy.isInPlace || copy.machineId !== plan.targetId) return copy;
        return result.setAside?.includes(volume.id) ? { ...copy, isInPlace: undefined, atMs: nowMs } : [];
      }),
      failures: clear(volume, "tidy"),
    })),
  "check-copy"({ change, operation, plan, result, nowMs }) {
    if (operation.kind !== "tidy") return;
    change.updateVolumes(operation.volumes, ({ id, oldCopies }) => {
      // A machine of version 0.6.0 does not measure.
      const changedMs = result.changedMs?.[id] ?? nowMs;
      const isMeasured = (copy: OldCopy) => copy.operation === plan.copies?.[0] && copy.machineId === plan.targetId;
      return { oldCopies: oldCopies.map((copy) => (isMeasured(copy) ? { ...copy, changedMs } : copy)) };
    });
  },
  remove: recordRemoval,
  "check-location"({ view, nowMs, change, operation }) {
    const old = view.single("backup");
    if (old !== undefined)
      change.putSingle("backup", changeSettings({ view, nowMs }, old, operation.request.settings ?? {}));
  },
};

function recordTest({ change, operation, plan, nowMs }: Success, filesOnly: string | undefined): void {
  change.updateVolumes(operation.volumes, (volume) => {
    const tested = plan.restores?.find((one) => one.volume === volume.id)?.backup.id;
    return {
      backups: volume.backups.map((one) => (one.id === tested ? { ...one, tested: { atMs: nowMs, filesOnly } } : one)),
      failures: operation.request.atMs === undefined ? clear(volume, "test") : volume.failures,
    };
  });
}

/**
 * Handles a log that no longer continues the backups of its data, and reports whether that is so. The log begins a new
 * lineage, and so gets a new base backup. If files have vanished from it, its earlier backups keep them.
 */
export function restartBrokenLog({ view, change, operation, plan, result, nowMs }: Success): boolean {
  const [log] = readVolumes(view, operation.volumes);
  const count = log === undefined || plan.log === undefined ? 0 : countMissingFiles(log, plan, result);
  if (log !== undefined && result.hasNewHistory === true) {
    change.updateVolumes([log.id], () => ({ loggedMs: nowMs }));
    const end = { atMs: nowMs, isSuccess: true, message: "the service has begun a new log" };
    change.put("operation", operation.id, { ...operation, end });
    return true;
  }
  if (log === undefined || count === 0) return false;
  const message = `${count} of its files ${count === 1 ? "was" : "were"} deleted`;
  const last = log.backups.findLast(isConsistent);
  const backups = log.backups.map((one) => (one === last ? { ...one, loss: { message, atMs: nowMs } } : one));
  change.updateVolumes([log.id], () => ({ backups, loggedMs: nowMs, needsPrune: true }));
  change.put("operation", operation.id, { ...operation, end: { atMs: nowMs, isSuccess: false, message } });
  return true;
}

function recordBackup(success: Success): void {
  const { view, change, operation, plan, result, nowMs } = success;
  const { id, cause, phaseMs: atMs = nowMs } = operation;
  const place: Pick<Backup, "serverId" | "location" | "offSiteMs"> = plan.isDirect
    ? { location: plan.location, offSiteMs: nowMs }
    : { serverId: plan.serverId };
  change.updateVolumes(listStored(operation), (volume) => {
    const snapshot = result.snapshots?.[volume.id];
    if (snapshot === undefined) throw new ServiceError(`${volume.machineName} has reported no snapshot`);
    const { history = [], good } = findService(view, listUsers(view, volume)[0] ?? "") ?? {};
    const image = history.find(({ revision }) => revision === good?.revision)?.image;
    const stamp = settleStamp(plan.stamps?.[volume.id], readStamp(view, volume));
    const codeBefore = volume.backups.findLast((one) => one.stamp?.code)?.stamp?.code;
    const isAfterDeploy = (!plan.log && stamp.code && codeBefore && stamp.code !== codeBefore) || undefined;
    const unchanged = findUnchangedBackup(volume, plan);
    const { serverId, location, offSiteMs } = unchanged?.snapshot === snapshot.snapshot ? unchanged : place;
    const facts = { id, atMs, doneMs: nowMs, cause, isAfterDeploy, image, pauseMs: result.pauseMs, stamp };
    const inconsistency = snapshot.inconsistency ?? (plan.unreplayed?.includes(volume.id) ? UNREPLAYED : undefined);
    return {
      backups: addBackup(volume, {
        ...snapshot,
        ...facts,
        inconsistency,
        log: plan.log,
        serverId,
        location,
        offSiteMs,
      }),
      prunedMs: volume.prunedMs ?? nowMs,
      needsRepair: plan.location === undefined || plan.isDirect ? undefined : volume.needsRepair,
      failures: { ...clear(volume, "backup"), ...(plan.isDirect && { offSite: undefined }) },
    };
  });
  noteNewBackups(success, plan.isDirect === true);
}

/** The cluster's state must be saved again, unless the backup only continues a log. A recovery finds those by their series. */
function noteNewBackups(success: Success, isOffSite: boolean): void {
  const { view, change, operation, plan } = success;
  if (isOffSite && isAwaitedOffSite(success)) return change.updateState(URGENT);
  const isFirst = readVolumes(view, operation.volumes).some(
    ({ backups }) => backups.at(-1)?.log?.series !== plan.log?.series,
  );
  if (plan.log === undefined || isFirst) change.updateState({ isStale: true });
}

/** Reports whether a log cannot be recovered up to the present until the state off-site knows of a backup. */
function isAwaitedOffSite({ view, operation, plan }: Success): boolean {
  const volumes = readVolumes(view, operation.volumes);
  if (plan.log === undefined) return volumes.some((volume) => findLoggedSet(view, volume) !== undefined);
  const { unsavedMs, offSite } = view.single("backup")?.state ?? {};
  // The storage is back after an outage.
  if (unsavedMs !== undefined || offSite?.failure !== undefined) return true;
  // An idle log gets no new snapshot, so only the state can tell that it has reached a new release.
  const isFirstOfRelease = ({ id, backups }: VolumeRecord) =>
    backups.findLast((one) => one.id !== operation.id)?.stamp?.release !== plan.stamps?.[id]?.release;
  return volumes.some(isFirstOfRelease);
}

function recordRemoval({ view, change, operation, plan }: Success): void {
  const { scope = "old-copies" } = operation.request;
  change.updateVolumes(operation.volumes, (volume) => ({
    oldCopies: volume.oldCopies.filter((copy) => copy.isInPlace === true || !plan.copies?.includes(copy.operation)),
    failures: clear(volume, "tidy"),
  }));
  if (scope === "old-copies") return;
  change.updateVolumes(operation.volumes, ({ backups }) => ({
    isRemoved: true,
    isLost: undefined,
    incoming: undefined,
    failures: {},
    backups: scope === "everything" ? [] : backups,
  }));
  for (const volume of readVolumes(view, operation.volumes)) {
    const isKept = (path: string) => !isWithin(path, volume.path);
    for (const [unit, pin] of listPins(view, volume))
      change.putPin(unit, { ...pin, volumes: pin.volumes.filter(isKept), created: pin.created.filter(isKept) });
  }
}

/**
 * The state off-site must stop naming backups before they are deleted there. So a removal that has dropped some returns
 * to the queue behind a save of the state. Reports whether it has.
 */
export function saveStateBeforePruning(success: Success): boolean {
  const { view, change, operation, plan } = success;
  const backups = readVolumes(view, operation.volumes).flatMap((volume) => volume.backups);
  const hasOffSite = plan.location !== undefined && backups.some(({ location }) => location === plan.location);
  if (operation.request.scope !== "everything" || !hasOffSite) return false;
  const request = { ...operation.request, after: [queueSave(success, change)] };
  change.put("operation", operation.id, { ...operation, plan: undefined, request });
  return true;
}

/** Returns under which activity the volumes remember a failure. One that only concerns the user who is waiting for it has none. */
export function classifyFailure(operation: OperationRecord): Activity | undefined {
  const [phase, { kind, cause, request }] = [readPhase(operation), operation];
  if (isPrune(operation)) return "prune";
  if (request.isCheck) return "check";
  if (kind === "tidy" || phase === "install") return "tidy";
  if (phase === "upload") return "offSite";
  if (kind === "backup") return phase?.startsWith("prune") ? "prune" : "backup";
  // The alert is about the newest backup.
  if (kind === "test") return request.session === undefined && request.atMs === undefined ? "test" : undefined;
  if (phase === "start" || cause === "user") return undefined;
  return cause === "recovery" ? "recovery" : "drain";
}
