import { addSettingOptions, addStandardCommands, runCommander, type SettingTexts, settingsOfFlags } from "@keelson/cli";
import { formatErrorChain } from "@keelson/types";
import { Command } from "commander";
import { type Config, isUsageError, loadConfig, loadValidConfig } from "./config.ts";
import { SETTINGS } from "./settings.ts";

const EXAMPLES = `
Every flag is also a variable (FLEET_AGENT_TTL) and a key of fleet.conf (agent_ttl = 4s). Flags take precedence over
variables, variables over the file.

Examples:
  fleetd --etcd-servers http://127.0.0.1:2379 --metadata disk=ssd
  fleetd unit-manager --directory /run/fleet/units --socket /run/fleet/unit-manager.sock &
  fleetd --unit-manager embedded --unit-manager-socket /run/fleet/unit-manager.sock

Signals: SIGTERM stops fleetd and leaves its units running (--drain-on-stop stops them, and so does
an earlier SIGUSR2); SIGUSR1 logs its state.
Exit codes: 0 after SIGTERM or SIGINT, 1 after an error, 2 for an invalid command line or setting.`;

/** Runs the command line. Resolves with the exit code. */
export async function runProgram(argv: readonly string[], env: Record<string, string | undefined>): Promise<number> {
  let exitCode = 0;
  const program = new Command("fleetd")
    .description("Schedules units on the machines of the cluster, runs those of this machine, and serves the API.")
    .option("--config <file>", "configuration file (default: /etc/fleet/fleet.conf, if it exists)")
    .addHelpText("after", EXAMPLES)
    .exitOverride()
    // Flags of the same name, such as --machine-id, belong to the command that they follow.
    .enablePositionalOptions()
    .allowExcessArguments(false)
    .action(async (flags: { readonly config?: string }) => {
      exitCode = await runWithSettings(settingsOfFlags(program, SETTINGS), env, flags.config);
    });
  addSettingOptions(program, SETTINGS);
  program
    .command("unit-manager")
    .description("run the embedded unit manager: its units survive a restart of fleetd and stop with the manager")
    .requiredOption("--directory <dir>", "directory of unit files, journals and state, for one manager at a time")
    .requiredOption("--socket <path>", "socket to listen on for fleetd")
    .option("--machine-id <id>", "value of the specifier %m (default: /etc/machine-id)")
    .option("--hostname <name>", "value of the specifier %H (default: the host name)")
    .allowExcessArguments(false)
    .action(async (flags) => {
      const { runUnitManagerCommand } = await import("./commands/unit-manager.ts");
      exitCode = await runUnitManagerCommand(flags);
    });
  addStandardCommands(program);
  return (await runCommander(program, argv)) || exitCode;
}

/** Runs fleetd. In a cluster with mTLS its API is the only way into the machine, so wrong settings leave it in standby instead of ending it. */
async function runWithSettings(
  flags: SettingTexts,
  env: Record<string, string | undefined>,
  path: string | undefined,
): Promise<number> {
  const load = () => loadConfig(flags, env, path);
  const run = async (config: Config) => await (await import("./commands/run.ts")).runFleetd(config, env, load);
  try {
    return await run(load());
  } catch (error) {
    if (!isUsageError(error)) throw error;
    const { hasAdminApi } = await import("./mtls.ts");
    const standby = `fleetd runs no units until its settings are corrected: ${formatErrorChain(error)}`;
    // Whether an address is usable shows only when it is opened.
    for (const ignored of [["console"], ["console", "listen"]] as const) {
      const config = loadValidConfig(flags, env, path, ignored);
      if (config === undefined || !hasAdminApi(config)) break;
      try {
        return await run({ ...config, standby });
      } catch (again) {
        if (!isUsageError(again)) throw again;
      }
    }
    throw error;
  }
}
