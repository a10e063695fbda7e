// The work that the controller gives to machines. Every task may be interrupted at any moment and run again, also after it has succeeded.
// A task that has succeeded is durable.
import type { MachineId, UnitName } from "@keelson/types";
import type { NeededFiles, Snapshot } from "./reports.ts";

/** A directory, or rarely a single file. It has the same path on every machine. */
export interface VolumeRef {
  /** Matches `[a-z0-9-]+`. It is also the name of the volume's repository, on servers and off-site. */
  readonly id: string;
  readonly path: string;
  /**
   * Whether a move skips the volume if it does not exist. Otherwise a missing volume is an error.
   * If such a volume is empty after its installation, rkt fills it from the image.
   */
  readonly isOptional?: boolean;
}

/** A unit that uses some of a task's volumes. It need not be running or loaded. */
export interface VolumeUser {
  readonly unit: UnitName;
  /** The task's volumes as the unit sees them. `target` is the mount point in its container, and `name` is what users call the volume. */
  readonly mounts: readonly { readonly name: string; readonly path: string; readonly target?: string }[];
  /** `BackupLive=`, as paths of the machine. Each is a volume or lies inside one. */
  readonly livePaths: readonly string[];
  /** `BackupCommand=` and `RestoreCheck=`, split into words. */
  readonly backupCommand?: readonly string[];
  readonly restoreCheck?: readonly string[];
  /** `BackupLogCommand=`, split into words. */
  readonly logCommand?: readonly string[];
  /** What a ready replica answers on, besides the health check of its container. `host` is tried if it refuses `localhost`. */
  readonly probe?: { readonly port: number; readonly path?: string; readonly host?: string };
  /** Whether it may need other services in order to become ready. */
  readonly hasDependencies: boolean;
  readonly timeoutMs: number;
  /** The unit file of the release that ran on a backup, if it is not the loaded one. Its files are in `/run/fleet/files/<filesName>`. */
  readonly saved?: { readonly content: string; readonly filesName: string };
}

/** Where a snapshot is read. A copy of a snapshot is found by the id of its original. */
export type SnapshotSource =
  /** The volume's repository on a server, or with `isFetched` the one that `fetch` has filled for this operation. */
  | { readonly serverId: MachineId; readonly isFetched?: boolean }
  /** Only given to servers. Nothing is written there, not even a lock. */
  | { readonly location: string };

/** `repository` is the id of the volume from which the snapshots were taken. */
export interface SnapshotList {
  readonly repository: string;
  readonly snapshots: readonly string[];
}

/**
 * Makes a backup that of a *log volume*, in which a service records its changes in files that it writes only once (`BackupLog=`). Nothing is frozen
 * or staged. `BackupLogCommand=` runs first if the service is running. If it fails, the files are still stored, and the snapshot gets an `inconsistency`.
 */
export interface LogShipment {
  /** The snapshot's tag, which matches `[a-z0-9-]+`. A later snapshot with the same tag continues the same log. */
  readonly series: string;
  /** The last snapshot of the series. If the files still have its `digest`, it is returned and nothing is stored. */
  readonly previous?: Snapshot | undefined;
  /** Files that were last written before this time are deleted from the volume first. */
  readonly deleteBeforeMs?: number | undefined;
  /**
   * From the last snapshot of the series. If some of them are gone, or their history has ended, nothing is stored.
   * The result then has only `missingFiles` or `hasNewHistory`.
   */
  readonly needed?: NeededFiles | undefined;
  /** Why the last snapshot of the series is inconsistent. That holds until `BackupLogCommand=` has run again. */
  readonly lastProblem?: string | undefined;
}

/** Asks the service to replay a restored log volume. The request is a file in that volume. */
export interface LogReplay {
  /** Default: to the end of the log. */
  readonly untilMs?: number | undefined;
  /** Restores the source's newest snapshot with this tag instead of the given one. The records of a lost cluster do not list its last snapshots. */
  readonly series?: string | undefined;
}

export interface StoredBackup {
  readonly repository: string;
  readonly snapshot: string;
  readonly source: SnapshotSource;
  readonly files: number;
  readonly sizeBytes: number;
}

export interface VolumeRestore extends VolumeRef, StoredBackup {
  readonly replay?: LogReplay | undefined;
}

interface OnVolumes<Volume = VolumeRef> {
  readonly volumes: readonly Volume[];
}

interface InUse extends OnVolumes {
  readonly users: readonly VolumeUser[];
}

interface OnRepositories {
  readonly repositories: readonly string[];
  /** These are repaired first (see `reportsDamage`). */
  readonly damaged?: readonly string[];
}

/** The arguments of each task. An *incoming* directory belongs to one operation and volume, and an *old copy* is named after the operation that left it. */
export interface Tasks {
  /** Checks that the volumes can be installed here: there is room, none is a mount point, and unless `mayReplace` no path holds data. */
  "check-target": OnVolumes & {
    readonly sizeBytes: number;
    readonly mayReplace: boolean;
    /** The volumes that will be deleted first, so that their space counts as free. */
    readonly cleared?: readonly string[] | undefined;
  };
  /** Copies volumes that are in use to the incoming directories of another machine. It trusts nothing that an earlier attempt has sent. */
  send: InUse & { readonly targetId: MachineId };
  /** Sends what has changed since `send`, after the users have stopped. Fails if anything still writes. Sets `sizeBytes` to the volumes' size. */
  "finish-send": OnVolumes & { readonly targetId: MachineId };
  /** Fails if a container that fleet does not manage has mounted one of the volumes. fleet's units have stopped. */
  "check-unused": OnVolumes;
  /**
   * Fails unless the volumes have the old copy `copy`. With `isMeasuring`, it reads their directories and sets
   * `changedMs`.
   */
  "check-copy": OnVolumes & { readonly copy: string; readonly isMeasuring?: boolean };
  /** Fills and seals the incoming directories with a copy of the old copy `copy`, which stays unchanged. */
  "clone-copy": OnVolumes & { readonly copy: string };
  /** Lets a client list or read files of the old copy `copy`, with the same protocol as `browse`. */
  "browse-copy": { readonly volume: VolumeRef; readonly copy: string };
  /** Turns what is at each path into an old copy, and renames the incoming directory, or the old copy `copy`, into its place. Sets `setAside`. */
  install: OnVolumes & { readonly copy?: string };
  /** Turns what is at each path, if anything, into an old copy. Sets `setAside`. */
  "set-aside": OnVolumes;
  /** Deletes old copies, and with `isWhole` the volumes themselves, after the check of `check-unused`. */
  remove: OnVolumes & { readonly copies: readonly string[]; readonly isWhole: boolean };

  /** Makes a consistent copy of one volume, and sends it to a client as a tar file. Sets `sizeBytes` and `pauseMs`. */
  export: InUse;
  /** Unpacks the tar file of a client into the incoming directory of one volume. Sets `sizeBytes`. */
  import: OnVolumes;
  /** Starts isolated copies of the users on the incoming directories, and runs `RestoreCheck=`. May set `filesOnly`. */
  trial: InUse;
  /** Starts an isolated copy of the one user, waits until it is ready or for `waitMs`, and runs the command of a client in it. It cannot be repeated. */
  exec: InUse & { readonly waitMs?: number | undefined };
  /** Lets a client list or read files of a snapshot. The source is this server, or a location. */
  browse: Pick<VolumeRestore, "repository" | "snapshot" | "source">;

  /** Creates this server's repositories if they are missing, and removes stale locks. A new one cuts files like its counterpart at `location`. */
  "open-repositories": OnRepositories & { readonly location?: string | undefined };
  /** Creates the repositories at an off-site location if they are missing. */
  "open-off-site": OnRepositories & { readonly location: string };
  /** Stores one consistent copy of all volumes on a server, which may be this machine, or instead at `location`. Sets `snapshots` and `pauseMs`. */
  backup: InUse & {
    readonly serverId: MachineId;
    readonly location?: string | undefined;
    /** Reads the volumes themselves, because a temporary copy would not fit or is not needed. */
    readonly skipsCopy?: boolean | undefined;
    readonly log?: LogShipment | undefined;
  };
  /** Reads all data of some snapshots without storing it, and compares the number and size of the files. Only for servers. */
  verify: { readonly snapshots: readonly (StoredBackup & Pick<LogReplay, "series">)[] };
  /** Fills the incoming directories, and compares the number and size of the files. The volumes in `empty` get an empty directory. */
  restore: OnVolumes<VolumeRestore> & { readonly empty?: readonly VolumeRef[] | undefined };
  /** Copies snapshots from this server to an off-site location, after repairing the `damaged` repositories there. Each list ends with its newest snapshot. May set `skipped`. */
  upload: { readonly lists: readonly SnapshotList[]; readonly location: string; readonly damaged?: readonly string[] };
  /** Sets `missing` to those of some snapshots that an off-site location lacks. It reads none of their data. */
  "find-missing": { readonly list: SnapshotList; readonly location: string };
  /** Copies snapshots from off-site locations into temporary repositories, for a machine that cannot read them there. For `series`, see `LogReplay`. */
  fetch: {
    readonly lists: readonly (SnapshotList & { readonly location: string; readonly series?: string | undefined })[];
  };
  /** Deletes all snapshots but those in `keep` and frees their space, on this server or at `location`. A missing repository is skipped, and an empty local one is deleted. */
  prune: { readonly keep: readonly SnapshotList[]; readonly location?: string };
  /** Stores etcd's snapshot and the cluster keys on this server and at `location`, and thins out the earlier ones. Sets `sizeBytes`, and may set `offSiteError`, `localError` and `noted`. */
  "save-state": {
    readonly location?: string | undefined;
    /** Earlier locations, which get a note that names `location` once the state is there. */
    readonly predecessors?: readonly string[] | undefined;
  };
  /** Checks that this server can use a location and finds the cluster's repository there. With `mayCreate` it tries all rights, and creates that repository. */
  "check-location": { readonly location: string; readonly mayCreate: boolean };
}

export type Task = { [Type in keyof Tasks]: { readonly type: Type } & Tasks[Type] }[keyof Tasks];

/** A task for one machine. Both ids match `[a-z0-9-]+`. */
export interface Assignment {
  readonly id: string;
  /** Names the incoming directories, old copies and temporary files of the task. */
  readonly operation: string;
  readonly machineId: MachineId;
  readonly task: Task;
}
