// The command line of `osctl install --ssh`, which the complete osctl and the client package share.
import { describeCommand, FlagError, parseDuration } from "@keelson/cli";
import type { LiveFlavor, NetworkSource, OwnRelease } from "@keelson/install/remote";
import { Command, Option } from "commander";
import { REMOTE_INSTALL_HELP } from "../help/machines.ts";
import type { Io } from "../io.ts";

const WAIT_MS = { least: 30_000, usual: 600_000, most: 86_400_000 };

export interface RemoteInstallFlags {
  readonly ssh?: string;
  readonly machine?: string;
  readonly site?: string;
  readonly from?: string;
  readonly flavor?: LiveFlavor;
  readonly networkFrom?: NetworkSource;
  readonly returnAfter: number;
  readonly sshOption?: readonly string[];
  readonly forgetData?: readonly string[];
  readonly join: boolean;
  readonly erase?: readonly string[];
  readonly leave?: readonly string[];
  readonly recover?: boolean;
  readonly recoveryKey?: string;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

/** Parses a flag that can be repeated. */
export const collect = (text: string, before: readonly string[] | undefined) => [...(before ?? []), text];

/** Adds `--ssh` and the flags that need it. */
export function withRemoteOptions(command: Command): Command {
  const options = [
    new Option("--machine <name>", "machine of your cluster that the server becomes (required)"),
    new Option(
      "--site <directory>",
      "cluster directory that contains the Butane files (default: the one that you used last)",
    ),
    new Option(
      "--from <place>",
      "directory or URL of a download site, or of the files of osctl image --format pxe (default: the site of the client package)",
    ),
    new Option(
      "--flavor <name>",
      "kind of image (default: vm if that is enough for the server, otherwise metal)",
    ).choices(["vm", "metal"] satisfies LiveFlavor[]),
    new Option(
      "--network-from <source>",
      "keep the settings of the running server, or use only those in the Butane file (default: server, unless the file has this server's settings already)",
    ).choices(["server", "file"] satisfies NetworkSource[]),
    new Option(
      "--return-after <duration>",
      "how long the live system waits for a connection before it starts the old system again",
    )
      .default(WAIT_MS.usual, "10m")
      .argParser(parseWait),
    new Option("--ssh-option <option>", "option for ssh -o, such as Port=2222 (repeatable)").argParser(collect),
    new Option(
      "--forget-data <volumes>",
      "continue although the server has these volumes of Keelson (comma-separated)",
    ).argParser((text, before: readonly string[] | undefined) => [
      ...(before ?? []),
      ...text.split(",").map((name) => name.trim()),
    ]),
    new Option("--no-join", "end when the server reboots, and leave the rest to osctl cluster bootstrap"),
  ];
  const ssh = new Option(
    "--ssh <destination>",
    "replace the Linux on this server, which is [USER@]HOST or a name in your SSH configuration",
  );
  for (const option of [ssh.conflicts(["config", "keep", "image", "volumeId", "network"]), ...options])
    command.addOption(option.helpGroup("Options for an installation over SSH:"));
  return command.hook("preAction", () => {
    const given = options.find((option) => command.getOptionValueSource(option.attributeName()) === "cli");
    if (given !== undefined && command.getOptionValue("ssh") === undefined)
      throw new FlagError(`${given.long} needs --ssh`);
  });
}

/** Creates the `osctl install` of the client package, which never writes to a disk of its own computer. */
export function remoteInstallCommand(io: Io, findRelease: () => Promise<OwnRelease | undefined>): Command {
  const command = describeCommand(new Command("install"), REMOTE_INSTALL_HELP)
    .argument("[disks...]", "a disk of the server, or two for a mirror, as paths or as conditions such as serial=S4X1")
    .option("--erase <disk>", "also erase this disk, such as the other half of an old mirror (repeatable)", collect)
    .option("--leave <disk>", "keep this disk although it is bootable or a part of an old array (repeatable)", collect)
    .option("--recover", "erase nothing, but unlock an encrypted machine that has a new TPM")
    .option("--recovery-key <file>", "recovery key of an encrypted machine (default: beside its boot file)")
    .option("-y, --yes", "do not ask for confirmation")
    .option("--dry-run", "show the plan without changing the server");
  return withRemoteOptions(command).action(async (disks: string[], flags: RemoteInstallFlags) =>
    installRemotely(disks, flags, io, await findRelease()),
  );
}

/** Runs `osctl install --ssh`. Its code is loaded only now, since a live system does not need it. */
export async function installRemotely(
  disks: readonly string[],
  flags: RemoteInstallFlags,
  io: Io,
  own?: OwnRelease,
): Promise<void> {
  const { ssh, machine } = flags;
  if (ssh === undefined)
    throw new FlagError(
      "installing on this computer is not part of the client package. To install on a server, add --ssh",
    );
  if (machine === undefined)
    throw new FlagError("--ssh needs --machine, with a name from osctl cluster create or osctl cluster add");
  if (flags.recover && disks.length + (flags.erase?.length ?? 0) > 0)
    throw new FlagError("--recover finds its disks by itself, and erases none");
  await (await import("../site/install-over-ssh.ts")).installOverSsh({ ...flags, ssh, machine, disks, own }, io);
}

function parseWait(text: string): number {
  const ms = parseDuration(text) ?? 0;
  if (ms >= WAIT_MS.least && ms <= WAIT_MS.most) return ms;
  throw new FlagError("--return-after must be a duration from 30s to 24h");
}
