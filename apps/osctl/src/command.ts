import { existsSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { join, resolve } from "node:path";
import { formatBytes } from "@keelson/cli";
import { Command } from "commander";
import { addFormerFlags } from "./aliases.ts";
import { applyCommand } from "./commands/apply.ts";
import { updateCommand } from "./commands/update.ts";
import type { Io } from "./io.ts";
import { createIo, runProgram } from "./process.ts";

/** Path at which image/initramfs/init expects the mark of a grown root. */
const GROWN = "/var/lib/keelson/grown";

// update-server, which runs as another user, must be able to read what is published.
process.umask(0o022);

const io = createIo(() => {
  const directory = process.env["KEELSON_REPOSITORY"] ?? resolve(import.meta.dirname, "../../..");
  if (existsSync(join(directory, "image/image.json"))) return directory;
  const packaged = join(import.meta.dirname, "source.tar.gz");
  if (process.env["KEELSON_REPOSITORY"] === undefined && existsSync(packaged)) return packaged;
  throw new Error(
    "images are built from a clone of Keelson: run bin/osctl there, set KEELSON_REPOSITORY to its path, or install keelson-builder",
  );
});

const program = new Command("osctl").description(
  "Creates Keelson clusters, manages their machines and users, and builds Keelson OS. To deploy applications, use fleetctl.\n\nRun osctl as root on a server, or on a workstation after osctl login. If you have several clusters, choose one with KEELSON_PROFILE. Run 'osctl COMMAND --help' for details and examples.",
);
// `osctl build --version 2` sets the version of the image.
program.enablePositionalOptions();
// The commands that build images are slow to load, and neither a node nor an operator needs them.
const isForNodes = ["apply", "install", "mirror", "update", "grow-root", "version", "--version", "-V"].includes(
  process.argv[2] ?? "",
);
if (!isForNodes) (await import("./admin/index.ts")).addAdminCommands(program, io);
if (!isForNodes && !program.commands.some((command) => command.name() === process.argv[2])) {
  (await import("./commands/index.ts")).addImageCommands(program, io);
}
program.addCommand(applyCommand(io).helpGroup("Machine commands:"));
if (!isForNodes || process.argv[2] === "install")
  program.addCommand((await import("./commands/install.ts")).installCommand(io).helpGroup("Machine commands:"));
if (!isForNodes || process.argv[2] === "mirror")
  program.addCommand((await import("./commands/mirror.ts")).mirrorCommand(io).helpGroup("Machine commands:"));
program.addCommand(updateCommand(io).helpGroup("Update commands:"));
program.commandsGroup("Other commands:").helpCommand(true).addCommand(growRootCommand(io), { hidden: true });
addFormerFlags(program);
await runProgram(program, io);

/** Creates `grow-root` for keelson-grow.service, which grows the root file system to the size of the disk. */
function growRootCommand(io: Io): Command {
  return new Command("grow-root").summary("grow the root file system to the end of its disk").action(async () => {
    const { growRoot, PARTITION_NAMES } = await import("@keelson/boot");
    const bytes = await growRoot({
      device: await realpath(`/dev/disk/by-partlabel/${PARTITION_NAMES.root}`),
      name: PARTITION_NAMES.root,
      marker: GROWN,
    });
    io.out(`the root file system uses all ${formatBytes(bytes)} of the disk\n`);
  });
}
