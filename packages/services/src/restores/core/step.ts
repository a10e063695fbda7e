// The state machine of the restore of a project. docs/internals/restore-points.md describes its phases.

import type { ServiceView } from "@keelson/service-records/core";
import type { OperationRecord, ProjectRestore, VolumeRecord } from "@keelson/service-records/schemas";
import { listRecoveryChoices, listReturning } from "../../backups/core/holds.ts";
import { isConsistent } from "../../backups/core/moments.ts";
import { isOlder, MINUTE_MS } from "../../backups/core/policy.ts";
import { canCancel, readPhase } from "../../backups/core/queue.ts";
import { UNREPLAYED_WAY_BACK } from "../../backups/core/replay.ts";
import { findReleaseOfFiles } from "../../backups/core/saved.ts";
import { formatInstant } from "../../backups/core/sources.ts";
import { type Situation, Transaction } from "../../backups/core/transaction.ts";
import { formatName, readVolumes } from "../../backups/core/usage.ts";
import { listMembers } from "../../core/history.ts";
import { isWaitingForData } from "../../core/progress.ts";
import { instancesOf } from "../../core/units.ts";
import { describeAmendments } from "../../gate/amendments.ts";
import { activeRun, updateRun } from "../../jobs/core/runs.ts";
import { observe } from "../../replicas/core/rollout/observe.ts";
import { adaptToKeptVolumes } from "./kept-volumes.ts";
import { describeAbsence, findAbsence, isOnOfflineMachine } from "./offline.ts";
import { listAllServices, listReplaced } from "./orders.ts";

/** One transaction removes this many replicas of this many services. */
const REMOVALS_MAX = 6;
const JOB_WAIT_MS = 10 * MINUTE_MS;
/** A reboot is usually over within this time. */
const OFFLINE_WAIT_MS = 5 * MINUTE_MS;

interface Step extends Situation {
  readonly change: Transaction;
  readonly restore: ProjectRestore;
}

export const listChildren = (view: ServiceView, { operations }: ProjectRestore): OperationRecord[] =>
  operations.flatMap((id) => view.get("operation", id) ?? []);

const listVolumes = (view: ServiceView, { choices }: ProjectRestore) =>
  readVolumes(
    view,
    choices.map(({ volume }) => volume),
  );

function update({ change, restore }: Step, fields: Partial<ProjectRestore>): void {
  change.put("restore", restore.project, { ...restore, ...fields });
}

function finish(step: Step, isSuccess: boolean, message: string): void {
  update(step, { phase: "ended", end: { atMs: step.nowMs, isSuccess, message } });
}

/** Returns a restore that has failed after it has replaced data. Its services stay stopped. */
export function markStuck(restore: ProjectRestore, atMs: number, reason: string): ProjectRestore {
  const { project, canUndo } = restore;
  const undo = canUndo ? `return with fleetctl volume undo ${project}, ` : "";
  const message = `${reason}. The services stay stopped, because the data may not fit their release. You can ${undo}repeat the restore, or start them with a deploy`;
  return { ...restore, end: { atMs, isSuccess: false, message } };
}

/** Returns the next writes for a restore that has not ended. The phase `releasing` needs more than the view, and is in release.ts. */
export function stepRestore(situation: Situation, restore: ProjectRestore): Transaction {
  const step = { ...situation, restore, change: new Transaction(situation.view) };
  if (restore.phase === "starting") awaitServices(step);
  else if (restore.phase !== "releasing" && !handleFailure(step)) PHASES[restore.phase](step);
  return step.change;
}

const PHASES = { preparing: awaitData, stopping: awaitStop, switching: awaitSwitch, ended() {} };

/** Reports whether the restore was cancelled, or an operation has ended without replacing its volumes. The others are then cancelled too. */
function handleFailure(step: Step): boolean {
  const { view, change, restore, nowMs } = step;
  const [children, replaced] = [listChildren(view, restore), listReplaced(view, restore)];
  // A restore in place deletes the data before it has the new one.
  const hasSwitched = (id: string) =>
    replaced.some((volume) => volume.replaced?.operation === id && volume.incoming?.savedAs === undefined);
  const isOver = (id: string) =>
    view.get("operation", id)?.end !== undefined || view.get("operation", id) === undefined;
  const failed = restore.operations.find((id) => isOver(id) && !hasSwitched(id));
  if (failed === undefined && !restore.isCancelled) return false;
  const open = children.filter(({ end }) => end === undefined);
  for (const child of open.filter((one) => canCancel(one) && !one.isCancelled))
    change.put("operation", child.id, { ...child, isCancelled: true });
  if (open.length > 0) return true;
  const { subject, end } = children.find(({ id, isCancelled }) => !isCancelled && !hasSwitched(id)) ?? {};
  const reason = end === undefined ? "cancelled" : `${subject}: ${end.message}`;
  if (replaced.length === 0) finish(step, false, `${reason}. Neither the data nor the release was changed`);
  else
    update(
      step,
      markStuck(restore, nowMs, `${reason}. Only ${replaced.map(formatName).join(", ")} got the other data`),
    );
  return true;
}

/** Returns a job of the project that is running. It may be sending mail, so it gets some time to end. */
export const findRunningJob = (view: ServiceView, { project }: ProjectRestore): string | undefined =>
  view.listedServices().find((record) => record.wanted.runtime.project === project && activeRun(record))?.name;

/** The services keep running until the data of all volumes is ready beside the present one. */
function awaitData(step: Step): void {
  const { view, change, restore } = step;
  const { project, release } = restore;
  const children = listChildren(view, restore);
  if (children.some((child) => readPhase(child) !== "wait")) return;
  const waitedMs = step.nowMs - Math.max(...children.map(({ phaseMs = 0 }) => phaseMs));
  if (findRunningJob(view, restore) !== undefined && Math.abs(waitedMs) < JOB_WAIT_MS) return;
  const previous = findReleaseOfFiles(view, project);
  if (previous === undefined && listMembers(view, project).length > 0) return;
  // A deploy that is being planned must see the hold.
  change.putSingle("serial", {});
  update(step, { phase: "stopping", previous, services: listAllServices(view, project, release) });
}

/**
 * Removes the replicas, and ends the runs of jobs. Reports whether nothing of the services runs any more. The pins and the volumes stay, and the
 * rollouts create the replicas again when the hold ends.
 */
function stopServices(step: Step): boolean {
  const { view, change, restore, nowMs } = step;
  const records = restore.services.flatMap((name) => view.get("service", name) ?? []);
  const due = records.flatMap((record) => {
    const units = Array.from(instancesOf(view, record.name), ({ name }) => name);
    return units.length > 0 || activeRun(record) !== undefined ? { record, units } : [];
  });
  for (const { record, units } of due.slice(0, REMOVALS_MAX)) {
    for (const unit of units.slice(0, REMOVALS_MAX)) change.removeUnit(unit);
    // The write also defeats a step of the rollout that has not seen the hold yet.
    const end = { atMs: nowMs, failure: "was stopped for a restore" };
    change.putService(activeRun(record) === undefined ? record : updateRun(record, { end }));
  }
  if (due.length > 0) update(step, {});
  return due.length === 0 && records.every((record) => observe(view, record).stopping.length === 0);
}

function awaitStop(step: Step): void {
  if (stopServices(step)) update(step, { phase: "switching" });
}

function awaitSwitch(step: Step): void {
  const { view, restore } = step;
  if (!stopServices(step)) return;
  const volumes = listVolumes(view, restore);
  const awaited = listRecoveryChoices(view).map(({ volume }) => volume);
  // A machine that has gone offline installs its data when it is back, and starts nothing on that volume before.
  const isInstalling = (volume: VolumeRecord) => volume.incoming !== undefined && !isOnOfflineMachine(view, volume);
  if (volumes.some((volume) => isInstalling(volume) || awaited.includes(volume.id))) return;
  if (listChildren(view, restore).some(({ end }) => end === undefined)) return;
  const adapted = adaptToKeptVolumes(view, restore);
  if (!volumes.some(({ replaced }) => (replaced?.atMs ?? 0) >= restore.createdMs) && restore.cause === "recovery")
    finish(step, true, "its volumes were not replaced, so it keeps its release");
  else if (adapted.services.length === 0) finish(step, true, "its release fits the restored data");
  else update(step, { ...adapted, phase: "releasing", remaining: adapted.services });
}

/** Returns the services that a restore has deployed, and that are not ready yet. */
export const listStarting = (view: ServiceView, { services }: ProjectRestore): string[] =>
  services.filter((name) => {
    const record = view.get("service", name);
    return record !== undefined && (["deploying", "destroying"].includes(record.phase) || isWaitingForData(record));
  });

function describeWayBack(view: ServiceView, restore: ProjectRestore): string {
  const { project, canUndo, createdMs } = restore;
  const volumes = listReplaced(view, restore);
  // A restore in place has made backups instead of old copies, and the last of those is a restore point with all of them.
  const all = volumes.flatMap(({ backups }) => backups.filter(({ replacedMs = 0 }) => replacedMs >= createdMs));
  if (!all.every(isConsistent)) return `. ${UNREPLAYED_WAY_BACK}`;
  const [saved] = all.sort((a, b) => b.atMs - a.atMs);
  if (saved !== undefined)
    return `. To return to the previous data, run fleetctl backup restore ${project} --in-place --id ${saved.id}`;
  const hasCopies = canUndo && volumes.every(({ oldCopies }) => oldCopies.length > 0);
  return hasCopies ? `. The previous data is kept; to return to it, run fleetctl volume undo ${project}` : "";
}

/** A restore does not undo `fleetctl stop`. */
function describeStopped(view: ServiceView, { project, services }: ProjectRestore): string {
  const stopped = services.filter((name) => view.get("service", name)?.isStopped);
  if (stopped.length === 0) return "";
  const subject = stopped.length === listMembers(view, project).length ? project : stopped.join(", ");
  const verb = subject === project || stopped.length === 1 ? "stays" : "stay";
  return `; ${subject} ${verb} stopped until you run fleetctl start ${project}`;
}

/** A restore does not lift restrictions. */
function describeKept(view: ServiceView, { project }: ProjectRestore): string {
  const notes = listMembers(view, project).flatMap(describeAmendments);
  return notes.map((note) => `. ${note}`).join("");
}

function describeDone(view: ServiceView, restore: ProjectRestore): string {
  const { kind, atMs, release = "" } = restore;
  if (kind === "undo") return `returned to the data and the release from before ${formatInstant(atMs)}`;
  if (listReturning(restore).length === 0) return "restored its data, and the secrets of that time";
  return `restored release ${view.get("saved", release)?.number} and its data`;
}

/** Ends a restore whose services have waited too long for a machine. Their deploy goes on when that is back. */
function awaitMachines(step: Step, starting: string[]): void {
  const { view, restore, nowMs } = step;
  const absence = findAbsence(view, restore, starting);
  const offlineMs = absence && (restore.offlineMs ?? nowMs);
  if (absence !== undefined && isOlder(step, offlineMs, OFFLINE_WAIT_MS)) finish(step, false, describeAbsence(absence));
  else if (offlineMs !== restore.offlineMs) update(step, { offlineMs });
}

function awaitServices(step: Step): void {
  const { view, restore } = step;
  const starting = listStarting(view, restore);
  if (starting.length > 0) return awaitMachines(step, starting);
  const { lostHosts = [] } = restore;
  const failures = restore.services.flatMap((name) => {
    const { failure } = view.get("service", name) ?? {};
    return failure === undefined ? [] : { name, ...failure };
  });
  const failure = failures.find(({ unit }) => unit !== undefined) ?? failures[0];
  const problems: string[] = [];
  if (failure !== undefined) problems.push(`${failure.name} has failed: ${failure.reason}`);
  if (lostHosts.length > 0) problems.push(`no service answers at ${lostHosts.join(", ")} until you deploy the project`);
  const outcome = problems.length === 0 ? "" : `, but ${problems.join(", and ")}`;
  finish(
    step,
    problems.length === 0,
    `${describeDone(view, restore)}${outcome}${describeStopped(view, restore)}${describeKept(view, restore)}${describeWayBack(view, restore)}`,
  );
}
