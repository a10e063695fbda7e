import { readFile } from "node:fs/promises";
import { addSettingOptions, addStandardCommands, EXIT, runCommander, settingsOfFlags } from "@keelson/cli";
import { UPDATE_CONF } from "@keelson/locksmith";
import { formatErrorChain } from "@keelson/types";
import { checkFiles, UpdateConfigError } from "@keelson/update";
import { Command } from "commander";
import { CONFIG_DIRECTORIES, loadConfig, machineFacts } from "./config.ts";
import { isSetting, SETTINGS, variableOf, withoutEmpty } from "./settings.ts";

const NOTES = `
Every flag is also a variable (UPDATED_UPDATES_ENABLED) and a key of the drop-ins (enabled in [updates]). Flags take
precedence over variables, variables over drop-ins.

Examples:
  updated --cincinnati-base-url http://updates.example:8080 --updates-strategy etcd-lock
  updated --check-config

Exit codes: 0 after SIGTERM or SIGINT, 1 after an error, 2 for an invalid command line or setting.`;

interface Flags {
  readonly configDir?: readonly string[];
  readonly checkConfig?: boolean;
  readonly checkFiles?: boolean;
}

process.stdout.on("error", () => process.exit());
try {
  process.exitCode = await main();
} catch (error) {
  const isUsage = error instanceof UpdateConfigError;
  const text =
    isUsage || !(error instanceof Error) ? formatErrorChain(error) : `${formatErrorChain(error)}\n${error.stack ?? ""}`;
  process.stderr.write(`updated: ${text}\n`);
  process.exitCode = isUsage ? EXIT.usage : EXIT.failed;
}
// Open connections of clients must not keep the process alive.
setTimeout(() => process.exit(), 1_000).unref();

async function main(): Promise<number> {
  let exitCode = 0;
  const program = new Command("updated")
    .description(
      "Keeps this machine up to date: installs new releases, reboots into them when it holds the reboot lock, and rolls back " +
        "a release that is not healthy. osctl update controls it.",
    )
    .option(
      "--config-dir <dir>",
      `directory of drop-ins *.toml; may be repeated (default: ${CONFIG_DIRECTORIES.join(", ")})`,
      (directory: string, before: readonly string[] | undefined) => [...(before ?? []), directory],
    )
    .option("--check-config", "validate the settings and exit")
    .option("--check-files", "compare the files of the running version with its commit, and exit with 1 if they differ")
    .addHelpText("after", NOTES)
    .exitOverride()
    .allowExcessArguments(false)
    .action(async (flags: Flags) => {
      exitCode = await run(flags, { ...withoutEmpty(process.env), ...variablesOf(settingsOfFlags(program, SETTINGS)) });
    });
  addSettingOptions(program, SETTINGS);
  addStandardCommands(program);
  return (await runCommander(program, process.argv.slice(2))) || exitCode;
}

async function run(flags: Flags, env: Readonly<Record<string, string | undefined>>): Promise<number> {
  if (flags.checkFiles === true) {
    const problems = await checkFiles("/sysroot", await readFile("/proc/cmdline", "utf8"));
    process.stdout.write(`${problems.join("\n") || "the files of the OS are intact"}\n`);
    return problems.length === 0 ? 0 : EXIT.failed;
  }
  const isLocal = flags.configDir === undefined;
  const config = loadConfig(env, machineFacts(), flags.configDir ?? CONFIG_DIRECTORIES, isLocal ? UPDATE_CONF : []);
  if (flags.checkConfig === true) {
    const { checkDeps } = await import("./check.ts");
    await checkDeps(config);
    for (const warning of config.warnings) process.stdout.write(`warning: ${warning}\n`);
    process.stdout.write("the settings are valid\n");
    return 0;
  }
  const { runUpdated } = await import("./run.ts");
  return await runUpdated(config, process.env);
}

function variablesOf(texts: ReadonlyMap<string, string>): Record<string, string> {
  return Object.fromEntries(Array.from(texts, ([name, text]) => [isSetting(name) ? variableOf(name) : name, text]));
}
