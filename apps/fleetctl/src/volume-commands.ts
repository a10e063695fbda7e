import { describeCommand } from "@keelson/cli";
import { parseAt } from "@keelson/cli/times";
import type { OperationEntity } from "@keelson/services/client";
import { parseGoDuration } from "@keelson/types";
import { type Command, Option } from "commander";
import type { BackupChoice } from "./commands/backup-session.ts";
import { findMachine } from "./commands/machines.ts";
import { previewRestore, showPlan } from "./commands/restore-plan.ts";
import { listBackups, listOperations, listVolumes, showBackupStatus } from "./commands/volume-lists.ts";
import type { Action, Add } from "./commands.ts";
import { type Flags, prints, repeated, text } from "./flags.ts";
import { BACKUP_HELP, VOLUME_HELP } from "./help/volumes.ts";
import { CommandError, type Context } from "./io.ts";
import { takesNames } from "./name-list.ts";
import { cancelOperation, followOperations } from "./operations.ts";
import { expandVolumeName } from "./sort-names.ts";

const NO_BLOCK = ["--no-block", "return without waiting; the cluster completes the operation"] as const;
const FORCE = [
  "--force",
  "continue although a site would lose its service, or the volume's machine is offline; make sure first that it is powered off",
] as const;

const AT_HELP =
  "use the data as of this local time or the last backup before it, such as '2026-12-28 03:00' or '2h ago'; a date means the end of that day";

const addChoiceFlags = (command: Command) =>
  command
    .option("--at <time>", AT_HELP)
    .addOption(new Option("--id <id>", "use this backup or old copy from fleetctl backup list").conflicts("at"));

const readTimeFlag = (flags: Flags) => (flags["at"] === undefined ? {} : parseAt(String(flags["at"])));

function readChoiceFlags(flags: Flags): BackupChoice {
  // An unset variable in a script must not select the newest backup.
  if (flags["id"] === "") throw new CommandError("--id needs the ID of a backup (see: fleetctl backup list)");
  return { backup: text(flags["id"]), ...readTimeFlag(flags) };
}

function parseWait(given: Flags[string]): number | undefined {
  if (given === undefined) return undefined;
  const { ms } = parseGoDuration(String(given));
  if (ms !== undefined && ms >= 0 && ms <= 50 * 60_000) return Math.round(ms);
  throw new CommandError(`--wait is not a duration from 0 to 50m: ${String(given)}`);
}

const addListFlags = (command: Command) => prints(command).option("--no-legend", "omit the column headers");
const readListFlags = (flags: Flags) => ({ isJson: flags["output"] === "json", hasLegend: flags["legend"] !== false });
const loadArchiveCommands = () => import("./commands/volume-archive.ts");

async function readMachineFlag({ client }: Context, flags: Flags): Promise<string | undefined> {
  const wanted = text(flags["machine"]);
  return wanted === undefined ? undefined : findMachine(await client.machines(), wanted).id;
}

/** Returns an action that starts operations and follows them. */
function operate(
  start: (...args: Parameters<Action>) => Promise<{ readonly operations: readonly OperationEntity[] }>,
  withoutOperations = "There is nothing to do (see: fleetctl volume list)",
): Action {
  return async (context, args, flags) => {
    const { operations } = await start(context, args, flags);
    if (operations.length === 0) context.io.err(withoutOperations);
    return await followOperations(context, operations, { isBlocking: flags["block"] !== false });
  };
}

/**
 * Returns a way to add commands whose first argument, or with `isList` each, may also name a service. Commands that delete something do not use
 * it, and so need full names.
 */
function acceptServices(add: Add, { isList = false, isChanging = false } = {}): Add {
  return (usage, help, action, parent) => {
    const expanding: Action = async (context, args, flags) => {
      const expand = async (arg: string, i: number) =>
        isList || i === 0 ? await expandVolumeName(context, arg, isChanging) : arg;
      return await action(context, await Promise.all(args.map(expand)), flags);
    };
    return takesNames(add(usage, help, expanding, parent), ["project", "service"]);
  };
}

/** Adds the commands for volumes and backups, with their flags and help. */
export function addVolumeCommands(add: Add, program: Command): void {
  addVolumes(add, describeCommand(program.command("volume"), VOLUME_HELP.volume));
  const backup = describeCommand(program.command("backup"), BACKUP_HELP.backup);
  addBackups(add, backup);
  addSessions(add, backup);
  addBackupSettings(add, backup);
}

function addVolumes(add: Add, parent: Command): void {
  const remove = operate((c, [volume = ""], f) =>
    c.services.call("removeVolume", {
      volume,
      scope: f["oldCopies"] ? "old-copies" : f["backups"] ? "everything" : "volume",
    }),
  );
  const download: Action = async (c, a) => await (await loadArchiveCommands()).exportVolume(c, a);
  const upload: Action = async (c, a, f) =>
    await (await loadArchiveCommands()).importVolume(c, a, await readMachineFlag(c, f));
  const undo = operate(async (c, [volume = ""], f) => {
    const { backup } = readChoiceFlags(f);
    // A server of 0.6.0 would ignore the id, and return to the last copy.
    if (backup !== undefined && (await c.services.call("listBackups", { volume })).oldCopies === undefined)
      throw new CommandError("--id needs Keelson 0.7.0 or later on the servers");
    return await c.services.call("undoVolume", { volume, backup, isForced: f["force"] === true });
  });
  const cancel: Action = async (c, [id = ""]) => {
    const { isCancelled, line } = await cancelOperation(c, id);
    if (!isCancelled) throw new CommandError(line);
    c.io.out(`${line}\n`);
    return 0;
  };
  addListFlags(add("list", VOLUME_HELP.list, (c, _, f) => listVolumes(c, readListFlags(f)), parent)).alias("ls");
  add("rm <volume>", VOLUME_HELP.rm, remove, parent)
    .option("--backups", "also delete all backups of the volume")
    .addOption(new Option("--old-copies", "keep the volume, and delete only its old copies").conflicts("backups"))
    .option(...NO_BLOCK);
  acceptServices(add)("export <volume-and-file...>", VOLUME_HELP.export, download, parent);
  acceptServices(add, { isChanging: true })("import <volume-and-file...>", VOLUME_HELP.import, upload, parent).option(
    "--machine <id>",
    "put the volume on this machine (name, ID or ID prefix)",
  );
  acceptServices(add, { isChanging: true })("undo <name>", VOLUME_HELP.undo, undo, parent)
    .option("--id <id>", "return to this old copy from fleetctl backup list (default: the last one)")
    .option(...FORCE)
    .option(...NO_BLOCK);
  addListFlags(add("operations", VOLUME_HELP.operations, (c, _, f) => listOperations(c, readListFlags(f)), parent));
  add("cancel <id>", VOLUME_HELP.cancel, cancel, parent);
}

function addBackups(add: Add, parent: Command): void {
  const run = operate((c, a) => c.services.call("runBackup", { volumes: [...a] }));
  const list: Action = (c, [volume], f) => listBackups(c, volume, readListFlags(f));
  const testRestore = operate(async (c, volumes, f) => {
    const [time, plan] = [readTimeFlag(f), [] as string[]];
    for (const volume of volumes) plan.push(...(await previewRestore(c, { volume, ...time })));
    if (plan.length > 0) c.io.out(`${["A real restore would have this plan:", ...plan].join("\n  ")}\n`);
    return await c.services.call("testBackup", { volumes: [...volumes], ...time });
  });
  const restore: Action = async (c, a, f) => {
    const [volume = ""] = a;
    const request = {
      volume,
      ...readChoiceFlags(f),
      from: text(f["from"]),
      machineId: await readMachineFlag(c, f),
      isForced: f["force"] === true,
      forgetData: text(f["forgetData"])?.split(","),
      isInPlace: f["inPlace"] === true || undefined,
    };
    await showPlan(c, request, f["dryRun"] === true);
    return f["dryRun"] === true ? 0 : await operate(() => c.services.call("restoreBackup", request))(c, a, f);
  };
  acceptServices(add, { isList: true })("run [volumes...]", BACKUP_HELP.run, run, parent).option(...NO_BLOCK);
  addListFlags(acceptServices(add)("list [name]", BACKUP_HELP.list, list, parent)).alias("ls");
  acceptServices(add, { isList: true })("test [volumes...]", BACKUP_HELP.test, testRestore, parent)
    .option("--at <time>", AT_HELP)
    .option(...NO_BLOCK);
  prints(add("status", BACKUP_HELP.status, (c, _, f) => showBackupStatus(c, f["output"] === "json"), parent));
  acceptServices(add, { isChanging: true })("restore <name>", BACKUP_HELP.restore, restore, parent)
    .option(
      "--at <time>",
      "return to this local time, or without a log to the last backup before it, such as '2026-12-28 03:00' or '2h ago'; a date means the end of that day",
    )
    .addOption(
      new Option("--id <id>", "use this backup, restore point or old copy from fleetctl backup list").conflicts("at"),
    )
    .option("--from <volume>", "use a backup of this other volume, and create the volume if it does not exist")
    .option("--machine <id>", "restore on this machine (name, ID or ID prefix), and run the volume's services there")
    .option(...FORCE)
    .option(
      "--forget-data <volume>",
      "let this volume, which has no backup, start empty on the new machine (repeatable)",
      repeated,
    )
    .option("--dry-run", "only show what would come back, and how much would be lost")
    .option("--in-place", "if a second copy does not fit: stop the services, back up the present data, and replace it")
    .option(...NO_BLOCK);
  const remove = operate(async (c, [volume = ""], f) => {
    const backup = text(f["id"]);
    if (!backup) throw new CommandError("name the backup with --id (see: fleetctl backup list)");
    return await c.services.call("removeBackup", { volume, backup });
  }, "The cluster no longer uses that backup. Its files stay in the storage");
  add("rm <volume>", BACKUP_HELP.rm, remove, parent)
    .option("--id <id>", "the backup to delete, from fleetctl backup list")
    .option(...NO_BLOCK);
}

function addSessions(add: Add, parent: Command): void {
  const load = () => import("./commands/backup-session.ts");
  const exec: Action = async (c, a, f) => {
    const request = { ...readChoiceFlags(f), waitMs: parseWait(f["wait"]), machineId: await readMachineFlag(c, f) };
    // This brings a log up to the wanted time.
    if (request.atMs !== undefined)
      await previewRestore(c, { volume: a[0] ?? "", atMs: request.atMs, exactMs: request.exactMs });
    const hasTerminal = f["tty"] === undefined ? undefined : f["tty"] === true;
    return await (await load()).execInBackup(c, a, request, { user: text(f["user"]), hasTerminal });
  };
  addChoiceFlags(acceptServices(add)("exec <service-and-command...>", BACKUP_HELP.exec, exec, parent))
    .option("-u, --user <user>", "run the command as this user in the container")
    .option("--machine <id>", "run the copy on this machine (default: the machine of the volumes)")
    .option("--wait <duration>", "run the command after this time even if the copy is not ready")
    .option("-t, --tty", "allocate a terminal (default: only if standard input and output are terminals)")
    .option("-T, --no-tty", "do not allocate a terminal")
    .addOption(new Option("-i, --interactive").hideHelp());
  for (const name of ["files", "cat"] as const) {
    const read: Action = async (c, a, f) => await (await load()).readFromBackup(c, name, a, readChoiceFlags(f));
    addChoiceFlags(acceptServices(add)(`${name} <volume-and-path...>`, BACKUP_HELP[name], read, parent));
  }
}

function addBackupSettings(add: Add, parent: Command): void {
  const load = () => import("./commands/backup-settings.ts");
  add("configure", BACKUP_HELP.configure, async (c, _, f) => (await load()).configureBackups(c, f), parent)
    .option("--to <url>", "off-site location, or 'none' to stop making off-site copies")
    .option("--env-file <file>", "for S3: file with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
    .option("--cacert <file>", "for S3: certificate of the storage's private CA")
    .option("--ssh-key <file>", "for SFTP: private SSH key without a passphrase")
    .option("--known-hosts <file>", "for SFTP: host keys of the server, as ssh-keyscan prints them")
    .option("--machine <id>", "server that stores the backups inside the cluster, or 'auto'")
    .option("--keep-hourly <n>", "number of hourly backups to keep (initially 24)")
    .option("--keep-daily <n>", "number of daily backups to keep (initially 30)")
    .option("--keep-weekly <n>", "number of weekly backups to keep (initially 4)")
    .option("--keep-monthly <n>", "number of monthly backups to keep (initially 6)");
  add("export-key", BACKUP_HELP.exportKey, async (c) => (await load()).exportBackupKey(c), parent);
  add(
    "env <volume>",
    BACKUP_HELP.env,
    async (c, [volume = ""]) => (await load()).printBackupVariables(c, volume),
    parent,
  );
  add("resume", BACKUP_HELP.resume, async (c) => (await load()).resumeBackups(c), parent);
}
