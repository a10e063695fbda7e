// Restart, then reschedule. Both back off, so that a fault which they cannot cure does not keep the cluster busy.

import type { StateRecord } from "@keelson/fleet";
import type { RepairRecord } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { isReady } from "../health/report.ts";

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];
/** Time for which a replica fails before its service's first move, and the pause after a replica's first restart. Both double, up to an hour. */
const [MOVE_MS, RESTART_PAUSE_MS] = [30_000, 5 * MINUTE_MS];
/** Time for which the next restart waits for the previous replica to become ready. */
const TURN_MS = 5 * MINUTE_MS;
/** A replica that hangs again after this many restarts on one machine is moved. */
const RESTARTS_BEFORE_MOVE = 2;
/** A healthy service forgets the repairs that are older than this. */
const MEMORY_MS = 2 * HOUR_MS;
const [ENTRIES_MAX, REASON_LENGTH_MAX] = [50, 200];

/** A replica that should be running, with what its machine reports. */
export interface Reported {
  readonly unit: UnitName;
  readonly state: StateRecord;
}

export interface RepairInput {
  readonly record: RepairRecord | undefined;
  readonly replicas: readonly Reported[];
  readonly nowMs: number;
  /** Returns the time for which a replica has had a lasting failure on its machine. */
  readonly measureFailingMs: (replica: Reported) => number;
  /** See `canMove`. */
  readonly canMove: (unit: UnitName) => boolean;
}

export interface RepairStep {
  /** The same object if it has not changed; undefined to delete it. */
  readonly record: RepairRecord | undefined;
  /** The replica that the engine is to place again. */
  readonly evicted?: UnitName;
}

const backOff = (firstMs: number, count: number): number => Math.min(HOUR_MS, firstMs * 2 ** count);
/** The clock may have been set back since the repair. */
const calculateAgeMs = ({ atMs }: { atMs: number }, nowMs: number): number => Math.abs(nowMs - atMs);

/** Returns why a replica does not run on its machine: it exits again and again, or the machine refuses it. */
export function findLastingFailure({ state }: Reported): string | undefined {
  if (state.problem !== undefined) return `was refused: ${state.problem}`;
  // A unit that systemd no longer restarts has used up the attempts that its file allows.
  const isLooping = state.isCrashLooping === true && state.activeState !== "failed";
  return isLooping ? `keeps failing, and last ${state.lastExit ?? "exited"}` : undefined;
}

const works = (replica: Reported): boolean => isReady(replica.state) && replica.state.isCrashLooping !== true;

/** Returns the next repair of a service, at most one. A pure function. */
export function stepRepairs({ record, replicas, nowMs, measureFailingMs, canMove }: RepairInput): RepairStep {
  const { restarts = [], moves = [] } = record ?? {};
  const broken = replicas.filter((one) => (findLastingFailure(one) ?? one.state.hungId) !== undefined);
  if (broken.length === 0) return { record: record && forgetOld(record, nowMs) };
  // If replicas fail on several machines and work on none, the machines are not the cause.
  const isLocal = replicas.some(works) || new Set(broken.map(({ state }) => state.machineId)).size === 1;
  const moveMs = backOff(MOVE_MS, moves.length);
  const mayMove = isLocal && moves.slice(-1).every((last) => calculateAgeMs(last, nowMs) >= moveMs);
  for (const replica of broken) {
    const [{ unit, state }, failure] = [replica, findLastingFailure(replica)];
    const { machineId, hungId, healthReason = "no reason is known" } = state;
    const reason = (failure ?? `does not respond: ${healthReason}`).slice(0, REASON_LENGTH_MAX);
    const repair = { unit, machineId, reason, atMs: nowMs };
    const isRestartDue = hungId !== undefined && mayRestart(unit, replicas, restarts, nowMs);
    const isMoveDue = isRestartDue
      ? restarts.filter((one) => one.unit === unit && one.machineId === machineId).length >= RESTARTS_BEFORE_MOVE
      : failure !== undefined && measureFailingMs(replica) >= moveMs;
    // One that has been ready for some seconds may have recovered, so it moves only if it exits again.
    const hasRecovered = isReady(state) && state.lastExit === undefined;
    if (mayMove && isMoveDue && !hasRecovered && canMove(unit))
      return { record: { restarts, moves: [...moves, repair].slice(-ENTRIES_MAX) }, evicted: unit };
    if (isRestartDue) return { record: { moves, restarts: [...restarts, { ...repair, hungId }].slice(-ENTRIES_MAX) } };
  }
  return { record };
}

/** One replica restarts at a time, and each waits longer after every restart of its own. */
function mayRestart(
  unit: UnitName,
  replicas: readonly Reported[],
  restarts: RepairRecord["restarts"],
  nowMs: number,
): boolean {
  const own = restarts.filter((one) => one.unit === unit);
  const [last, lastOwn] = [restarts.at(-1), own.at(-1)];
  if (last === undefined) return true;
  // A restart has not helped. The checks probably wait for a dependency, and more restarts would only interrupt what still works.
  const isUncured = ({ state }: Reported) => state.health === "starting" && state.isFallback === true;
  if (replicas.some(isUncured) && !replicas.some(works)) return calculateAgeMs(last, nowMs) >= HOUR_MS;
  if (lastOwn !== undefined && calculateAgeMs(lastOwn, nowMs) < backOff(RESTART_PAUSE_MS, own.length - 1)) return false;
  return calculateAgeMs(last, nowMs) >= TURN_MS || replicas.some((one) => one.unit === last.unit && works(one));
}

function forgetOld(record: RepairRecord, nowMs: number): RepairRecord | undefined {
  const isRecent = (repair: { atMs: number }) => calculateAgeMs(repair, nowMs) < MEMORY_MS;
  const [restarts, moves] = [record.restarts.filter(isRecent), record.moves.filter(isRecent)];
  if (restarts.length + moves.length === 0) return undefined;
  return restarts.length + moves.length === record.restarts.length + record.moves.length ? record : { restarts, moves };
}
