// The records of volumes and backups in etcd. docs/internals/volumes.md explains how they work together.
import { Inventory, Snapshot, TaskReport } from "@keelson/volumes/core";
import * as z from "zod";

const [text, number, flag] = [z.string(), z.number(), z.boolean().optional()];
const texts = z.array(text);

const Cause = z.enum(["user", "schedule", "deploy", "drain", "update", "recovery"]);
const Failure = z.object({ message: text, atMs: number });

/** What ran on a volume while it was backed up. docs/internals/restore-points.md explains the fields. Missing in version 0.5.0. */
const Stamp = z.object({
  /** Changes when a restore, an import or an undo replaces the data. */
  lineage: text,
  /** A hash of the images and jobs that could change the data. Empty during a deploy of those, and missing if no service uses the volume. */
  code: text.optional(),
  /** The name of the project's saved release. It makes the backup a restore point. */
  release: text.optional(),
});
export type Stamp = z.infer<typeof Stamp>;

/** What the backup of a log volume contains. It continues those backups of `volumes` that have its lineage and were made since `sinceMs`. */
const LogSpan = z.object({
  volumes: texts,
  sinceMs: number,
  /**
   * Its tag in restic, which is its lineage. Version 0.6.0 began a series with another id whenever the code changed.
   */
  series: text,
  /** Since when the backups have had the same code. Only times that the project's timeline lacks are judged by this. */
  fromMs: number,
  /** Set for the last one that a lost cluster has recorded. That cluster may have replaced it with later ones. */
  isOpen: flag,
  /** Set if a recovery has looked up in the storage how far those reach. */
  isFound: flag,
});

const Backup = Snapshot.extend({
  /** The id of the operation that made it. */
  id: text,
  /** By the controller's clock. The time in the snapshot is not used, since a worker could forge it. */
  atMs: number,
  cause: Cause,
  pauseMs: number.optional(),
  image: text.optional(),
  /** The server and the off-site location that have it. */
  serverId: text.optional(),
  location: text.optional(),
  /** When it arrived at `location`. Missing in version 0.6.0. */
  offSiteMs: number.optional(),
  /** Set while its only copy is on a server that has been offline for some time. */
  isStranded: flag,
  tested: z.object({ atMs: number, filesOnly: text.optional() }).optional(),
  /** When it was complete. The data is from some instant between `atMs` and this time. */
  doneMs: number.optional(),
  stamp: Stamp.optional(),
  isAfterDeploy: flag,
  log: LogSpan.optional(),
  /** Set if the next backup has found most of the data gone. */
  loss: Failure.optional(),
  /** Set if it takes the place of an old copy, because a restore in place has deleted the data. */
  replacedMs: number.optional(),
});
export type Backup = z.infer<typeof Backup>;

/** What is known about the data that an operation replaces. Missing in version 0.6.0. */
const CopyFacts = z.object({
  /** Whatever was written until this time is in a backup. */
  savedMs: number.optional(),
  /** The time of the last backup of its history. Any backups between this time and its return belong to other data. */
  lastBackupMs: number.optional(),
  /** The time in its own past to which it was restored, if it has had no backup since. */
  restoredMs: number.optional(),
  /** The times whose changes it lacks, because a restore or an undo has taken them back. The oldest comes first. */
  gaps: z.array(z.object({ fromMs: number, untilMs: number })).optional(),
  /** Set if it was restored with a log that no service has replayed yet. */
  isUnreplayed: flag,
  /** The saved release that has run on it. */
  release: text.optional(),
  /** The id of the project's restore that has replaced it. */
  restore: text.optional(),
});
export type CopyFacts = z.infer<typeof CopyFacts>;

/** What a volume contained before an operation replaced or moved it. */
const OldCopy = CopyFacts.extend({
  operation: text,
  machineId: text,
  atMs: number,
  /** Set until the machine has renamed it. Until then no unit may start on that path. */
  isInPlace: flag,
  /** Whether a move left it, so that it has nothing that the volume did not get. */
  isMoved: flag,
  /** When its files were last changed. Missing until its machine has measured that. */
  changedMs: number.optional(),
});
export type OldCopy = z.infer<typeof OldCopy>;

/** Where a unit keeps its data. */
const Layout = z.object({
  image: text.optional(),
  /** The volumes that it writes, each with its mount point if the unit is a container. */
  volumes: z.array(z.object({ path: text, target: text.optional() })),
  /** All of its mount points. */
  targets: texts,
  /** The volumes that its image declares. */
  declared: texts,
  /** See `Definition.dataDirectory`. */
  dataDirectory: text.optional(),
});
export type Layout = z.infer<typeof Layout>;

/** `services/volume/<id>`. */
export const VolumeRecord = z.object({
  id: text,
  path: text,
  machineId: text,
  machineName: text,
  /** Set from the commit of an operation until the machine has installed the new data. Meanwhile no unit may start on the volume. */
  incoming: z
    .object({
      operation: text,
      copy: text.optional(),
      isOptional: flag,
      /** For a restore in place: the backup that has the previous data, which may therefore be deleted. */
      savedAs: text.optional(),
      /** For the old copy that the installation leaves. */
      leaves: CopyFacts.optional(),
    })
    .optional(),
  oldCopies: z.array(OldCopy),
  /** The oldest first. */
  backups: z.array(Backup),
  /** The servers that may have a repository for it. */
  servers: texts,
  /** When its scheduled backups were turned on. */
  scheduledMs: number.optional(),
  /** When it was first seen in use without scheduled backups. Missing in version 0.6.0. */
  unscheduledMs: number.optional(),
  /** When its last complete prune began. 0 asks for the next one at once. */
  prunedMs: number.optional(),
  /** When the last check of its off-site copies began. */
  checkedMs: number.optional(),
  /** The last operation that has replaced its data. `restoredMs` is the time in its own past to which it has returned. */
  replaced: CopyFacts.pick({ savedMs: true, lastBackupMs: true, restoredMs: true, gaps: true })
    .extend({ operation: text, atMs: number })
    .optional(),
  /** The earlier values of `replaced` that have given up some of its backups, each with the time of the next one. */
  earlierReturns: z.array(z.object({ lastBackupMs: number, atMs: number, untilMs: number })).optional(),
  /** Since when a server with some of its backups has been offline, if the cluster has no off-site location. */
  serverOfflineMs: number.optional(),
  /** When an operation last gave it new files, even if it only moved them. */
  arrivedMs: number.optional(),
  /** Since when it has been the log volume of a service. */
  loggedMs: number.optional(),
  /** Set if backups have expired whose space has not been freed yet. */
  needsPrune: flag,
  /** Set if a server has data of a failed backup, or copies that have given way. That space is freed at once. */
  needsLocalPrune: flag,
  /** Set when a task has met damaged data, which later backups would reuse. The next backup repairs the repositories first. */
  needsRepair: flag,
  /** The activities whose last attempt has failed. */
  failures: z
    .object({
      backup: Failure,
      offSite: Failure,
      check: Failure,
      prune: Failure,
      test: Failure,
      tidy: Failure,
      recovery: Failure,
      drain: Failure,
    })
    .partial(),
  /** These remember what unit files have said, since a job or a stopped service has no unit. */
  formerUsers: texts.optional(),
  /** The users that have mounted it read-only. */
  readers: texts.optional(),
  /** The replicas that have last written it, including those of destroyed services. Missing in version 0.6.0. */
  writers: z.array(z.object({ unit: text, layout: Layout })).optional(),
  isStateDirectory: flag,
  /** Set from an import until a service uses the volume. It is backed up meanwhile. */
  awaitsService: flag,
  /** Set for a path from Docker that the services only read. The server's own programs or its users write it. */
  isOnlyRead: flag,
  /** Whether it belonged to the cluster from whose backup this one was started, and has not been restored yet. */
  isLost: flag,
  /** Set if a recovery to an earlier time, or the import of another volume, has left it without data, until it is restored. */
  isLeftOut: flag,
  /** Set if a recovery from one server's disk has none of its backups, because other servers stored them. */
  isBackedUpElsewhere: flag,
  isRemoved: flag,
});
export type VolumeRecord = z.infer<typeof VolumeRecord>;
export type Activity = keyof VolumeRecord["failures"];

/** An age file for one of the cluster keys. It is not stored as a content, because version 0.4.0 would delete that as unused. */
const Sealed = z.object({ keyId: text, file: text });
export type Sealed = z.infer<typeof Sealed>;

const StoredLocation = z.object({
  id: text,
  url: text,
  createdMs: number,
  sealed: Sealed,
  /** Whether it belongs to the cluster from whose backup this one was started. That cluster may still be running. */
  isReadOnly: flag,
  /** Set if only this server can reach it. */
  machineId: text.optional(),
  /** For an earlier location: the last attempt to note there where the backups continue. */
  successorNote: z.object({ triedMs: number, isWritten: z.boolean() }).optional(),
});
export type StoredLocation = z.infer<typeof StoredLocation>;

const Retention = z.object({ hourly: number, daily: number, weekly: number, monthly: number });
export type Retention = z.infer<typeof Retention>;

const SettingsChange = z.object({
  location: StoredLocation.nullish(),
  serverId: text.nullish(),
  retention: Retention.partial().optional(),
});
export type SettingsChange = z.infer<typeof SettingsChange>;

const Outcome = z.object({ succeededMs: number, failure: Failure }).partial();

/** `services/cluster/backup`. */
export const BackupSettings = z.object({
  createdMs: number,
  key: Sealed,
  /** The current off-site location, and earlier ones that still have backups. */
  locations: z.array(StoredLocation),
  location: text.optional(),
  serverId: text.optional(),
  retention: Retention,
  /** Whether the operator has chosen `retention`. Missing in version 0.5.0. */
  hasOwnRetention: flag,
  /** When the operator last changed it. */
  retentionMs: number.optional(),
  /** Whether the operator has run `fleetctl backup configure`. */
  isConfigured: flag,
  /** Whether a key file with the current location and credentials has been saved. */
  isExported: flag,
  /** Set after etcd was restored, until the backups have a location that no other history writes to. */
  isSuspended: flag,
  /** Set in a new cluster that was started from another one's records, until `fleetctl backup resume`. The original may still be running. */
  isCopy: flag,
  /** When it stopped being a copy. The scheduled runs until then belong to the original. */
  resumedMs: number.optional(),
  /** `clusterId` tells a repeated request from the next recovery. Lost volumes wait for machines with their old names until `waitUntilMs`. The other times are those of `--at`. */
  recovery: z
    .object({
      clusterId: text,
      waitUntilMs: number,
      atMs: number.optional(),
      exactMs: number.optional(),
      /** The services that do not run yet, because a database that they need is not back. */
      waiting: texts.optional(),
    })
    .optional(),
  /** The backups of the cluster's own state. `isStale`: a volume has been backed up or moved since the last one began. */
  state: z.object({
    backup: Outcome,
    offSite: Outcome,
    startedMs: number.optional(),
    isStale: flag,
    /** Whether the next one must not wait for other backups. */
    isUrgent: flag,
    /** A hash of the secrets and of what the services run. */
    digest: text.optional(),
    /** The first change of `digest` since the last one began, and the first that has not arrived off-site. */
    changedMs: number.optional(),
    unsavedMs: number.optional(),
    machineNames: texts.optional(),
  }),
});
export type BackupSettings = z.infer<typeof BackupSettings>;

const Phase = z.enum([
  ...(["open", "backup", "upload", "prune", "prune-off-site"] as const),
  ...(["check-target", "pull", "send", "fetch", "restore", "import", "check-copy", "trial"] as const),
  ...(["exec", "browse"] as const),
  ...(["wait", "stop", "install", "start"] as const),
  ...(["verify", "verify-saved", "clear"] as const),
  ...(["export", "remove", "set-aside", "save-state", "create-location", "check-location"] as const),
]);
export type Phase = z.infer<typeof Phase>;

/** What a restore puts into one volume. */
export const Choice = z.object({
  volume: text,
  /** The volume from which the backup was made, and its id. Missing for a log volume that starts empty. */
  from: z.object({ repository: text, backup: text }).optional(),
  /** For a log volume: see `LogReplay`. */
  replay: z.object({ untilMs: number, series: text }).partial().optional(),
});
export type Choice = z.infer<typeof Choice>;

/** What was asked for. volume-entities.ts describes the fields that come from users. */
const Request = z
  .object({
    machineId: text,
    maxPauseMs: number,
    isForced: z.boolean(),
    backup: text,
    atMs: number,
    exactMs: number,
    /** Ids of volumes. */
    from: text,
    forgetData: texts,
    scope: z.enum(["volume", "old-copies", "everything"]),
    settings: SettingsChange,
    /** For a backup: only repeat the upload. For a restore: the copy in the cluster could not be read. */
    isOffSite: z.boolean(),
    /** For a backup: it is that of a log volume, or it follows a deploy. */
    isLog: z.boolean(),
    isAfterDeploy: z.boolean(),
    /** For a tidy-up: it only checks that the off-site location still has the volume's backups. */
    isCheck: z.boolean(),
    /** For a restore: the backups of a restore point. */
    choices: z.array(Choice),
    /** The earlier attempts of this operation, each by the server that had no room, or as `off-site`. */
    failedPlaces: texts,
    /** For a backup: a temporary copy does not fit next to it. For a restore: the data is replaced without keeping an old copy. */
    isInPlace: z.boolean(),
    /** For an import: there is no archive, and the volume becomes like a new one. */
    isEmpty: z.boolean(),
    /** For a test: it lets a client run a command in a copy of `unit`, or read files. `waitMs` limits the wait for that copy. */
    session: z.enum(["exec", "browse"]),
    unit: text,
    waitMs: number,
    /** Operations that must end first. */
    after: texts,
  })
  .partial();

const Restore = z.object({
  volume: text,
  repository: text,
  backup: Backup,
  replay: Choice.shape.replay,
  source: z.union([z.object({ serverId: text, isFetched: flag }), z.object({ location: text })]),
});
export type Restore = z.infer<typeof Restore>;

/** A replica as a saved release describes it. */
const SavedUnit = z.object({
  unit: text,
  file: text,
  hash: text,
  image: text.optional(),
  archives: texts.optional(),
  contents: texts,
});
export type SavedUnit = z.infer<typeof SavedUnit>;

/** What the controller decides when an operation leaves the queue. */
const Plan = z.object({
  /** The current phase and the remaining ones. */
  phases: z.array(Phase),
  /** The machine that has the volumes, unless it is lost; the one that gets them; and the server that helps. */
  sourceId: text.optional(),
  targetId: text.optional(),
  serverId: text.optional(),
  /** For the phases that run on several machines. */
  machines: texts.optional(),
  location: text.optional(),
  /** Whether a backup goes straight to `location`. `serverId` is then the volumes' own machine, and stores nothing. */
  isDirect: flag,
  /** For a restore in place: the volumes that are deleted before the restore, and those of them that it has to back up first. */
  cleared: texts.optional(),
  saved: texts.optional(),
  /** Those of `saved` whose service has not replayed their log since an earlier restore. */
  unreplayed: texts.optional(),
  /** The earlier locations that get a note that the backups continue at `location`. */
  predecessors: texts.optional(),
  /** The units that stop for the operation. */
  units: texts.optional(),
  restores: z.array(Restore).optional(),
  /** The log volumes that a restore leaves empty. */
  empty: texts.optional(),
  /** For a backup: the stamps of the volumes when it began, and what the backup of a log volume will contain. */
  stamps: z.record(text, Stamp).optional(),
  log: LogSpan.optional(),
  /** What the copies of services run in place of the loaded units. The target may read their images, files and secrets. */
  savedUnits: z.array(SavedUnit).optional(),
  /** The old copies that it concerns, by the ids of their operations. */
  copies: texts.optional(),
  /** For an undo: the volumes have survived the loss of their cluster, and stay as they are. */
  keepsData: flag,
});
export type Plan = z.infer<typeof Plan>;

/** `services/operation/<id>`. */
export const OperationRecord = z.object({
  id: text,
  /** Its place in the queue. */
  number,
  kind: z.enum([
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
  ]),
  cause: Cause,
  subject: text,
  createdMs: number,
  /** No two operations run on one volume at the same time. */
  volumes: texts,
  request: Request,
  /** Missing while it is queued. */
  plan: Plan.optional(),
  /** When the current phase began, and when the units were told to stop. */
  phaseMs: number.optional(),
  stoppedMs: number.optional(),
  sizeBytes: number.optional(),
  isCancelled: flag,
  end: z.object({ atMs: number, isSuccess: z.boolean(), message: text }).optional(),
});
export type OperationRecord = z.infer<typeof OperationRecord>;

/** The part of a project's restore that an undo needs. */
const Undoable = z.object({
  createdMs: number,
  /** The saved release that ran before. Missing if the project had no services. */
  previous: text.optional(),
  /** False if the volumes did not belong together before, or were lost. */
  canUndo: z.boolean(),
  /** The volumes that it replaces, and the operations that do so. In a recovery, those start one by one and are not listed. */
  choices: z.array(Choice),
  operations: texts,
});
export type Undoable = z.infer<typeof Undoable>;

/** `services/restore/<project>`: the last restore of a whole project. docs/internals/restore-points.md explains the phases. */
export const ProjectRestore = Undoable.extend({
  id: text,
  project: text,
  kind: z.enum(["restore", "undo"]),
  cause: z.enum(["user", "recovery"]),
  phase: z.enum(["preparing", "stopping", "switching", "releasing", "starting", "ended"]),
  /** The time to which the data returns, and what the user was told about it. */
  atMs: number,
  plan: texts,
  /** The saved release that it deploys. Missing if the project is to have no services. */
  release: text.optional(),
  /** The restore before it, which an undo still means if this one replaces nothing. */
  earlier: Undoable.optional(),
  /** The services that it stops and then deploys or destroys, and those of them that it has not dealt with yet. */
  services: texts,
  remaining: texts.optional(),
  /** For a recovery and the answer to its question: the secrets that return with the data, and the contents that they get. */
  secrets: z.record(text, text).optional(),
  /** For a recovery: those of `services` that only need these secrets, and keep their present definitions. */
  keptServices: texts.optional(),
  /** For a recovery: the hosts and paths that are left without a service, although the restored release had hosts. */
  lostHosts: texts.optional(),
  /** For a recovery: what the operator has to decide. Its volumes wait until another restore replaces this one. */
  question: text.optional(),
  /** Since when one of its services has been waiting for a machine that is offline. */
  offlineMs: number.optional(),
  /** The services that the restore before it has left stopped. */
  heldServices: texts.optional(),
  isCancelled: flag,
  /** If this is set before the phase `ended`, the data and the release do not fit, and the services stay stopped. */
  end: OperationRecord.shape.end,
});
export type ProjectRestore = z.infer<typeof ProjectRestore>;

/** A time in which a project has run a saved release. `untilMs` is missing while it still does. */
const Period = z.object({ release: text, fromMs: number, untilMs: number.optional() });
export type Period = z.infer<typeof Period>;

/**
 * `services/timeline/<project>`: what a project with a log has run, the oldest first. In between, a deploy or a
 * restore was under way.
 */
export const Timeline = z.object({ periods: z.array(Period) });

/** `states/volumes/<machine>`, under the machine's lease. A machine without one takes part in no operation. */
export const MachineReport = z.object({
  /** Changes whenever the agent starts, and with it all tasks. */
  instance: text,
  canTransfer: z.boolean(),
  inventory: Inventory.optional(),
  /** By assignment. */
  tasks: z.record(text, TaskReport),
  /** The operations that have restored a log here which no longer waits for its replay. Missing in version 0.6.0. */
  replayed: texts.optional(),
});
export type MachineReport = z.infer<typeof MachineReport>;

/** The backup before a deploy, as a part of the service's record. */
export const DeployBackup = z.object({
  volumes: texts,
  isPending: z.boolean(),
  operations: texts.optional(),
  error: text.optional(),
});
export type DeployBackup = z.infer<typeof DeployBackup>;
