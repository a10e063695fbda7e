// When a project with a log has run which release. The log goes on through deploys, so this is recorded beside it.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, Period, SavedRelease, VolumeRecord } from "@keelson/service-records/schemas";
import { findHash, readOwn } from "../../core/catalog.ts";
import { isMigration } from "../../core/revisions.ts";
import { findProject, listDependents, readCode } from "./code.ts";
import { isLogVolume } from "./log-volumes.ts";
import { dropMisdated } from "./moments.ts";
import { DAY_MS, MINUTE_MS } from "./policy.ts";
import { readStamp } from "./stamps.ts";
import { listStretches } from "./stretches.ts";
import type { Situation, Transaction } from "./transaction.ts";
import { readVolumes } from "./usage.ts";

/** Bounds the record, and the saved releases that it keeps. */
const PERIODS_MAX = 300;
/**
 * A deploy passes through short periods, in which only some of its services are complete. In a full record, those
 * of this age go first.
 */
const SHORT_KEPT_MS = 2 * DAY_MS;

/** Returns the periods that the backups of a log vouch for. They are all that version 0.6.0 has recorded. */
function listStamped(log: VolumeRecord): Period[] {
  const periods: Period[] = [];
  for (const { log: span, stamp, atMs } of dropMisdated(log.backups))
    if (span !== undefined && stamp?.release !== undefined)
      periods.push({ release: stamp.release, fromMs: span.fromMs, untilMs: atMs });
  return periods;
}

const contains = ({ fromMs, untilMs = Infinity }: Period, atMs: number): boolean => fromMs <= atMs && atMs <= untilMs;

/** Returns the periods in which a project has written a log, the oldest first. */
export function listPeriods(view: ServiceView, project: string, log: VolumeRecord): Period[] {
  const isOwn = ({ release }: Period) => {
    const saved = view.get("saved", release);
    return saved?.project === project && Object.hasOwn(saved.volumes, log.id);
  };
  const recorded = view.get("timeline", project)?.periods.filter(isOwn) ?? [];
  const earlier = listStamped(log).filter((one) => isOwn(one) && one.fromMs < (recorded[0]?.fromMs ?? Infinity));
  const clip = (one: Period) => ({
    ...one,
    untilMs: Math.min(one.untilMs ?? Infinity, recorded[0]?.fromMs ?? Infinity),
  });
  return [...earlier.map(clip), ...recorded];
}

/**
 * Returns the period whose release belongs to the data of some time. Between a restore and the start of its services,
 * that is the restored release, which has no recorded period yet.
 */
export function findPeriod(view: ServiceView, project: string, log: VolumeRecord, atMs: number): Period | undefined {
  const period = findRecordedPeriod(view, project, log, atMs);
  const { replaced } = log;
  const { release, operations = [], end } = view.get("restore", project) ?? {};
  if (period === undefined || release === undefined || replaced === undefined) return period;
  const isRestoredSince = operations.includes(replaced.operation) && period.fromMs <= replaced.atMs;
  if (!isRestoredSince || atMs <= replaced.atMs || (contains(period, atMs) && end !== undefined)) return period;
  const hasLog = Object.hasOwn(view.get("saved", release)?.volumes ?? {}, log.id);
  return hasLog ? { release, fromMs: replaced.atMs, untilMs: replaced.atMs } : period;
}

/** Returns the period of some time, or else the last one before it. */
export function findRecordedPeriod(
  view: ServiceView,
  project: string,
  log: VolumeRecord,
  atMs: number,
): Period | undefined {
  const periods = listPeriods(view, project, log);
  const period = periods.find((one) => contains(one, atMs)) ?? periods.findLast(({ fromMs }) => fromMs <= atMs);
  // The timeline stands still while a server of version 0.6.0 leads, and after the clock has been ahead.
  const stamped = listStamped(log).find((one) => contains(one, atMs));
  if (period === undefined || stamped === undefined || !contains(period, atMs)) return period;
  const readSavedCode = ({ release }: Period) => view.get("saved", release)?.volumes[log.id];
  return readSavedCode(stamped) === readSavedCode(period) ? period : stamped;
}

/** Reports whether the timeline of a project has kept up with a backup of its log. See `findRecordedPeriod`. */
export function isTimelineCurrent(view: ServiceView, project: string, log: VolumeRecord, backup: Backup): boolean {
  const periods = view.get("timeline", project)?.periods;
  const period = periods?.find((one) => contains(one, backup.atMs));
  if (period === undefined) return periods !== undefined;
  return view.get("saved", period.release)?.volumes[log.id] === backup.stamp?.code;
}

/**
 * Returns the last time at which a release is known to have fitted the data. A migration can start before the
 * controller has looked.
 */
function findEndMs(
  { view, nowMs }: Situation,
  logs: readonly VolumeRecord[],
  release: SavedRelease | undefined,
): number {
  const migrations = logs.flatMap((log) => listDependents(view, log)).filter(({ wanted }) => isMigration(wanted));
  const starts = migrations.map((record) => {
    const run = record.runs?.at(-1);
    const isOtherCode = findHash(record, run?.revision ?? 0) !== readOwn(release?.services ?? {}, record.name)?.hash;
    return run !== undefined && isOtherCode ? run.createdMs : nowMs;
  });
  return Math.min(nowMs, ...starts);
}

function addPeriod(situation: Situation, periods: readonly Period[], logs: readonly VolumeRecord[]): readonly Period[] {
  const { view, nowMs } = situation;
  const releases = new Set(logs.map((log) => readStamp(view, log).release));
  const [present] = releases.size === 1 ? releases : [];
  const last = periods.at(-1);
  const added =
    present === undefined ? [] : [{ release: present, fromMs: Math.max(nowMs, last?.untilMs ?? last?.fromMs ?? 0) }];
  if (last === undefined || last.untilMs !== undefined) return added.length === 0 ? periods : [...periods, ...added];
  if (last.release === present) return periods;
  const saved = view.get("saved", last.release);
  const hasSameCode = logs.length > 0 && logs.every((log) => readCode(view, log) === saved?.volumes[log.id]);
  // The next release has only not been saved yet.
  if (hasSameCode && present === undefined) return periods;
  const endMs = hasSameCode ? nowMs : findEndMs(situation, logs, saved);
  const untilMs = endMs < last.fromMs ? Math.max(nowMs, last.fromMs) : endMs;
  return [...periods.slice(0, -1), { ...last, untilMs }, ...added];
}

/** Drops the periods that no log reaches any more. */
function dropExpired({ view, nowMs }: Situation, periods: readonly Period[]): Period[] {
  const ids = new Set(periods.flatMap(({ release }) => Object.keys(view.get("saved", release)?.volumes ?? {})));
  const stretches = readVolumes(view, [...ids]).flatMap((volume) => listStretches(view, volume));
  const oldestMs = Math.min(...stretches.map(({ fromMs }) => fromMs));
  const isFull = periods.length > PERIODS_MAX;
  const isNeeded = ({ fromMs, untilMs }: Period, index: number) => {
    const next = periods[index + 1];
    if (untilMs === undefined) return true;
    if (next === undefined) return stretches.length > 0;
    const isExpendable = isFull && untilMs - fromMs < MINUTE_MS && nowMs - untilMs >= SHORT_KEPT_MS;
    return next.fromMs > oldestMs && !isExpendable;
  };
  return periods.filter(isNeeded).slice(-PERIODS_MAX);
}

/** Brings the timeline of one project up to date. */
export function recordPeriods(situation: Situation, change: Transaction): void {
  const { view } = situation;
  // A copy has the history of its original until it is resumed.
  if (view.single("backup")?.isSuspended) return;
  const logs = [...view.all("volume").values()].filter((one) => isLogVolume(one) && one.scheduledMs !== undefined);
  const byProject = Map.groupBy(logs, (log) => findProject(view, log));
  for (const project of new Set([...byProject.keys(), ...view.all("timeline").keys()])) {
    if (project === undefined) continue;
    const old = view.get("timeline", project)?.periods ?? [];
    const extended = addPeriod(situation, old, byProject.get(project) ?? []);
    const periods = dropExpired(situation, extended);
    if (extended !== old || periods.length < old.length)
      return change.put("timeline", project, periods.length === 0 ? undefined : { periods });
  }
}
