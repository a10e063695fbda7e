// The commands that set up backups, and hand out their key.
import { fchmodSync, fstatSync, fsyncSync, writeFileSync } from "node:fs";
import { formatErrorChain, quoteShellWord } from "@keelson/types";
import {
  derivePassword,
  findLocationProblem,
  formatAssignment,
  formatKeyFile,
  type Location,
  locateRepository,
  parseLocationVariables,
  translateVariables,
} from "@keelson/volumes/recovery";
import type { Flags } from "../flags.ts";
import { CommandError, type Context, type Io } from "../io.ts";
import { followOperations } from "../operations.ts";
import { findMachine } from "./machines.ts";

const EXPORT = "fleetctl backup export-key > FILE";
const LOCATION_FILES = ["envFile", "sshKey", "knownHosts", "cacert"];
const PERIODS = { keepHourly: "hourly", keepDaily: "daily", keepWeekly: "weekly", keepMonthly: "monthly" };
const KEPT_MAX = 100;

/** Runs `fleetctl backup configure`. */
export async function configureBackups(context: Context, flags: Flags): Promise<number> {
  const change = () => changeSettings(context, flags);
  return await ((flags["to"] ?? "none") === "none" ? change() : changeLocation(context, change));
}

async function changeSettings(context: Context, flags: Flags): Promise<number> {
  const { io, services, client } = context;
  const [location, retention, machine] = [await readLocation(io, flags), readRetention(flags), flags["machine"]];
  const machineId =
    typeof machine !== "string"
      ? undefined
      : machine === "auto"
        ? null
        : findMachine(await client.machines(), machine).id;
  const { operations } = await services.call("configureBackups", { location, machineId, retention });
  if (operations.length === 0) io.err("The backup settings are saved (see: fleetctl backup status)");
  return await followOperations(context, operations, { quietStdout: true });
}

/** Runs `fleetctl backup resume`. */
export async function resumeBackups(context: Context): Promise<number> {
  return await changeLocation(context, async () => {
    const { operations } = await context.services.call("resumeBackups", {});
    context.io.err("Scheduled jobs, certificate orders and notifications are turned on.");
    return await followOperations(context, operations, { quietStdout: true });
  });
}

/** Runs `fleetctl backup export-key`. */
export async function exportBackupKey({ io, services }: Context): Promise<number> {
  const key = await services.call("exportBackupKey", { isSaved: false });
  printSecret(io, formatKeyFile(key));
  // The cluster stops asking for a key file only after one has been written.
  await services.call("exportBackupKey", { isSaved: true });
  io.err("Store the key file outside the cluster, in place of any earlier one. You need it to restore a lost cluster.");
  if (key.location === undefined)
    io.err("WARNING: no backup leaves the cluster yet (see: fleetctl backup configure --help)");
  return 0;
}

/** Runs `fleetctl backup env`. */
export async function printBackupVariables({ io, services }: Context, volume: string): Promise<number> {
  const { backups } = await services.call("listBackups", { volume });
  const newest = backups.at(-1);
  if (newest === undefined)
    throw new CommandError(
      `${volume} has no backup yet. To make one, run: fleetctl backup run ${quoteShellWord(volume)}`,
    );
  const choices = new Set(backups.map((backup) => `${backup.volume} (${backup.volumeId})`));
  if (choices.size > 1)
    throw new CommandError(`each volume has its own repository. Choose one of: ${[...choices].join(", ")}`);
  const key = await services.call("exportBackupKey", { isSaved: false });
  const location = backups.some(({ isOffSite }) => isOffSite) ? key.location : undefined;
  const { variables: given = {}, flags = [] } = location === undefined ? {} : translateVariables(location);
  const variables = {
    RESTIC_REPOSITORY: locateRepository(location?.url ?? "/var/lib/fleet/backups", newest.volumeId),
    RESTIC_PASSWORD: derivePassword(key.backupKey, newest.volumeId),
    ...given,
    ...(flags.length > 0 && { RESTIC_OPTIONS: flags.join(" ") }),
  };
  // The output is meant for eval.
  const problem = location && findLocationProblem(location);
  if (problem !== undefined) throw new CommandError(problem);
  printSecret(
    io,
    Object.entries(variables)
      .map(([name, value]) => `export ${formatAssignment(name, value)}`)
      .join(""),
  );
  if (location === undefined)
    io.err(`There is no off-site copy, so run restic as root on ${newest.server ?? "the server with the backups"}.`);
  if (flags.length > 0) io.err(`This storage needs options, so run restic as: restic ${flags.join(" ")}`);
  if (location?.sshKey !== undefined)
    io.err("restic logs in with your own SSH settings. The cluster's SSH key is in the key file.");
  if (location?.caCertificate !== undefined)
    io.err("Pass the storage's CA certificate to restic with --cacert. It is in the key file.");
  return 0;
}

/** Makes a change and prints the new key file, but not on a terminal, where nobody has asked to see it. */
async function changeLocation(context: Context, change: () => Promise<number>): Promise<number> {
  const { io } = context;
  const isTerminal = io.streams?.stdout.isTTY === true;
  let exitCode = 1;
  try {
    exitCode = await change();
  } finally {
    // The shell has already emptied the file, which may have been the only copy of the key.
    if (exitCode !== 0 && !isTerminal)
      io.err(`No key file was written. To get one for the current settings, run: ${EXPORT}`);
  }
  if (exitCode !== 0) return exitCode;
  if (!isTerminal) return await exportBackupKey(context);
  io.err(`Now save the new key file, and store it outside the cluster: ${EXPORT}`);
  return 0;
}

/** If the output is redirected to a file, only its owner can read that, and it is on the disk afterwards. */
function printSecret(io: Io, text: string): void {
  const fd = findOutputFile(io);
  if (fd === undefined) return io.out(text);
  if ([0, fstatSync(fd).uid].includes(process.getuid?.() ?? -1)) fchmodSync(fd, 0o600);
  writeFileSync(fd, text);
  fsyncSync(fd);
}

function findOutputFile({ streams }: Io): number | undefined {
  const fd = streams?.stdout.fd;
  return fd !== undefined && fstatSync(fd).isFile() ? fd : undefined;
}

async function readLocation(io: Io, flags: Flags): Promise<Location | null | undefined> {
  const url = flags["to"];
  if (typeof url !== "string" || url === "none") {
    if (LOCATION_FILES.some((flag) => flags[flag] !== undefined))
      throw new CommandError("credentials belong to a location, so add --to URL, even if the location stays the same");
    return url === "none" ? null : undefined;
  }
  const [envFile = "", sshKey, knownHosts, caCertificate] = await Promise.all(
    LOCATION_FILES.map((flag) => readGivenFile(io, flags[flag])),
  );
  const location: Location = { url, variables: {}, sshKey, knownHosts, caCertificate };
  try {
    location.variables = parseLocationVariables(envFile, String(flags["envFile"]));
  } catch (error) {
    throw new CommandError(formatErrorChain(error));
  }
  const problem = findLocationProblem(location);
  if (problem !== undefined) throw new CommandError(problem);
  return location;
}

async function readGivenFile(io: Io, path: Flags[string]): Promise<string | undefined> {
  if (typeof path !== "string") return undefined;
  const text = await io.readFile(path);
  if (text === undefined) throw new CommandError(`${path} does not exist`);
  return text;
}

function readRetention(flags: Flags): Record<string, number> | undefined {
  const retention: Record<string, number> = {};
  for (const [flag, period] of Object.entries(PERIODS)) {
    const given = flags[flag];
    if (typeof given !== "string") continue;
    if (!/^\d+$/.test(given) || Number(given) > KEPT_MAX)
      throw new CommandError(`--keep-${period} must be a number from 0 to ${KEPT_MAX}`);
    retention[period] = Number(given);
  }
  return Object.keys(retention).length === 0 ? undefined : retention;
}
