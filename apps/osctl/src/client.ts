// The osctl of the client package. It operates a cluster over the network, and never changes the computer that it runs on.
import { join } from "node:path";
import { FlagError } from "@keelson/cli";
import { readOptional } from "@keelson/host/optional";
import type { OwnRelease } from "@keelson/install/remote";
import { Command, Help } from "commander";
import { addAdminCommands } from "./admin/index.ts";
import { addFormerFlags } from "./aliases.ts";
import { applyCommand } from "./commands/apply.ts";
import { remoteInstallCommand } from "./commands/install-remote.ts";
import { hasProfile } from "./commands/place.ts";
import { updateCommand } from "./commands/update.ts";
import { createIo, runProgram } from "./process.ts";

/** Commands that change the machine that they run on. */
const SERVER_COMMANDS = ["init", "join", "leave"];
/** Commands that build and publish Keelson OS, or change its disks. */
const OS_COMMANDS = "build diff extension image key manifest mirror publish release retire run".split(" ");
/** Flags with which `apply` and `update` address the machine that they run on. */
const SERVER_FLAGS = ["local", "socket", "supervise"];

function refuse(what: string): never {
  throw new FlagError(
    `${what} is not part of the client package. Run it on a server that has the package keelson-tools`,
  );
}

/** Without a profile, `apply` and `update` would address this computer. */
function requireCluster(_: Command, chosen: Command): void {
  for (const flag of SERVER_FLAGS)
    if ((chosen.getOptionValueSource(flag) ?? "default") !== "default") refuse(`--${flag}`);
  if (!hasProfile()) throw new Error("you are not logged in to a cluster. Run osctl login with a token file first");
}

/** Reads what `npm run release` has written into the package. */
async function findOwnRelease(): Promise<OwnRelease | undefined> {
  const text = await readOptional(join(import.meta.dirname, "../release.json"));
  return text === undefined ? undefined : (JSON.parse(text) as OwnRelease);
}

const io = createIo(() => refuse("building images"));
const program = new Command("osctl").description(
  "Operates the machines of a Keelson cluster from your computer. Start with osctl login. To deploy applications, use fleetctl.",
);
program.enablePositionalOptions();
addAdminCommands(program, io);
for (const command of [applyCommand(io), updateCommand(io)])
  program.addCommand(command.helpGroup("Machine commands:").hook("preAction", requireCluster));
program.addCommand(remoteInstallCommand(io, findOwnRelease).helpGroup("Machine commands:"));
for (const parent of [program, ...program.commands.filter((command) => command.name() === "cluster")]) {
  const local = parent.commands.filter((command) => SERVER_COMMANDS.includes(command.name()));
  for (const command of local) command.hook("preAction", () => refuse(`the command ${command.name()}`));
  parent.configureHelp({
    visibleCommands: (command) => new Help().visibleCommands(command).filter((one) => !local.includes(one)),
  });
}
program.commandsGroup("Other commands:").helpCommand(true);
addFormerFlags(program);
for (const name of OS_COMMANDS) {
  const command = new Command(name).helpOption(false).allowUnknownOption().allowExcessArguments();
  command.action(() => refuse(`the command ${name}`));
  program.addCommand(command, { hidden: true });
}
await runProgram(program, io);
