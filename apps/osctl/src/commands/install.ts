import { join } from "node:path";
import { EXIT, FlagError, spacedTable } from "@keelson/cli";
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
import type { Io } from "../io.ts";
import { hasTerminal, isConfirmed, printable } from "../terminal.ts";
import { readMachineFile } from "./machine-file.ts";

interface InstallFlags {
  readonly config?: string | false;
  readonly keep?: readonly string[];
  readonly image: string;
  readonly volumeId?: string;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

const EXAMPLES = `
Examples:
  osctl install                                    list the disks
  osctl install /dev/sda --config m1.ign
  osctl install 'size>100G,transport=nvme' --config http://HOST/m1.ign
  osctl install serial=S4X1 --config m1.bu --keep data`;

export function keepOption(): Option {
  return new Option(
    "--keep <partitions>",
    "GPT partitions to keep, by name, number or GUID, with commas between them",
  ).argParser((text, before: readonly string[] | undefined) => [
    ...(before ?? []),
    ...text.split(",").map((word) => word.trim()),
  ]);
}

export function installCommand(io: Io): Command {
  return new Command("install")
    .summary("install Keelson OS on a disk of this machine")
    .argument("[disk]", "a path, any, or conditions on size, model, serial and transport that one disk meets")
    .option("--config <file>", "Butane or Ignition file, or its URL (default: that of the medium)")
    .option("--no-config", "let the first boot look for a configuration")
    .addOption(keepOption())
    .option(
      "--image <file>",
      "a disk.img of osctl build, to install from another Linux",
      join(LIVE_DIRECTORY, "image/disk.img"),
    )
    .option("-y, --yes", "do not ask")
    .option("--dry-run", "only print the plan")
    .addOption(new Option("--volume-id <id>", "id of the ESP; refuses if a disk has it").hideHelp())
    .addHelpText("after", EXAMPLES)
    .action((choice: string | undefined, flags: InstallFlags) =>
      choice === undefined ? printDisks(io, flags) : installOn(choice, flags, io),
    );
}

async function printDisks(io: Io, flags: InstallFlags): Promise<void> {
  const rows = (await listDisks()).map(({ path, bytes, model, serial, transport, contents, obstacle }) => {
    const names = describeContents(contents);
    return [path, formatSize(bytes), model, serial, transport, obstacle ?? names].map((cell) => printable(cell) || "-");
  });
  if (rows.length === 0)
    throw new InstallError("there is no disk: check the mode of the controller in the firmware's setup, and dmesg");
  io.out(spacedTable([["DISK", "SIZE", "MODEL", "SERIAL", "TRANSPORT", "CONTENTS"], ...rows]));
  if (flags.yes || flags.config !== undefined) throw new FlagError("name one of these disks");
}

async function installOn(choice: string, flags: InstallFlags, io: Io): Promise<void> {
  const { image, keep = [], volumeId } = flags;
  if (!(await pathExists(image)))
    throw new InstallError(`there is no ${image}: boot a medium of osctl image, or use --image`);
  const plan = await planInstall({ choice, image, keep, volumeId, config: await configOf(flags, io) });
  const { disk, description } = plan;
  const loss = `All ${keep.length > 0 ? "other " : ""}data on this disk will be lost.`;
  io.out(printable([`Install Keelson OS on ${describeDisk(disk)}:`, ...description, loss, ""].join("\n")));
  if (flags.dryRun) return;
  if (!flags.yes && !hasTerminal()) throw new FlagError("there is no terminal to ask on: add --yes");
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
    throw new FlagError("nobody could log in: use --config, or --no-config if the machine finds one at its first boot");
  return own;
}
