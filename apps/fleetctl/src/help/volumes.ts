import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

const VOLUME_OR_SERVICE = "a volume, or a service or unit to select all of its volumes";
const SEVERAL_VOLUMES = "volumes, projects, services or units (default: all volumes that have backups turned on)";

/** Help texts of `fleetctl volume`. */
export const VOLUME_HELP = {
  volume: {
    summary: "list, export, import and remove volumes",
    group: GROUPS.services,
    description: `A volume is a directory on one machine in which a service stores its data. Refer to a volume by the
      name that fleetctl volume list shows. If several machines have a volume with that name, write NAME@MACHINE.

      To move a service and its volumes to another machine, use fleetctl move. For backups, see fleetctl backup.`,
    examples: ["fleetctl volume list", "fleetctl volume export db db.tar"],
  },
  list: {
    summary: "list the volumes and their last backups",
    description: `Lists the volumes on all machines, with their sizes and the units that use them. The other
      columns show when a backup, an off-site copy and a restore test last succeeded, and up to which time a recovery
      would bring the volume back. Problems are printed on standard
      error.

      A volume that nothing uses stays on its machine until you remove it with fleetctl volume rm.`,
    examples: ["fleetctl volume list", "fleetctl volume list -o json"],
  },
  rm: {
    summary: "delete a volume that is no longer used",
    description: `Deletes a volume and its files, without asking for confirmation. You cannot remove a volume while a
      service or unit uses it. Its backups are kept unless you add --backups.

      With --old-copies, this command only frees the disk space of the copies that are kept for fleetctl volume undo.`,
    args: ["name of the volume"],
    examples: ["fleetctl volume rm cache", "fleetctl volume rm --old-copies db"],
  },
  export: {
    summary: "save a volume as a tar archive",
    description: `Writes a consistent copy of a volume as a tar archive. Services that use the volume keep running,
      apart from a short pause. The archive is not encrypted.

      If you name a file, only you can read it, and it is created or replaced only when the archive is complete.`,
    args: ["name of the volume, optionally followed by a file (default: standard output)"],
    examples: ["fleetctl volume export db db.tar", "fleetctl volume export db | gzip > db.tar.gz"],
  },
  import: {
    summary: "replace a volume's contents with a tar archive",
    description: `Replaces the contents of a volume with a tar archive, or creates the volume if it does not exist.
      Services that use the volume keep running until the whole archive has been unpacked, and then restart with the
      new data. To get the previous contents back, use fleetctl volume undo.`,
    args: ["name of the volume, optionally followed by a file (default: standard input)"],
    examples: ["fleetctl volume import db db.tar", "fleetctl volume import --machine m2 uploads < uploads.tar"],
  },
  undo: {
    summary: "undo the last restore, import or move",
    description: `Returns a volume to the old copy that its last restore, import or move left behind, and restarts the
      services that use it. The old copy does not contain anything that was written since. The current contents become
      the old copy in turn, so running the command again brings them back.

      After the restore of a project, all of its volumes return, together with the release that ran on them. While a lost cluster
      is being restored, the command keeps the data that a machine still has, instead of its backup.

      To return to an earlier old copy, add --id. An old copy with changes that are in no backup stays until you delete
      it with fleetctl volume rm --old-copies. If only some volumes of a project still have that copy, add --force to
      return those and the release, and to leave the others as they are.`,
    args: ["a project, a volume, or a service or unit to select all of its volumes"],
    examples: ["fleetctl volume undo db"],
  },
  operations: {
    summary: "list running and recent operations",
    description: `Lists the backups, restore tests, restores, moves and other operations on volumes that are running
      or have ended recently, with their progress or result.`,
    examples: ["fleetctl volume operations"],
  },
  cancel: {
    summary: "cancel a running operation",
    description: `Cancels an operation, just as Ctrl-C does in the command that started it. Once a restore, import or
      move has switched to the new data, it can no longer be cancelled. Let it finish, and then use fleetctl volume
      undo.`,
    args: ["an ID from fleetctl volume operations"],
    examples: ["fleetctl volume cancel 3f9a1c2e"],
  },
} satisfies Record<string, CommandHelp>;

/** Help texts of `fleetctl backup`. */
export const BACKUP_HELP = {
  backup: {
    summary: "back up and restore volumes",
    group: GROUPS.services,
    description: `By default, the cluster backs up the volumes of services every day, and tests every week that they
      can be restored. It also backs up its own state. Backups are encrypted, and are stored on another server if
      there is one.

      To survive the loss of all servers, set up off-site copies with fleetctl backup configure, and keep the key file
      in a safe place outside the cluster.`,
    examples: ["fleetctl backup status", "fleetctl backup run", "fleetctl backup restore db"],
  },
  run: {
    summary: "make a backup now",
    description: `Backs up volumes now, followed by the cluster's own state. Services keep running, apart from a short
      pause that makes the copy consistent. Press Ctrl-C to cancel; earlier backups are not affected.`,
    args: [SEVERAL_VOLUMES],
    examples: ["fleetctl backup run", "fleetctl backup run db uploads"],
  },
  list: {
    summary: "list the backups",
    description: `Lists the backups that you can restore, oldest first, in your local time. A backup is marked as
      inconsistent if files changed while they were being read. Such a backup is restored only if you give its ID.

      The command also lists old copies, and the times that a log can restore, with any gaps.

      For a project, the command lists its restore points, even if you have destroyed the project.`,
    args: ["a project, a volume, or a service or unit to select all of its volumes (default: all volumes)"],
    examples: ["fleetctl backup list db", "fleetctl backup list shop"],
  },
  test: {
    summary: "test that backups can be restored",
    description: `Restores the newest backup to a temporary directory, from the off-site copy if there is one. The
      test then starts the release of the service that ran on that data, without network access, and runs its
      RestoreCheck= command. The running service and its volumes are not changed.

      If the service cannot be started in isolation, only the restored files are checked, and the result says so.`,
    args: [SEVERAL_VOLUMES],
    examples: ["fleetctl backup test db", "fleetctl backup test db --at 2026-12-28"],
  },
  status: {
    summary: "show the settings and problems of backups",
    description: `Shows where backups are stored, how many are kept, and when the cluster's own state was last backed
      up. It then shows up to which time each volume is recoverable, and the problems of all volumes.

      The exit code is 1 if a backup, an off-site copy or a restore test has failed or is overdue, or if a recovery would
      lose more than a volume's schedule or log promises.`,
    examples: ["fleetctl backup status"],
  },
  restore: {
    summary: "restore a project or a volume from a backup",
    description: `Returns a project to a restore point: its volumes, together with the release that was running on
      them. If you name a volume or a service instead, only the data returns. By default, the newest backups are used.

      The command first shows a plan, which says how much will be lost. The services keep running until the backups
      have been unpacked, and then restart. To return to the state before the restore, use fleetctl volume undo.

      If a volume's machine is lost, remove it with osctl cluster remove, and choose a new machine with --machine.`,
    args: ["a project, a volume, or a service or unit to select all of its volumes"],
    examples: [
      "fleetctl backup restore shop --at '2026-12-28 14:30' --dry-run",
      "fleetctl backup restore db",
      "fleetctl backup restore db --at 2026-12-28 --machine m2",
      "fleetctl backup restore staging_db --from shop_db",
    ],
  },
  rm: {
    summary: "delete one backup",
    description: `Deletes a backup from the servers and from the off-site location, without asking for confirmation.
      This frees only the space of data that no other backup contains. You cannot delete the only backup of a volume.

      To keep fewer backups in general, use fleetctl backup configure.`,
    args: [VOLUME_OR_SERVICE],
    examples: ["fleetctl backup rm db --id 3f9a1c2e"],
  },
  exec: {
    summary: "run a command in a copy of a service on a backup",
    description: `Restores the volumes of a service to a temporary directory, starts the release that ran on them
      without network access, and runs a command in that copy once it is ready. The running service and its volumes are
      not touched. The copy is deleted when the command ends, together with all that it has written.

      Like fleetctl exec, it passes on the command's input, output and exit code.`,
    args: ["a service, a replica, or a volume that only one service uses, followed by the command and its arguments"],
    examples: [
      "fleetctl backup exec db --at '2h ago' -- pg_dump -U postgres -t orders shop > orders.sql",
      "fleetctl backup exec db -- psql -U postgres shop",
    ],
  },
  files: {
    summary: "list a directory in a backup",
    description: `Lists the entries of a directory in a backup, with the time of their last change and their size.`,
    args: ["name of the volume, optionally followed by a path from its top"],
    examples: ["fleetctl backup files uploads", "fleetctl backup files uploads invoices/2026 --at yesterday"],
  },
  cat: {
    summary: "print a file from a backup",
    description: `Writes a file from a backup to standard output, or a directory as a tar archive. It needs no disk
      space in the cluster, and starts no container.`,
    args: ["name of the volume, followed by a path from its top"],
    examples: [
      "fleetctl backup cat uploads logo.png --at yesterday > logo.png",
      "fleetctl backup cat uploads invoices > invoices.tar",
    ],
  },
  configure: {
    summary: "set up off-site copies and retention",
    description: `Changes the cluster's backup settings. Settings that you leave out stay as they are.

      With --to, all backups are also copied to S3, to an SFTP server, or to a directory that all servers have mounted.
      The command checks the location and prints the key file, which you need to restore a lost cluster. Redirect it
      to a file, because it is not printed on a terminal.

      Write an SFTP location as sftp:USER@HOST:/DIRECTORY or, with a port, as sftp://USER@HOST:PORT//DIRECTORY.`,
    examples: [
      "fleetctl backup configure --to s3:https://s3.example.com/backups/prod --env-file s3.env > prod.backup-key",
      "fleetctl backup configure --to /mnt/backups/prod > prod.backup-key",
      "fleetctl backup configure --keep-daily 14",
    ],
  },
  exportKey: {
    summary: "print the key file",
    description: `Prints the key file. It contains the key of all backups, the off-site location and its credentials.
      Keep it secret, and store it outside the cluster. osctl cluster init --from-backup restores a lost cluster from it.`,
    examples: ["fleetctl backup export-key > prod.backup-key"],
  },
  env: {
    summary: "print the variables with which restic reads a volume's backups",
    description: `Prints shell commands that set the repository, the password and the credentials for restic. They
      refer to the off-site copy if there is one. Use restic only to read, because the cluster keeps its own list of backups.`,
    args: ["volume whose backups you want to read"],
    examples: ["fleetctl backup env db > restic.env"],
  },
  resume: {
    summary: "make a restored cluster the real one",
    description: `A cluster that was restored with --from-backup is a copy. It runs no scheduled jobs, orders no
      certificates, sends no notifications and makes no backups until you run this command. New off-site copies go below a new prefix, so the backups of the lost cluster stay untouched.
      The command also resumes the backups after osctl cluster recover.

      The command prints a new key file, unless its output is a terminal. Store it in place of the old one.`,
    examples: ["fleetctl backup resume > new.backup-key"],
  },
} satisfies Record<string, CommandHelp>;
