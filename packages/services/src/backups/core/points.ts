// A restore point is a saved release together with backups that have run with it. Each backup that names a release is
// the anchor of one, and so is each backup of a log, whose release the timeline knows.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, SavedRelease, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { readOwn } from "../../core/catalog.ts";
import { isMigration } from "../../core/revisions.ts";
import { listDependents, listOwners } from "./code.ts";
import { findRestoredSet, type LoggedSet, readShippedSet } from "./log-volumes.ts";
import {
  type Availability,
  chooseMoment,
  continuesGivenUp,
  findLastBackup,
  findUnsavedRestoreMs,
  isConsistent,
  limitReplay,
  listCandidates,
  type Moment,
  type MomentQuery,
  measureReach,
  type Selection,
} from "./moments.ts";
import { formatTime } from "./sources.ts";
import { findPeriod, findRecordedPeriod, listPeriods } from "./timeline.ts";
import { formatName, listUsers, readVolumes } from "./usage.ts";

export interface RestorePoint {
  readonly anchor: Backup;
  /** The name of `release`. */
  readonly name: string;
  readonly release: SavedRelease;
  readonly atMs: number;
  /** See `Moment.reachMs`. */
  readonly reachMs: number;
  readonly selections: readonly Selection[];
  /**
   * The volumes that have backups, but none from a time when this code ran. They get their last earlier one, if any.
   * The backups of a volume that one has replaced count as its own.
   */
  readonly unmatched: readonly VolumeRecord[];
}

/** A volume by itself, or the volumes of a service with a log. */
type Part = LoggedSet | { readonly log?: undefined; readonly data: readonly [VolumeRecord] };

/** Returns the set of a volume in a release, if it was a log then. */
function findSet(view: ServiceView, log: VolumeRecord, release: SavedRelease): LoggedSet | undefined {
  const codes = release.volumes;
  // Turning a log off changes no code. But only an ordinary volume gets ordinary backups on a schedule.
  const isOrdinary = ({ log: span, cause, stamp }: Backup) =>
    span === undefined &&
    cause === "schedule" &&
    stamp?.release !== undefined &&
    view.get("saved", stamp.release) === release;
  if (log.backups.some(isOrdinary)) return undefined;
  const isListed = (id: string) => Object.hasOwn(codes, id);
  const fitting = log.backups.filter(({ stamp }) => stamp?.code === codes[log.id]);
  const shipped = fitting.findLast((one) => one.log?.volumes.every(isListed));
  if (shipped !== undefined) return readShippedSet(view, log, shipped);
  const set = fitting.some((one) => one.log === undefined) ? undefined : findRestoredSet(view, log);
  return set?.log.id === log.id ? { log, data: set.data.filter(({ id }) => isListed(id)) } : undefined;
}

function listParts(view: ServiceView, release: SavedRelease): Part[] {
  const volumes = readVolumes(view, Object.keys(release.volumes));
  const sets = volumes.flatMap((volume) => findSet(view, volume, release) ?? []);
  const isInSet = ({ id }: VolumeRecord) => sets.some(({ log, data }) => [log, ...data].some((one) => one.id === id));
  return [...sets, ...volumes.flatMap((volume): Part[] => (isInSet(volume) ? [] : [{ data: [volume] }]))];
}

/** `fits` limits the backups of a volume without a log. */
function chooseForPart(part: Part, query: MomentQuery, fits?: (backup: Backup) => boolean): Moment | undefined {
  const { atMs, id } = query;
  // No backup of the log is left for the data of that time, so it starts empty.
  if (part.log !== undefined && part.data.length === 0)
    return id === undefined ? { atMs, selections: [{ volume: part.log }] } : undefined;
  if (part.log !== undefined) return chooseMoment(part, query);
  const [volume] = part.data;
  const backup = findLastBackup(volume, query, fits);
  return backup && { atMs: backup.atMs, selections: [{ volume, backup }] };
}

/** Returns what a part gets in a release if its data has run with that release's code. */
function chooseMatching(view: ServiceView, part: Part, release: SavedRelease, query: MomentQuery): Moment | undefined {
  // Only backups from the middle of a deploy are passed over. Code that a rollback has brought back has older ones, too.
  const moment = chooseForPart(part, query, ({ stamp }) => Boolean(stamp?.code));
  if (moment === undefined || part.data.length === 0) return moment;
  const { log } = part;
  if (log === undefined || moment.selections.every(({ replay }) => replay === undefined)) {
    const fits = ({ volume, backup }: Selection) =>
      backup === undefined || backup.stamp?.code === release.volumes[volume.id];
    return moment.selections.every(fits) ? moment : undefined;
  }
  const period = findPeriod(view, release.project, log, moment.atMs);
  return period && view.get("saved", period.release)?.volumes[log.id] === release.volumes[log.id] ? moment : undefined;
}

interface PointQuery {
  readonly project: string;
  readonly atMs: number;
  readonly isAvailable?: Availability | undefined;
  /** Whether the point is wanted as it was in its own time, whatever later restores have given up. */
  readonly isHistoric?: boolean;
  /** The time that the user has asked for. No log replays what a restore had given up by then. */
  readonly wantedMs?: number;
}

/** The release of a point, and what it gives to the volumes of its anchor. */
interface Start {
  readonly name: string;
  readonly release: SavedRelease;
  readonly moment: Moment;
}

function startAtBackup(view: ServiceView, volume: VolumeRecord, anchor: Backup, query: PointQuery): Start | undefined {
  const name = anchor.stamp?.release;
  const release = name === undefined ? undefined : view.get("saved", name);
  if (name === undefined || release?.project !== query.project) return undefined;
  const own = listParts(view, release).find(({ log, data }) => [log, ...data].some((one) => one?.id === volume.id));
  // With a log the time is exact, so a backup that was still being made then must not count.
  const readyMs = own?.log === undefined ? anchor.atMs : (anchor.doneMs ?? 0);
  const moment = own && readyMs <= query.atMs ? chooseForPart(own, { ...query, id: anchor.id }) : undefined;
  return moment && { name, release, moment };
}

/**
 * No release fits the data of a time at which a deploy was under way, so the log stops before it. The newest data is
 * never given up for that: it gets the release that was being replaced, as after a crash in the middle of the deploy.
 */
function startInLog(view: ServiceView, log: VolumeRecord, anchor: Backup, query: PointQuery): Start | undefined {
  const endMs = Math.min(query.atMs, anchor.atMs);
  const find = query.atMs === Infinity ? findPeriod : findRecordedPeriod;
  const period = find(view, query.project, log, endMs);
  const release = period && view.get("saved", period.release);
  if (period === undefined || release === undefined) return undefined;
  const set = readShippedSet(view, log, anchor);
  if (!set.data.every(({ id }) => Object.hasOwn(release.volumes, id))) return undefined;
  const { untilMs = Infinity } = period;
  const atMs = query.atMs !== Infinity && endMs > untilMs ? untilMs : query.atMs;
  const moment = chooseMoment(set, { ...query, atMs, id: anchor.id });
  return moment && { name: period.release, release, moment };
}

/**
 * Returns the time at which a part had the data that belongs with an anchor. A restore in place saves and replaces each
 * machine's volumes by themselves, so a fast one may already have other data when a slow one is saved.
 */
function findOwnTimeMs({ data }: Part, anchor: Backup): number {
  const anchorMs = anchor.doneMs ?? anchor.atMs;
  const last = data[0]?.backups.findLast(({ atMs }) => atMs <= anchorMs);
  if (anchor.replacedMs === undefined || last?.replacedMs === undefined) return anchorMs;
  return Math.min(anchorMs, last.replacedMs - 1);
}

/**
 * Returns the volumes that the users of a volume have given up before a release, as they do in a major upgrade. A user
 * of `anchored` is left out, since the point has its present data.
 */
function listGivenUp(
  view: ServiceView,
  volume: VolumeRecord,
  release: SavedRelease,
  anchored: VolumeRecord,
): VolumeRecord[] {
  const served = listUsers(view, anchored);
  const users = listUsers(view, volume).filter((unit) => !served.includes(unit));
  const others = [...view.all("volume").values()].filter(({ id }) => !Object.hasOwn(release.volumes, id));
  return others.filter(({ formerUsers = [] }) => formerUsers.some((unit) => users.includes(unit)));
}

function buildPoint(
  view: ServiceView,
  volume: VolumeRecord,
  anchor: Backup,
  query: PointQuery,
): RestorePoint | undefined {
  const start = (anchor.log === undefined ? startAtBackup : startInLog)(view, volume, anchor, query);
  if (start === undefined) return undefined;
  const { name, release, moment } = start;
  const reachMs = measureReach(moment);
  const selections = [...moment.selections];
  const unmatched: VolumeRecord[] = [];
  const isOwn = (one: VolumeRecord | undefined) => moment.selections.some((own) => own.volume.id === one?.id);
  for (const part of listParts(view, release).filter(({ log, data }) => ![log, ...data].some(isOwn))) {
    const doneMs = query.isHistoric ? Math.min(query.atMs, findOwnTimeMs(part, anchor)) : query.atMs;
    const momentMs = Math.min(moment.atMs, doneMs);
    const restoredMs = findUnsavedRestoreMs(part.data[0], momentMs, query.isAvailable);
    const { wantedMs } = query;
    const limitMs = part.log && wantedMs !== undefined ? limitReplay(part, wantedMs, query.isAvailable) : Infinity;
    const ofPart = { atMs: Math.min(restoredMs ?? reachMs, limitMs), doneMs, isAvailable: query.isAvailable };
    const matched = chooseMatching(view, part, release, ofPart);
    selections.push(...((matched ?? chooseForPart(part, ofPart))?.selections ?? []));
    // Otherwise restored data would be mixed with data from before that restore.
    const isAbandoned =
      matched?.atMs !== restoredMs &&
      matched?.selections.some(({ volume: { replaced }, backup }) => {
        const replacedMs = replaced?.atMs ?? 0;
        return backup !== undefined && backup.atMs < replacedMs && replacedMs <= momentMs;
      });
    const isThere = (one: Backup) => isConsistent(one) && query.isAvailable?.(one) !== false;
    const hasBackup = ({ backups }: VolumeRecord) => backups.some(isThere);
    const isSaved = (one: VolumeRecord) => hasBackup(one) || listGivenUp(view, one, release, volume).some(hasBackup);
    if (matched === undefined || isAbandoned) unmatched.push(...part.data.filter(isSaved));
  }
  return { anchor, name, release, atMs: moment.atMs, reachMs, selections, unmatched };
}

function listAnchors(
  view: ServiceView,
  project: string,
  listBackups: (volume: VolumeRecord) => readonly Backup[],
): { volume: VolumeRecord; anchor: Backup }[] {
  const isOwn = ({ log, stamp }: Backup) => log !== undefined || stamp?.release?.startsWith(`${project}.`) === true;
  return [...view.all("volume").values()].flatMap((volume) =>
    listBackups(volume)
      .filter(isOwn)
      .map((anchor) => ({ volume, anchor })),
  );
}

/** Returns the restore points of a project until some time, the oldest first. */
export function listPoints(view: ServiceView, project: string, atMs = Infinity): RestorePoint[] {
  const points = new Map<string, RestorePoint>();
  for (const { volume, anchor } of listAnchors(view, project, ({ backups }) => backups.filter(isConsistent))) {
    const point = points.has(anchor.id)
      ? undefined
      : buildPoint(view, volume, anchor, { project, atMs, isHistoric: true });
    if (point !== undefined) points.set(anchor.id, point);
  }
  return [...points.values()].sort(compareReach);
}

/** Of the backups of a log that all reach the time, the earliest is enough. */
const compareReach = (a: RestorePoint, b: RestorePoint): number =>
  a.reachMs - b.reachMs || b.anchor.atMs - a.anchor.atMs || 0;

/** Returns the point that a restore or a recovery takes for some time. */
export const findPoint = (view: ServiceView, project: string, atMs = Infinity, isAvailable?: Availability) =>
  findBest(view, { project, atMs, isAvailable }, (volume, point) => isUsable(view, volume, point));

/** Returns the point with the newest data until some time, even if another volume has no backup that fits it. */
export const findNewestPoint = (view: ServiceView, project: string, atMs: number) =>
  findBest(view, { project, atMs }, () => true);

function findBest(
  view: ServiceView,
  { project, atMs, isAvailable }: PointQuery,
  accepts: (anchored: VolumeRecord, point: RestorePoint) => boolean,
): RestorePoint | undefined {
  const measureLimit = ({ atMs: ownMs, log }: Backup) => (log?.isOpen ? Number.MAX_SAFE_INTEGER : ownMs);
  const listUsable = (volume: VolumeRecord) =>
    listCandidates(volume, atMs, isAvailable).filter(
      (one) => !continuesGivenUp(readShippedSet(view, volume, one).data, one, atMs),
    );
  const anchors = listAnchors(view, project, listUsable);
  anchors.sort((a, b) => measureLimit(b.anchor) - measureLimit(a.anchor));
  let best: RestorePoint | undefined;
  for (const { volume, anchor } of anchors) {
    if (best !== undefined && measureLimit(anchor) < best.reachMs) break;
    const set = findRestoredSet(view, volume);
    const untilMs = set === undefined ? atMs : limitReplay(set, atMs, isAvailable);
    const point = buildPoint(view, volume, anchor, { project, atMs: untilMs, wantedMs: atMs, isAvailable });
    if (point === undefined || !accepts(volume, point)) continue;
    if (best === undefined || compareReach(point, best) > 0) best = point;
  }
  return best;
}

function isUsable(view: ServiceView, anchored: VolumeRecord, point: RestorePoint): boolean {
  return point.anchor.log !== undefined || point.unmatched.every((volume) => mayLagBehind(view, volume, anchored));
}

/**
 * Reports whether a volume may have data from an earlier release than a database. That holds for a client's volume,
 * such as the uploads. It also holds for another store that the database does not need, unless that has a migration.
 */
export function mayLagBehind(view: ServiceView, volume: VolumeRecord, database: VolumeRecord): boolean {
  const ofDatabase = listDependents(view, database);
  const own = listDependents(view, volume);
  const isOfClient = own.length > 0 && own.length < ofDatabase.length && own.every((one) => ofDatabase.includes(one));
  const owners = listOwners(view, database);
  const isIndependent = owners.length > 0 && !own.some((one) => owners.includes(one) || isMigration(one.wanted));
  return isOfClient || isIndependent;
}

/**
 * A point in a log is usable although another volume lags behind. Returns the volumes that would then lack a
 * migration of its release.
 */
export function listUnmigrated(view: ServiceView, { unmatched, selections, release }: RestorePoint): VolumeRecord[] {
  const log = selections.find(({ replay }) => replay !== undefined)?.volume;
  const lacksMigration = (volume: VolumeRecord) => {
    const stamp = selections.find((one) => one.volume.id === volume.id)?.backup?.stamp;
    const earlier = view.get("saved", stamp?.release ?? "")?.services ?? {};
    const migrations = listDependents(view, volume).filter(({ wanted }) => isMigration(wanted));
    return migrations.some(({ name }) => readOwn(earlier, name)?.hash !== readOwn(release.services, name)?.hash);
  };
  return unmatched.filter((volume) => log !== undefined && !mayLagBehind(view, volume, log) && lacksMigration(volume));
}

export const isComplete = ({ unmatched }: RestorePoint): boolean => unmatched.length === 0;

/** Reports whether the release of a point has a volume of which nothing is left. */
export const lacksVolume = (view: ServiceView, { release }: RestorePoint): boolean =>
  Object.keys(release.volumes).some((id) => view.get("volume", id) === undefined);

/** Returns the projects that have restore points or are about to get some. Destroyed ones are included. */
export const listSavedProjects = (view: ServiceView): string[] =>
  [...new Set(Array.from(view.all("saved").values(), ({ project }) => project))].sort();

export interface WantedTime {
  readonly atMs?: number | undefined;
  readonly exactMs?: number | undefined;
}

/** Returns the time to which a project is to return. It is the exact one if the project has a log. */
export function chooseTime(
  view: ServiceView,
  project: string,
  { atMs, exactMs = atMs }: WantedTime,
): number | undefined {
  const hasLog = (volume: VolumeRecord) =>
    volume.backups.some(({ log }) => log !== undefined) && listPeriods(view, project, volume).length > 0;
  return view.all("volume").values().some(hasLog) ? exactMs : atMs;
}

/** Returns the point with some id, or else the last complete one until a time. @throws ServiceError */
export function choosePoint(
  view: ServiceView,
  project: string,
  { backup: id, atMs }: { readonly backup?: string | undefined; readonly atMs?: number | undefined },
): RestorePoint {
  const point =
    id === undefined
      ? findPoint(view, project, atMs)
      : listPoints(view, project, atMs).find(({ anchor }) => anchor.id === id);
  if (point !== undefined && id === undefined && lacksVolume(view, point))
    throw new ServiceError(
      `at the restore point ${point.anchor.id}, ${project} had a volume that has been deleted together with its backups. To restore the rest, and start with that volume empty, add --id ${point.anchor.id}`,
    );
  const unmigrated = point === undefined || id !== undefined ? [] : listUnmigrated(view, point);
  if (unmigrated.length > 0)
    throw new ServiceError(
      `no backup of ${unmigrated.map(formatName).join(", ")} has the migration of that time. Choose a complete point from fleetctl backup list ${project}, or add --id ${point?.anchor.id} and afterwards run the migration with fleetctl run`,
    );
  if (point !== undefined) return point;
  const until = atMs === undefined ? "" : ` up to ${formatTime(atMs)}`;
  throw new ServiceError(
    `${project} has no ${id === undefined ? `complete restore point${until}` : `restore point ${id}`} (see: fleetctl backup list ${project}). ` +
      "A backup that was made during a deploy, or by Keelson 0.5.0, belongs to none. To restore such a backup, name its volume or its service",
  );
}
