// Which code could change the data in a volume. A backup fits every release that has the same code for its volume.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { SavedRelease, ServiceRecord, Spec, VolumeRecord } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { hashOptions } from "@keelson/unit";
import { listStoredReleases, readOwn } from "../../core/catalog.ts";
import { listReachable } from "../../core/graph.ts";
import { findRunningSpec, isWaitingForData, wantsReplicas } from "../../core/progress.ts";
import { isMigration } from "../../core/revisions.ts";
import { instancesOf } from "../../core/units.ts";
import { isWithin, listVolumes } from "../../data/core/volumes.ts";
import { explainMisfit } from "../../gate/fit.ts";
import { listHeld } from "./holds.ts";
import { findService, listUsers } from "./usage.ts";

/** The code of a volume while a deploy may be changing its data. It fits no release. */
export const IN_TRANSIT = "";

/** Returns 16 hexadecimal digits that identify a value. */
export const hashValue = (value: unknown): string =>
  hashOptions([{ section: "", name: "", value: JSON.stringify(value) }]).slice(0, 16);

const isMember = ({ phase, isOneOff }: ServiceRecord): boolean => phase !== "destroying" && isOneOff !== true;

/**
 * Reports whether a unit is known to mount a volume only for reading. A stopped one has no unit file that could tell.
 */
function isReader(view: ServiceView, unit: UnitName, { path }: VolumeRecord): boolean {
  const mounts = listVolumes(view.fleet.unit(unit)?.options ?? [], unit).filter((one) => isWithin(one.path, path));
  return mounts.length > 0 && !mounts.some(({ isWritable }) => isWritable);
}

/**
 * Returns the services that use a volume. If several projects do, it stays with the one that writes to it, or has had
 * it.
 */
export function listOwners(view: ServiceView, volume: VolumeRecord): ServiceRecord[] {
  const listServices = (units: readonly UnitName[]) =>
    [...new Set(units.flatMap((unit) => findService(view, unit) ?? []))].filter(isMember);
  const units = listUsers(view, volume);
  const users = listServices(units);
  if (new Set(users.map(({ wanted }) => wanted.runtime.project)).size < 2) return users;
  const writers = listServices(units.filter((unit) => !isReader(view, unit, volume)));
  const release = volume.backups.findLast(({ stamp }) => stamp?.release !== undefined)?.stamp?.release;
  const rank = ({ wanted }: ServiceRecord) => (release?.startsWith(`${wanted.runtime.project}.`) ? 0 : 1);
  return (writers.length > 0 ? writers : users).sort((a, b) => rank(a) - rank(b));
}

/** Returns the project to which a volume belongs, if a service uses it. */
export const findProject = (view: ServiceView, volume: VolumeRecord): string | undefined =>
  listOwners(view, volume)[0]?.wanted.runtime.project;

/** Returns the services that use a volume, and the services that need those, directly or through others. */
export const listDependents = (view: ServiceView, volume: VolumeRecord): ServiceRecord[] =>
  listWithClients(view, listOwners(view, volume));

/** Returns some services, and those that need them, directly or through others. */
export function listWithClients(view: ServiceView, owners: readonly ServiceRecord[]): ServiceRecord[] {
  const declared = [...new Set(owners.map(({ wanted }) => wanted.runtime.project))].flatMap((project) =>
    Object.entries(listStoredReleases(view, project).at(-1)?.services ?? {}),
  );
  const listClients = (name: string) =>
    declared.filter(([, { dependsOn }]) => dependsOn?.includes(name)).map(([client]) => client);
  const names = listReachable(
    owners.map(({ name }) => name),
    listClients,
  );
  return names.sort().flatMap((name) => [view.listedService(name) ?? []].flat().filter(isMember));
}

/**
 * Returns the spec whose code fits a service's data. That is what it has last run completely. A restore brings the
 * code together with the data, so that counts at once, even if it never becomes ready.
 */
export function findSpecOfData(view: ServiceView, record: ServiceRecord): Spec | undefined {
  // The next deploy may already be waiting for its backup or its migration.
  const accepted = record.phase === "deployed" ? record.wanted : record.good;
  if (accepted !== undefined && isOvertaken(view, record, accepted)) return accepted;
  const running = findRunningSpec(record);
  if (running === undefined) return record.isRestored ? record.wanted : undefined;
  const { lastCommand = running } = record;
  return lastCommand.revision > running.revision ? lastCommand : running;
}

/**
 * While a service has no replicas, its data can leave its last code behind. Migrations go on, and the user may fill the
 * volume that replaces its earlier one. `accepted` is the spec of its last deploy that has ended.
 */
function isOvertaken(view: ServiceView, record: ServiceRecord, accepted: Spec): boolean {
  const { lastRun } = record;
  if (lastRun === undefined || lastRun.revision === accepted.revision || isMigration(accepted)) return false;
  // Users often take the earlier code down because it cannot run next to the migration.
  const fits = ({ revision }: Spec) => explainMisfit(view, record, revision, { isExact: true }) === undefined;
  if (!fits(lastRun)) return fits(accepted);
  const earlier = new Set(lastRun.writes);
  const later = new Set(accepted.writes);
  const gained = later.difference(earlier);
  const isFilled = ({ path, scheduledMs }: VolumeRecord) => gained.has(path) && scheduledMs !== undefined;
  return !earlier.isSubsetOf(later) && view.all("volume").values().some(isFilled);
}

/** As for the backup before a deploy, a migration counts with all of its revision, and any other service with its image. */
function identify({ history }: ServiceRecord, spec: Spec | undefined, revision = spec?.revision): string | undefined {
  const entry = history.find((one) => one.revision === revision);
  if (spec === undefined || isMigration(spec)) return spec && entry?.hash;
  return entry?.image;
}

/** Reports whether a service has begun to run other code than `findSpecOfData` says. */
function isChanging(view: ServiceView, record: ServiceRecord): boolean {
  const { name, phase, wanted, failure, isReverted, runs = [] } = record;
  // The earlier revision does not start on what the failed one has left.
  if (phase === "failed") return isReverted && failure?.data !== undefined;
  if (phase !== "deploying" && phase !== "reverting" && !isWaitingForData(record)) return false;
  const begun = [
    ...Array.from(instancesOf(view, name), ({ options }) => replicaInfo(options)?.revision),
    ...runs.flatMap(({ revision }) => (revision === wanted.revision ? revision : [])),
  ];
  const running = identify(record, findSpecOfData(view, record));
  return begun.some((revision) => identify(record, wanted, revision) !== running);
}

/** Returns a hash of the code that fits the data in a volume, or undefined if no service uses it. */
export function hashCode(view: ServiceView, volume: VolumeRecord): string | undefined {
  const services = listDependents(view, volume);
  const parts = services.flatMap((record) => {
    const part = identify(record, findSpecOfData(view, record));
    return part === undefined ? [] : [record.name, part];
  });
  return services.length === 0 ? undefined : hashValue(parts);
}

/** Returns what `hashCode` would if the present dependents of a volume returned to a saved release. */
export function hashSavedCode(view: ServiceView, volume: VolumeRecord, { services }: SavedRelease): string {
  const parts = listDependents(view, volume).flatMap(({ name, wanted }) => {
    const saved = readOwn(services, name);
    const part = isMigration(wanted) ? saved?.hash : saved?.image;
    return part === undefined ? [] : [name, part];
  });
  return hashValue(parts);
}

/** Reports whether a restore has given a volume other data, and has not deployed the release of that data yet. */
function isAwaitingRelease(view: ServiceView, { replaced }: VolumeRecord, { name, wanted }: ServiceRecord): boolean {
  const restore = view.get("restore", wanted.runtime.project);
  if (restore === undefined || !listHeld(restore).includes(name)) return false;
  return restore.heldServices?.includes(name) === true || (replaced?.atMs ?? 0) >= restore.createdMs;
}

/** Reports whether a replica that the deploy of a service has not reached yet uses a volume. */
function hasEarlierReplica(view: ServiceView, volume: VolumeRecord, record: ServiceRecord): boolean {
  const users = listUsers(view, volume);
  const earlier = findSpecOfData(view, record)?.revision;
  const own = [...instancesOf(view, record.name)].filter(({ name }) => users.includes(name));
  return own.some(({ options, desired }) => desired === "launched" && replicaInfo(options)?.revision === earlier);
}

/** A deploy can stay paused or failed for days, while other replicas go on writing the volume with the earlier code. */
function isStuckBeside(view: ServiceView, volume: VolumeRecord, record: ServiceRecord): boolean {
  const isStuck = isWaitingForData(record) || (record.phase === "failed" && !isMigration(record.wanted));
  if (!isStuck) return false;
  if (!isMigration(record.wanted) && hasEarlierReplica(view, volume, record)) return true;
  const owners = listOwners(view, volume);
  const isServing = (one: ServiceRecord) =>
    ["deployed", "reverted"].includes(one.phase) && one.wanted.runtime.isJob !== true && wantsReplicas(one);
  return !owners.includes(record) || (!isMigration(record.wanted) && owners.some(isServing));
}

/** Like `hashCode`, but returns `IN_TRANSIT` while a deploy or a restore replaces that code. */
export function readCode(view: ServiceView, volume: VolumeRecord): string | undefined {
  const isMixed = (record: ServiceRecord) =>
    (isChanging(view, record) && !isStuckBeside(view, volume, record)) || isAwaitingRelease(view, volume, record);
  return listDependents(view, volume).some(isMixed) ? IN_TRANSIT : hashCode(view, volume);
}
