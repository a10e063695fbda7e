// The backup before a deploy, and what a deploy tells the user about backups and reboots.

import type { ServiceView } from "@keelson/service-records/core";
import { explainOutdated, listOpen } from "@keelson/service-records/core";
import type { DeployBackup, ProjectRestore, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { addDependencies } from "../../core/dependencies.ts";
import { type Change, type Proposal, type Proposed, requirementsOf } from "../../core/proposal.ts";
import { explainNotKept } from "../../data/core/notes.ts";
import { listSharedPaths } from "../../data/core/shared-storage.ts";
import { isManaged, isWithin, listStatePaths, listUnnamedTargets, listVolumes } from "../../data/core/volumes.ts";
import { advance } from "../../replicas/core/rollout/states.ts";
import { isHolding, listHeld } from "./holds.ts";
import { isLogVolume } from "./log-volumes.ts";
import { findLocation, isOnline } from "./machines.ts";
import { findSchedule, groupForBackup, isBackedUpByDefault, readSettings } from "./policy.ts";
import { createOperation } from "./queue.ts";
import { isAwaitingReplay } from "./replay.ts";
import { type Situation, Transaction } from "./transaction.ts";
import { formatName, hasData, isCopyable, listUsers, readVolumes } from "./usage.ts";

/** Bounds `protectedBackups`. The earliest attempts are kept, because later ones may have backed up damaged data. */
const PROTECTED_ATTEMPTS_MAX = 10;

/**
 * Returns the backup that a change needs. A job or a new image may migrate the data of its own service, and that of the services which it needs.
 *
 * @param all the changes of the same transaction, which may declare new dependencies
 */
export function planDeployBackup(
  view: ServiceView,
  { proposal, kind, record }: Change & Proposed,
  all: readonly Change[],
): DeployBackup | undefined {
  const { name, runtime, settings } = proposal;
  const old = view.get("service", name);
  if (kind !== "revision") return old?.backup?.isPending === true ? old.backup : undefined;
  const isRun = runtime.isJob === true && settings.schedule === undefined && settings.replicas > 0;
  if (!isRun && !hasNewImage(view, { proposal, record }))
    return old?.backup?.isPending === true && old.phase === "deploying" ? old.backup : undefined;
  const planned = all.map((change) => change.proposal);
  const services = addDependencies(view, [name], planned);
  const isAffected = (volume: VolumeRecord) =>
    listUsers(view, volume).some((unit) => services.has(parseReplicaUnit(unit)?.service ?? "")) &&
    !isLogVolume(volume) &&
    !isAwaitingReplay(view, volume) &&
    findSchedule(view, volume, { isDeploying: true }) !== undefined;
  const newcomers = planned.filter((one) => services.has(one.name) && isNewcomer(view, one));
  const isAtRisk = (volume: VolumeRecord) => isAffected(volume) || newcomers.some((one) => inherits(view, one, volume));
  const volumes = [...view.all("volume").values()].filter(isAtRisk).map(({ id }) => id);
  if (volumes.length === 0) return undefined;
  const error = explainOutdated(view, "backups");
  return error === undefined ? { volumes, isPending: true } : { volumes, isPending: false, error };
}

/** A service that is renamed, or deployed again after a destroy, is compared with those that have written its volumes. */
function hasNewImage(view: ServiceView, { proposal, record }: Proposed): boolean {
  const running = record.history.find(({ revision }) => revision === record.good?.revision);
  if (running !== undefined) return running.image !== proposal.image;
  const inherited = [...view.all("volume").values()].filter((volume) => inherits(view, proposal, volume));
  const hasWritten = ({ writers = [] }: VolumeRecord) => writers.some(({ layout }) => layout.image === proposal.image);
  return inherited.length === 0 || !inherited.every(hasWritten);
}

const isNewcomer = (view: ServiceView, { name }: Proposal): boolean => view.get("service", name)?.good === undefined;

/** Reports whether a service is to write and back up a volume that another one has written before. */
function inherits(view: ServiceView, { name, options, settings }: Proposal, volume: VolumeRecord): boolean {
  if (volume.writers === undefined || volume.isLost || !hasData(view, volume) || !isOnline(view, volume.machineId))
    return false;
  if (isAwaitingReplay(view, volume) || !(settings.backup ?? isBackedUpByDefault(volume))) return false;
  const mounts = listVolumes(options, replicaUnit(name, 1)).filter(({ path }) => isWithin(path, volume.path));
  return mounts.some(({ isWritable, path, target = path }) => isWritable && target !== settings.backupLog);
}

/** Returns the restore that keeps a service stopped, if there is one. */
function findHold(view: ServiceView, { name, runtime }: Proposal): ProjectRestore | undefined {
  const restore = view.get("restore", runtime.project);
  if (restore === undefined || !isHolding(restore)) return undefined;
  // A recovery may wait long for a volume, and stops only some of a project's services.
  return restore.cause === "recovery" && !listHeld(restore).includes(name) ? undefined : restore;
}

const refuseHeld = ({ project }: ProjectRestore): ServiceError =>
  new ServiceError(`${project} is stopped for a restore (see: fleetctl volume operations)`);

/** Refuses to change services that the restore of their project has stopped. @throws ServiceError */
export function requireNoHolds(view: ServiceView, proposals: readonly Proposal[]): void {
  const restore = proposals.map((proposal) => findHold(view, proposal)).find((one) => one !== undefined);
  if (restore !== undefined) throw refuseHeld(restore);
}

/**
 * Lets the services of a restore that has failed start again, because the operator has decided to run them on the data
 * as it is.
 *
 * @throws ServiceError if the restore has not ended
 */
export function planEndOfHolds(view: ServiceView, proposals: readonly Proposal[]): Transaction {
  const change = new Transaction(view);
  for (const proposal of proposals) {
    const restore = findHold(view, proposal);
    if (restore === undefined) continue;
    if (restore.end === undefined || proposal.isOneOff) throw refuseHeld(restore);
    change.put("restore", restore.project, { ...restore, phase: "ended", heldServices: undefined });
  }
  return change;
}

/** Starts the backup for which a deploy waits, or lets the deploy go on when it is done. */
export function backUpForDeploys(situation: Situation, change: Transaction): void {
  for (const record of situation.view.all("service").values()) {
    if (record.phase !== "deploying" || record.backup?.isPending !== true) continue;
    const next = (record.backup.operations === undefined ? start : settle)(situation, change, record, record.backup);
    if (next !== record) return change.putService(next);
  }
}

function start(situation: Situation, change: Transaction, record: ServiceRecord, backup: DeployBackup): ServiceRecord {
  const { view } = situation;
  const operations = groupForBackup(view, readVolumes(view, backup.volumes)).map((volumes) => {
    // A database and its migration job need the same backup.
    const shared = listOpen(view).find(
      (other) =>
        other.cause === "deploy" &&
        other.plan?.phases.includes("backup") !== false &&
        volumes.every(({ id }) => other.volumes.includes(id)),
    );
    const operation = shared ?? createOperation(situation, { kind: "backup", cause: "deploy", volumes });
    change.put("operation", operation.id, operation);
    return operation.id;
  });
  return { ...record, backup: { ...backup, operations } };
}

/** The deploy does not wait for the off-site copy. */
function settle({ view }: Situation, _: Transaction, record: ServiceRecord, backup: DeployBackup): ServiceRecord {
  const operations = (backup.operations ?? []).flatMap((id) => view.get("operation", id) ?? []);
  let error: string | undefined;
  for (const volume of readVolumes(view, backup.volumes)) {
    const made = volume.backups.find(({ id }) => backup.operations?.includes(id));
    const operation = operations.find(({ volumes }) => volumes.includes(volume.id));
    if (made === undefined && operation !== undefined && operation.end === undefined) return record;
    const reason =
      made === undefined ? (operation?.end?.message ?? "its result is no longer known") : made.inconsistency;
    if (reason !== undefined) error ??= `${formatName(volume)}: ${reason}`;
  }
  const settled = { ...record, backup: { ...backup, isPending: false, error } };
  const users = readVolumes(view, backup.volumes).flatMap((volume) => listUsers(view, volume));
  // Scripts from before there were backups must keep working.
  const settings = [record.wanted.settings, ...users.map((unit) => readSettings(view, unit))];
  const isRequired = view.single("backup")?.isConfigured === true || settings.some((one) => Boolean(one.backup));
  if (error === undefined || !isRequired) return protect(settled, readVolumes(view, backup.volumes));
  const reason = `the backup before the deploy failed (${error}). To deploy without one, add --no-backup`;
  // A first deploy that has merely failed keeps trying to start its replicas.
  const isFirst = record.good === undefined && record.wanted.runtime.isJob !== true;
  return advance({ ...settled, mayRevert: true }, isFirst ? "undo" : "fail", { reason });
}

/** Keeps the backups that a deploy has made, now that it may change the data. */
function protect(record: ServiceRecord, volumes: readonly VolumeRecord[]): ServiceRecord {
  const { backup, protectedBackups = [] } = record;
  const made =
    backup?.operations?.filter((id) => volumes.some(({ backups }) => backups.some((one) => one.id === id))) ?? [];
  if (made.length === 0 || protectedBackups.length >= PROTECTED_ATTEMPTS_MAX) return record;
  return { ...record, protectedBackups: [...protectedBackups, made] };
}

/** Returns what a user should know about the safety of a service's data. */
export function describeProtection(view: ServiceView, proposal: Proposal, hasMtls = true): string[] {
  const { name, options, settings, runtime } = proposal;
  const unit = replicaUnit(name, 1);
  const paths = listVolumes(options, unit).flatMap(({ path, isWritable }) => (isWritable ? path : []));
  const hasUnnamed = explainNotKept(proposal) === undefined && listUnnamedTargets(proposal).length > 0;
  if ((paths.length === 0 && !hasUnnamed) || requirementsOf(proposal).isPinned === false) return [];
  if (runtime.isGlobal) return paths.some(isManaged) ? ["the volumes of a global service are not backed up"] : [];
  const state = listStatePaths(options, unit);
  const shared = listSharedPaths(view, proposal);
  const local = paths.filter((path) => !shared.includes(path));
  const ofShared = shared.map((path) => `${path} is not backed up, because it counts as shared storage`);
  if (local.length === 0 && !hasUnnamed) return settings.backup === false ? [] : ofShared;
  const skipped = local.filter(
    (path) => !isCopyable(path) || !(settings.backup || isManaged(path) || state.some((one) => isWithin(one, path))),
  );
  const notes = skipped.map(explainSkipped);
  if (skipped.length < local.length || hasUnnamed) notes.push(describeDestination(view, proposal, hasMtls));
  return [...(settings.backup === false ? [] : [...ofShared, ...notes]), ...describeDowntime(view, proposal)];
}

function explainSkipped(path: string): string {
  if (isCopyable(path)) return `${path} is not backed up; set Backup=true to include paths of the host`;
  if (/[%$]/.test(path)) return `${path} is not backed up, because its path contains % or $; rename it to include it`;
  return `${path} is not backed up`;
}

function describeDestination(view: ServiceView, { settings }: Proposal, hasMtls: boolean): string {
  const backups = typeof settings.backup === "object" ? "backups" : "daily backups";
  const isShared = hasMtls && view.fleet.engines().length > 1;
  const inside = `${backups} ${isShared ? "go to another server" : "stay on the server's disk"}`;
  const location = findLocation(view);
  return location === undefined
    ? `${inside}; none leaves the cluster (see: fleetctl backup configure --help)`
    : `${inside}, with a copy at ${location.url}`;
}

function describeDowntime(view: ServiceView, proposal: Proposal): string[] {
  const { settings, runtime } = proposal;
  const [first, second] = [requirementsOf(proposal), requirementsOf(proposal, 2)];
  const isSpread =
    settings.replicas > 1 &&
    (first.conflicts.length > 0 || !first.volumes?.some((path) => second.volumes?.includes(path)));
  if (runtime.isJob || settings.replicas === 0 || settings.migrate !== undefined || isSpread) return [];
  const remedy =
    view.fleet.machines().length > 1
      ? "set Migrate=true to move it first"
      : "to avoid that, add a machine and set Migrate=true";
  return [`it will be down while the machine with its data reboots; ${remedy}`];
}
