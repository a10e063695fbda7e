// The commands that show volumes, backups and operations.
import { formatSize, spacedTable } from "@keelson/cli";
import { formatTime } from "@keelson/cli/times";
import type { BackupEntity, RestorePointEntity, VolumeEntity } from "@keelson/services/client";
import { describeProjectCopies, describeSpans, OLD_COPY, presentAsBackup } from "../backup-times.ts";
import type { Context, Io } from "../io.ts";
import { describeActivity, describeOutcome, formatFacts, formatProblems, formatTimeAgo } from "../volume-text.ts";

interface ListFormat {
  readonly isJson: boolean;
  readonly hasLegend: boolean;
}

function printList<T>(
  io: Io,
  { isJson, hasLegend }: ListFormat,
  items: readonly T[],
  columns: Readonly<Record<string, (item: T) => string>>,
): void {
  if (isJson) return io.out(`${JSON.stringify(items, null, 2)}\n`);
  const rows = items.map((item) => Object.values(columns).map((format) => format(item) || "-"));
  io.out(spacedTable(hasLegend ? [Object.keys(columns), ...rows] : rows));
}

/** Runs `fleetctl volume list`. */
export async function listVolumes({ io, services }: Context, format: ListFormat): Promise<number> {
  const { volumes } = await services.call("listVolumes", {});
  printList(io, format, volumes, {
    VOLUME: ({ name }) => name,
    MACHINE: ({ machine, state }) => (state === "in-use" || state === "unused" ? machine : `${machine} (${state})`),
    SIZE: ({ sizeBytes }) => (sizeBytes === undefined ? "" : formatSize(sizeBytes)),
    "USED BY": ({ usedBy }) => usedBy.map((unit) => unit.replace(/\.service$/, "")).join(","),
    BACKUP: ({ backup }) => describeOutcome(backup),
    "OFF-SITE": ({ offSite }) => describeOutcome(offSite, ""),
    TESTED: ({ test }) => describeOutcome(test, ""),
    RECOVERABLE: ({ recoverableMs }) => (recoverableMs === undefined ? "" : `up to ${formatTimeAgo(recoverableMs)}`),
  });
  if (!format.isJson) for (const line of formatProblems(volumes.flatMap(({ problems }) => problems))) io.err(line);
  return 0;
}

/** Runs `fleetctl volume operations`. */
export async function listOperations({ io, services }: Context, format: ListFormat): Promise<number> {
  printList(io, format, (await services.call("listOperations", {})).operations, {
    ID: ({ id }) => id,
    STARTED: ({ createdMs }) => formatTime(createdMs),
    KIND: ({ kind }) => kind,
    SUBJECT: ({ subject }) => subject,
    CAUSE: ({ cause }) => cause,
    STATE: ({ end }) => (end === undefined ? "running" : end.isSuccess ? "succeeded" : "failed"),
    DETAILS: (operation) => (operation.end?.message ?? describeActivity(operation)).replaceAll(/\s+/g, " "),
  });
  return 0;
}

const POINT_COLUMNS: Readonly<Record<string, (point: RestorePointEntity) => string>> = {
  ID: ({ id }) => id,
  TIME: ({ atMs }) => formatTime(atMs),
  RELEASE: ({ release }) => String(release),
  CAUSE: ({ cause }) => cause,
  VOLUMES: ({ volumes }) => volumes.map(({ name }) => name).join(","),
  NOTES: ({ isComplete, sinceMs }) =>
    [!isComplete && "incomplete", sinceMs !== undefined && `any time since ${formatTime(sinceMs)}`]
      .filter(Boolean)
      .join(", "),
};

const BACKUP_COLUMNS: Readonly<Record<string, (backup: BackupEntity) => string>> = {
  ID: ({ id }) => id,
  VOLUME: (backup) => backup.volume,
  TIME: ({ atMs }) => formatTime(atMs),
  SIZE: ({ sizeBytes, cause }) => (cause === OLD_COPY ? "" : formatSize(sizeBytes)),
  PAUSE: ({ pauseMs }) => (pauseMs === undefined ? "" : `${(pauseMs / 1_000).toFixed(1)}s`),
  CAUSE: ({ cause }) => cause,
  STORED: ({ server, isOffSite }) => [server, isOffSite && "off-site"].filter(Boolean).join(","),
  NOTES: ({ isConsistent, isTested, isProtected }) =>
    [!isConsistent && "inconsistent", isTested && "tested", isProtected && "protected"].filter(Boolean).join(","),
};

/** Runs `fleetctl backup list`. */
export async function listBackups(
  { io, services }: Context,
  volume: string | undefined,
  format: ListFormat,
): Promise<number> {
  const { backups, points, oldCopies = [], spans = [] } = await services.call("listBackups", { volume });
  if (points === undefined) {
    const rows = [...backups, ...oldCopies.map(presentAsBackup)].sort((a, b) => a.atMs - b.atMs);
    printList(io, format, rows, BACKUP_COLUMNS);
  } else printList(io, format, points, POINT_COLUMNS);
  if (format.isJson || !format.hasLegend) return 0;
  // Scripts read the table, so what follows it goes to standard error.
  const ofCopies = points === undefined ? [] : describeProjectCopies(oldCopies);
  for (const line of [...ofCopies, ...describeSpans(spans)]) io.err(line);
  return 0;
}

/** Runs `fleetctl backup status`. */
export async function showBackupStatus({ io, services }: Context, isJson: boolean): Promise<number> {
  const status = await services.call("getBackupStatus", {});
  const { isActive, isSuspended, location, server, retention, state, recoverable = [], problems } = status;
  const describeCopy = (copy: VolumeEntity["offSite"]) => (copy ? `, last off-site copy ${describeOutcome(copy)}` : "");
  const facts = formatFacts([
    ["Backups", isSuspended ? "suspended until you run fleetctl backup resume" : "active"],
    ["Server", server ?? "chosen automatically for each volume"],
    ["Off-site", location ?? "not configured"],
    [
      "Retention",
      Object.entries(retention ?? {})
        .map(([period, count]) => `${count} ${period}`)
        .join(", "),
    ],
    ["Cluster", state && `last backup ${describeOutcome(state.backup)}${describeCopy(state.offSite)}`],
    ...recoverable.map(({ volume, untilMs }) => [
      "Volume",
      untilMs === undefined
        ? `${volume} is not recoverable yet`
        : `${volume} is recoverable up to ${formatTime(untilMs)} (${formatTimeAgo(untilMs)})`,
    ]),
  ]);
  if (isJson) io.out(`${JSON.stringify(status, null, 2)}\n`);
  else {
    io.out(isActive ? facts : "This cluster has no backups yet. They start with the first deploy.\n");
    for (const line of formatProblems(problems)) io.out(`${line}\n`);
  }
  return problems.some(({ severity }) => severity === "error") ? 1 : 0;
}
