// A restore gives a service an earlier backup and a log, and only the service can replay that log. One that is stopped has not done so.

import type { ServiceView } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import { listOpenRestores } from "./holds.ts";
import { findRestoredSet, isLogGivenUp } from "./log-volumes.ts";
import { checkReady } from "./readiness.ts";
import { listUsers } from "./usage.ts";

/** The inconsistency of the backup that a restore in place must make of such a volume. It is restored only if the operator names it. */
export const UNREPLAYED = "its service had not replayed the log after the previous restore";

/** The backup that a restore in place makes of such data lacks the changes in the log, so it is no way back. */
export const UNREPLAYED_WAY_BACK =
  "The previous restore had not replayed its log yet; to return to its data, repeat it";

/** Returns the log with which a volume was restored, if the volume has had no backup since. */
export function findRestoredLog(view: ServiceView, volume: VolumeRecord): VolumeRecord | undefined {
  const { replaced, backups } = volume;
  if (replaced === undefined) return undefined;
  if (backups.some(({ atMs, inconsistency }) => atMs >= replaced.atMs && inconsistency !== UNREPLAYED))
    return undefined;
  const set = findRestoredSet(view, volume);
  if (set?.log.replaced?.operation !== replaced.operation) return undefined;
  // The restore of a project brings back a release that has the log.
  const isReturning = listOpenRestores(view).some(({ choices }) => choices.some((one) => one.volume === set.log.id));
  return isLogGivenUp(view, set) && !isReturning ? undefined : set.log;
}

/**
 * Reports whether the service of a restored volume has yet to replay its log, as its machine says. A backup would
 * then pass for the present data, although it lacks the changes in the log. The backups from which it was restored
 * still have all of it.
 */
export function isAwaitingReplay(view: ServiceView, volume: VolumeRecord): boolean {
  const operation = findRestoredLog(view, volume)?.replaced?.operation;
  if (operation === undefined) return false;
  const { machineId } = volume;
  const replayed = view.get("volumes", machineId)?.replayed;
  if (replayed !== undefined) return !replayed.includes(operation);
  // A machine of version 0.6.0 does not say so, but a service becomes ready only after its replay.
  return !listUsers(view, volume).some((name) => {
    const unit = view.fleet.unit(name);
    return unit?.desired === "launched" && !unit.requirements.isRun && checkReady(view, name, machineId) === undefined;
  });
}

/** Reports whether the replay waits for the operator, because the service has no replica. */
export const isReplayPostponed = (view: ServiceView, volume: VolumeRecord): boolean =>
  isAwaitingReplay(view, volume) && listUsers(view, volume).every((name) => view.fleet.unit(name) === undefined);
