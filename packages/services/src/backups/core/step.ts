// The state machine of an operation. docs/internals/volumes.md describes its phases, and what follows a crash in each.
import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import type { OperationRecord, Phase, Plan, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { formatDuration, quoteShellWord } from "@keelson/types";
import { reportsDamage, type TaskReport, type TaskResult } from "@keelson/volumes/core";
import { findStarting } from "../../replicas/core/rollout/failure.ts";
import { observe } from "../../replicas/core/rollout/observe.ts";
import { listAssignments } from "./assignments.ts";
import { explainBarrier, findParent } from "./holds.ts";
import { adviseInPlace } from "./in-place.ts";
import { isLogVolume } from "./log-volumes.ts";
import { isDraining, isOnline } from "./machines.ts";
import { describePhase, summarize } from "./messages.ts";
import { findDrainBlocker } from "./migration.ts";
import { planOperation } from "./plan.ts";
import { HOUR_MS, MINUTE_MS } from "./policy.ts";
import { recordNotes } from "./predecessors.ts";
import { findDuePrune, isPrune, noteLeftovers } from "./pruning.ts";
import { canCancel, conflicts, findPredecessor, isDetached, listWaitingUnits, readPhase } from "./queue.ts";
import { checkReady, type Obstacle } from "./readiness.ts";
import { isAwaitingReplay } from "./replay.ts";
import { classifyFailure, EFFECTS, restartBrokenLog, saveStateBeforePruning } from "./results.ts";
import { adviseOnRoom, retryElsewhere } from "./retries.ts";
import { planShipment } from "./shipping.ts";
import { readStamp } from "./stamps.ts";
import { FRESH, URGENT } from "./state.ts";
import { planTidy } from "./tidy.ts";
import { type Situation, Transaction } from "./transaction.ts";
import { findService, formatUnit, readVolumes } from "./usage.ts";

/** Shorter than the time for which the proxies hold requests. */
const MAX_PAUSE_MS = 25_000;
/** If the move of a drain is given up, the service is down for the whole reboot, so a longer pause is the smaller harm. */
const DRAIN_PAUSE_MS = 2 * MINUTE_MS;
/** A restart of fleetd takes less, and does not fail an operation. */
const OFFLINE_MS = 30_000;
const PHASE_MS_MAX: Partial<Record<Phase, number>> = {
  wait: 10 * MINUTE_MS,
  stop: 10 * MINUTE_MS,
  start: 10 * MINUTE_MS,
};
/** Time for which a replica may exit on its new data, for example because its database is still starting. */
const EXITS_MS = 45_000;

/** Returns for how long a fact has held, by the clock of the present controller. */
export type Stopwatch = (fact: string) => number;

interface Step extends Situation {
  readonly change: Transaction;
  readonly operation: OperationRecord;
}

type Report = TaskReport & { readonly machineId: string; readonly isOffline?: boolean };

/** Returns the next writes for an operation that has not ended. A pure function. */
export function stepOperation(situation: Situation, operation: OperationRecord, measure: Stopwatch): Transaction {
  const createStep = (): Step => ({ ...situation, operation, change: new Transaction(situation.view) });
  let step = createStep();
  try {
    const cancellation = canCancel(operation) ? explainCancellation(step) : undefined;
    // Otherwise the controller would start a cancelled operation of its own again at once.
    if (cancellation !== undefined)
      fail(step, cancellation, operation.isCancelled === true && operation.cause !== "user");
    else if (operation.plan === undefined) begin(step);
    else proceed(step, operation.plan, measure);
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    step = createStep();
    fail(step, error.message);
  }
  return step.change;
}

function explainCancellation({ view, operation }: Step): string | undefined {
  const { kind, cause, plan } = operation;
  if (operation.isCancelled) return "cancelled";
  // An update gives up its drain after a while. The move goes on, so that the next attempt finds the machine empty.
  if (cause === "drain" && plan?.sourceId !== undefined && !isDraining(view, plan.sourceId))
    return "cancelled with the drain";
  // The rest of such an operation is repeated later, so nobody has to wait for it.
  const isDispensable =
    kind === "test" ||
    plan?.phases[0] === "prune-off-site" ||
    operation.request.isAfterDeploy === true ||
    operation.request.isCheck === true ||
    (kind === "backup" && plan?.phases.includes("backup") === false);
  const isUrgent = (other: OperationRecord) =>
    conflicts(operation, other) &&
    other.cause !== "schedule" &&
    !other.request.after?.includes(operation.id) &&
    (!["backup", "test", "export"].includes(other.kind) ||
      (isDispensable && (kind === "test" || other.cause === "deploy")));
  const mayYield =
    cause !== "user" && (isDispensable || isPrune(operation) || (cause === "schedule" && kind === "backup"));
  return mayYield && listOpen(view).some(isUrgent) ? "postponed for another operation" : undefined;
}

/** @throws ServiceError */
function begin(step: Step): void {
  const { view, change, operation, nowMs } = step;
  const volumes = readVolumes(view, operation.volumes);
  if (findPredecessor(view, operation) !== undefined || volumes.some((volume) => planTidy(step, volume))) return;
  if (operation.kind === "backup" && volumes.some((volume) => findDuePrune(step, volume))) return;
  const plan = planOperation(step, operation);
  const readsVolumes = ["backup", "move", "export"].includes(operation.kind);
  for (const { incoming, oldCopies, failures } of volumes)
    if (
      (incoming && readsVolumes) ||
      oldCopies.some(({ isInPlace, machineId }) => isInPlace && machineId === plan.targetId)
    )
      throw new ServiceError(
        `an earlier operation is not complete yet: ${failures.tidy?.message ?? "a machine is offline"}`,
      );
  // Two operations that begin on the same view both write these records, so only one of them succeeds.
  change.updateVolumes(operation.volumes, () => ({}));
  const machineNames = plan.machines?.map((id) => view.nameOf(id));
  if (volumes.length === 0)
    change.updateState(operation.kind === "state" ? { ...FRESH, startedMs: nowMs, machineNames } : {});
  change.put("operation", operation.id, { ...operation, plan: addStamps(step, plan, volumes), phaseMs: nowMs });
}

/** Notes what is running when a backup begins. */
function addStamps(step: Step, plan: Plan, volumes: readonly VolumeRecord[]): Plan {
  const { view } = step;
  if (!plan.phases.includes("backup")) return plan;
  const stamps = Object.fromEntries(volumes.map((volume) => [volume.id, readStamp(view, volume)]));
  const log = volumes.length === 1 ? volumes.find(isLogVolume) : undefined;
  const unreplayed = volumes.filter((one) => !isLogVolume(one) && isAwaitingReplay(view, one)).map(({ id }) => id);
  return {
    ...plan,
    stamps,
    unreplayed: unreplayed.length === 0 ? undefined : unreplayed,
    log: log && planShipment(step, log),
  };
}

/** @throws ServiceError */
function proceed(step: Step, plan: Plan, measure: Stopwatch): void {
  const { view, operation } = step;
  const [phase = "start"] = plan.phases;
  // The other volumes of a project may take any time.
  const elapsedMs = phase === "wait" && findParent(view, operation)?.phase === "preparing" ? 0 : measure(phase);
  const reports = collectReports(step, measure);
  const isRunning = reports.some(({ result, error }) => result === undefined && error === undefined);
  const obstacle = findObstacle(view, operation);
  if (phase === "stop" && !isOnline(view, plan.targetId))
    throw new ServiceError(`${view.nameOf(plan.targetId ?? "")} went offline, so nothing was changed`);
  if (isRunning || obstacle !== undefined) return checkTimeout(step, phase, elapsedMs, obstacle);
  if (phase === "save-state") return recordState(step, plan, reports);
  const failed = reports.find(({ error }) => error !== undefined);
  if (failed === undefined) return succeed(step, plan, reports[0]?.result ?? {});
  handleFailure(step, plan, failed, reports.length > 1);
}

/** Ends an operation whose task has failed, unless it can try another way. */
function handleFailure(step: Step, plan: Plan, failed: Report, hasPeers: boolean): void {
  const { view, operation } = step;
  const [[phase = "start"], { error = "" }] = [plan.phases, failed];
  // Pruning also fails for data that an earlier repair could not bring back, and a session may have met a prune.
  if (reportsDamage(error) && !phase.startsWith("prune") && !isDetached(operation))
    step.change.updateVolumes(plan.restores?.map(({ repository }) => repository) ?? operation.volumes, () => ({
      needsRepair: true,
    }));
  const hasFallback = plan.restores?.some(
    ({ source, backup }) => "serverId" in source && !source.isFetched && backup.location,
  );
  // Later, a restore in place would choose the backup that it has made itself.
  const isFirstRead = phase === (plan.cleared === undefined ? "restore" : "verify");
  const prefersCluster = operation.kind === "restore" || operation.request.session !== undefined;
  if (isFirstRead && prefersCluster && hasFallback && !operation.request.isOffSite)
    return step.change.put("operation", operation.id, {
      ...operation,
      plan: undefined,
      request: { ...operation.request, isOffSite: true },
    });
  if (retryElsewhere({ ...step, plan, error })) return;
  const where = plan.machines !== undefined && hasPeers ? ` on ${view.nameOf(failed.machineId)}` : "";
  const remedy =
    adviseInPlace(view, operation, error) ||
    adviseOnRoom(view, operation, error) ||
    (phase === "install" ? ". The cluster keeps trying; if that machine is lost, see fleetctl volume undo --help" : "");
  // A tidy-up is repeated as soon as its machine is back.
  const isRemembered = !(failed.isOffline && classifyFailure(operation) === "tidy");
  fail(step, `${describePhase(view, operation, phase)} failed${where}: ${error}${remedy}`, isRemembered);
}

function collectReports({ view, change, operation }: Step, measure: Stopwatch): Report[] {
  return listAssignments(view, operation).map(({ id, machineId }) => {
    const report = view.get("volumes", machineId)?.tasks[id];
    const name = view.nameOf(machineId);
    if (report?.result !== undefined || report?.error !== undefined) {
      // A fleetd that has restarted withdraws its results before it runs the tasks again.
      change.require(view.unchanged("volumes", machineId));
      return { ...report, machineId };
    }
    if (!isOnline(view, machineId) && measure(`${id} offline`) >= OFFLINE_MS)
      return { machineId, error: `${name} went offline`, isOffline: true };
    const isStuck = measure(`${id} ${JSON.stringify(report)}`) >= HOUR_MS;
    return { machineId, error: isStuck ? `${name} has made no progress for an hour` : undefined };
  });
}

export function findObstacle(view: ServiceView, operation: OperationRecord): Obstacle | undefined {
  const [phase, { units = [], sourceId, targetId = "" } = {}] = [readPhase(operation), operation.plan];
  if (phase === "start") {
    const waiting = listWaitingUnits(view);
    return units.map((unit) => (waiting.includes(unit) ? undefined : checkReady(view, unit, targetId))).find(Boolean);
  }
  const barrier = phase === "wait" ? explainBarrier(view, operation) : undefined;
  if (barrier !== undefined) return { reason: barrier };
  if (phase !== "wait" || sourceId === undefined) return undefined;
  const isShipping = ({ request, plan, volumes }: OperationRecord) =>
    request.isLog === true &&
    plan?.phases.includes("backup") === true &&
    volumes.some((id) => operation.volumes.includes(id));
  if (listOpen(view).some(isShipping)) return { reason: "its log is being backed up" };
  for (const unit of units) {
    if (view.fleet.unit(unit)?.requirements.isRun && view.fleet.states(unit).get(sourceId)?.isLaunched)
      return { reason: `the job ${formatUnit(unit)} is running` };
    const service = operation.kind === "move" ? findService(view, unit) : undefined;
    if (service !== undefined && findStarting(observe(view, service))?.machineId === sourceId)
      return { reason: `${formatUnit(unit)} is still starting, and may be migrating its data` };
  }
  const reason = operation.cause === "user" ? undefined : findDrainBlocker(view, sourceId, units);
  return reason === undefined ? undefined : { reason };
}

/** @throws ServiceError */
function checkTimeout(
  { view, operation }: Step,
  phase: Phase,
  elapsedMs: number,
  obstacle: Obstacle | undefined,
): void {
  const {
    kind,
    plan,
    request: { maxPauseMs = operation.cause === "user" ? MAX_PAUSE_MS : DRAIN_PAUSE_MS },
  } = operation;
  if (phase === "stop" && kind === "move") {
    if (elapsedMs < maxPauseMs) return;
    throw new ServiceError(
      `stopping the service and copying the last changes took longer than ${formatDuration(maxPauseMs)}, so it stays on ${view.nameOf(plan?.sourceId ?? "")}. To allow more time, use fleetctl move --max-pause`,
    );
  }
  // The user may be waiting to undo what keeps the service from starting.
  const isAwaited =
    phase === "start" && listOpen(view).some((other) => conflicts(operation, other) && other.cause === "user");
  if (elapsedMs < (obstacle?.hasExited || isAwaited ? EXITS_MS : (PHASE_MS_MAX[phase] ?? Infinity))) return;
  throw new ServiceError(
    phase === "start"
      ? `the data is in place on ${view.nameOf(plan?.targetId ?? "")}, but ${obstacle?.reason}. To return to the previous data, run fleetctl volume undo ${quoteShellWord(operation.subject.split(", ")[0] ?? "")}`
      : `nothing was changed, since ${obstacle?.reason ?? "the service did not stop"}`,
  );
}

function succeed(step: Step, plan: Plan, result: TaskResult): void {
  const { change, nowMs } = step;
  const [phase = "start", ...phases] = plan.phases;
  if (phase === "backup" && restartBrokenLog({ ...step, plan, result })) return;
  const operation = {
    ...step.operation,
    sizeBytes: result.sizeBytes ?? step.operation.sizeBytes,
    stoppedMs: phases[0] === "stop" ? nowMs : step.operation.stoppedMs,
  };
  const success = { ...step, operation, plan, result };
  EFFECTS[phase]?.(success);
  if (phase === "remove" && saveStateBeforePruning(success)) return;
  const end = phases.length === 0 ? { ...summarize(success), atMs: nowMs } : undefined;
  change.put("operation", operation.id, { ...operation, plan: { ...plan, phases }, phaseMs: nowMs, end });
}

function fail({ change, operation, nowMs: atMs }: Step, message: string, isRemembered = true): void {
  const activity = isRemembered ? classifyFailure(operation) : undefined;
  noteLeftovers(change, operation, isRemembered ? message : undefined);
  // The save of the state finds out whether the whole location is gone.
  if (activity === "check") change.updateState(URGENT);
  if (activity !== undefined)
    change.updateVolumes(operation.volumes, ({ failures }) => ({
      failures: { ...failures, [activity]: { message, atMs } },
    }));
  change.put("operation", operation.id, { ...operation, end: { atMs, isSuccess: false, message } });
}

/** Each server saves the state by itself, so one that is rebooting or full does not spoil the others' copies. */
function recordState({ view, change, operation, nowMs: atMs }: Step, plan: Plan, reports: readonly Report[]): void {
  const settings = view.single("backup");
  const { backup, offSite } = settings?.state ?? {};
  const local = reports.map((one) =>
    one.result?.localError === undefined ? one : { ...one, result: undefined, error: one.result.localError },
  );
  const saved = local.flatMap(({ machineId, result }) => (result === undefined ? [] : view.nameOf(machineId))).sort();
  const failed = local.find(({ error, isOffline }) => error !== undefined && (!isOffline || saved.length === 0));
  const uploader = reports.find(({ machineId }) => plan.location !== undefined && machineId === plan.serverId);
  const localError = failed && `saving on ${view.nameOf(failed.machineId)} failed: ${failed.error}`;
  const cause = uploader?.error ?? uploader?.result?.offSiteError;
  const offSiteError = cause && `copying off-site failed: ${cause}`;
  const isOffSite = uploader !== undefined && cause === undefined;
  const note = (old: typeof backup, isSaved: boolean, message: string | undefined) => ({
    succeededMs: isSaved ? operation.phaseMs : old?.succeededMs,
    failure: message === undefined ? undefined : { message, atMs },
  });
  if (settings !== undefined)
    change.putSingle("backup", {
      ...settings,
      locations: recordNotes(settings, plan, uploader?.result?.noted ?? [], atMs),
      state: {
        ...settings.state,
        backup: note(backup, saved.length > 0, localError),
        offSite: note(offSite, isOffSite, offSiteError),
        unsavedMs: isOffSite ? settings.state.changedMs : settings.state.unsavedMs,
      },
    });
  const error = localError ?? offSiteError;
  const message = error ?? `saved on ${saved.join(", ")}${uploader === undefined ? "" : " and off-site"}`;
  change.put("operation", operation.id, { ...operation, end: { atMs, isSuccess: error === undefined, message } });
}
