// A restore point is a saved release together with backups that have run with it. Each backup that names a release is the anchor of one.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, SavedRelease, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { findRestoredSet, type LoggedSet, readShippedSet } from "../../backups/core/log-volumes.ts";
import {
  chooseMoment,
  hasCode,
  isConsistent,
  type Moment,
  type MomentQuery,
  measureReach,
  type Selection,
} from "../../backups/core/moments.ts";
import { formatTime } from "../../backups/core/sources.ts";
import { readVolumes } from "../../backups/core/usage.ts";

export interface RestorePoint {
  readonly anchor: Backup;
  /** The name of `release`. */
  readonly name: string;
  readonly release: SavedRelease;
  readonly atMs: number;
  /** See `Moment.reachMs`. */
  readonly reachMs: number;
  readonly selections: readonly Selection[];
  /** The volumes that have backups, but none from a time when this code ran. They get their last earlier one, if any. */
  readonly unmatched: readonly VolumeRecord[];
}

/** A volume by itself, or the volumes of a service with a log. */
type Part = LoggedSet | { readonly log?: undefined; readonly data: readonly [VolumeRecord] };

/** Returns the set of a volume in a release, if it was a log then. */
function findSet(view: ServiceView, log: VolumeRecord, { volumes: codes }: SavedRelease): LoggedSet | undefined {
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

function chooseForPart(part: Part, query: MomentQuery): Moment | undefined {
  // No backup of the log is left for the data of that time, so it starts empty.
  if (part.log !== undefined && part.data.length === 0)
    return query.id === undefined ? { atMs: query.atMs, selections: [{ volume: part.log }] } : undefined;
  if (part.log !== undefined) return chooseMoment(part, query);
  const [volume] = part.data;
  const backup = volume.backups.findLast((one) =>
    query.id === undefined
      ? isConsistent(one) && one.atMs <= query.atMs && hasCode(query, volume, one)
      : one.id === query.id,
  );
  return backup && { atMs: backup.atMs, selections: [{ volume, backup }] };
}

function buildPoint(view: ServiceView, volume: VolumeRecord, anchor: Backup, atMs: number): RestorePoint | undefined {
  const name = anchor.stamp?.release ?? "";
  const release = view.get("saved", name);
  if (release === undefined) return undefined;
  const [parts, codes] = [listParts(view, release), release.volumes];
  const own = parts.find(({ log, data }) => [log, ...data].some((one) => one?.id === volume.id));
  // With a log the time is exact, so a backup that was still being made then must not count.
  const isTooLate = own?.log === undefined ? anchor.atMs > atMs : !anchor.log && (anchor.doneMs ?? 0) > atMs;
  const moment = own && !isTooLate ? chooseForPart(own, { atMs, id: anchor.id, codes }) : undefined;
  if (moment === undefined) return undefined;
  const reachMs = measureReach(moment);
  const [selections, unmatched] = [[...moment.selections], [] as VolumeRecord[]];
  for (const part of parts.filter((one) => one !== own)) {
    const query = { atMs: reachMs, doneMs: atMs };
    const matched = chooseForPart(part, { ...query, codes });
    selections.push(...((matched ?? chooseForPart(part, query))?.selections ?? []));
    // Otherwise restored data would be mixed with data from before that restore.
    const isAbandoned = matched?.selections.some(({ volume: { replaced }, backup }) => {
      const replacedMs = replaced?.atMs ?? 0;
      return backup !== undefined && backup.atMs < replacedMs && replacedMs <= moment.atMs;
    });
    if (matched === undefined || isAbandoned)
      unmatched.push(...part.data.filter(({ backups }) => backups.some(isConsistent)));
  }
  return { anchor, name, release, atMs: moment.atMs, reachMs, selections, unmatched };
}

/** Returns the restore points of a project until some time, the oldest first. */
export function listPoints(view: ServiceView, project: string, atMs = Infinity): RestorePoint[] {
  const points = new Map<string, RestorePoint>();
  for (const volume of view.all("volume").values())
    for (const backup of volume.backups.filter(isConsistent)) {
      const isOwn = view.get("saved", backup.stamp?.release ?? "")?.project === project;
      const point = isOwn && !points.has(backup.id) ? buildPoint(view, volume, backup, atMs) : undefined;
      if (point !== undefined) points.set(backup.id, point);
    }
  // Of the backups of a log that all reach the time, the earliest is enough.
  return [...points.values()].sort((a, b) => a.reachMs - b.reachMs || b.anchor.atMs - a.anchor.atMs || 0);
}

export const isComplete = ({ unmatched }: RestorePoint): boolean => unmatched.length === 0;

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
  const isOwnLog = ({ log, stamp }: Backup) => log && view.get("saved", stamp?.release ?? "")?.project === project;
  return [...view.all("volume").values()].some(({ backups }) => backups.some(isOwnLog)) ? exactMs : atMs;
}

/** Returns the point with some id, or else the last complete one until a time. @throws ServiceError */
export function choosePoint(
  view: ServiceView,
  project: string,
  { backup: id, atMs }: { readonly backup?: string | undefined; readonly atMs?: number | undefined },
): RestorePoint {
  const points = listPoints(view, project, atMs);
  const point = points.findLast((one) => (id === undefined ? isComplete(one) : one.anchor.id === id));
  if (point !== undefined) return point;
  const until = atMs === undefined ? "" : ` up to ${formatTime(atMs)}`;
  throw new ServiceError(
    `${project} has no ${id === undefined ? `complete restore point${until}` : `restore point ${id}`} (see: fleetctl backup list ${project}). ` +
      "A backup that was made during a deploy, or by Keelson 0.5.0, belongs to none. To restore such a backup, name its volume or its service",
  );
}
