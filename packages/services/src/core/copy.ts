// A restored cluster is a copy until `fleetctl backup resume`. It may be a drill, so it must not act in the name of the original.

import type { ServiceView } from "@keelson/service-records/core";
import type { BackupSettings } from "@keelson/service-records/schemas";

const DAY_MS = 86_400_000;

export const COPY_WARNING =
  "this cluster is a copy that was restored from a backup, so it runs no scheduled jobs and orders no certificates. Unless this is a drill, turn these on, and the backups and notifications too: fleetctl backup resume > KEY_FILE";

export const isCopy = (view: ServiceView): boolean => view.single("backup")?.isCopy === true;

/** Returns the time until which scheduled runs belong to the original cluster, which may have started them. */
export function findCopyEndMs(view: ServiceView, nowMs: number): number | undefined {
  if (isCopy(view)) return Number.POSITIVE_INFINITY;
  const resumedMs = view.single("backup")?.resumedMs;
  // A time far in the future came from a wrong clock, and must not hold up the schedules.
  return (resumedMs ?? 0) > nowMs + DAY_MS ? undefined : resumedMs;
}

/** Returns the settings of a copy that has become the real cluster. */
export const endCopy = (old: BackupSettings, nowMs: number): BackupSettings => ({
  ...old,
  isCopy: undefined,
  resumedMs: nowMs,
});
