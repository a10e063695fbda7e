// The newest complete restore point can be much older than the newest backups, if one volume has had none since a
// change of the code. Taking it would lose data, and taking the others could start code on data that it does not fit.
// A recovery cannot tell which is worse, so the operator chooses.

import type { ServiceView } from "@keelson/service-records/core";
import type { Selection } from "../../backups/core/moments.ts";
import { findNewestPoint, isComplete, type RestorePoint } from "../../backups/core/points.ts";
import { HOUR_MS } from "../../backups/core/policy.ts";
import { measureSelections } from "../../backups/core/recoverable.ts";
import { formatInstant } from "../../backups/core/sources.ts";
import { formatName } from "../../backups/core/usage.ts";

/** The backups after a deploy arrive one by one. A recovery in between may return to just before that deploy. */
const LOSS_MAX_MS = HOUR_MS;

/** Returns the choice that the operator has to make before a recovery uses a point, if there is one. */
export function describeQuestion(view: ServiceView, point: RestorePoint, atMs: number): string | undefined {
  const { project } = point.release;
  const newest = findNewestPoint(view, project, atMs);
  if (newest === undefined || newest.name === point.name || isComplete(newest)) return undefined;
  // The time of a point is that of its newest backup. Its other volumes can be much older.
  const losesTooMuch = ({ volume }: Selection) => {
    const newestMs = measureSelections(newest.selections, volume) ?? 0;
    const chosenMs = measureSelections(point.selections, volume) ?? Infinity;
    return newestMs - chosenMs > LOSS_MAX_MS;
  };
  if (!newest.selections.some(losesTooMuch)) return undefined;
  const lagging = newest.unmatched.map(formatName).join(", ");
  const command = `fleetctl backup restore ${project} --id`;
  return (
    `${project} has backups up to ${formatInstant(newest.atMs)}, but no backup of ${lagging} has run with their release. ` +
    `To keep the newest data, run: ${command} ${newest.anchor.id}. ` +
    `To return all volumes and the code to ${formatInstant(point.atMs)}, run: ${command} ${point.anchor.id}`
  );
}
