import { addStandardCommands, EXIT, processArguments, runCommander } from "@keelson/cli";
import { Command } from "commander";
import { applyCommand } from "./commands/apply.ts";
import { bootCommand } from "./commands/boot.ts";
import { explainCommand } from "./commands/explain.ts";
import { findCommand } from "./commands/find.ts";
import { fromButaneCommand } from "./commands/from-butane.ts";
import { syncCloudCommand } from "./commands/sync-cloud.ts";
import { validateCommand } from "./commands/validate.ts";

process.stdout.on("error", () => process.exit());

const program = new Command("ignition").description(
  "Checks, explains, translates and applies configurations of machines.",
);
for (const create of [
  validateCommand,
  explainCommand,
  fromButaneCommand,
  applyCommand,
  findCommand,
  bootCommand,
  syncCloudCommand,
])
  program.addCommand(create());
addStandardCommands(program);
for (const command of [program, ...program.commands]) command.exitOverride();

try {
  const exitCode = await runCommander(program, processArguments());
  if (exitCode !== 0) process.exitCode = exitCode;
} catch (error) {
  process.stderr.write(`ignition: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = EXIT.failed;
}
