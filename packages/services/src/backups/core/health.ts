// Judges whether data is safe. `status`, the dashboard and the alerts all use this. What counts is the age of the last success.

import { formatAge } from "@keelson/cli/quantities";
import { hasCurrentDefaults, type ServiceView } from "@keelson/service-records/core";
import type { Backup, BackupSettings, VolumeRecord } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { COPY_WARNING } from "../../core/copy.ts";
import { mayHaveMigrated } from "../../core/older-versions.ts";
import { suggestRestores } from "./choice-text.ts";
import { isHolding } from "./holds.ts";
import { findLoggedSet, isLogVolume } from "./log-volumes.ts";
import { isLossPresent } from "./loss.ts";
import { findLocation, isGone } from "./machines.ts";
import { isConsistent } from "./moments.ts";
import { hasUnsavedChanges, identifyCopy } from "./old-copies.ts";
import { DAY_MS, findDueMs, HOUR_MS, isBackedUpByDefault, readSettings, WEEK_MS } from "./policy.ts";
import { GRACE_MS, measureLag } from "./promise.ts";
import { listHolding } from "./queue.ts";
import { isReturnUnsaved } from "./recoverable.ts";
import { isAwaited, planRecovery } from "./recovery.ts";
import { isReplayPostponed } from "./replay.ts";
import { describeRescue } from "./rescue.ts";
import { formatTime } from "./sources.ts";
import { describeSurvivor } from "./survivors.ts";
import type { Situation } from "./transaction.ts";
import { findService, formatName, listUsers, readVolumes } from "./usage.ts";

const LOG_GRACE_MS = HOUR_MS;
/** A loss of data may have been intended, so it is an error only at first, and is then mentioned for a while. */
const [LOSS_ERROR_MS, LOSS_WARNING_MS] = [3 * DAY_MS, 30 * DAY_MS];
const SUSPENDED_WARNING =
  "this cluster makes no scheduled backups, because it was recovered from a snapshot or from one server, and may not know the newest ones. To continue with its data, run fleetctl backup resume > KEY_FILE. To get the newest off-site backups instead, use osctl cluster init --from-backup";

export interface Outcome {
  readonly succeededMs: number | undefined;
  readonly error: string | undefined;
  readonly isOverdue: boolean;
}

export interface Health {
  readonly backup: Outcome;
  readonly offSite?: Outcome;
  readonly test?: Outcome & { readonly filesOnly?: string };
}

export interface Problem {
  readonly severity: "error" | "warning";
  readonly message: string;
}

const raise = (message: string): Problem => ({ severity: "error", message });
const warn = (message: string): Problem => ({ severity: "warning", message });

export function assessVolume(situation: Situation, volume: VolumeRecord): Health {
  const { view, nowMs } = situation;
  const { scheduledMs } = volume;
  const [good, location] = [volume.backups.filter(isConsistent), findLocation(view)];
  // Nothing would clear the failure of a volume that gets no scheduled backups.
  const isActive = scheduledMs !== undefined && !view.single("backup")?.isSuspended && !isReplayPostponed(view, volume);
  const { failures = {}, backups = [] } = isActive ? volume : {};
  const graceMs = isLogVolume(volume) ? LOG_GRACE_MS : GRACE_MS;
  const isLate = (lastMs: number | undefined, sinceMs = 0) =>
    isActive && nowMs > Math.max(sinceMs, findDueMs(situation, volume, lastMs) ?? Infinity) + graceMs;
  const [localMs, offSiteMs] = [good.at(-1)?.atMs, good.findLast((backup) => backup.location === location?.id)?.atMs];
  const tested = good.findLast((backup) => backup.tested)?.tested;
  const inconsistency = backups.at(-1)?.inconsistency;
  return {
    backup: {
      succeededMs: localMs,
      error: failures.backup?.message ?? (inconsistency && `the last backup is inconsistent: ${inconsistency}`),
      isOverdue: isLate(localMs),
    },
    offSite: location && {
      succeededMs: offSiteMs,
      error: failures.offSite?.message,
      isOverdue: isLate(offSiteMs, location.createdMs),
    },
    test: {
      succeededMs: tested?.atMs,
      filesOnly: tested?.filesOnly,
      error: failures.test && `the restore test did not pass: ${failures.test.message}`,
      isOverdue: isActive && good.length > 0 && nowMs > Math.max(tested?.atMs ?? 0, scheduledMs) + WEEK_MS + DAY_MS,
    },
  };
}

/** After a day, a restored cluster is probably not a drill, and somebody has forgotten to resume it. */
const isResumeOverdue = ({ nowMs }: Situation, { recovery, state }: BackupSettings): boolean =>
  nowMs > (recovery?.waitUntilMs ?? state.backup.succeededMs ?? 0) + DAY_MS;

export function assessState(situation: Situation, settings: BackupSettings): Health {
  const [{ view, nowMs }, { state, createdMs, isSuspended }] = [situation, settings];
  const assess = ({ succeededMs, failure }: typeof state.backup, sinceMs: number) => ({
    succeededMs,
    error: isSuspended ? undefined : failure?.message,
    isOverdue: isSuspended
      ? isResumeOverdue(situation, settings)
      : nowMs > Math.max(succeededMs ?? 0, sinceMs) + GRACE_MS,
  });
  const location = findLocation(view);
  return { backup: assess(state.backup, createdMs), offSite: location && assess(state.offSite, location.createdMs) };
}

function listFailures({ nowMs }: Situation, { backup, offSite, test }: Health, name = ""): string[] {
  const steps = [
    ["backup", "run", backup],
    ["off-site copy", "run", offSite],
    ["restore test", "test", test],
  ] as const;
  return steps.flatMap(([noun, command, outcome]) => {
    const { error, isOverdue, succeededMs } = outcome ?? {};
    const age =
      succeededMs === undefined
        ? `it has had no ${noun} yet`
        : `its last ${noun} was ${formatAge(nowMs - succeededMs)} ago`;
    return error !== undefined || isOverdue
      ? `${error ?? age} (to try now: ${`fleetctl backup ${command} ${name && quoteShellWord(name)}`.trim()})`
      : [];
  });
}

export function listVolumeProblems(situation: Situation, volume: VolumeRecord): Problem[] {
  const name = formatName(volume);
  const failures = listFailures(situation, assessVolume(situation, volume), name).map(raise);
  const problems = findLoss(situation, volume) ?? [
    ...failures,
    ...listLag(situation, volume, failures.length > 0),
    ...listUnsavedCopies(situation, volume),
    ...(volume.failures.tidy === undefined ? [] : [raise(volume.failures.tidy.message)]),
    ...listProtected(situation, volume),
    ...listAdvice(situation, volume).map(warn),
  ];
  return problems.map(({ severity, message }) => ({ severity, message: `volume ${name}: ${message}` }));
}

/** For a volume without a log, a failure already says that it is behind. */
function listLag(situation: Situation, volume: VolumeRecord, hasFailed: boolean): Problem[] {
  const { view } = situation;
  const isSaid = hasFailed && findLoggedSet(view, volume) === undefined && !isReturnUnsaved(view, volume);
  const lag = isSaid ? undefined : measureLag(situation, volume);
  if (lag === undefined) return [];
  if (view.fleet.machine(volume.machineId) !== undefined) return [(lag.isExcused ? warn : raise)(lag.message)];
  return [raise(`${volume.machineName} is offline. ${describeRescue(situation, volume)}`)];
}

function listUnsavedCopies({ view }: Situation, volume: VolumeRecord): Problem[] {
  const copies = volume.oldCopies.filter((copy) => hasUnsavedChanges(volume, copy));
  if (copies.length === 0) return [];
  const listed = copies
    .slice(-3)
    .map((copy) => `${identifyCopy(copy)} from ${formatTime(copy.atMs)} on ${view.nameOf(copy.machineId)}`);
  const subject =
    copies.length === 1
      ? `its old copy ${listed.join()}`
      : `its ${copies.length} old copies, such as ${listed.join(", ")},`;
  const command = `fleetctl volume rm ${quoteShellWord(formatName(volume))} --old-copies`;
  return [
    warn(
      `${subject} may have changes that are in no backup. To free the space when you no longer need them, run ${command}`,
    ),
  ];
}

/** Returns undefined if the volume's machine is still part of the cluster. */
function findLoss(situation: Situation, volume: VolumeRecord): Problem[] | undefined {
  const { view } = situation;
  const isDue = isAwaited(view, volume);
  if (!volume.isLost && !isDue && !isGone(situation, volume.machineId)) return undefined;
  if (
    (!isDue && (volume.isLost || listUsers(view, volume).length === 0)) ||
    listHolding(view).some(({ volumes }) => volumes.includes(volume.id))
  )
    return [];
  if (!isDue) return [raise(`${volume.machineName} has been removed. ${describeRescue(situation, volume)}`)];
  const choice = describeSurvivor(view, volume);
  if (choice !== undefined) return [raise(choice)];
  if (volume.failures.recovery !== undefined)
    return [
      raise(
        `${volume.failures.recovery.message} (to choose another backup or machine, see: fleetctl backup restore --help). If the backup is damaged, take it off the list with fleetctl backup rm, and restore again. A log then continues an earlier backup`,
      ),
    ];
  const planned = planRecovery(situation, volume);
  return "id" in planned ? [] : [(planned.needs === "operator" ? raise : warn)(planned.reason)];
}

/** Returns the last backup before a loss. If the log was lost too, its last backup has later commits than the base. */
function findLastIntact(view: ServiceView, volume: VolumeRecord, base: Backup): Backup {
  const shipments = findLoggedSet(view, volume)?.log.backups ?? [];
  const endsLog = ({ loss, stamp, atMs }: Backup) =>
    loss !== undefined && stamp?.lineage === base.stamp?.lineage && atMs > base.atMs;
  return shipments.find(endsLog) ?? base;
}

/** Names the backups from before a sudden loss of data or a failed migration, until a restore has undone that. */
function listProtected({ view, nowMs }: Situation, volume: VolumeRecord): Problem[] {
  const backups = volume.backups.filter(({ atMs }) => atMs > (volume.replaced?.atMs ?? 0));
  const offer = (backup: Backup) =>
    `The backup of ${formatTime(backup.atMs)} is kept. To return to it, run ${suggestRestores(view, [[volume, backup]]).join()}`;
  const losses = volume.backups.flatMap((backup) => {
    const { loss } = backup;
    if (loss === undefined || !isLossPresent(volume, backup) || nowMs - loss.atMs >= LOSS_WARNING_MS) return [];
    if (backup.log !== undefined) {
      const text = `${loss.message} on ${formatTime(loss.atMs)}, so the log has begun again with a new backup of the data. Earlier times stay restorable. Leave it to Keelson to delete files there`;
      return nowMs - loss.atMs < LOSS_ERROR_MS ? warn(text) : [];
    }
    const report = nowMs - loss.atMs < LOSS_ERROR_MS ? raise : warn;
    return report(
      `it seems to have lost its data, because ${loss.message}. ${offer(findLastIntact(view, volume, backup))}`,
    );
  });
  const migrations = [...view.all("service").values()].filter(mayHaveMigrated).flatMap(({ name, protectedBackups }) => {
    const first = backups.find(({ id }) => protectedBackups?.[0]?.includes(id));
    return first ? warn(`the failed deploy of ${name} may have changed it. ${offer(first)}`) : [];
  });
  return [...losses.slice(-1), ...migrations.slice(0, 1)];
}

function listAdvice({ view }: Situation, volume: VolumeRecord): string[] {
  const { failures, scheduledMs, machineId, backups } = volume;
  const [last, users] = [backups.at(-1), listUsers(view, volume)];
  const advice = failures.drain === undefined ? [] : [`the drain could not move it: ${failures.drain.message}`];
  if (scheduledMs === undefined) {
    const services = users.flatMap((unit) => findService(view, unit) ?? []);
    const isFromEarlierVersion = services.length > 0 && !services.some(hasCurrentDefaults);
    if (
      isFromEarlierVersion &&
      isBackedUpByDefault(volume) &&
      users.every((unit) => readSettings(view, unit).backup === undefined)
    )
      advice.push("its backups begin with the next deploy of its service, or with fleetctl backup configure --to");
    return advice;
  }
  if (isReplayPostponed(view, volume))
    advice.push("its backups wait until its service has started, because it was restored together with a log");
  if (failures.check !== undefined && findLocation(view) !== undefined) advice.push(failures.check.message);
  if (failures.prune !== undefined) advice.push(failures.prune.message);
  const bases = readVolumes(view, last?.log?.volumes ?? []).flatMap((one) => one.backups.slice(-1));
  if (bases.some(({ atMs }) => atMs < (last?.log?.sinceMs ?? 0)))
    advice.push("the log no longer reaches back to the last backup of the data. Back that up at least once a week");
  if (last?.files === 0 && last.log === undefined)
    advice.push("its last backup is empty. Check that the service stores its data in this volume");
  if (last?.serverId === machineId && last.location === undefined)
    advice.push("its last backup is on its own machine, and would be lost with it");
  return advice;
}

/** Returns the problems that concern the whole cluster. */
export function listClusterProblems(situation: Situation, settings: BackupSettings): Problem[] {
  const { view } = situation;
  const remind = isResumeOverdue(situation, settings) ? raise : warn;
  const problems = settings.isCopy ? [remind(COPY_WARNING)] : [];
  for (const restore of view.all("restore").values())
    if (restore.end !== undefined && isHolding(restore))
      problems.push(raise(`the restore of ${restore.project} has failed: ${restore.end.message}`));
  if (settings.isSuspended) return settings.isCopy ? problems : [...problems, remind(SUSPENDED_WARNING)];
  for (const text of listFailures(situation, assessState(situation, settings)))
    problems.push(raise(`the cluster's state: ${text}`));
  const hasData =
    settings.isConfigured === true ||
    view
      .all("volume")
      .values()
      .some(({ scheduledMs }) => scheduledMs !== undefined);
  if (!hasData) return problems;
  if (!view.fleet.supports("backups"))
    problems.push(warn("backups run reliably only when all servers have Keelson 0.5.0 or later"));
  if (findLocation(view) === undefined)
    problems.push(warn("no backup leaves the cluster (see: fleetctl backup configure --help)"));
  if (!settings.isExported)
    problems.push(
      warn(
        "you need the key file to read the backups without this cluster. Save it with: fleetctl backup export-key > KEY_FILE",
      ),
    );
  return problems;
}
