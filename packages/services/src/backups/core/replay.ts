// A restore gives a service an earlier backup and a log, and only the service can replay that log. One that is stopped has not done so.

import type { ServiceView } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import { findRestoredSet } from "./log-volumes.ts";
import { checkReady } from "./readiness.ts";
import { listUsers } from "./usage.ts";

/** The inconsistency of the backup that a restore in place must make of such a volume. It is restored only if the operator names it. */
export const UNREPLAYED = "its service had not replayed the log after the previous restore";

/**
 * Reports whether a volume was restored together with a log, has had no backup since, and has no ready service. A backup of it would pass
 * for the present data, although it lacks the changes in the log. The backups from which it was restored still have all of it.
 */
export function isAwaitingReplay(view: ServiceView, volume: VolumeRecord): boolean {
  const { replaced, backups, machineId } = volume;
  if (replaced === undefined) return false;
  if (backups.some(({ atMs, inconsistency }) => atMs >= replaced.atMs && inconsistency !== UNREPLAYED)) return false;
  if (findRestoredSet(view, volume)?.log.replaced?.operation !== replaced.operation) return false;
  return !listUsers(view, volume).some((name) => {
    const unit = view.fleet.unit(name);
    return unit?.desired === "launched" && !unit.requirements.isRun && checkReady(view, name, machineId) === undefined;
  });
}

/** Reports whether the replay waits for the operator, because the service has no replica. */
export const isReplayPostponed = (view: ServiceView, volume: VolumeRecord): boolean =>
  isAwaitingReplay(view, volume) && listUsers(view, volume).every((name) => view.fleet.unit(name) === undefined);
