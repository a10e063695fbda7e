// Turns the commands of users into operations.

import { listOpen, requireFeature, type ServiceView } from "@keelson/service-records/core";
import type { OldCopy, OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { NAMED } from "../../data/core/volumes.ts";
import { isDispensable, listOpenRestores } from "./holds.ts";
import { addLogs, findRestoredSet, isLogGivenUp, isLogVolume } from "./log-volumes.ts";
import { chooseTarget, findHeir, isGone, isIntact, isOnline } from "./machines.ts";
import {
  findVolumes,
  findVolumesOrProject,
  isCalled,
  listKnownVolumes,
  matchUsers,
  matchVolumes,
  requireUnambiguous,
} from "./names.ts";
import { requireWholeVolumes } from "./nested.ts";
import { findCopy, identifyCopy } from "./old-copies.ts";
import { planOperation } from "./plan.ts";
import { findSchedule, groupForBackup } from "./policy.ts";
import { conflicts, createOperation, type Order } from "./queue.ts";
import { isReplayPostponed } from "./replay.ts";
import { groupForTest } from "./schedule.ts";
import { requireWantedTime } from "./shortfall.ts";
import { chooseBackup } from "./sources.ts";
import { queueLogBackup } from "./state.ts";
import { listSurvivors } from "./survivors.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { addVolume, createVolume } from "./upkeep.ts";
import { findGroup, formatName, isCreated, listUsers } from "./usage.ts";

const OPEN_MAX = 500;

export type UserOrder = Omit<Order, "cause">;
type Request = OperationRecord["request"];

/** Queues an operation, unless the same one is already under way. @throws ServiceError if it is certain to fail */
export function enqueue(situation: Situation, change: Transaction, order: UserOrder): OperationRecord {
  const { view } = situation;
  const [operation, open] = [createOperation(situation, { ...order, cause: "user" }), listOpen(view)];
  const identify = ({ kind, cause, volumes, request }: OperationRecord) =>
    JSON.stringify([kind, cause, volumes, request], Object.keys(request).sort());
  // A backup that has begun may lack what the user has just written, and an import, an export or a session belongs to its own client.
  const mayJoin = (other: OperationRecord) =>
    !["import", "export", "configure"].includes(other.kind) &&
    other.request.session === undefined &&
    !other.isCancelled &&
    !(["backup", "state"].includes(other.kind) && other.plan);
  const same = open.find((other) => mayJoin(other) && identify(other) === identify(operation));
  if (same !== undefined) return same;
  if (open.length >= OPEN_MAX)
    throw new ServiceError("too many operations are waiting (see: fleetctl volume operations)");
  const unrecorded = order.volumes.filter(({ id }) => view.get("volume", id) === undefined);
  for (const volume of unrecorded) addVolume(change, volume);
  if (operation.request.isLog) return queueLogBackup(situation, change, operation);
  // One volume that cannot be backed up or tested must not keep the others from it.
  const isChecked = unrecorded.length === 0 && order.kind !== "backup" && order.kind !== "test";
  if ((isChecked && !open.some((other) => conflicts(operation, other))) || operation.request.session !== undefined)
    planOperation(situation, operation);
  change.put("operation", operation.id, operation);
  return operation;
}

export function orderBackups(
  situation: Situation,
  kind: "backup" | "test",
  names: readonly string[],
  request: Request = {},
): UserOrder[] {
  const { view } = situation;
  const seeds =
    names.length === 0
      ? listKnownVolumes(situation).filter((volume) => findSchedule(view, volume) !== undefined)
      : names.flatMap((name) => findVolumesOrProject(situation, name));
  const untested = kind === "test" && seeds.find((one) => one.backups.length === 0 && !isLogVolume(one));
  if (untested && !listOpen(view).some(({ volumes }) => volumes.includes(untested.id)))
    throw new ServiceError(`${formatName(untested)} has no backup yet: run fleetctl backup run first`);
  const ready = kind === "test" ? seeds : seeds.filter((one) => !isReplayPostponed(view, one));
  // A restore asks for a backup of the log by itself, and must go on without one.
  const postponed = names.length > 0 && ready.length === 0 && seeds.find((one) => !isLogVolume(one));
  if (postponed)
    throw new ServiceError(
      `${formatName(postponed)} was restored together with a log, and is complete only when its service has replayed that. Start the service first`,
    );
  return (kind === "test" ? groupForTest(situation, ready) : groupForBackup(view, ready)).map((volumes) => ({
    kind,
    volumes,
    request: kind === "backup" && volumes.every(isLogVolume) ? { isLog: true } : request,
  }));
}

/** Returns the named volumes. If they change their machine, everything that is tied to them comes along. */
function selectVolumes(
  situation: Situation,
  name: string,
  isLeaving: (volume: VolumeRecord) => boolean,
): VolumeRecord[] {
  const named = findVolumes(situation, name);
  const first = requireUnambiguous(name, named, (a, b) => a.machineId === b.machineId && a.path !== b.path);
  if (!isLeaving(first) || first.isRemoved) return named;
  return [
    ...new Set([
      ...named,
      ...findGroup(
        situation.view,
        first.machineId,
        named.map(({ path }) => path),
      ).volumes,
    ]),
  ];
}

export function orderMove(situation: Situation, name: string, request: Request): UserOrder[] {
  const volumes = selectVolumes(situation, name, () => true);
  if (volumes[0]?.machineId !== request.machineId) return [{ kind: "move", volumes, request }];
  // The volumes are on that machine now, but may be about to leave it.
  const busy = volumes.find((volume) => isBeingReplaced(situation.view, volume));
  if (busy !== undefined) throw refuseBusy(busy);
  return [];
}

/**
 * Reports whether the restore of a service or a project leaves a volume as it is. The services have not changed it, and
 * it may be a list of users or a renewed certificate.
 */
export const isLeftAlone = (view: ServiceView, volume: VolumeRecord): boolean =>
  volume.isOnlyRead === true && isIntact(view, volume);

export const refuseOnlyRead = (name: string): ServiceError =>
  new ServiceError(`${name} only reads its volumes. To restore one of them, name its path (see: fleetctl volume list)`);

/** In `request`, `from` and `forgetData` are names. With `from`, the volume may be a new one. */
export function orderRestore(
  situation: Situation,
  name: string,
  { from, forgetData = [], ...request }: Request,
): UserOrder[] {
  if (from !== undefined && [...matchVolumes(situation, name), ...matchUsers(situation, name)].length === 0) {
    const volume = createNamedVolume(situation, name, request.machineId);
    const complete = { ...request, from: requireUnambiguous(from, findVolumes(situation, from)).id };
    // No volume is created for a backup that does not exist.
    const choice = chooseBackup(situation.view, volume, { kind: "restore", request: complete, volumes: [volume.id] });
    requireWantedTime(situation, [choice], complete);
    return [{ kind: "restore", volumes: [volume], request: complete }];
  }
  const { view } = situation;
  const isMoving = ({ machineId }: VolumeRecord) => (request.machineId ?? machineId) !== machineId;
  const isNamed = matchVolumes(situation, name).length > 0;
  const selected = selectVolumes(situation, name, isMoving).filter(
    (volume) => isNamed || isMoving(volume) || !isLeftAlone(view, volume),
  );
  if (selected.length === 0) throw refuseOnlyRead(name);
  if (!isNamed && !request.isForced) requireWholeVolumes(view, selected, (unit) => isCalled(unit, name));
  const [volumes, named] = [addLogs(view, selected), addLogs(view, findVolumes(situation, name))];
  const intact = volumes.find(
    (one) => !named.some(({ path }) => path === one.path) && !one.isLost && isOnline(view, one.machineId),
  );
  if (intact !== undefined)
    throw new ServiceError(
      `${formatName(intact)} would have to come along, and would be set back too. Move the service with fleetctl move first, and then restore without --machine`,
    );
  if (from !== undefined)
    requireUnambiguous(
      name,
      volumes.filter((one) => !isLogVolume(one)),
    );
  const origin = from && requireUnambiguous(from, findVolumes(situation, from)).id;
  const forgotten = forgetData.flatMap((one) => matchVolumes(situation, one).map(({ id }) => id));
  return [{ kind: "restore", volumes, request: { ...request, from: origin, forgetData: forgotten } }];
}

/** Volumes that one operation has replaced return together. After a disaster, an undo keeps those that have survived. */
export function orderUndo(situation: Situation, name: string, request: Request): UserOrder[] {
  const id = request.backup;
  if (id !== undefined) requireFeature(situation.view, "oldCopies");
  const choose = (volume: VolumeRecord) => (id === undefined ? volume.oldCopies.at(-1) : findCopy(volume, id));
  const named = selectVolumes(
    situation,
    name,
    (volume) => (choose(volume)?.machineId ?? volume.machineId) !== volume.machineId,
  );
  const survivors = new Set(named.flatMap((volume) => listSurvivors(situation.view, volume)));
  if (id === undefined) {
    if (survivors.size > 0) return [{ kind: "undo", volumes: [...survivors], request }];
    for (const volume of named) requireSettled(situation.view, volume);
    for (const volume of named) requireOneWayBack(situation.view, volume);
  }
  requireAllCopies(situation.view, named, choose);
  for (const volume of named) requireLogOfCopy(situation.view, volume, choose(volume));
  const operations = named.map((volume) => choose(volume)?.operation).filter((one) => one !== undefined);
  const others = listKnownVolumes(situation).filter((volume) =>
    operations.some((one) => one === choose(volume)?.operation),
  );
  const volumes = [...new Set([...named, ...others])];
  if (id === undefined) requireOwnCopy(findVolumes(situation, name), volumes);
  return [{ kind: "undo", volumes, request }];
}

/** A volume that was added after a move has no old copy, and would arrive empty. @throws ServiceError */
function requireAllCopies(
  view: ServiceView,
  tied: readonly VolumeRecord[],
  choose: (volume: VolumeRecord) => OldCopy | undefined,
): void {
  const isLeaving = tied.some((volume) => (choose(volume)?.machineId ?? volume.machineId) !== volume.machineId);
  const lacking = tied.find(
    (volume) => choose(volume) === undefined && isCreated(view, volume) && !isDispensable(view, volume),
  );
  if (isLeaving && lacking !== undefined)
    throw new ServiceError(
      `the old copy is on another machine, which has no copy of ${formatName(lacking)}. Restore a backup instead, or delete that volume with fleetctl volume rm if you do not need it`,
    );
}

/**
 * A copy that was restored but never started is only a base backup. Its service must replay the log's copy.
 *
 * @throws ServiceError
 */
function requireLogOfCopy(view: ServiceView, volume: VolumeRecord, copy: OldCopy | undefined): void {
  if (copy?.isUnreplayed !== true) return;
  const set = findRestoredSet(view, volume);
  const hasLogCopy = set?.log.oldCopies.some(({ operation }) => operation === copy.operation) === true;
  if (set !== undefined && hasLogCopy && !isLogGivenUp(view, set)) return;
  throw new ServiceError(
    `that old copy of ${formatName(volume)} is incomplete without a log that its service no longer has. Use fleetctl backup restore with --at for the project instead (see: fleetctl backup list)`,
  );
}

/**
 * An undo takes back the last operation of all `tied` volumes. The user has to confirm that for a volume which has been
 * replaced since, or which the command does not name. A log belongs to its database.
 *
 * @throws ServiceError
 */
function requireOwnCopy(named: readonly VolumeRecord[], tied: readonly VolumeRecord[]): void {
  const findLast = (volumes: readonly VolumeRecord[]) =>
    volumes.flatMap(({ oldCopies }) => oldCopies.at(-1) ?? []).sort((a, b) => b.atMs - a.atMs)[0];
  const own = findLast(named);
  if (own === undefined) return;
  const isReplacedSince = (volume: VolumeRecord) => findLast([volume, ...named])?.operation !== own.operation;
  const isUnnamed = (volume: VolumeRecord) => !named.some(({ id }) => id === volume.id) && !isLogVolume(volume);
  const others = tied.filter((volume) => isReplacedSince(volume) || isUnnamed(volume)).map(formatName);
  if (others.length > 0)
    throw new ServiceError(`${others.join(", ")} would be set back too. To do that, add --id ${identifyCopy(own)}`);
}

/** After a restore and a move, which an update may have made, an undo could mean either. @throws ServiceError */
function requireOneWayBack(view: ServiceView, volume: VolumeRecord): void {
  const { oldCopies, replaced, machineId } = volume;
  const moved = oldCopies.at(-1);
  const earlier = oldCopies.find(({ operation }) => operation === replaced?.operation);
  if (moved?.isMoved !== true || earlier === undefined || !isOnline(view, machineId)) return;
  throw new ServiceError(
    `${formatName(volume)} has moved since its data was replaced. To return to the data from before that, add --id ${identifyCopy(earlier)}. To undo only the move, add --id ${identifyCopy(moved)}`,
  );
}

export const orderExport = (situation: Situation, name: string): UserOrder[] => [
  { kind: "export", volumes: [requireUnambiguous(name, findVolumes(situation, name))] },
];

export function orderImport(situation: Situation, name: string, machineId: MachineId | undefined): UserOrder[] {
  const exists = [...matchVolumes(situation, name), ...matchUsers(situation, name)].some(({ isRemoved }) => !isRemoved);
  if (exists) {
    const found = findVolumes(situation, name);
    const lost = found.filter((one) => one.isLost === true || isGone(situation, one.machineId));
    if (lost.length === found.length) return [orderImportOfLost(situation, requireUnambiguous(name, lost), machineId)];
    const there = found.filter((one) => one.machineId === (machineId ?? one.machineId));
    if (there.length === 0)
      throw new ServiceError(`${name} is on ${found[0]?.machineName}: leave out --machine, or move it first`);
    return [{ kind: "import", volumes: [requireUnambiguous(name, there)] }];
  }
  return [{ kind: "import", volumes: [createNamedVolume(situation, name, machineId)] }];
}

/** The import takes the place of a restore, and brings the volume's service to its machine. @throws ServiceError */
function orderImportOfLost({ view }: Situation, volume: VolumeRecord, wanted: MachineId | undefined): UserOrder {
  const targetId = wanted ?? findHeir(view, volume);
  if (targetId === volume.machineId) return { kind: "import", volumes: [volume] };
  const group = findGroup(view, volume.machineId, [volume.path]);
  // Volumes that the service has given up change machines too, but without their data.
  const others = group.volumes.filter(({ id }) => id !== volume.id);
  if (others.some((one) => listUsers(view, one).length > 0))
    throw new ServiceError(
      `${volume.machineName} is lost, and ${formatName(volume)} can only leave it together with the other volumes of its service. Start that service empty on another machine with fleetctl move --forget-data, and then import each volume`,
    );
  const request = { machineId: chooseTarget(view, group, targetId), forgetData: others.map(({ id }) => id) };
  return { kind: "import", volumes: group.volumes, request };
}

/** An import of nothing: the present data becomes an old copy, and the volume starts afresh. @throws ServiceError */
export function orderRenewal(situation: Situation, name: string): UserOrder[] {
  requireFeature(situation.view, "renewedVolumes");
  const volume = requireUnambiguous(name, findVolumes(situation, name));
  return [{ kind: "import", volumes: [volume], request: { isEmpty: true } }];
}

/** Returns the record of a new volume, or of a directory of a Compose project, which is not stored yet. @throws ServiceError */
function createNamedVolume(situation: Situation, name: string, machineId: MachineId | undefined): VolumeRecord {
  const isOfProject = /^\/var\/lib\/rkt\/projects\/\w[\w-]*(?:\/(?!\.\.?(?:\/|$))[^/\p{Cc}]+)*$/u.test(name);
  const own = name.startsWith(NAMED) ? name.slice(NAMED.length) : name;
  if (!isOfProject && !/^[A-Za-z0-9][\w.-]{0,199}$/.test(own))
    throw new ServiceError(
      `there is no volume ${name}, and a new one can only have letters, digits and _ . - in its name`,
    );
  const targetId = chooseTarget(situation.view, { units: [], volumes: [], others: [] }, machineId);
  return createVolume(situation, targetId, isOfProject ? name : NAMED + own);
}

/** Only the volume's own name counts here, and nothing is guessed. */
export function orderRemoval(situation: Situation, name: string, request: Request): UserOrder[] {
  const named = matchVolumes(situation, name);
  const existing = named.filter(({ isRemoved }) => !isRemoved);
  const volume = requireUnambiguous(name, existing.length > 0 ? existing : named);
  // The removal would wait for its turn, and then delete data and copies that the user has not seen.
  if (isBeingReplaced(situation.view, volume)) throw refuseBusy(volume);
  return [{ kind: "remove", volumes: [volume], request }];
}

const refuseBusy = (volume: VolumeRecord) =>
  new ServiceError(
    `the data of ${formatName(volume)} is being replaced or moved. Wait until that has ended, or cancel it (see: fleetctl volume operations)`,
  );

/** An undo would wait for its turn, and then take back another operation than the user has meant. @throws ServiceError */
function requireSettled(view: ServiceView, volume: VolumeRecord): void {
  // A repeated undo joins the one that is under way.
  const isRepeated = listOpen(view).some(({ kind, volumes }) => kind === "undo" && volumes.includes(volume.id));
  if (!isRepeated && isBeingReplaced(view, volume)) throw refuseBusy(volume);
}

function isBeingReplaced(view: ServiceView, { id }: VolumeRecord): boolean {
  const replacing = listOpen(view).filter(({ kind }) => ["restore", "undo", "import", "move"].includes(kind));
  const choices = listOpenRestores(view).flatMap((restore) => restore.choices);
  return replacing.some(({ volumes }) => volumes.includes(id)) || choices.some(({ volume }) => volume === id);
}
