// Judges whether a recovery would bring back as much of a volume as the manual promises, whatever the reason.

import { formatAge } from "@keelson/cli/quantities";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import { findLoggedSet, hasUnloggedChanges, isLogVolume } from "./log-volumes.ts";
import { findLocation } from "./machines.ts";
import { findDueMs, HOUR_MS, MINUTE_MS } from "./policy.ts";
import { findAvailability, findRecoverableMs, isReturnUnsaved } from "./recoverable.ts";
import { isAwaitingReplay, isReplayPostponed } from "./replay.ts";
import { listBases } from "./shipping.ts";
import { formatInstant } from "./sources.ts";
import { readLineage } from "./stamps.ts";
import type { Situation } from "./transaction.ts";

/** With a log, a disaster loses at most this much. */
const LOG_PROMISE_MS = 2 * MINUTE_MS;
/** Time for a backup and its upload, and for the others on the same machine, before it counts as overdue. */
export const GRACE_MS = 6 * HOUR_MS;

export interface Lag {
  readonly message: string;
  /** Whether the data is too young to have broken the promise, because it was just restored or has just got its log. */
  readonly isExcused: boolean;
}

function explainLogLag({ view }: Situation, volume: VolumeRecord, log: VolumeRecord): string {
  const bases = listBases(volume, readLineage(view, volume));
  const { unsavedMs } = view.single("backup")?.state ?? {};
  if (isAwaitingReplay(view, volume)) return "its service has not replayed the restored log yet";
  if (bases.length === 0) return "its log waits for a backup of the data";
  const failure = log.failures.backup ?? log.failures.offSite;
  if (failure !== undefined) return `the backup of its log has failed: ${failure.message}`;
  if (bases.every(({ isStranded }) => isStranded))
    return "the backup that its log continues is on a server that is offline";
  if (!bases.some(findAvailability(view))) return "the backup that its log continues is not off-site yet";
  if (unsavedMs !== undefined && unsavedMs === findRecoverableMs(view, volume))
    return "a changed secret or release is not off-site yet";
  return "its log has no newer backup";
}

/** Returns how far a volume is behind the promise, or undefined if it keeps it. */
export function measureLag(situation: Situation, volume: VolumeRecord): Lag | undefined {
  const { view, nowMs } = situation;
  const { scheduledMs, replaced } = volume;
  if (scheduledMs === undefined || isLogVolume(volume)) return undefined;
  if (view.single("backup")?.isSuspended || isReplayPostponed(view, volume)) return undefined;
  if (isReturnUnsaved(view, volume))
    return {
      message:
        "a recovery would bring back the data that its last undo or restore has given up, because the cluster's state is not off-site yet (see: fleetctl volume operations)",
      isExcused: nowMs <= (replaced?.atMs ?? 0) + LOG_PROMISE_MS,
    };
  const untilMs = findRecoverableMs(view, volume);
  const log = hasUnloggedChanges(view, volume) ? undefined : findLoggedSet(view, volume)?.log;
  // Restored data is as old as its backup, and a new location has no backups yet.
  const renewedMs = Math.max(findLocation(view)?.createdMs ?? 0, replaced?.atMs ?? 0);
  const dueMs =
    log === undefined
      ? Math.max(findDueMs(situation, volume, untilMs) ?? Infinity, renewedMs) + GRACE_MS
      : (untilMs ?? 0) + LOG_PROMISE_MS;
  if (nowMs <= dueMs) return undefined;
  const state =
    untilMs === undefined
      ? "a recovery could not bring it back yet"
      : `it is recoverable only up to ${formatInstant(untilMs)} (${formatAge(nowMs - untilMs)} ago)`;
  if (log === undefined) return { message: `${state} (to try now: fleetctl backup run)`, isExcused: false };
  const beganMs = Math.max(scheduledMs, renewedMs, log.loggedMs ?? nowMs);
  return {
    message: `${state}, because ${explainLogLag(situation, volume, log)} (see: fleetctl volume operations)`,
    isExcused: nowMs <= beganMs + LOG_PROMISE_MS,
  };
}
