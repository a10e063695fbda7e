// Chooses the backups that bring a service's data closest to a wanted time. With a log volume, that is a backup of the data and a replay of the log.

import type { Backup, Choice, VolumeRecord } from "@keelson/service-records/schemas";
import type { LoggedSet } from "./log-volumes.ts";

export interface Selection {
  readonly volume: VolumeRecord;
  /** Missing for a log volume that starts empty. */
  readonly backup?: Backup | undefined;
  readonly replay?: Choice["replay"];
}

export interface Moment {
  /** The time to which the data returns. */
  readonly atMs: number;
  /** How far it may get, if its log continues beyond the records. */
  readonly reachMs?: number;
  readonly selections: readonly Selection[];
}

export interface MomentQuery {
  /** Infinity for the newest data. */
  readonly atMs: number;
  /** Only this backup may end the moment. */
  readonly id?: string | undefined;
  /** A backup of the data must have been complete by this time. Default: `atMs`. */
  readonly doneMs?: number;
  readonly isAvailable?: Availability | undefined;
}

/** Says which backups a storage has. Default: all. */
export type Availability = (backup: Backup) => boolean;

/** The times that one backup of a log can restore: any from `fromMs` to `untilMs`. */
export interface Stretch {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly shipped: Backup;
  /** For each volume of the data, the backups that the log continues, the oldest first. */
  readonly bases: ReadonlyMap<VolumeRecord, readonly Backup[]>;
}

export const isConsistent = ({ inconsistency }: Backup): boolean => inconsistency === undefined;

/** Bounds the record of a volume. */
const RETURNS_MAX = 50;

/** Clocks may differ by this much without being wrong. */
export const SKEW_MS = 10 * 60_000;

/** Leaves out the backups that claim to be newer than one that was made after them. One of the clocks was wrong. */
export function dropMisdated(backups: readonly Backup[]): Backup[] {
  const inOrder: Backup[] = [];
  let limitMs = Infinity;
  for (const backup of backups.toReversed()) {
    if (backup.atMs <= limitMs) inOrder.push(backup);
    limitMs = Math.min(limitMs, backup.atMs + SKEW_MS);
  }
  return inOrder.reverse();
}

/**
 * Reports whether a backup belongs to other data than the volume had at some time. An undo or a second restore can
 * return to an earlier history, although another one has newer backups.
 */
export function isGivenUp(volume: VolumeRecord, { atMs }: Backup, wantedMs = Infinity): boolean {
  const { replaced, earlierReturns = [] } = volume;
  const last = earlierReturns.find(({ untilMs }) => wantedMs < untilMs) ?? replaced;
  if (last?.lastBackupMs === undefined || wantedMs < last.atMs) return false;
  return last.lastBackupMs < atMs && atMs <= last.atMs;
}

/** Returns the `earlierReturns` of a volume whose data is being replaced again. */
export function listEarlierReturns(volume: VolumeRecord, untilMs: number): VolumeRecord["earlierReturns"] {
  const { replaced, earlierReturns = [], backups } = volume;
  const returns = [...earlierReturns];
  if (replaced?.lastBackupMs !== undefined)
    returns.push({ lastBackupMs: replaced.lastBackupMs, atMs: replaced.atMs, untilMs });
  const needed = returns.filter((one) => backups.some(({ atMs }) => one.lastBackupMs < atMs && atMs <= one.atMs));
  return needed.length === 0 ? undefined : needed.slice(-RETURNS_MAX);
}

/** Returns the backups of a volume that are candidates for some time. For the newest data, their order counts. */
export function listCandidates(volume: VolumeRecord, wantedMs: number, isAvailable?: Availability): Backup[] {
  const usable = volume.backups.filter(
    (one) => isConsistent(one) && !isGivenUp(volume, one, wantedMs) && isAvailable?.(one) !== false,
  );
  return wantedMs === Infinity ? dropMisdated(usable) : usable;
}

/**
 * Reports whether a backup of a log only continues data that was given up. An import and its undo leave the log alone.
 */
export function continuesGivenUp(data: readonly VolumeRecord[], { stamp }: Backup, wantedMs: number): boolean {
  return data.some((volume) => {
    const bases = volume.backups.filter((base) => base.stamp?.lineage === stamp?.lineage);
    return bases.length > 0 && bases.every((base) => isGivenUp(volume, base, wantedMs));
  });
}

const findDoneMs = ({ atMs, doneMs = atMs }: Backup): number => doneMs;

/**
 * Returns the times that a backup of a log can restore, or undefined if a link of the chain is missing. Restores,
 * recoveries, the retention and the status all ask this function.
 */
export function findStretch(
  data: readonly VolumeRecord[],
  shipped: Backup,
  isAvailable: Availability = () => true,
): Stretch | undefined {
  const { log, stamp, atMs: untilMs } = shipped;
  if (log === undefined || data.length === 0 || !isAvailable(shipped)) return undefined;
  const isContinued = (base: Backup) =>
    isConsistent(base) && isAvailable(base) && base.stamp?.lineage === stamp?.lineage && base.atMs >= log.sinceMs;
  const bases = new Map(data.map((volume) => [volume, volume.backups.filter(isContinued)]));
  const starts = Array.from(bases.values(), (some) => Math.min(...some.map(findDoneMs)));
  const fromMs = Math.max(...starts);
  return fromMs <= untilMs ? { fromMs, untilMs, shipped, bases } : undefined;
}

/** Returns the last backup of a volume that a query admits without a replay, and that `fits` accepts. */
export function findLastBackup(
  volume: VolumeRecord,
  { atMs, id, doneMs = atMs, isAvailable }: MomentQuery,
  fits: (backup: Backup) => boolean = () => true,
): Backup | undefined {
  if (id !== undefined) return volume.backups.findLast((one) => one.id === id && isAvailable?.(one) !== false);
  return listCandidates(volume, doneMs, isAvailable).findLast((one) => one.atMs <= atMs && fits(one));
}

/**
 * Returns the time to which a volume was restored, if it has had no backup between that restore and `atMs`. What it had
 * at that time is then the newest copy of its data.
 */
export function findUnsavedRestoreMs(
  volume: VolumeRecord | undefined,
  atMs: number,
  isAvailable?: Availability,
): number | undefined {
  const replaced = volume?.replaced;
  if (volume === undefined || replaced === undefined || atMs < replaced.atMs) return undefined;
  const last = findLastBackup(volume, { atMs, isAvailable });
  return last !== undefined && last.atMs >= replaced.atMs ? undefined : replaced.restoredMs;
}

/**
 * Returns how far a log may be replayed to get the data of some time. After a restore, the rest of that log has the
 * changes that the user has given up, and a stopped database can go without a newer backup for days.
 */
export function limitReplay({ data: [volume] }: LoggedSet, atMs: number, isAvailable?: Availability): number {
  const restoredMs = findUnsavedRestoreMs(volume, atMs, isAvailable);
  if (restoredMs === undefined) return atMs;
  // A base that was restored without its log counts from its end.
  return volume?.backups.find((base) => base.atMs === restoredMs)?.doneMs ?? restoredMs;
}

/** The log starts empty, because the service would otherwise find in it the changes that it is about to make. */
function chooseWithoutReplay({ log, data }: LoggedSet, query: MomentQuery): Moment | undefined {
  const isInTime = (one: Backup) => findDoneMs(one) <= (query.doneMs ?? query.atMs);
  const bases = data.map((volume) => ({ volume, backup: findLastBackup(volume, query, isInTime) }));
  const times = bases.map(({ backup }) => backup?.atMs).filter((atMs) => atMs !== undefined);
  if (times.length === 0 || times.length < data.length) return undefined;
  return { atMs: Math.min(...times), selections: [...bases, { volume: log }] };
}

/** Reports whether a log may go on until some time, although nobody knows how far it reaches. */
function mayReach({ log, data }: LoggedSet, shipped: Backup, atMs: number): boolean {
  if (shipped.log?.isOpen !== true || shipped.log.isFound === true) return false;
  const isReplaced = (one: Backup) =>
    one.atMs > shipped.atMs && one.atMs <= atMs && one.stamp?.lineage !== shipped.stamp?.lineage;
  return ![log, ...data].some(({ backups }) => backups.some(isReplaced));
}

function chooseWithReplay(set: LoggedSet, shipped: Backup, query: MomentQuery): Moment | undefined {
  const stretch = findStretch(set.data, shipped, query.isAvailable);
  if (stretch === undefined || query.atMs < stretch.fromMs) return undefined;
  const endMs = Math.min(query.atMs, stretch.untilMs);
  const bases = Array.from(stretch.bases, ([volume, backups]) => ({
    volume,
    backup: backups.findLast((one) => findDoneMs(one) <= endMs),
  }));
  const series = shipped.log?.isOpen ? shipped.log.series : undefined;
  const replay = { untilMs: query.atMs === Infinity ? undefined : query.atMs, series };
  const reachMs = mayReach(set, shipped, query.atMs) ? query.atMs : endMs;
  return { atMs: endMs, reachMs, selections: [...bases, { volume: set.log, backup: shipped, replay }] };
}

export const measureReach = ({ atMs, reachMs = atMs }: Moment): number => reachMs;

/** Returns the latest moment until a time for a service with a log volume. Of equal ones it prefers the first, which needs the least work. */
export function chooseMoment(set: LoggedSet, query: MomentQuery): Moment | undefined {
  const { id, atMs, doneMs = atMs, isAvailable } = query;
  const shipments =
    id === undefined
      ? listCandidates(set.log, doneMs, isAvailable).filter((one) => !continuesGivenUp(set.data, one, doneMs))
      : set.log.backups.filter((one) => one.id === id);
  return [chooseWithoutReplay(set, query), ...shipments.map((one) => chooseWithReplay(set, one, query))]
    .filter((moment) => moment !== undefined)
    .reduce<Moment | undefined>(
      (best, one) => (best && measureReach(best) >= measureReach(one) ? best : one),
      undefined,
    );
}

/** Returns what an operation stores of a selection. `target` is the volume that gets the data. */
export const toChoice = ({ volume, backup, replay }: Selection, target = volume): Choice => ({
  volume: target.id,
  from: backup && { repository: volume.id, backup: backup.id },
  replay,
});
