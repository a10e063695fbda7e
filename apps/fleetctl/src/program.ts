import { addStandardCommands, commanderLine, describeCommand, runCommander, UnknownCommandError } from "@keelson/cli";
import { DEFAULT_ENDPOINT, FleetClient } from "@keelson/fleet/client";
import { ServicesClient } from "@keelson/services/client";
import { CoreError, formatErrorChain } from "@keelson/types";
import { Command, Option } from "commander";
import { modernize } from "./argv.ts";
import { type Add, addCommands } from "./commands.ts";
import { type Flags, text } from "./flags.ts";
import { GROUPS } from "./help/groups.ts";
import { addImageCommands } from "./image-commands.ts";
import { CommandError, type Context, type Io } from "./io.ts";
import { addLoginCommand } from "./login-command.ts";
import { COMPLETE_COMMAND, printNames } from "./name-list.ts";
import { addNotifyCommands } from "./notify-commands.ts";
import { addProjectCommands } from "./project-commands.ts";
import { addServiceCommands } from "./service-commands.ts";
import { addStatsCommand } from "./stats-command.ts";
import { addStreamCommands } from "./stream-commands.ts";
import { addVolumeCommands } from "./volume-commands.ts";

/** Flags of fleet's SSH tunnels and etcd driver, accepted for older scripts and ignored. */
const IGNORED = [
  "known-hosts-file <file>",
  "strict-host-key-checking [bool]",
  "ssh-timeout <seconds>",
  "ssh-username <name>",
  "experimental-api [bool]",
];
/** Commands of fleet that do not exist here, with the replacement. */
const GONE: Readonly<Record<string, string>> = {
  ssh: "use ssh itself; fleetctl journal, status and cat need no SSH",
  verify: "fleet itself dropped signed units",
  "fd-forward": "there are no SSH tunnels; use --endpoint",
};

/** fleet's exit code for an invalid command line. */
const USAGE_EXIT = 1;

/** Runs a command line and resolves with its exit code. */
export async function runProgram(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  io: Io,
): Promise<number> {
  const words = modernize(argv);
  const result = { exitCode: 0 };
  const program = makeProgram(env, io, result);
  if (words.length === 0) {
    io.out(program.helpInformation());
    return 0;
  }
  const gone = goneCommand(program, words);
  if (gone !== undefined) {
    io.err(`fleetctl has no command ${gone}: ${GONE[gone]}`);
    return 1;
  }
  try {
    return (await runCommander(program, words, USAGE_EXIT)) || result.exitCode;
  } catch (error) {
    if (error instanceof CommandError) {
      io.err(error.message);
      return error.exitCode;
    }
    if (io.signal.aborted) return 130;
    if (!(error instanceof CoreError)) throw error;
    // Each line of an error about the files of a deploy begins with its position.
    io.err(error.code === "ERR_DEPLOY" ? error.message : `Error: ${formatErrorChain(error)}`);
    return 1;
  }
}

/** Returns the command of the command line if it is one of fleet's that fleetctl no longer has. */
function goneCommand(program: Command, words: readonly string[]): string | undefined {
  try {
    commanderLine(program, words);
  } catch (error) {
    if (error instanceof UnknownCommandError && Object.hasOwn(GONE, error.word)) return error.word;
  }
  return undefined;
}

function makeProgram(env: Readonly<Record<string, string | undefined>>, io: Io, result: { exitCode: number }): Command {
  // As in fleet, an empty variable has no effect.
  const from = (variable: string, fallback: string) => env[variable] || fallback;
  const program = new Command("fleetctl")
    .description(
      "Deploys and manages applications on a Keelson cluster.\n\nA service is an application that you deploy with fleetctl deploy. The cluster runs copies of it, called replicas, and routes requests to them. A unit is a single systemd unit that you run with fleetctl start. Replicas are units too, with names such as web@1.\n\nIn the directory of a Compose file, you can name a service as that file does.\n\nOn a workstation, run fleetctl login first.",
    )
    .addOption(
      new Option(
        "--endpoint <url>",
        "address of fleetd: unix:///path, http://host:port or https://host:port (env: FLEETCTL_ENDPOINT)",
      ).default(from("FLEETCTL_ENDPOINT", DEFAULT_ENDPOINT)),
    )
    .addOption(
      new Option(
        "--ca-file <path>",
        "CA certificates with which to verify an https endpoint (env: FLEETCTL_CA_FILE)",
      ).default(from("FLEETCTL_CA_FILE", "")),
    )
    .addOption(
      new Option("--cert-file <path>", "client certificate for an https endpoint (env: FLEETCTL_CERT_FILE)").default(
        from("FLEETCTL_CERT_FILE", ""),
      ),
    )
    .addOption(
      new Option("--key-file <path>", "private key of the client certificate (env: FLEETCTL_KEY_FILE)").default(
        from("FLEETCTL_KEY_FILE", ""),
      ),
    )
    .addOption(
      new Option(
        "--request-timeout <seconds>",
        "how long to wait for each response (env: FLEETCTL_REQUEST_TIMEOUT)",
      ).default(from("FLEETCTL_REQUEST_TIMEOUT", "10")),
    )
    .addOption(new Option("--driver <name>").default(from("FLEETCTL_DRIVER", "API")).hideHelp())
    .addOption(new Option("--tunnel <host>").default(from("FLEETCTL_TUNNEL", "")).hideHelp())
    .addOption(new Option("--debug").hideHelp())
    .exitOverride()
    .configureOutput({ writeOut: (text) => io.out(text), writeErr: (text) => io.err(text.trimEnd()) })
    .addHelpText(
      "after",
      "\nRun 'fleetctl COMMAND --help' for details and examples.\n\nThe exit code is 0 on success and 1 on failure. The commands deploy, status,\nwhy, run and exec have additional exit codes, which their help describes.",
    );
  for (const flag of IGNORED) program.addOption(new Option(`--${flag}`).hideHelp());

  const add: Add = (usage, help, action, parent = program) => {
    const [name = "", ...args] = usage.split(" ");
    const command = parent.command(name).exitOverride();
    for (const arg of args) command.argument(arg);
    return describeCommand(command, help).action(async (...params: unknown[]) => {
      const given = params.slice(0, args.length).flatMap((param) => param ?? []);
      const flags: Flags = command.opts();
      const context = { ...connect(program.opts(), io), env, projectName: text(flags["projectName"]) };
      result.exitCode = await action(context, given.map(String), flags);
    });
  };
  addServiceCommands(add, program);
  addStreamCommands(add);
  addStatsCommand(add);
  addProjectCommands(add);
  addImageCommands(add, program);
  addVolumeCommands(add, program);
  addNotifyCommands(add, program);
  addCommands(add);
  addLoginCommand(program, env, io);
  program.commandsGroup(GROUPS.other).helpCommand("help [command]", "show the help for a command");
  // With their arguments, the names would leave no room for the summaries.
  program.configureHelp({ subcommandTerm: (command) => command.name() });
  program.command(`${COMPLETE_COMMAND} [kinds...]`, { hidden: true }).action(async (kinds: string[]) => {
    await printNames({ ...connect(program.opts(), io), env }, kinds);
  });
  addStandardCommands(program, { versionFlags: "-v, --version" });
  return program;
}

/** Creates the client of fleetd from the global flags. @throws {CommandError} for an invalid flag */
function connect(flags: Flags, io: Io): Omit<Context, "env"> {
  if (flags["driver"] !== "API") {
    throw new CommandError("only the driver API is supported: fleetctl talks to fleetd, and fleetd to etcd");
  }
  if (flags["tunnel"] !== "") throw new CommandError("SSH tunnels are not supported: use --endpoint, or ssh -L");
  const [endpoint = "", ...others] = String(flags["endpoint"]).split(",");
  if (others.length > 0) io.err(`multiple endpoints provided but only the first (${endpoint}) is used`);
  const seconds = Number(flags["requestTimeout"]);
  if (!(seconds > 0))
    throw new CommandError(`--request-timeout is not a number of seconds: ${String(flags["requestTimeout"])}`);
  const options = { endpoint, timeoutMs: 1_000 * seconds, tls: tlsOf(flags) };
  // A deploy is polled for minutes.
  return {
    io,
    client: new FleetClient(options),
    services: new ServicesClient(new FleetClient({ ...options, keepAlive: true })),
  };
}

function tlsOf(flags: Flags): { readonly [name in "caFile" | "certFile" | "keyFile"]?: string } {
  const names = ["caFile", "certFile", "keyFile"] as const;
  return Object.fromEntries(names.map((name) => [name, String(flags[name])]).filter(([, path]) => path !== ""));
}
