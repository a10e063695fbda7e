// Chooses the machines for backups and moves.
import { reconcile } from "@keelson/fleet";
import type { ServiceView } from "@keelson/service-records/core";
import type { StoredLocation, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { overlap } from "../../data/core/volumes.ts";
import { listIdleJobs } from "./idle-users.ts";
import type { Situation } from "./transaction.ts";
import { formatName, formatUnit, type Group, listVolumesOn } from "./usage.ts";

/** Reports whether a machine is online and carries out tasks. */
export const isOnline = (view: ServiceView, id: MachineId | undefined): boolean =>
  id !== undefined && view.fleet.machine(id) !== undefined && view.get("volumes", id) !== undefined;

/** Reports whether a volume still has its files, on a machine that is online. */
export const isIntact = (view: ServiceView, { isLost, isRemoved, machineId }: VolumeRecord): boolean =>
  !isLost && !isRemoved && isOnline(view, machineId);

/** Reports whether a machine will not come back. */
export const isGone = ({ view, removed }: Situation, id: MachineId): boolean =>
  removed.includes(id) && view.fleet.machine(id) === undefined;

export const isDraining = ({ fleet }: ServiceView, id: MachineId): boolean =>
  Object.values(fleet.cordonsOf(id)).includes("drain");

/** Returns the online machines that have the cluster key, starting with the one that has the most room for backups. */
export function listServers(view: ServiceView): MachineId[] {
  const room = (id: MachineId) => view.get("volumes", id)?.inventory?.repositoryRoomBytes ?? 0;
  const holders = view.single("keyring")?.holders ?? [];
  return [...view.all("holder")]
    .flatMap(([id, { recipient }]) => (isOnline(view, id) && holders.includes(recipient) ? id : []))
    .sort((a, b) => room(b) - room(a));
}

/** Returns the machine of a lost volume if that is online, or else the one that has taken its name. */
export function findHeir({ fleet }: ServiceView, { machineId, machineName }: VolumeRecord): MachineId | undefined {
  if (fleet.machine(machineId) !== undefined) return machineId;
  return fleet.machines().find(({ record }) => record.name === machineName)?.record.id;
}

/** Returns the off-site location to which this cluster writes. */
export function findLocation(view: ServiceView): StoredLocation | undefined {
  const settings = view.single("backup");
  return settings?.locations.find(({ id, isReadOnly }) => id === settings.location && !isReadOnly);
}

/** Returns the server for a volume's next backup. It stays the same while it works, so that only changes are stored. */
export function chooseServer(view: ServiceView, { machineId, backups, failures }: VolumeRecord): MachineId | undefined {
  const servers = listServers(view);
  const others = view.get("volumes", machineId)?.canTransfer ? servers.filter((id) => id !== machineId) : [];
  const last = backups.findLast(({ serverId }) => serverId !== undefined);
  const preferred = [view.single("backup")?.serverId, failures.backup ? undefined : last?.serverId];
  return (
    preferred.find((id) => id !== undefined && others.includes(id)) ??
    others.find((id) => !isDraining(view, id)) ??
    others[0] ??
    servers.find((id) => id === machineId)
  );
}

/** Returns the disk usage of a volume when it was last measured. */
export function findSize(view: ServiceView, { machineId, path, backups }: VolumeRecord): number | undefined {
  const measured = view.get("volumes", machineId)?.inventory?.volumes.find((one) => one.path === path);
  return (measured ?? backups.at(-1))?.sizeBytes;
}

/** Returns why a group cannot move to a machine. The scheduler is asked, so that it will not evict a unit after the move. */
export function explainUnfit(view: ServiceView, group: Group, targetId: MachineId): string | undefined {
  const target = view.nameOf(targetId);
  if (!isOnline(view, targetId)) return `${target} is offline, or needs an upgrade`;
  if (Object.keys(view.fleet.cordonsOf(targetId)).length > 0) return `${target} is cordoned`;
  const rival = listVolumesOn(view, targetId).find((other) =>
    group.volumes.some(({ id, path }) => id !== other.id && overlap(path, other.path)),
  );
  if (rival !== undefined)
    return `${target} has another volume ${formatName(rival)}. If you do not need it, run fleetctl volume rm ${rival.id}`;
  const cluster = view.fleet.cluster();
  const isMoving = (unit: string) => group.units.includes(unit);
  const residents = listIdleJobs(view, listVolumesOn(view, targetId));
  const { waiting } = reconcile({
    ...cluster,
    jobs: [
      ...cluster.jobs.map((job) => (isMoving(job.name) ? { ...job, target: undefined } : job)),
      ...listIdleJobs(view, group.volumes),
      ...residents.filter(({ name }) => !isMoving(name)),
    ],
    pins: new Map(
      [...view.fleet.pins()].map(([unit, pin]) => [unit, isMoving(unit) ? { ...pin, machineId: targetId } : pin]),
    ),
  });
  const explain = (unit: string) => waiting.get(unit)?.replace(/^volume .*?\): |\. To run the unit elsewhere.*/g, "");
  const refused = group.units.find((unit) => waiting.has(unit));
  if (refused !== undefined) return `${formatUnit(refused)} cannot run on ${target}: ${explain(refused)}`;
  if (!residents.some(({ name }) => waiting.has(name))) return undefined;
  const withoutMove = reconcile({ ...cluster, jobs: [...cluster.jobs, ...residents] });
  const displaced = residents.find(({ name }) => waiting.has(name) && !withoutMove.waiting.has(name))?.name;
  return displaced && `${formatUnit(displaced)} could no longer start on ${target}: ${explain(displaced)}`;
}

/** Returns `wanted`, or else the machine with the most room, preferably one with the same role and not the one with the backups. @throws ServiceError */
export function chooseTarget(view: ServiceView, group: Group, wanted: MachineId | undefined): MachineId {
  const hasBackups = (id: MachineId) => Number(group.volumes.some(({ backups }) => backups.at(-1)?.serverId === id));
  const room = (id: MachineId) => view.get("volumes", id)?.inventory?.volumeRoomBytes ?? 0;
  // A worker could lie about its room in order to get the data of a server.
  const isWorker = (id: MachineId) => view.get("holder", id) === undefined;
  const isOnWorker = group.volumes.some(({ machineId, isLost }) => !isLost && isWorker(machineId));
  const differs = (id: MachineId) => Number(isWorker(id) !== isOnWorker);
  const others = [...view.all("volumes").keys()]
    .filter((id) => !group.volumes.some(({ machineId, isLost }) => machineId === id && !isLost))
    .sort((a, b) => differs(a) - differs(b) || hasBackups(a) - hasBackups(b) || room(b) - room(a));
  const reasons: string[] = [];
  for (const id of wanted === undefined ? others : [wanted]) {
    const reason = explainUnfit(view, group, id);
    if (reason === undefined) return id;
    reasons.push(reason);
  }
  throw new ServiceError(reasons.slice(0, 3).join("; ") || "there is no other machine");
}
