import type { Backup, BackupSettings, Retention } from "@keelson/service-records/schemas";
import { DAY_MS, HOUR_MS, LOG_AGE_MS_MAX, WEEK_MS } from "./policy.ts";

export const DEFAULT_RETENTION: Retention = { hourly: 24, daily: 30, weekly: 4, monthly: 6 };
/** Damage is usually noticed within this time, during which later backups must not displace the ones from before it. */
const RECENT_MS = 48 * HOUR_MS;
/** Bounds the volume's record. Each cause is counted separately, so a frequent schedule cannot displace the backups of deploys. */
const RECENT_KEPT = 100;
const MONTH_MS = (365.25 / 12) * DAY_MS;
/** The number of backups from before a loss of data that stay, and for how long. */
const [LOSSES_KEPT, LOSS_KEPT_MS] = [5, 6 * MONTH_MS];

type Settings = Pick<BackupSettings, "retention" | "hasOwnRetention">;

/** Returns the retention in force. Version 0.5.0 stored its own default, which had 7 days, and did not note what the operator had set. */
export function readRetention({ retention, hasOwnRetention }: Settings): Retention {
  const { hourly, daily, weekly, monthly } = retention;
  return !hasOwnRetention && [hourly, daily, weekly, monthly].join() === "24,7,4,6" ? DEFAULT_RETENTION : retention;
}

const takeLast = (count: number, some: readonly Backup[]) => some.slice(Math.max(0, some.length - count));
const keepLastOfEach = (some: readonly Backup[], group: (backup: Backup) => unknown) => [
  ...new Map(some.map((one) => [group(one), one])).values(),
];
const thin = (some: readonly Backup[], periodMs: number) =>
  keepLastOfEach(some, ({ atMs }) => Math.floor(atMs / periodMs));

/**
 * Returns the backups that a volume keeps for its own sake, the oldest first. expiry.ts adds those that a log needs.
 * As in restic, `daily: 30` keeps the last backup of each of the last 30 days
 * that have one, so a long outage of the backups does not expire them all. Inconsistent backups are counted separately, and cannot displace good ones.
 */
export function applyRetention(backups: readonly Backup[], settings: Settings, nowMs: number): Backup[] {
  const retention = readRetention(settings);
  const kinds = Map.groupBy(backups, ({ inconsistency, log }) => `${inconsistency === undefined} ${log === undefined}`);
  const kept = new Set(
    [...kinds.values()].flatMap((kind) => [
      ...selectEssential(kind, nowMs),
      ...(kind[0]?.log === undefined ? selectByAge(kind, retention, nowMs) : selectEarlierLogs(kind, retention)),
      ...(settings.hasOwnRetention ? [] : selectFromEarlierVersion(kind)),
    ]),
  );
  return backups.filter((backup) => kept.has(backup));
}

/** Returns the backups that stay whatever the operator has set. */
function selectEssential(backups: readonly Backup[], nowMs: number): Backup[] {
  const where = (isIncluded: (backup: Backup) => boolean) => backups.filter(isIncluded);
  return [
    ...takeLast(1, backups),
    ...takeLast(
      1,
      where(({ tested }) => tested !== undefined),
    ),
    // The off-site copy of the cluster's state may not know the newest one yet.
    ...takeLast(
      2,
      where(({ location }) => location !== undefined),
    ),
    ...where(({ replacedMs }) => replacedMs !== undefined && nowMs - replacedMs < WEEK_MS),
    ...takeLast(
      LOSSES_KEPT,
      where(({ loss }) => loss !== undefined && nowMs - loss.atMs < LOSS_KEPT_MS),
    ),
  ];
}

function selectByAge(
  backups: readonly Backup[],
  { hourly, daily, weekly, monthly }: Retention,
  nowMs: number,
): Backup[] {
  // An operator who has lowered the number of hours has asked for fewer recent backups.
  const isLowered = hourly < DEFAULT_RETENTION.hourly;
  const recent = backups.filter(({ atMs, cause, isAfterDeploy }) =>
    isLowered ? nowMs - atMs < hourly * HOUR_MS && (cause !== "schedule" || isAfterDeploy) : nowMs - atMs < RECENT_MS,
  );
  return [
    ...Map.groupBy(recent, ({ cause }) => cause)
      .values()
      .map((same) => takeLast(RECENT_KEPT, same)),
    thin(recent, HOUR_MS),
    takeLast(hourly, thin(backups, HOUR_MS)),
    takeLast(daily, thin(backups, DAY_MS)),
    takeLast(weekly, thin(backups, WEEK_MS)),
    takeLast(monthly, thin(backups, MONTH_MS)),
  ].flat();
}

/**
 * Returns the time since which every second that a log can restore must stay restorable. It counts back from the log's
 * last backup, and only as far as each backup can reach. So neither an outage nor a wrong clock expires the history.
 */
export function findLogHorizonMs(backups: readonly Backup[], { hourly, daily }: Retention): number {
  let leftMs = Math.max(daily * DAY_MS, hourly * HOUR_MS);
  const times = backups.map(({ atMs }) => atMs).sort((a, b) => b - a);
  let horizonMs = times[0] ?? 0;
  for (const atMs of times) {
    const gapMs = Math.min(horizonMs - atMs, LOG_AGE_MS_MAX);
    if (gapMs >= leftMs) return atMs + gapMs - leftMs;
    leftMs -= gapMs;
    horizonMs = atMs;
  }
  return horizonMs - leftMs;
}

/**
 * Only the backups of a log from version 0.6.0 say which release ran in their time. An upgrade must not delete them.
 */
function selectEarlierLogs(backups: readonly Backup[], retention: Retention): Backup[] {
  const earlier = backups.filter(({ log, stamp }) => log?.series !== stamp?.lineage);
  return (earlier.at(-1)?.atMs ?? -Infinity) > findLogHorizonMs(backups, retention) ? earlier : [];
}

/** Version 0.5.0 kept the last three backups from before deploys and the last five manual ones, however old. An upgrade must not delete them. */
function selectFromEarlierVersion(backups: readonly Backup[]): Backup[] {
  const withCause = (wanted: Backup["cause"]) => backups.filter(({ cause }) => cause === wanted);
  return [...takeLast(3, withCause("deploy")), ...takeLast(5, withCause("user"))].filter(({ stamp }) => !stamp);
}
