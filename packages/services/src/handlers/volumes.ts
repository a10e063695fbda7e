// The calls for volumes and backups. They only queue operations, which the controller then carries out.
import { ApiError } from "@keelson/fleet";
import { pinnedVolumes } from "@keelson/fleet/internal";
import { resumeReceivers } from "@keelson/notifications";
import type { Parts } from "@keelson/service-records";
import { explainOutdated, requireFeature } from "@keelson/service-records/core";
import type { OperationRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { sleep } from "@keelson/types";
import { readSavedServices } from "../agent/saved-units.ts";
import type { OperationEntity } from "../api/backup-entities.ts";
import type { CallRequest, Handlers } from "../api/validation.ts";
import { findParent } from "../backups/core/holds.ts";
import { isOnline, listServers } from "../backups/core/machines.ts";
import {
  enqueue,
  orderBackups,
  orderExport,
  orderImport,
  orderMove,
  orderRemoval,
  orderRenewal,
  orderRestore,
  orderUndo,
  type UserOrder,
} from "../backups/core/orders.ts";
import { canCancel } from "../backups/core/queue.ts";
import { removeBackup } from "../backups/core/remove-backup.ts";
import { listSavedFiles, orderBrowse, orderExec } from "../backups/core/session-orders.ts";
import { changeSettings, stripResumed } from "../backups/core/settings.ts";
import { formatTime } from "../backups/core/sources.ts";
import type { Situation } from "../backups/core/transaction.ts";
import { listUnrecorded } from "../backups/core/upkeep.ts";
import { findGroup, isCopyable } from "../backups/core/usage.ts";
import { describeBackupStatus, describeBackups, describeOperation, describeVolumes } from "../backups/describe.ts";
import { describeProjectTimes, describeVolumeTimes } from "../backups/describe-times.ts";
import { decide, readBackupKey, readLocation, requireSettings, sealLocation } from "../backups/keys.ts";
import { readSituation } from "../backups/situation.ts";
import { endCopy } from "../core/copy.ts";
import { isData } from "../data/core/volumes.ts";
import { isOldCopy, planRestore, restoreProject, undoProject } from "../restores/api.ts";
import { isProjectName, orderTests } from "../restores/core/orders.ts";
import { requireNoMigration } from "../restores/core/running-migrations.ts";
import { findUndoneProject } from "../restores/core/undo.ts";
import { canCancelRestore, describePoints, describeRestore } from "../restores/describe.ts";
import { recoverCluster } from "../restores/recover.ts";

const [READY_POLLS, POLL_MS] = [25, 100];

export function createVolumeHandlers(parts: Parts) {
  const { view } = parts;
  const answer = (operations: readonly OperationRecord[]) => ({
    operations: operations.map((one) => describeOperation(view, one)),
  });
  const order = async (make: (situation: Situation) => UserOrder[]) => answer(await submit(parts, make));
  const undo = async ({ volume, ...request }: CallRequest<"undoVolume">) => {
    await prepare(parts);
    const project = findUndoneProject(readSituation(parts), volume, request.backup);
    if (project === undefined) return await order((now) => orderUndo(now, volume, request));
    return { operations: [describeRestore(view, await undoProject(parts, project, request))] };
  };
  return {
    listVolumes: () => ({ volumes: describeVolumes(readSituation(parts)) }),
    listBackups({ volume: name }) {
      const situation = readSituation(parts);
      if (name === undefined || !isProjectName(situation, name))
        return { backups: describeBackups(situation, name), ...describeVolumeTimes(situation, name) };
      return { backups: [], points: describePoints(view, name), ...describeProjectTimes(view, name) };
    },
    getBackupStatus: () => describeBackupStatus(readSituation(parts)),
    listOperations() {
      const { operations } = answer([...view.all("operation").values()].sort((a, b) => a.number - b.number));
      return {
        operations: [...operations, ...Array.from(view.all("restore").values(), (one) => describeRestore(view, one))],
      };
    },
    getOperation: (_, id) => describeById(parts, id),
    async cancelOperation(_, id) {
      await decide(parts, (_situation, change) => {
        const [operation, restore] = [view.get("operation", id), findRestore(parts, id)];
        // The volumes of a project are restored all or none.
        const parent = restore ?? (operation?.cause === "user" ? findParent(view, operation) : undefined);
        if (parent && canCancelRestore(parent)) change.put("restore", parent.project, { ...parent, isCancelled: true });
        if (operation && !parent && canCancel(operation))
          change.put("operation", id, { ...operation, isCancelled: true });
      });
      return describeById(parts, id);
    },
    moveVolume: ({ volume, ...request }) => order((now) => orderMove(now, findMovable(parts, volume), request)),
    removeVolume: ({ volume, ...request }) => order((now) => orderRemoval(now, volume, request)),
    exportVolume: ({ volume }) => order((now) => orderExport(now, volume)),
    importVolume: ({ volume, machineId, isEmpty }) =>
      order((now) => (isEmpty === true ? orderRenewal(now, volume) : orderImport(now, volume, machineId))),
    undoVolume: undo,
    async planRestore(request) {
      await prepare(parts);
      return await planRestore(parts, request);
    },
    async restoreBackup(given) {
      const { volume, ...request } = given;
      await prepare(parts);
      if (isOldCopy(readSituation(parts), given))
        return await undo({ volume, backup: request.backup, isForced: request.isForced });
      if (!isProjectName(readSituation(parts), volume)) return await order((now) => orderRestore(now, volume, request));
      return { operations: [describeRestore(view, await restoreProject(parts, given))] };
    },
    async removeBackup({ volume, backup }) {
      await prepare(parts);
      return answer(await decide(parts, (now, change) => removeBackup(now, change, volume, backup)));
    },
    testBackup: ({ volumes, ...request }) => order((now) => orderTests(now, volumes, request)),
    browseBackup({ volume, ...request }, _, { audit }) {
      audit?.({ volume, backup: request.backup });
      return openSession(parts, async () => orderBrowse(readSituation(parts), volume, request));
    },
    execInBackup({ service, ...request }, _, { audit }) {
      audit?.({ serviceOrVolume: service, backup: request.backup });
      return openSession(parts, async () => {
        const saved = await readSavedServices(parts, listSavedFiles(readSituation(parts), service, request));
        return orderExec(readSituation(parts), service, request, saved);
      });
    },
    async runBackup({ volumes }) {
      const backups = await submit(parts, (now) => orderBackups(now, "backup", volumes));
      const state: UserOrder = { kind: "state", volumes: [], request: { after: backups.map(({ id }) => id) } };
      return answer([...backups, await decide(parts, (now, change) => enqueue(now, change, state))]);
    },
    configureBackups: async (request) => answer(await configure(parts, request)),
    resumeBackups: async () => answer(await resume(parts)),
    async exportBackupKey({ isSaved }) {
      const [backupKey, id] = [await readBackupKey(parts), view.single("backup")?.location];
      const location = id === undefined ? undefined : await readLocation(parts, id);
      await decide(parts, (_, change) => {
        const settings = view.single("backup");
        if (isSaved && settings !== undefined)
          change.putSingle("backup", { ...settings, isExported: settings.location === id });
      });
      return { backupKey, location };
    },
    recoverCluster: (request) => recoverCluster(parts, request),
  } satisfies Partial<Handlers>;
}

const findRestore = ({ view }: Parts, id: string) => [...view.all("restore").values()].find((one) => one.id === id);

function describeById(parts: Parts, id: string): OperationEntity {
  const [operation, restore] = [parts.view.get("operation", id), findRestore(parts, id)];
  if (operation !== undefined) return describeOperation(parts.view, operation);
  if (restore !== undefined) return describeRestore(parts.view, restore);
  throw new ApiError(404, `there is no operation ${id} (see: fleetctl volume operations)`);
}

/** Makes sure that the cluster can carry out operations. In a cluster without services, the machines load this code only now. @throws ApiError 501 */
async function prepare(parts: Parts): Promise<void> {
  const { view, clock, registry, keyring, isEmbedded } = parts;
  if (isEmbedded) throw new ApiError(501, "volumes can only be copied on machines with systemd");
  await registry.sync();
  const problem = explainOutdated(view, "backups", "copying volumes");
  if (problem !== undefined) throw new ApiError(501, problem);
  const outdated = view.fleet.listOutdated("volumeTransfer");
  await keyring.require();
  await requireSettings(parts);
  const isReady = () =>
    view.fleet.machines().every(({ record: { id } }) => isOnline(view, id) || outdated.includes(id)) &&
    !listUnrecorded(view, "pins").some(({ machineId }) => isOnline(view, machineId));
  for (let polls = 0; polls < READY_POLLS && !isReady(); polls++) await sleep(clock, POLL_MS);
}

async function submit(parts: Parts, make: (situation: Situation) => UserOrder[]): Promise<OperationRecord[]> {
  await prepare(parts);
  const [orders, operations]: [UserOrder[], OperationRecord[]] = [make(readSituation(parts)), []];
  for (const order of orders) requireNoMigration(parts.view, order);
  for (const order of orders) operations.push(await decide(parts, (now, change) => enqueue(now, change, order)));
  return operations;
}

async function openSession(parts: Parts, make: () => Promise<UserOrder>): Promise<OperationEntity> {
  await prepare(parts);
  requireFeature(parts.view, "backupSessions");
  const order = await make();
  return describeOperation(parts.view, await decide(parts, (now, change) => enqueue(now, change, order)));
}

/** Returns a volume that keeps a unit on its machine, or the name as it is. With the status 501, fleetctl moves the unit without copying. */
function findMovable({ view, machineId: ownId }: Parts, name: string): string {
  if (view.get("volumes", ownId)?.canTransfer === false)
    throw new ApiError(501, "volumes are only copied between machines with mTLS");
  const pinned = pinnedVolumes(view.fleet.cluster(), name);
  if (pinned === undefined) return name;
  const foreign = pinned.volumes.find((path) => isData(path) && !isCopyable(path));
  if (foreign !== undefined) throw new ApiError(501, `Keelson cannot copy the volume ${foreign}`);
  const [volume] = findGroup(view, pinned.machineId, pinned.volumes).volumes;
  if (volume === undefined)
    throw new ApiError(501, `${view.nameOf(pinned.machineId)} has reported no volume of ${name}`);
  return volume.id;
}

/** A new location takes effect only after all servers have reached it. */
async function configure(
  parts: Parts,
  { location, machineId: serverId, retention }: CallRequest<"configureBackups">,
): Promise<OperationRecord[]> {
  const { view, keyring } = parts;
  await prepare(parts);
  await requireSettings(parts, { mayReplace: location !== undefined });
  if (serverId && !listServers(view).includes(serverId))
    throw new ServiceError(`${view.nameOf(serverId)} is not an online server, and only servers store backups`);
  const settings = {
    serverId,
    retention,
    location: location && (await sealLocation(parts, (await keyring.require())[0], location)),
  };
  return await decide(parts, (now, change) => {
    const old = view.single("backup");
    if (old?.locations.some(({ url, isReadOnly }) => isReadOnly && url === settings.location?.url))
      throw new ServiceError(
        "that location belongs to the cluster from whose backup this one was started. Choose another path, or run fleetctl backup resume",
      );
    if (settings.location) return [enqueue(now, change, { kind: "configure", volumes: [], request: { settings } })];
    if (old !== undefined && Object.values(settings).some((value) => value !== undefined))
      change.putSingle("backup", changeSettings(now, old, settings));
    return [];
  });
}

/** Makes a restored cluster the real one, and continues its backups in a new directory of the old location. Each step can be repeated. */
async function resume(parts: Parts): Promise<OperationRecord[]> {
  await parts.registry.sync();
  // Jobs and alerts come first, so that they do not depend on the storage.
  await resumeReceivers(parts);
  await decide(parts, ({ view, nowMs }, change) => {
    const settings = view.single("backup");
    if (settings?.isCopy) change.putSingle("backup", endCopy(settings, nowMs));
  });
  const { isSuspended, location: id } = await requireSettings(parts);
  if (!isSuspended) return [];
  if (id === undefined) return await configure(parts, { location: null });
  const [old, { nowMs, createId }] = [await readLocation(parts, id), readSituation(parts)];
  const url = `${stripResumed(old.url)}/resumed-${formatTime(nowMs).slice(0, 10)}-${createId()}`;
  return await configure(parts, { location: { ...old, url } });
}
