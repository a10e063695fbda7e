// What a machine tells the controller. A worker machine could send anything, so every field is bounded.
import * as z from "zod";

export const MESSAGE_LENGTH_MAX = 2_000;
/** Maximum number of directories in an inventory. */
export const INVENTORY_MAX = 1_000;

const count = z.number().min(0);
const message = z.string().transform((text) => text.slice(0, MESSAGE_LENGTH_MAX));

/** `activity` is a few words for users, such as `uploading`. A task whose progress does not change for an hour is given up. */
export const Progress = z.object({ activity: message, doneBytes: count.optional(), totalBytes: count.optional() });
export type Progress = z.infer<typeof Progress>;

/**
 * The number of files in a log volume that were last written between two times, in whole seconds and including both.
 */
export const NeededFiles = z.object({
  files: count,
  fromMs: z.number(),
  untilMs: z.number(),
  /** Identifies the history to which they belong, if the service names one. */
  history: z.string().max(64).optional(),
});
export type NeededFiles = z.infer<typeof NeededFiles>;

/** The newest snapshot of a series in a repository. The log in it has all commits until `atMs`. */
export const LogEnd = z.object({
  series: z.string().max(64),
  snapshot: z.string().regex(/^[0-9a-f]{8,64}$/),
  atMs: count,
});
export type LogEnd = z.infer<typeof LogEnd>;

/** The backup of one volume. `files` and `sizeBytes` count regular files, and a restore must arrive at the same figures. */
export const Snapshot = z.object({
  snapshot: z.string().regex(/^[0-9a-f]{8,64}$/),
  files: count,
  sizeBytes: count,
  /** Set if files changed while they were read. It says why no consistent copy could be made, and names the remedies. */
  inconsistency: message.optional(),
  /** When the oldest of the files was created, if the file system records that. */
  oldestFileMs: count.optional(),
  /** Of a log volume: a hash of the names, sizes and times of its files. */
  digest: z.string().max(64).optional(),
  /** Of a log volume: the files that must still be there at the next backup. */
  needed: NeededFiles.optional(),
});
export type Snapshot = z.infer<typeof Snapshot>;

/** The comment of each task says which fields it sets. */
export const TaskResult = z
  .object({
    /** By volume. */
    snapshots: z.record(z.string(), Snapshot),
    pauseMs: count,
    sizeBytes: count,
    /** The volumes of which the machine now has an old copy. */
    setAside: z.array(z.string()),
    /** The number of needed files that have vanished from a log volume. */
    missingFiles: count,
    /** Whether the service has begun another history in its log volume, which no backup of its data leads to. */
    hasNewHistory: z.boolean(),
    /** By volume: when anything in its old copy was last changed. */
    changedMs: z.record(z.string(), count),
    /** The earlier snapshots that could not be uploaded, because they are missing or damaged. */
    skipped: z.array(Snapshot.shape.snapshot),
    /** The snapshots that are no longer at an off-site location. */
    missing: z.array(Snapshot.shape.snapshot),
    /** Why a restore test could only compare the files. */
    filesOnly: message,
    /** Why the off-site part failed, although the local part succeeded. */
    offSiteError: message,
    /** The reverse: why only the off-site part succeeded. */
    localError: message,
    /** The earlier locations that now name their successor. */
    noted: z.array(z.string()),
  })
  .partial();
export type TaskResult = z.infer<typeof TaskResult>;

/** The state of a task. It is running until it has a result or an error. */
export const TaskReport = z.object({ progress: Progress, result: TaskResult, error: message }).partial();
export type TaskReport = z.infer<typeof TaskReport>;

const Room = z.object({
  /** Free space on the disks for volumes and for repositories. */
  volumeRoomBytes: count,
  repositoryRoomBytes: count,
  /** How much of the latter must stay free. Missing in version 0.5.0. */
  repositoryReserveBytes: count.optional(),
});
export type Room = z.infer<typeof Room>;

export const Inventory = Room.extend({
  /** The volumes that exist, with their disk usage. */
  volumes: z.array(z.object({ path: z.string().max(4_096), sizeBytes: count })).max(INVENTORY_MAX),
});
export type Inventory = z.infer<typeof Inventory>;
