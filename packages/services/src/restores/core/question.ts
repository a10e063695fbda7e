// The newest complete restore point can be much older than the newest backups, if one volume has had none since a
// change of the code, or since its data was replaced. Taking it would lose data, and taking the others could start code
// on data that it does not fit. A recovery cannot tell which is worse, so the operator chooses.

import type { ServiceView } from "@keelson/service-records/core";
import { IN_TRANSIT } from "../../backups/core/code.ts";
import { isLogVolume } from "../../backups/core/log-volumes.ts";
import { findLastBackup, type Selection } from "../../backups/core/moments.ts";
import {
  findNewestPoint,
  isComplete,
  listPoints,
  listUnmigrated,
  type RestorePoint,
} from "../../backups/core/points.ts";
import { HOUR_MS } from "../../backups/core/policy.ts";
import { measureSelections } from "../../backups/core/recoverable.ts";
import { formatInstant } from "../../backups/core/sources.ts";
import { formatName } from "../../backups/core/usage.ts";

/** The backups after a deploy arrive one by one. A recovery in between may return to just before that deploy. */
const LOSS_MAX_MS = HOUR_MS;

/** Returns the choice that the operator has to make before a recovery uses a point, if there is one. */
export function describeQuestion(view: ServiceView, point: RestorePoint, atMs: number): string | undefined {
  const questions = [describeIncompletePoint, describeUnfinishedDeploy, describeMissingMigration];
  return questions.map((describe) => describe(view, point, atMs)).find((question) => question !== undefined);
}

/** A log reaches the new release at once, but a second database does so only with its next backup. */
function describeMissingMigration(view: ServiceView, point: RestorePoint, atMs: number): string | undefined {
  const { project } = point.release;
  const lagging = listUnmigrated(view, point).map(formatName).join(", ");
  const complete = lagging === "" ? undefined : listPoints(view, project, atMs).findLast(isComplete);
  if (complete === undefined) return undefined;
  const command = `fleetctl backup restore ${project} --id`;
  return (
    `${project} has backups up to ${formatInstant(point.atMs)}, but no backup of ${lagging} has the migration of that time. ` +
    `To keep the newest data, run: ${command} ${point.anchor.id}, and afterwards run the migration with fleetctl run. ` +
    `To return all volumes and the code to ${formatInstant(complete.atMs)}, run: ${command} ${complete.anchor.id}`
  );
}

/** The backups from the middle of a deploy belong to no point, and a deploy can stay paused for days. */
function describeUnfinishedDeploy(view: ServiceView, point: RestorePoint, atMs: number): string | undefined {
  const { project } = point.release;
  for (const { volume } of point.selections.filter((one) => !isLogVolume(one.volume))) {
    const last = findLastBackup(volume, { atMs });
    const chosenMs = measureSelections(point.selections, volume) ?? Infinity;
    if (last?.stamp?.code !== IN_TRANSIT || last.atMs - chosenMs <= LOSS_MAX_MS) continue;
    const name = formatName(volume);
    return (
      `${name} has a backup of ${formatInstant(last.atMs)}, but a deploy was unfinished then, so no release is known to fit it. ` +
      `To restore ${project} without that backup, run: fleetctl backup restore ${project} --id ${point.anchor.id}. ` +
      `To get the newer data as well, then run: fleetctl backup restore ${name} --id ${last.id}`
    );
  }
  return undefined;
}

function describeIncompletePoint(view: ServiceView, point: RestorePoint, atMs: number): string | undefined {
  const { project } = point.release;
  const newest = findNewestPoint(view, project, atMs);
  if (newest === undefined || isComplete(newest)) return undefined;
  // Within one release, a point is also incomplete for a moment while a deploy begins. That needs no question.
  const isReplaced = newest.unmatched.some(({ replaced }) => replaced !== undefined && replaced.atMs > point.atMs);
  if (newest.name === point.name && !isReplaced) return undefined;
  // The time of a point is that of its newest backup. Its other volumes can be much older.
  const losesTooMuch = ({ volume }: Selection) => {
    const newestMs = measureSelections(newest.selections, volume) ?? 0;
    // A volume that the point does not have loses all that it has got since.
    const chosenMs = measureSelections(point.selections, volume) ?? Math.max(point.atMs, volume.scheduledMs ?? 0);
    return newestMs - chosenMs > LOSS_MAX_MS;
  };
  if (!newest.selections.some(losesTooMuch)) return undefined;
  const lagging = newest.unmatched.map(formatName).join(", ");
  const command = `fleetctl backup restore ${project} --id`;
  const lack = isReplaced ? "has the data that a restore or an undo gave it" : "has run with their release";
  // An ID names a point as it was in its own time, even if a restore has given up the end of its log since.
  const offered = listPoints(view, project, atMs).find(({ anchor }) => anchor.id === point.anchor.id) ?? point;
  return (
    `${project} has backups up to ${formatInstant(newest.atMs)}, but no backup of ${lagging} ${lack}. ` +
    `To keep the newest data, run: ${command} ${newest.anchor.id}. ` +
    `To return all volumes and the code to ${formatInstant(offered.atMs)}, run: ${command} ${offered.anchor.id}`
  );
}
