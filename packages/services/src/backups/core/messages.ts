// What users read about an operation.

import { formatSize } from "@keelson/cli/quantities";
import type { ServiceView } from "@keelson/service-records/core";
import type { OperationRecord, Phase, Plan, Restore } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { findFetcher } from "./assignments.ts";
import { isLogVolume } from "./log-volumes.ts";
import { UNREPLAYED_WAY_BACK } from "./replay.ts";
import { ONLY_READ, type Success } from "./results.ts";
import { formatInstant, formatTime } from "./sources.ts";
import { formatName, readVolumes } from "./usage.ts";

const formatSeconds = (ms: number): string => `${(Math.max(0, ms) / 1_000).toFixed(1)} s`;

/** Returns what an operation does in a phase. */
export function describePhase(view: ServiceView, { plan, request }: OperationRecord, phase: Phase): string {
  const [target, server] = [plan?.targetId, plan?.serverId].map((id = "") => view.nameOf(id));
  const activities: Record<Phase, string> = {
    open: plan?.isDirect ? "preparing the off-site backup" : `preparing the backup on ${server}`,
    backup: plan?.isDirect ? "backing up off-site" : `backing up to ${server}`,
    verify: request.isCheck ? "checking the off-site copies" : "reading the backup",
    "verify-saved": "reading the backup of the present data",
    clear: `deleting the present data on ${target}`,
    upload: "copying off-site",
    prune: "deleting expired backups",
    "prune-off-site": "deleting expired off-site backups",
    "check-target": `checking ${target}`,
    pull: `pulling images on ${target}`,
    send: `copying to ${target}`,
    fetch: `downloading the off-site copy to ${view.nameOf(findFetcher(plan?.restores) ?? "")}`,
    restore: `restoring on ${target}`,
    import: `unpacking on ${target}`,
    "check-copy": `looking for the old copy on ${target}`,
    trial: "starting a test replica on the restored data",
    exec: `running a copy on ${target}`,
    browse: `reading the backup on ${target}`,
    wait: "waiting for a moment to stop the service",
    stop: "pausing the service",
    install: `putting the data in place on ${target}`,
    start: `starting on ${target}`,
    export: "exporting",
    remove: "deleting",
    "set-aside": `setting the old copy aside on ${target}`,
    "save-state": "saving",
    "create-location": `testing the location from ${server}`,
    "check-location": "testing the location from the other servers",
  };
  return activities[phase];
}

/** Returns the last line of an operation whose phases have all succeeded. */
export function summarize(success: Success): { isSuccess: boolean; message: string } {
  const { view, operation, result } = success;
  const backups = readVolumes(view, operation.volumes).flatMap((volume) => {
    const recorded = volume.backups.find(({ id }) => id === operation.id);
    return recorded ?? { ...result.snapshots?.[volume.id], pauseMs: result.pauseMs };
  });
  const inconsistency = backups.find((backup) => backup.inconsistency !== undefined)?.inconsistency;
  // A restore in place has already judged its backup, before it deleted anything.
  if (inconsistency !== undefined && operation.kind !== "restore")
    return { isSuccess: false, message: `the backup ${operation.id} is inconsistent: ${inconsistency}` };
  const sizeBytes = operation.sizeBytes ?? backups.reduce((sum, backup) => sum + (backup.sizeBytes ?? 0), 0);
  return {
    isSuccess: true,
    message: describeSuccess(success, formatSize(sizeBytes), formatSeconds(backups[0]?.pauseMs ?? 0)),
  };
}

function describeSuccess(success: Success, size: string, pause: string): string {
  const { view, operation, plan, result } = success;
  const { id, kind, request } = operation;
  const backup = plan.restores?.find(({ replay }) => replay === undefined)?.backup;
  const log = plan.restores?.find(({ replay }) => replay !== undefined);
  const replayed = log === undefined ? "" : describeReplay(log);
  const restored =
    backup === undefined ? "the log" : `the backup ${backup.id} from ${formatTime(backup.atMs)}${replayed}`;
  switch (kind) {
    case "backup":
      if (request.isOffSite === true) return "copied off-site";
      return `backup ${id} (${size}, paused ${pause}) is ${describePlace(view, plan)}`;
    case "test":
      if (plan.phases[0] === "verify") return `checked ${restored}; files only: ${ONLY_READ}`;
      if (request.session !== undefined) return `a client has looked into ${plan.copies ? "an old copy" : restored}`;
      return result.filesOnly === undefined
        ? `restored ${restored}, and a test replica became ready on it`
        : `restored ${restored}; files only: ${result.filesOnly}`;
    case "move":
      return `copied ${size}, ${describeSwitch(success)}`;
    case "restore":
      return `restored ${restored}, ${describeSwitch(success)}`;
    case "import":
      if (request.isEmpty === true) return "starts afresh, and its files are kept as an old copy";
      return `imported ${size}, ${describeSwitch(success)}`;
    case "undo":
      if (plan.keepsData) return `continues with the data on ${view.nameOf(plan.targetId ?? "")}`;
      return `returned to the old copy, ${describeSwitch(success)}`;
    case "export":
      return `exported ${size}, paused ${pause}`;
    case "remove": {
      if (request.scope === "old-copies") return "deleted the old copies";
      const hasBackups = readVolumes(view, operation.volumes).some(({ backups }) => backups.length > 0);
      return hasBackups ? "deleted. Its backups are kept until you repeat the command with --backups" : "deleted";
    }
    case "configure":
      return `off-site copies go to ${request.settings?.location?.url}`;
    case "tidy":
      if (request.backup !== undefined) return `deleted the backup ${request.backup}`;
      return plan.phases[0]?.startsWith("prune") ? "freed the space of deleted backups" : "done";
    case "state":
      return "done";
  }
}

function describePlace(view: ServiceView, { serverId = "", location, isDirect }: Plan): string {
  if (isDirect) return "off-site only, to save disk space";
  return `on ${view.nameOf(serverId)}${location === undefined ? "" : " and off-site"}`;
}

function describeReplay({ backup, replay: { untilMs = Infinity, series } = {} }: Restore): string {
  const endMs = series === undefined ? Math.min(backup.atMs, untilMs) : untilMs;
  return endMs === Infinity ? " and all of its log" : ` and its log up to ${formatInstant(endMs)}`;
}

function describeSwitch({ view, operation: { id, kind, volumes, stoppedMs }, plan, nowMs }: Success): string {
  const target = view.nameOf(plan.targetId ?? "");
  const isRunning = plan.units?.some((unit) => view.fleet.states(unit).get(plan.targetId ?? "")?.isLaunched);
  const pause = plan.sourceId === undefined ? "" : `paused ${formatSeconds(nowMs - (stoppedMs ?? nowMs))}, `;
  const outcome = isRunning ? `${pause}ready on ${target}` : `now on ${target}`;
  if ((plan.unreplayed ?? []).length > 0) return `${outcome}. ${UNREPLAYED_WAY_BACK}`;
  const commands = readVolumes(view, plan.cleared ?? []).flatMap((one) => {
    const saved = one.backups.findLast(({ replacedMs }) => replacedMs !== undefined);
    return saved ? `fleetctl backup restore ${quoteShellWord(formatName(one))} --in-place --id ${saved.id}` : [];
  });
  if (commands.length > 0) return `${outcome}. To return to the previous data, run ${commands.join(" and ")}`;
  const replaced = readVolumes(view, volumes).filter(({ oldCopies }) => oldCopies.at(-1)?.operation === id);
  const [volume = replaced[0], ...others] = replaced.filter((one) => !isLogVolume(one));
  if (volume === undefined) return outcome;
  // Only with the id does an undo take along volumes that it does not name.
  const flag = others.length === 0 ? "" : ` --id ${id}`;
  const keeper = view.nameOf(volume.oldCopies.at(-1)?.machineId ?? "");
  return kind === "move"
    ? `${outcome}. ${keeper} keeps the old copy for 7 days`
    : `${outcome}. ${keeper} keeps the previous data; to return to it, run fleetctl volume undo ${quoteShellWord(formatName(volume))}${flag}`;
}
