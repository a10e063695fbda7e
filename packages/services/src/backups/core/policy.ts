// What the settings of a volume's users mean for the volume.

import type { ServiceView } from "@keelson/service-records/core";
import { hasCurrentDefaults } from "@keelson/service-records/core";
import type { Runtime, ServiceRecord, Settings, VolumeRecord } from "@keelson/service-records/schemas";
import { replicaUnit } from "@keelson/service-records/schemas";
import { crc32, type UnitName } from "@keelson/types";
import type { VolumeUser } from "@keelson/volumes/core";
import { startsAlone } from "../../core/dependencies.ts";
import { isManaged, isWithin } from "../../data/core/volumes.ts";
import { nextTick } from "../../jobs/core/schedule.ts";
import { isLogVolume } from "./log-volumes.ts";
import type { Situation } from "./transaction.ts";
import { readUnitSettings } from "./unit-settings.ts";
import {
  findService,
  type Group,
  hasData,
  listMounts,
  listTouching,
  listUsers,
  listVolumesOn,
  onlyReads,
} from "./usage.ts";

export const [MINUTE_MS, HOUR_MS, DAY_MS, WEEK_MS] = [60_000, 3_600_000, 86_400_000, 604_800_000];
/** The controller looks every 15 seconds, so a log volume gets a backup about once a minute. */
export const LOG_INTERVAL_MS = 45_000;
/** Bounds a log volume if the data gets no backups. No backup of a log reaches back further. */
export const LOG_AGE_MS_MAX = 8 * DAY_MS;

/** Time after which routine work that has failed is tried again. */
export const RETRY_MS = 15 * MINUTE_MS;

/** A time in the future came from a wrong clock, and must not hold anything up. */
export const isOlder = ({ nowMs }: Situation, atMs: number | undefined, ageMs: number): boolean =>
  atMs === undefined || Math.abs(nowMs - atMs) >= ageMs;

type Schedule = NonNullable<Settings["schedule"]> | "daily";

export function readSettings(view: ServiceView, unit: UnitName): Partial<Settings> {
  return findService(view, unit)?.wanted.settings ?? readUnitSettings(view.fleet.unit(unit)?.options ?? []);
}

/** Reports whether a volume is backed up unless a service says otherwise. */
export const isBackedUpByDefault = (volume: VolumeRecord): boolean =>
  isManaged(volume.path) || volume.isStateDirectory === true;

/** Returns the users whose data is in a volume. Jobs and readers count only if there is nobody else. */
function selectMainUsers(view: ServiceView, volume: VolumeRecord, users: readonly UnitName[]): readonly UnitName[] {
  const writers = users.filter((unit) => !onlyReads(view, unit, volume));
  const servers = writers.filter((unit) => findService(view, unit)?.wanted.runtime.isJob !== true);
  return [servers, writers].find((some) => some.length > 0) ?? users;
}

/** Reports whether a volume gets the backups that a service has without `Backup=`. */
function hasDefaultBackups(
  view: ServiceView,
  volume: VolumeRecord,
  users: readonly UnitName[],
  isDeploying: boolean,
): boolean {
  const isSilent = (unit: UnitName) => readSettings(view, unit).backup === undefined;
  const silent = users.every(isSilent) ? users : selectMainUsers(view, volume, users).filter(isSilent);
  const services = silent.flatMap((unit) => findService(view, unit) ?? []);
  // A controller of version 0.4.0 drops the settings, which must not turn the backups off.
  if (volume.scheduledMs !== undefined && services.some((service) => !hasCurrentDefaults(service))) return true;
  const isEnabled = isDeploying || view.single("backup")?.isConfigured === true;
  return isBackedUpByDefault(volume) && services.some((service) => isEnabled || hasCurrentDefaults(service));
}

/** A service that has never had a replica has no pin, but its one-off commands may have filled its volume. */
function hasUnstartedOwner(view: ServiceView, { path }: VolumeRecord): boolean {
  const isOwner = ({ name, wanted }: ServiceRecord) =>
    wanted.settings.replicas === 0 &&
    wanted.settings.backup !== false &&
    wanted.writes?.includes(path) === true &&
    view.fleet.pin(replicaUnit(name, 1)) === undefined;
  return view.listedServices().some(isOwner);
}

/** Returns when a volume is backed up. Any user can ask for more backups, but none can take away those of a writer. */
function listSchedules(view: ServiceView, volume: VolumeRecord, isDeploying = false): Schedule[] {
  if (volume.isLost || !hasData(view, volume)) return [];
  // The record of a one-off command has `Backup=false`, which must not overrule the service that it borrows from.
  const users = listUsers(view, volume).filter((unit) => findService(view, unit)?.isOneOff !== true);
  const isUnused = users.length === 0 && !volume.isRemoved;
  if (isUnused && (volume.awaitsService === true || hasUnstartedOwner(view, volume)))
    return isBackedUpByDefault(volume) ? ["daily"] : [];
  const values = users.map((unit) => readSettings(view, unit).backup);
  const written = values.filter((value) => typeof value === "object");
  const isDaily = values.includes(true) || hasDefaultBackups(view, volume, users, isDeploying);
  return isDaily ? [...written, "daily"] : written;
}

/** Returns one of the schedules of a volume, or undefined if it has no backups. */
export const findSchedule = (
  view: ServiceView,
  volume: VolumeRecord,
  { isDeploying = false } = {},
): Schedule | undefined => listSchedules(view, volume, isDeploying)[0];

/** Returns when the next backup is due, given the time of the last one. Undefined if the volume has no schedule. */
export function findDueMs(
  { view, findZone }: Situation,
  volume: VolumeRecord,
  lastMs: number | undefined,
): number | undefined {
  const { scheduledMs } = volume;
  const schedules = listSchedules(view, volume);
  if (schedules.length === 0 || scheduledMs === undefined) return undefined;
  const fromMs = Math.max(lastMs ?? 0, scheduledMs);
  if (isLogVolume(volume)) return Math.max(fromMs, volume.loggedMs ?? 0) + LOG_INTERVAL_MS;
  // A new database is still empty, and busy with its first migrations.
  const firstMs = lastMs === undefined || lastMs < scheduledMs ? scheduledMs + HOUR_MS : undefined;
  const times = schedules.map((schedule) => {
    if (schedule === "daily") return firstMs ?? findNextNightMs(volume, fromMs);
    return nextTick(schedule, fromMs, findZone)?.dueMs ?? fromMs + DAY_MS;
  });
  return Math.min(firstMs ?? Infinity, ...times);
}

/** Each volume has its own minute between 03:00 and 04:00 UTC. */
function findNextNightMs({ id }: VolumeRecord, fromMs: number): number {
  const offsetMs = 3 * HOUR_MS + (crc32(0, new TextEncoder().encode(id)) % 60) * MINUTE_MS;
  return (Math.floor((fromMs - offsetMs) / DAY_MS) + 1) * DAY_MS + offsetMs;
}

/** Splits volumes into the sets that are copied at one instant, and adds the other volumes of the same units that have backups. A log volume stays alone. */
export function groupForBackup(view: ServiceView, seeds: readonly VolumeRecord[]): VolumeRecord[][] {
  const groups: VolumeRecord[][] = [];
  for (const seed of seeds) {
    if (groups.some((group) => group.includes(seed))) continue;
    const candidates = listVolumesOn(view, seed.machineId)
      .filter((volume) => !isLogVolume(seed) && !isLogVolume(volume))
      .filter((volume) => seeds.includes(volume) || findSchedule(view, volume) !== undefined)
      .map((volume) => ({ volume, users: listUsers(view, volume) }));
    const group = new Set([seed]);
    for (const member of group) {
      const own = listUsers(view, member);
      for (const { volume, users } of candidates) if (users.some((unit) => own.includes(unit))) group.add(volume);
    }
    groups.push([...group]);
  }
  return groups;
}

/** Reports whether a drain moves a group: one of its services asks for that, and none objects. */
export function wantsMigration(view: ServiceView, { units }: Group): boolean {
  const values = units.map((unit) => readSettings(view, unit).migrate);
  return values.includes(true) && !values.includes(false);
}

/** Describes the units that use some volumes, for the machine that has them. */
export function describeUsers(view: ServiceView, volumes: readonly VolumeRecord[]): VolumeUser[] {
  return listTouching(view, volumes).map((unit) => {
    const { backupLive = [], backupCommand, backupLogCommand, ...settings } = readSettings(view, unit);
    const mounts = listMounts(view, unit).filter(({ path }) => volumes.some((volume) => isWithin(path, volume.path)));
    const service = findService(view, unit);
    const project = service?.wanted.runtime.project;
    return {
      unit,
      mounts,
      livePaths: backupLive.flatMap((live) => translatePath(live, mounts) ?? []),
      backupCommand,
      logCommand: backupLogCommand,
      ...describeReadiness(settings, service?.wanted.runtime),
      // Files rarely list all that a service needs. One that others depend on, such as a database, usually starts alone.
      hasDependencies:
        !(service && startsAlone(view, service)) &&
        view.listedServices().some((other) => other.name !== service?.name && other.wanted.runtime.project === project),
    };
  });
}

/** Describes how a machine tells that the copy of a service works. */
export function describeReadiness(
  { restoreCheck, hosts, timeoutMs = 0 }: Partial<Settings>,
  { ports = [], healthPath }: Partial<Runtime> = {},
): Pick<VolumeUser, "restoreCheck" | "probe" | "timeoutMs"> {
  const port = ports.find(({ isHttp }) => isHttp || healthPath === undefined)?.port;
  return {
    restoreCheck,
    probe: port ? { port, path: healthPath, host: hosts?.[0]?.host.replace("*", "www") } : undefined,
    // A restored database first recovers as after a crash.
    timeoutMs: Math.max(timeoutMs, 5 * MINUTE_MS),
  };
}

/** Returns the path of the machine for a path in a container. The innermost mount counts. */
function translatePath(inside: string, mounts: VolumeUser["mounts"]): string | undefined {
  const [mount] = mounts
    .map(({ path, target = path }) => ({ path, target }))
    .filter(({ target }) => isWithin(inside, target) && !inside.split("/").includes(".."))
    .sort((a, b) => b.target.length - a.target.length);
  return mount && mount.path + inside.slice(mount.target.length);
}
