// Decides when the cluster's own state is saved. A recovery has only what the newest state off-site knows.

import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { OperationRecord } from "@keelson/service-records/schemas";
import { findProject, hashValue } from "./code.ts";
import { findLocation, listServers } from "./machines.ts";
import { HOUR_MS, isOlder, MINUTE_MS, RETRY_MS } from "./policy.ts";
import { createOperation } from "./queue.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { readVolumes } from "./usage.ts";

/** Bounds the work of the servers while a deploy changes one service after another. */
const URGENT_INTERVAL_MS = 30_000;

/** The marks of a state that has to be saved without waiting for other backups, and of one that is just being saved. */
export const URGENT = { isStale: true, isUrgent: true } as const;
export const FRESH = { isStale: undefined, isUrgent: undefined, changedMs: undefined } as const;

/**
 * Returns a hash of what a recovery must know besides the data. The runs of jobs are left out, since they never stop.
 */
function hashState(view: ServiceView): string {
  const secrets = Array.from(view.all("secret"), ([name, { content }]) => `${name} ${content}`);
  const services = view
    .listedServices()
    .filter(({ isOneOff }) => isOneOff !== true)
    .map(({ name, generation, good, isStopped }) => `${name} ${generation} ${good?.revision} ${isStopped}`);
  const periods = Array.from(view.all("timeline"), ([project, one]) => `${project} ${one.periods.at(-1)?.fromMs}`);
  return hashValue([secrets.sort(), services, periods.sort()]);
}

/** Notes that a secret or a release has changed, whichever command has done that. */
export function noteChanges({ view, nowMs }: Situation, change: Transaction): void {
  const state = view.single("backup")?.state;
  if (state === undefined || findLocation(view) === undefined) return;
  const digest = hashState(view);
  if (digest === state.digest) return;
  change.updateState({ ...URGENT, digest, changedMs: state.changedMs ?? nowMs, unsavedMs: state.unsavedMs ?? nowMs });
}

function isStateDue(situation: Situation): boolean {
  const { view } = situation;
  const settings = view.single("backup");
  const open = listOpen(view);
  const isSaving = open.some(({ volumes, request }) => volumes.length === 0 && request.after === undefined);
  if (settings === undefined || isSaving) return false;
  const { startedMs, isStale, isUrgent, backup, offSite } = settings.state;
  const hasFailed = (backup.failure ?? offSite.failure) !== undefined;
  if (isOlder(situation, startedMs ?? settings.createdMs, hasFailed ? RETRY_MS : HOUR_MS)) return true;
  if (isUrgent === true && findLocation(view) !== undefined) return isOlder(situation, startedMs, URGENT_INTERVAL_MS);
  // A recovery knows only the backups that the saved state lists. One copy of the state after all of them is enough.
  const isQuiet = open.every(({ kind, request }) => kind === "test" || request.isLog);
  return isStale === true && isQuiet && isOlder(situation, startedMs, MINUTE_MS);
}

export function saveStateIfDue(situation: Situation, change: Transaction): void {
  const { view } = situation;
  if (view.single("backup")?.isSuspended !== undefined || listServers(view).length === 0 || !isStateDue(situation))
    return;
  queueSave(situation, change);
}

/** Returns the id of the new operation. */
export function queueSave(situation: Situation, change: Transaction): string {
  const operation = createOperation(situation, { kind: "state", cause: "schedule", volumes: [] });
  change.put("operation", operation.id, operation);
  return operation.id;
}

/**
 * Queues the backup of a log, behind a save of the state if its project has a release that is not off-site. Otherwise
 * the log could run two migrations ahead of the last release that a recovery knows.
 */
export function queueLogBackup(situation: Situation, change: Transaction, backup: OperationRecord): OperationRecord {
  const { view } = situation;
  const [log] = readVolumes(view, backup.volumes);
  const project = log && findProject(view, log);
  const save = project === undefined ? undefined : saveReleaseFirst(situation, change, project);
  const operation = save === undefined ? backup : { ...backup, request: { ...backup.request, after: [save] } };
  change.put("operation", operation.id, operation);
  return operation;
}

/** Returns the id of the save that has the last release of a project, and queues it if necessary. */
function saveReleaseFirst(situation: Situation, change: Transaction, project: string): string | undefined {
  const { view } = situation;
  const { unsavedMs, offSite } = view.single("backup")?.state ?? {};
  const releasedMs = view.get("timeline", project)?.periods.at(-1)?.fromMs;
  if (findLocation(view) === undefined || unsavedMs === undefined || releasedMs === undefined) return undefined;
  if (releasedMs < (offSite?.succeededMs ?? 0)) return undefined;
  const hasRelease = ({ phaseMs = Infinity }: OperationRecord) => releasedMs < phaseMs;
  const open = listOpen(view).find((one) => one.kind === "state" && one.request.after === undefined && hasRelease(one));
  return open?.id ?? queueSave(situation, change);
}
