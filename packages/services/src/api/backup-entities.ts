// The schemas of the calls for volumes and backups. The rules at the top of entities.ts apply.

import { code, list, number, text, texts } from "@keelson/service-records/schemas";
import { Location, LogEnd } from "@keelson/volumes/core";
import * as z from "zod";

/** A volume's name, path or id, or `NAME@MACHINE`. The name of a service, replica or unit stands for all of its volumes, except in `removeVolume`. */
const volume = text.min(1).max(4_096);
const volumes = z.array(volume).max(200);
/** The id of a machine. */
const machineId = text.min(1).max(200).optional();
const flag = z.boolean().default(false);
/** Replaces `atMs` where a log is replayed. For `--at 12:00`, a backup may be from any time in that minute, but a log must stop at its beginning. */
const exactMs = number.optional();

export const VolumeRequest = z.object({ volume });
/** An empty list means all volumes that have backups turned on. */
export const VolumesRequest = z.object({ volumes });
/** Tests the newest backups up to `atMs`. */
export const TestRequest = VolumesRequest.extend({ atMs: number.optional(), exactMs });
const choice = { backup: text.max(64).optional(), atMs: number.optional(), exactMs };
/** These two calls open a session, which a client joins at `/volume-data/<assignment>/session` once the operation has a `transfer`. */
export const BrowseRequest = z.object({ volume, ...choice });
export const BackupExecRequest = z.object({
  /** The name of a service, a replica or a unit, or of a volume that only one of them uses. */
  service: volume,
  ...choice,
  machineId,
  /** Time after which the command runs even if the copy is not ready. Default: as in a restore test. */
  waitMs: z
    .int()
    .min(0)
    .max(50 * 60_000)
    .optional(),
});
export const BackupsQuery = z.object({ volume: volume.optional() });
/** `old-copies` leaves the volume itself alone, and `everything` also deletes its backups. */
export const RemoveVolumeRequest = z.object({ volume, scope: z.enum(["volume", "old-copies", "everything"]) });
/** Creates a named volume if there is none yet. */
export const ImportRequest = z.object({
  volume,
  machineId,
  /** No archive follows. The next container fills the volume from its image. Needs the feature `renewedVolumes`. */
  isEmpty: z.boolean().optional(),
});
/** Moves the volume together with its units and their other volumes. Without a machine, the cluster chooses one. */
export const MoveRequest = z.object({ volume, machineId, maxPauseMs: z.int().min(1_000).max(86_400_000).optional() });
/**
 * `isForced` allows it while the volume's machine is offline but has not been removed. `backup` is the id of an old
 * copy, by default the last one.
 */
export const UndoRequest = z.object({ volume, isForced: flag, backup: choice.backup });
/** `volume` may also be a project, which then returns to a restore point. */
export const RestoreRequest = UndoRequest.extend({
  /** The id of a backup. Default: the newest consistent one, or the newest one up to `atMs`. */
  backup: text.max(64).optional(),
  atMs: number.optional(),
  exactMs,
  /** The volume whose backup is restored, if it is another one. */
  from: volume.optional(),
  machineId,
  /** Volumes without a backup that may start empty on the other machine. */
  forgetData: volumes.default([]),
  /** Saves and deletes the present data first, instead of keeping it as an old copy. */
  isInPlace: z.boolean().optional(),
});
export const RemoveBackupRequest = z.object({ volume, backup: text.min(1).max(64) });

const kept = z.int().min(0).max(100);
/** A missing field stays as it is, and null resets it. An empty request only starts the backups of a cluster that has no services. */
export const ConfigureBackupsRequest = z.object({
  location: Location.nullish(),
  /** The server that stores the backups inside the cluster. */
  machineId: machineId.nullable(),
  retention: z.object({ hourly: kept, daily: kept, weekly: kept, monthly: kept }).partial().optional(),
});
/** `isSaved`: the client writes a key file, so the cluster stops asking for one. */
export const BackupKeyRequest = z.object({ isSaved: flag });
export const BackupKeyEntity = z.object({ backupKey: text, location: Location.optional() });

/** Follows the restore of etcd's snapshot. Repeating it changes nothing, except that `waitMs: 0` ends the wait. */
export const RecoverRequest = z.object({
  clusterKeys: text,
  /** Where the state was read. */
  location: Location,
  /** Set if `location` is the repository directory of this former server. Only the machine that gets the request reads it. */
  formerServerId: machineId,
  /** Time for which a volume waits for a machine with its old machine's name. Default: 10 minutes if this machine has an old name, otherwise none. */
  waitMs: z.int().min(0).optional(),
  /** By the id of each log volume: how far its series reach at `location`. */
  logEnds: z.record(text.max(200), z.array(LogEnd).max(1_000)).optional(),
  /** The time to which projects and volumes return. Default: their last backups. */
  atMs: number.optional(),
  exactMs,
});

export const OperationEntity = z.object({
  id: text,
  /** `state` is the backup of the cluster's own state. `tidy` completes renames and deletes expired copies. `exec` and `browse` are sessions. */
  kind: code(
    "exec",
    "browse",
    "backup",
    "test",
    "move",
    "restore",
    "import",
    "export",
    "undo",
    "remove",
    "state",
    "configure",
    "tidy",
  ),
  cause: code("user", "schedule", "deploy", "drain", "update", "recovery"),
  /** The names of its volumes, or what else it is about. */
  subject: text,
  createdMs: number,
  /** What it does or waits for at the moment, such as `copying to m3`. */
  activity: text,
  doneBytes: number.optional(),
  totalBytes: number.optional(),
  /** The backup that a session looks into, and the time until which it replays a log. */
  backup: z.object({ id: text, atMs: number, replayedMs: number.optional() }).optional(),
  /** Set while an export, an import or a session is ready for its client. */
  transfer: z.object({ machineId: text, assignment: text }).optional(),
  /** For the restore of a project: what it brings back and what it loses, in sentences. */
  plan: texts.optional(),
  /** False once it can only go forward. */
  canCancel: z.boolean(),
  /** `message` is complete, for example `copied 1.3G, paused 7 s, ready on m3`. */
  end: z.object({ atMs: number, isSuccess: z.boolean(), message: text }).optional(),
});
export type OperationEntity = z.infer<typeof OperationEntity>;
/** Empty if there was nothing to do. A repeated request returns the operation that is already under way. */
export const OperationsEntity = z.object({ operations: list(OperationEntity) });

/** `succeededMs` is the time of the last success, and `error` is set if the last attempt has failed. */
const Outcome = z.object({ succeededMs: number.optional(), error: text.optional() });

/** `error`: something has failed or is overdue. `warning`: advice, such as to configure off-site copies. The message names its subject and the remedy. */
const Problem = z.object({ severity: code("error", "warning"), message: text });

/**
 * What a volume contained before an operation replaced it. `id` chooses it like that of a backup. Only `machine` and
 * `atMs` exist in 0.6.0.
 */
const OldCopyEntity = z.object({
  machine: text,
  atMs: number,
  id: text.optional(),
  volume: text.optional(),
  /** Whether it may have changes that are in no backup. It then stays until somebody deletes it. */
  hasUnsavedChanges: z.boolean().optional(),
});
export type OldCopyEntity = z.infer<typeof OldCopyEntity>;

/** A time in which a log can restore a volume or a project to any second. Between two of them is a gap. */
const SpanEntity = z.object({ subject: text, fromMs: number, untilMs: number });
export type SpanEntity = z.infer<typeof SpanEntity>;

export const VolumeEntity = z.object({
  /** The name of its repositories. Missing for a directory that was only found on a machine. */
  id: text.optional(),
  name: text,
  path: text,
  machineId: text,
  machine: text,
  /** `lost`: it waits for its restore after the loss of the cluster. `removed`: only its backups are left. */
  state: code("in-use", "unused", "offline", "lost", "removed"),
  sizeBytes: number.optional(),
  /** Units such as `db@1.service`. */
  usedBy: texts,
  /** `daily` or a cron expression. Missing if it has no scheduled backups. */
  schedule: text.optional(),
  nextBackupMs: number.optional(),
  /** The name of the server that has its newest backup. */
  server: text.optional(),
  backup: Outcome,
  /** Missing if the cluster has no off-site location. */
  offSite: Outcome.optional(),
  test: Outcome.extend({ filesOnly: text.optional() }),
  /**
   * The time up to which a recovery would bring the volume back now, from the off-site location if there is one.
   * Missing in 0.6.0.
   */
  recoverableMs: number.optional(),
  oldCopies: list(OldCopyEntity),
  /** Whether it has the backups of a log. Missing in 0.6.0. */
  isLog: z.boolean().optional(),
  operation: OperationEntity.optional(),
  /** Whether the cluster is about to restore this lost volume, and needs neither the operator nor another machine for that. Missing in 0.5.0. */
  isRestoreDue: z.boolean().optional(),
  problems: list(Problem),
});
export type VolumeEntity = z.infer<typeof VolumeEntity>;
export const VolumesEntity = z.object({ volumes: list(VolumeEntity) });
export type VolumesEntity = z.infer<typeof VolumesEntity>;

export const BackupEntity = z.object({
  /** Volumes that were copied at the same instant share it. */
  id: text,
  volume: text,
  volumeId: text,
  /** restic's id. */
  snapshot: text,
  atMs: number,
  cause: text,
  sizeBytes: number,
  pauseMs: number.optional(),
  image: text.optional(),
  server: text.optional(),
  isOffSite: z.boolean(),
  isConsistent: z.boolean(),
  isTested: z.boolean(),
  /** The release of its project that was running. Missing during a deploy, and in 0.5.0. */
  release: number.optional(),
  /** Whether it stays beyond the retention, because it is from before a failed deploy or a sudden loss of data. */
  isProtected: z.boolean().optional(),
});
export type BackupEntity = z.infer<typeof BackupEntity>;

export const RestorePointEntity = z.object({
  id: text,
  atMs: number,
  /** Set if it has a log, which can also be replayed to any time since this one. */
  sinceMs: number.optional(),
  release: number,
  cause: text,
  /** Whether each volume has a backup that has run with this release. */
  isComplete: z.boolean(),
  volumes: list(z.object({ name: text, backup: text, atMs: number })),
});
export type RestorePointEntity = z.infer<typeof RestorePointEntity>;
/** The oldest first. The name of a project gets `points` instead of backups. */
export const BackupsEntity = z.object({
  backups: list(BackupEntity),
  points: list(RestorePointEntity).optional(),
  oldCopies: list(OldCopyEntity).optional(),
  spans: list(SpanEntity).optional(),
});

/** `laggingLogs` are the log volumes whose last backup is from before the wanted time. After a backup of those, the restore gets closer. */
export const RestorePlanEntity = z.object({ plan: texts, laggingLogs: texts });

export const BackupStatusEntity = z.object({
  /** False in a cluster that has never had a service or a backup. */
  isActive: z.boolean(),
  /** Whether a recovered cluster waits for `fleetctl backup resume`. */
  isSuspended: z.boolean().optional(),
  /** Whether its scheduled jobs and certificate orders wait for that command, too. */
  isCopy: z.boolean().optional(),
  location: text.optional(),
  server: text.optional(),
  retention: z.object({ hourly: number, daily: number, weekly: number, monthly: number }).optional(),
  /** The backups of the cluster's own state. */
  state: z.object({ backup: Outcome, offSite: Outcome.optional() }).optional(),
  /** See `VolumeEntity.recoverableMs`. It lists the volumes with scheduled backups, without their logs. */
  recoverable: list(z.object({ volume: text, machine: text, untilMs: number.optional() })).optional(),
  /** Includes the problems of all volumes. */
  problems: list(Problem),
});
export type BackupStatusEntity = z.infer<typeof BackupStatusEntity>;
