// Keeps the records of volumes in step with the pins and the machines, and bounds their number.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { findEntry } from "../../core/revisions.ts";
import { readLayout } from "../../data/core/losses.ts";
import { isManaged, isWithin, listStatePaths } from "../../data/core/volumes.ts";
import { isHolding } from "./holds.ts";
import { findLoggedSet } from "./log-volumes.ts";
import { isDraining, isGone, isOnline } from "./machines.ts";
import { SKEW_MS } from "./moments.ts";
import { DAY_MS, findSchedule, MINUTE_MS } from "./policy.ts";
import { listHolding, readPhase } from "./queue.ts";
import { readLineage } from "./stamps.ts";
import { markStranded } from "./stranded.ts";
import type { Situation, Transaction } from "./transaction.ts";
import {
  findService,
  formatName,
  isCopyable,
  isCreated,
  listPins,
  listUsers,
  mountsReadOnly,
  onlyReads,
} from "./usage.ts";

const BATCH_MAX = 20;
const ENDED_KEPT = 50;

export function createVolume({ view, createId }: Situation, machineId: MachineId, path: string): VolumeRecord {
  const words =
    formatName({ path })
      .replace(/^\/var\/lib\/(?:rkt\/projects)?/, "")
      .toLowerCase()
      .slice(-30)
      .match(/[a-z0-9]+/g) ?? [];
  const id = [...words, createId()].join("-");
  return {
    id,
    path,
    machineId,
    machineName: view.nameOf(machineId),
    oldCopies: [],
    backups: [],
    servers: [],
    failures: {},
  };
}

/** Returns the directories that pins mention, or that machines have found, and that are not part of a recorded volume. */
export function listUnrecorded(view: ServiceView, source: "pins" | "all"): { machineId: MachineId; path: string }[] {
  const known = new Map<MachineId, string[]>();
  for (const { machineId, path, isRemoved, oldCopies } of view.all("volume").values()) {
    if (!isRemoved) known.getOrInsert(machineId, []).push(path);
    for (const copy of oldCopies) if (copy.isInPlace) known.getOrInsert(copy.machineId, []).push(path);
  }
  const pinned = [...view.fleet.pins()]
    .flatMap(([, { machineId, volumes }]) => volumes.map((path) => ({ machineId, path, isPinned: true })))
    .sort((a, b) => a.path.length - b.path.length);
  const found = [...(source === "all" ? view.all("volumes") : [])].flatMap(([machineId, { inventory }]) =>
    (inventory?.volumes ?? []).map(({ path }) => ({ machineId, path, isPinned: false })),
  );
  return [...pinned, ...found].filter(({ machineId, path, isPinned }) => {
    const paths = known.getOrInsert(machineId, []);
    // The directory of a Compose project is not a volume of its own while it contains one.
    const isNew =
      isCopyable(path) && !paths.some((other) => isWithin(path, other) || (!isPinned && isWithin(other, path)));
    if (isNew) paths.push(path);
    return isNew;
  });
}

/** Gives each pinned directory a record. */
export function recordVolumes(situation: Situation, change: Transaction): void {
  const { view } = situation;
  const places = listUnrecorded(view, "pins").filter(({ machineId }) => isOnline(view, machineId));
  for (const { machineId, path } of places.slice(0, BATCH_MAX))
    addVolume(change, createVolume(situation, machineId, path));
}

/** The serial keeps the controller and the API from recording the same directory twice. */
export function addVolume(change: Transaction, volume: VolumeRecord): void {
  change.put("volume", volume.id, volume);
  change.putSingle("volume-serial", {});
}

/** Updates the records that no operation is using, and deletes the ones of which nothing is left. */
export function refreshVolumes(situation: Situation, change: Transaction): void {
  const { view } = situation;
  // An upload can take hours and does not touch the volume, which may get another service meanwhile.
  const working = listHolding(view).filter((operation) => readPhase(operation) !== "upload");
  const busy = working.flatMap(({ volumes }) => volumes);
  const all = [...view.all("volume").values()];
  for (const volume of all.filter(({ id }) => !busy.includes(id))) {
    const isAbsorbed = all.some(
      (outer) =>
        !outer.isRemoved &&
        outer.machineId === volume.machineId &&
        outer.path !== volume.path &&
        isWithin(volume.path, outer.path),
    );
    const refreshed = refresh(
      situation,
      isAbsorbed && volume.incoming === undefined ? { ...volume, isRemoved: true } : volume,
    );
    const next = markStranded(situation, refreshed);
    const isEmpty = [next.backups, next.oldCopies, next.servers, listPins(view, next)].every(
      ({ length }) => length === 0,
    );
    const hasChanged = Object.entries(next).some(
      ([key, value]) =>
        value !== Reflect.get(volume, key) && JSON.stringify(value) !== JSON.stringify(Reflect.get(volume, key)),
    );
    if (isEmpty && next.incoming === undefined) change.put("volume", volume.id, undefined);
    else if (hasChanged) change.put("volume", volume.id, next);
    if (change.writes.length === BATCH_MAX) return;
  }
}

function refresh(situation: Situation, volume: VolumeRecord): VolumeRecord {
  const { view, nowMs } = situation;
  const { machineId, path, failures } = volume;
  const [pinned, users] = [listPins(view, volume).map(([unit]) => unit), listUsers(view, volume)];
  const formerUsers = pinned
    .filter((unit) => (view.fleet.unit(unit) ? !users.includes(unit) : volume.formerUsers?.includes(unit)))
    .sort();
  const readers = users.filter((unit) => onlyReads(view, unit, volume));
  const present = pinned
    .filter((unit) => !formerUsers.includes(unit))
    .flatMap((unit) => describeWriter(view, unit, volume) ?? []);
  // The data still belongs to a writer that has made its mount read-only, until another one takes over.
  const frozen = volume.writers?.filter(({ unit }) => readers.includes(unit)) ?? [];
  const writers = present.length > 0 ? present : frozen;
  // No pin names a removed volume, but a restore must know where its service is.
  const lastUsers = volume.isRemoved ? volume.formerUsers : undefined;
  const isLeft = (id: MachineId | undefined) => id !== undefined && !isGone(situation, id);
  const isAbandoned = pinned.length === 0 && (volume.isLost === true || !isLeft(machineId));
  const schedule = findSchedule(view, volume);
  const isUnsaved = schedule === undefined && users.length > 0 && !volume.isLost && isCreated(view, volume);
  return {
    ...volume,
    machineName: view.fleet.machine(machineId) === undefined ? volume.machineName : view.nameOf(machineId),
    formerUsers: formerUsers.length > 0 ? formerUsers : lastUsers,
    isStateDirectory:
      volume.isStateDirectory ?? (users.some((unit) => hasStateDirectory(view, unit, path)) || undefined),
    readers: readers.length > 0 ? readers : undefined,
    writers: writers.length > 0 ? writers : undefined,
    isOnlyRead: isOnlyRead(view, volume, users) || undefined,
    awaitsService: users.length > 0 || volume.isRemoved ? undefined : volume.awaitsService,
    replaced: correctReplacement(situation, volume),
    scheduledMs: schedule && (volume.scheduledMs ?? nowMs),
    unscheduledMs: volume.unscheduledMs ?? (isUnsaved ? nowMs : undefined),
    loggedMs: findLoggedSet(view, volume)?.log.id === volume.id ? (volume.loggedMs ?? nowMs) : undefined,
    failures: isDraining(view, machineId) ? failures : { ...failures, drain: undefined },
    oldCopies: volume.oldCopies.filter((copy) => isLeft(copy.machineId)),
    servers: volume.servers.filter(isLeft),
    backups: !volume.backups.some(({ serverId = "" }) => isGone(situation, serverId))
      ? volume.backups
      : volume.backups.flatMap((backup) => {
          if (isLeft(backup.serverId)) return backup;
          return backup.location === undefined ? [] : { ...backup, serverId: undefined };
        }),
    ...(isAbandoned ? { isRemoved: true, isLost: undefined, incoming: undefined } : {}),
  };
}

/**
 * A clock that was ahead has dated a restore to the future, so all backups until then would count as given up. A backup
 * of the restored data proves that the restore was earlier.
 */
function correctReplacement({ view, nowMs }: Situation, volume: VolumeRecord): VolumeRecord["replaced"] {
  const { replaced, backups } = volume;
  if (replaced === undefined || replaced.atMs <= nowMs + SKEW_MS) return replaced;
  const lineage = readLineage(view, volume);
  const first = backups.find(({ stamp, atMs }) => stamp?.lineage === lineage && atMs <= nowMs);
  return first === undefined ? replaced : { ...replaced, atMs: first.atMs - 1 };
}

/** A unit without a file keeps what it has last had. */
function describeWriter(view: ServiceView, unit: string, volume: VolumeRecord) {
  const options = view.fleet.unit(unit)?.options;
  if (options === undefined) return volume.writers?.find((one) => one.unit === unit);
  const service = findService(view, unit);
  const revision = replicaInfo(options)?.revision;
  if (service === undefined || service.isOneOff === true || revision === undefined) return undefined;
  const { image, imageConfig, dataDirectory } = findEntry(service, revision) ?? {};
  const layout = readLayout({ options, image, imageConfig, dataDirectory }, unit);
  return layout.volumes.some(({ path }) => isWithin(path, volume.path)) ? { unit, layout } : undefined;
}

function isOnlyRead(view: ServiceView, volume: VolumeRecord, users: readonly string[]): boolean {
  if (isManaged(volume.path)) return false;
  // A job may have become a writer without ever being seen.
  const hasRead = (unit: string) =>
    volume.isOnlyRead === true && findService(view, unit)?.wanted.runtime.isJob !== true;
  const reads = (unit: string) => mountsReadOnly(view, unit, volume) ?? hasRead(unit);
  return users.length === 0 ? volume.isOnlyRead === true : users.every(reads);
}

/** A directory that is backed up by default must not lose its backups when it becomes a part of another volume. */
function hasStateDirectory({ fleet }: ServiceView, unit: string, path: string): boolean {
  return listStatePaths(fleet.unit(unit)?.options ?? [], unit).some((one) => isWithin(one, path));
}

/** Deletes the operations that have ended, once their clients have had time to read the result. */
export function expireOperations({ view, nowMs }: Situation, change: Transaction): void {
  const ended = [...view.all("operation").values()].flatMap(({ id, end, cause, request }) => {
    // Nobody waits for checks, or for the backups of a log, which would displace all others. The volume's record has their results.
    const isRoutine = cause === "schedule" && (request.isLog === true || request.isCheck === true);
    return end === undefined ? [] : { id, ageMs: isRoutine ? Infinity : Math.abs(nowMs - end.atMs) };
  });
  const expired = ended
    .sort((a, b) => a.ageMs - b.ageMs || 0)
    .filter(({ ageMs }, i) => ageMs >= (i < ENDED_KEPT ? DAY_MS : 10 * MINUTE_MS));
  for (const { id } of expired.slice(0, BATCH_MAX)) change.put("operation", id, undefined);
}

/** Deletes the record of a project's restore once it cannot be undone any more. */
export function expireRestores({ view, nowMs }: Situation, change: Transaction): void {
  const copies = [...view.all("volume").values()].flatMap(({ oldCopies }) => oldCopies.map((copy) => copy.operation));
  for (const restore of view.all("restore").values()) {
    const { project, end, earlier } = restore;
    const operations = [...restore.operations, ...(earlier?.operations ?? [])];
    const isOver = end !== undefined && Math.abs(nowMs - end.atMs) >= DAY_MS && !isHolding(restore);
    if (isOver && !operations.some((id) => copies.includes(id))) return change.put("restore", project, undefined);
  }
}
