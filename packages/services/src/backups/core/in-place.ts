// A restore on a disk that has no room for a second copy of the data. A verified backup takes the place of the old copy.

import type { ServiceView } from "@keelson/service-records/core";
import { explainOutdated } from "@keelson/service-records/core";
import type { OperationRecord, Phase, Plan, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { reportsNoRoom } from "@keelson/volumes/core";
import { choosePlace, OFF_SITE } from "./backup-plan.ts";
import { isLogVolume } from "./log-volumes.ts";
import { findLocation, listServers } from "./machines.ts";
import { isAwaitingReplay } from "./replay.ts";
import { formatName, readVolumes } from "./usage.ts";

/** Turns the plan of an ordinary restore into one that saves and deletes the present data first. @throws ServiceError */
export function planInPlace(view: ServiceView, volumes: readonly VolumeRecord[], plan: Plan): Plan {
  const { sourceId, targetId, restores = [] } = plan;
  const outdated = explainOutdated(view, "backupCache");
  if (outdated !== undefined) throw new ServiceError(outdated);
  if (sourceId === undefined || sourceId !== targetId)
    throw new ServiceError("--in-place replaces a volume on its own machine. Leave it out for this restore");
  // A log is small, and keeps its old copy.
  const cleared = volumes.filter((one) => !isLogVolume(one) && restores.some(({ volume }) => volume === one.id));
  const check: Phase[] = ["check-target", ...plan.phases.filter((phase) => phase === "fetch"), "verify"];
  const replace: Phase[] = ["clear", "restore", "install", "start"];
  // No unit has run on a volume since an earlier attempt has saved it.
  const saved = cleared.filter(({ incoming }) => incoming?.savedAs === undefined);
  const common = { ...plan, cleared: cleared.map(({ id }) => id), saved: saved.map(({ id }) => id) };
  if (saved.length === 0) return { ...common, phases: [...check, "wait", "stop", ...replace] };
  const location = findLocation(view)?.id;
  const place =
    location !== undefined && listServers(view).includes(sourceId) ? OFF_SITE : choosePlace(view, saved, []);
  if (place === undefined || place === sourceId || view.single("backup")?.isSuspended)
    throw new ServiceError(
      `--in-place must first save the present data outside ${view.nameOf(sourceId)}, so it needs another server or an off-site location (see: fleetctl backup status)`,
    );
  return {
    ...common,
    phases: [...check, "open", "wait", "stop", "backup", "verify-saved", ...replace],
    unreplayed: saved.filter((one) => isAwaitingReplay(view, one)).map(({ id }) => id),
    serverId: place === OFF_SITE ? sourceId : place,
    isDirect: place === OFF_SITE || undefined,
    location,
  };
}

/** Returns the advice that follows the error of a restore, or of the tidy-up after one. It is empty if the error has nothing to do with room. */
export function adviseInPlace(view: ServiceView, { kind, plan, volumes }: OperationRecord, error: string): string {
  const saved = readVolumes(view, volumes).find(({ incoming }) => incoming?.savedAs !== undefined);
  if (saved !== undefined)
    return `. The service stays stopped, and its previous data is in the backup ${saved.incoming?.savedAs}. Choose a backup with fleetctl backup restore ${quoteShellWord(formatName(saved))} --in-place --id ID`;
  const isCramped = kind === "restore" && plan?.sourceId === plan?.targetId && plan?.phases[0] === "check-target";
  if (!isCramped || !reportsNoRoom(error)) return "";
  const other = "delete old copies with fleetctl volume rm --old-copies, or free other space";
  return plan.cleared === undefined
    ? `. Add --in-place to stop the service, back up the present data and replace it. You can also ${other}`
    : `. The backup does not fit even in place of the present data, so ${other}`;
}
