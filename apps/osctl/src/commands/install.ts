import { join } from "node:path";
import { describeCommand, EXIT, FlagError, spacedTable } from "@keelson/cli";
import { pathExists, readOptional } from "@keelson/host/optional";
import {
  describeContents,
  describeDisk,
  formatSize,
  InstallError,
  install,
  LIVE_DIRECTORY,
  listDisks,
  planInstall,
} from "@keelson/install";
import { Command, Option } from "commander";
import { MACHINE_HELP } from "../help/machines.ts";
import type { Io } from "../io.ts";
import { hasTerminal, isConfirmed, printable } from "../terminal.ts";
import { installRemotely, type RemoteInstallFlags, withRemoteOptions } from "./install-remote.ts";
import { readMachineFile } from "./machine-file.ts";

interface InstallFlags extends RemoteInstallFlags {
  readonly config?: string | false;
  readonly keep?: readonly string[];
  readonly image: string;
  readonly volumeId?: string;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export function keepOption(): Option {
  return new Option(
    "--keep <partitions>",
    "comma-separated names, numbers or GUIDs of the GPT partitions to keep",
  ).argParser((text, before: readonly string[] | undefined) => [
    ...(before ?? []),
    ...text.split(",").map((word) => word.trim()),
  ]);
}

export function installCommand(io: Io): Command {
  const command = describeCommand(new Command("install"), MACHINE_HELP.install)
    .argument(
      "[disk]",
      "a device path, 'any', or conditions on size, model, serial and transport; exactly one disk must match",
    )
    .option(
      "--config <file>",
      "path or URL of a Butane or Ignition file (default: the configuration embedded in the installer)",
    )
    .option("--no-config", "install without a configuration; the machine looks for one at its first boot")
    .addOption(keepOption())
    .option(
      "--image <file>",
      "disk.img from osctl build, for installing from another Linux system",
      join(LIVE_DIRECTORY, "image/disk.img"),
    )
    .option("-y, --yes", "do not ask for confirmation")
    .option("--dry-run", "show the plan without changing the disk")
    .addOption(new Option("--volume-id <id>", "id of the ESP; refuses if a disk has it").hideHelp());
  return withRemoteOptions(command).action((choice: string | undefined, flags: InstallFlags) => {
    if (flags.ssh !== undefined) return installRemotely(command.args, flags, io);
    return choice === undefined ? printDisks(io, flags) : installOn(choice, flags, io);
  });
}

async function printDisks(io: Io, flags: InstallFlags): Promise<void> {
  const rows = (await listDisks()).map(({ path, bytes, model, serial, transport, contents, obstacle }) => {
    const names = describeContents(contents);
    return [path, formatSize(bytes), model, serial, transport, obstacle ?? names].map((cell) => printable(cell) || "-");
  });
  if (rows.length === 0)
    throw new InstallError(
      "no disk was found. Check the storage controller's mode in the firmware setup, and look for driver errors in dmesg.",
    );
  io.out(spacedTable([["DISK", "SIZE", "MODEL", "SERIAL", "TRANSPORT", "CONTENTS"], ...rows]));
  if (flags.yes || flags.config !== undefined) throw new FlagError("name one of these disks");
}

async function installOn(choice: string, flags: InstallFlags, io: Io): Promise<void> {
  const { image, keep = [], volumeId } = flags;
  if (!(await pathExists(image)))
    throw new InstallError(
      `there is no ${image}: boot an installer created by osctl image, or specify a disk image with --image`,
    );
  const plan = await planInstall({ choice, image, keep, volumeId, config: await configOf(flags, io) });
  const { disk, description } = plan;
  const loss = `All ${keep.length > 0 ? "other " : ""}data on this disk will be lost.`;
  io.out(printable([`Install Keelson OS on ${describeDisk(disk)}:`, ...description, loss, ""].join("\n")));
  if (flags.dryRun) return;
  if (!flags.yes && !hasTerminal())
    throw new FlagError("cannot ask for confirmation without a terminal. To install anyway, add --yes");
  if (!flags.yes && !(await isConfirmed(io, "Install?"))) {
    process.exitCode = EXIT.failed;
    return;
  }
  await install(plan, { log: (message) => io.out(`${message}\n`), signal: io.signal });
  io.out(
    `Keelson OS is installed. ${volumeId === undefined ? "Remove the medium, and reboot." : "The machine reboots."}\n`,
  );
}

async function configOf({ config }: InstallFlags, io: Io): Promise<string | undefined> {
  if (config !== undefined) return config === false ? undefined : await readMachineFile(config, io);
  const own = await readOptional(join(LIVE_DIRECTORY, "config.ign"));
  if (own === undefined)
    throw new FlagError(
      "without a configuration, nobody could log in: use --config FILE, or --no-config if the machine will find its configuration at first boot",
    );
  return own;
}
