// Chooses the backups that a restore or a restore test reads, and where it reads them.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, Choice, OperationRecord, Plan, Restore, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { type MachineId, quoteShellWord } from "@keelson/types";
import { findProject } from "./code.ts";
import { findRestoredSet, isLogGivenUp, type LoggedSet, readShippedSet } from "./log-volumes.ts";
import { isOnline, listServers } from "./machines.ts";
import {
  chooseMoment,
  findLastBackup,
  isConsistent,
  limitReplay,
  listCandidates,
  type MomentQuery,
  toChoice,
} from "./moments.ts";
import { formatName, listPins, listUsers, readVolumes } from "./usage.ts";

// oxlint-disable-next-line no-restricted-globals -- it reads no clock
export const formatTime = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;

/** Like `formatTime`, with the seconds. */
export const formatInstant = (ms: number): string =>
  formatTime(ms).replace(" UTC", `:${String(Math.floor(ms / 1_000) % 60).padStart(2, "0")} UTC`);

/** Returns the earlier volumes with the same path. They have the backups of a service that was started again without its data. */
export const listAncestors = (view: ServiceView, volume: VolumeRecord): VolumeRecord[] =>
  [...view.all("volume").values()]
    .filter((other) => other.id !== volume.id && other.path === volume.path && listPins(view, other).length === 0)
    .sort((a, b) => (b.backups.at(-1)?.atMs ?? 0) - (a.backups.at(-1)?.atMs ?? 0));

/**
 * Reports whether a recovery may give a volume the backups of an ancestor. That data may have been deleted on purpose,
 * so the operator must have asked for it, with an earlier restore or with a time from before the volume.
 */
export function mayInherit(volume: VolumeRecord, ancestor: VolumeRecord, wantedMs: number): boolean {
  const isRestored = volume.replaced !== undefined && volume.replaced.operation === ancestor.replaced?.operation;
  const createdMs = Math.min(volume.scheduledMs ?? Infinity, volume.unscheduledMs ?? Infinity);
  return isRestored || wantedMs < createdMs;
}

type Query = Pick<OperationRecord, "kind" | "request" | "volumes"> & Partial<Pick<OperationRecord, "cause">>;

/** Returns the backup that a request selects for one volume, regardless of logs. @throws ServiceError */
export function chooseBackup(view: ServiceView, volume: VolumeRecord, query: Query): Choice {
  const { kind, cause, request, volumes } = query;
  const { backup: id, atMs = Infinity, from } = request;
  const earlier = kind === "test" ? [] : listAncestors(view, volume);
  const ancestors = earlier.filter((one) => cause !== "recovery" || mayInherit(volume, one, atMs));
  const origins =
    from === undefined
      ? [volume, ...ancestors]
      : readVolumes(view, [from]).flatMap((one) => [one, ...(one.isRemoved ? [] : listAncestors(view, one))]);
  for (const origin of origins) {
    const backup = findLastBackup(origin, { atMs, id });
    if (backup !== undefined) return { volume: volume.id, from: { repository: origin.id, backup: backup.id } };
  }
  const [origin = volume] = origins;
  const name = formatName(origin);
  if (earlier.some((one) => !ancestors.includes(one) && one.backups.length > 0))
    throw new ServiceError(
      `${name} has no usable backup, but an earlier volume of that name has. To return to that data and its release, run fleetctl backup restore ${findProject(view, volume) ?? "PROJECT"}. For the data alone, name the volume and add --machine. To start without it, use fleetctl move --forget-data`,
    );
  if (origin.backups.length === 0 && kind === "test")
    throw new ServiceError(`${name} has no backup yet: run fleetctl backup run ${quoteShellWord(name)}`);
  if (origin.backups.length === 0 && request.machineId !== undefined)
    throw new ServiceError(
      `${name} has no backup. To restore the other volumes of its service and leave it empty, use fleetctl backup restore with --forget-data ${quoteShellWord(name)}. If there are none, use fleetctl move --forget-data`,
    );
  if (origin.backups.length === 0 && volumes.length > 1)
    throw new ServiceError(
      `${name} has no backup. To restore another volume of its service, name that volume (see: fleetctl volume list)`,
    );
  const wanted =
    id === undefined ? `consistent backup${atMs === Infinity ? "" : ` up to ${formatTime(atMs)}`}` : `backup ${id}`;
  throw new ServiceError(`${name} has no ${wanted} (see: fleetctl backup list ${quoteShellWord(name)})`);
}

/** Only a service that mounts a log can replay it. A restore that would need it is refused. @throws ServiceError */
function chooseReplayable(view: ServiceView, set: LoggedSet, wanted: MomentQuery, { kind, cause }: Query) {
  const moment = chooseMoment(set, wanted);
  if (!isLogGivenUp(view, set) || moment?.selections.every(({ replay }) => replay === undefined)) return moment;
  if (moment === undefined || kind !== "restore" || cause === "recovery")
    return chooseMoment(set, { ...wanted, isAvailable: ({ log }) => log === undefined });
  const [project = "PROJECT"] = set.data.map((volume) => findProject(view, volume));
  throw new ServiceError(
    `the last changes until that time are in ${formatName(set.log)}, which the service no longer uses. To bring back the release that has it, use fleetctl backup restore ${project}. To do without them, choose a backup of the data with --id`,
  );
}

/** Returns the choices for the volumes of services that have a log volume, if they are restored together with it. @throws ServiceError */
function chooseWithLogs(view: ServiceView, volumes: readonly VolumeRecord[], query: Query): Choice[] {
  const { request } = query;
  const [id, atMs] = [request.backup, request.exactMs ?? request.atMs ?? Infinity];
  const isIncluded = (volume: VolumeRecord) => volumes.some((one) => one.id === volume.id);
  return volumes.flatMap((log) => {
    const present = findRestoredSet(view, log);
    if (present?.log.id !== log.id) return [];
    // The log may have continued other volumes earlier, as before a major upgrade of a database.
    const sets = [present, ...log.backups.toReversed().map((one) => readShippedSet(view, log, one))];
    const set = sets.find(({ data }) => data.length > 0 && data.every(isIncluded));
    // The data may come from a restore point that is from after the log was turned off.
    const isChosen = (volume: VolumeRecord) => request.choices?.some((one) => one.volume === volume.id) === true;
    const missing = present.data.find((one) => !isIncluded(one) && !isChosen(one));
    if (set === undefined && missing !== undefined)
      throw new ServiceError(`${formatName(log)} can only be restored together with ${formatName(missing)}`);
    // On another machine, a restore without a time continues with the data that the service had.
    const isContinuing = request.machineId !== undefined && id === undefined && atMs === Infinity;
    const wanted = { atMs: set && isContinuing ? limitReplay(set, atMs) : atMs, id };
    const moment = set && request.from === undefined ? chooseReplayable(view, set, wanted, query) : undefined;
    // Without one, the data comes from another volume, and no log continues it.
    return moment?.selections.map((selection) => toChoice(selection)) ?? { volume: log.id };
  });
}

/** The log of a deleted volume is only replayed by the restore of its project. @throws ServiceError */
function refuseSkippedLog(view: ServiceView, volume: VolumeRecord, choice: Choice): void {
  const ancestorId = choice.from?.repository;
  const backup = findChosenBackup(view, choice);
  if (backup === undefined || ancestorId === undefined || ancestorId === volume.id) return;
  const continues = ({ log, atMs }: Backup) => log?.volumes.includes(ancestorId) === true && atMs > backup.atMs;
  const volumes = [...view.all("volume").values()];
  if (!volumes.some(({ backups }) => backups.some(continues))) return;
  const project = findProject(view, volume) ?? "PROJECT";
  throw new ServiceError(
    `that data is from an earlier volume ${formatName(volume)}, and its last changes are in a log. To replay it, use fleetctl backup restore ${project}. To do without them, add --id ${backup.id}`,
  );
}

/** Returns what a request puts into each of some volumes. @throws ServiceError */
export function chooseBackups(view: ServiceView, query: Query, volumes: readonly VolumeRecord[]): Choice[] {
  const { backup: id, atMs = Infinity, from, choices = [] } = query.request;
  const lack = (some: readonly Choice[]) => volumes.filter((one) => !some.some(({ volume }) => volume === one.id));
  const known = [...choices, ...chooseWithLogs(view, lack(choices), query)];
  const others = lack(known);
  // Volumes that were copied at one instant come back from one instant, even if the last backup has spoiled only one of them.
  const newest = others[0]?.backups.findLast((one) => one.atMs <= atMs);
  const isShared = (one: Backup, isUsable: typeof isConsistent) =>
    others.every(({ backups }) => backups.some((other) => other.id === one.id && isUsable(other)));
  const areTogether =
    from === undefined && newest !== undefined && isShared(newest, () => true) && !isShared(newest, isConsistent);
  const candidates = areTogether && others[0] !== undefined ? listCandidates(others[0], atMs) : [];
  const common = candidates.findLast((one) => one.atMs <= atMs && isShared(one, isConsistent));
  const request = { ...query.request, backup: id ?? common?.id };
  // A volume that a service has given up changes machines with the others, whether or not it has the wanted backup.
  const isUsed = (volume: VolumeRecord) => listUsers(view, volume).length > 0;
  const isPassenger = (volume: VolumeRecord) =>
    !isUsed(volume) && volumes.some(isUsed) && findLastBackup(volume, { atMs, id: request.backup }) === undefined;
  const choose = (volume: VolumeRecord) => {
    const own = isPassenger(volume) ? { machineId: request.machineId } : request;
    const choice = chooseBackup(view, volume, { ...query, request: own });
    if (query.cause !== "recovery" && (id ?? from) === undefined) refuseSkippedLog(view, volume, choice);
    return choice;
  };
  return volumes.map((volume) => known.find((one) => one.volume === volume.id) ?? choose(volume));
}

export const listChoicesOf = ({ restores = [] }: Plan): Choice[] =>
  restores.map(({ volume, repository, backup, replay }) => ({
    volume,
    from: { repository, backup: backup.id },
    replay,
  }));

export const findChosenBackup = (view: ServiceView, { from }: Choice): Backup | undefined =>
  from && view.get("volume", from.repository)?.backups.find(({ id }) => id === from.backup);

/**
 * Plans the phases that fill the incoming directories from backups. A restore prefers the copy in the cluster, which is faster. A test prefers the
 * off-site copy, since that is all that a disaster leaves.
 *
 * @throws ServiceError
 */
export function planRestores(
  view: ServiceView,
  operation: OperationRecord,
  volumes: readonly VolumeRecord[],
  targetId: MachineId,
): Plan {
  const servers = listServers(view);
  const prefersOffSite = operation.kind === "test" || operation.request.isOffSite === true;
  const choices = chooseBackups(view, operation, volumes);
  let serverId: MachineId | undefined;
  const restores = choices.flatMap((choice): Restore | [] => {
    const [{ volume, from, replay }, backup] = [choice, findChosenBackup(view, choice)];
    if (from === undefined) return [];
    if (backup === undefined) throw new ServiceError(`the backup ${from.backup} has been deleted in the meantime`);
    const chosen = { volume, repository: from.repository, backup, replay };
    const location = view.single("backup")?.locations.find(({ id }) => id === backup.location);
    const readers = location === undefined ? [] : servers.filter((id) => (location.machineId ?? id) === id);
    if (backup.serverId !== undefined && isOnline(view, backup.serverId) && !(prefersOffSite && readers.length > 0))
      return { ...chosen, source: { serverId: backup.serverId } };
    if (location !== undefined && readers.includes(targetId)) return { ...chosen, source: { location: location.id } };
    serverId ??= readers[0];
    if (serverId !== undefined && readers.includes(serverId))
      return { ...chosen, source: { serverId, isFetched: true } };
    throw new ServiceError(
      `the backup ${backup.id} of ${readVolumes(view, [volume]).map(formatName).join()} is only on a server that is offline. Start that server, or choose another backup with --id (see: fleetctl backup list)`,
    );
  });
  const empty = choices.flatMap(({ volume, from }) => (from === undefined ? volume : []));
  const phases: Plan["phases"] = serverId === undefined ? ["restore"] : ["fetch", "restore"];
  return { phases, targetId, serverId, restores, empty: empty.length === 0 ? undefined : empty };
}
