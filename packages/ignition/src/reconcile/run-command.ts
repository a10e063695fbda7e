import { existsSync } from "node:fs";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { formatCommand } from "../core/reconcile/format.ts";
import type { Command } from "../core/reconcile/state.ts";
import type { Config, ConfigUnit } from "../core/schema.ts";
import { MachineArguments } from "../stages/kargs/machine-arguments.ts";

export interface RunCommandOptions {
  readonly log: (message: string) => void;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Runs a command that makes a change take effect, and logs it.
 *
 * @returns why it failed: a unit with a fault must not keep the others from starting
 */
export async function runCommand(command: Command, { log, signal }: RunCommandOptions): Promise<string | undefined> {
  log(formatCommand(command));
  // systemd has its own timeouts for units.
  const options = { check: false, timeoutMs: Infinity, ...(signal === undefined ? {} : { signal }) };
  const { exitCode, lastOutput } = await run(command, options);
  return exitCode === 0 ? undefined : `${formatCommand(command)}: ${lastOutput.trim() || `exit status ${exitCode}`}`;
}

/**
 * Enables and disables units as the presets of a configuration say, and logs which of them do not exist or cannot be enabled.
 *
 * @param root root directory of the machine
 */
export async function presetUnits(
  units: readonly ConfigUnit[],
  root: string,
  options: RunCommandOptions,
): Promise<void> {
  for (const { name, enabled, mask } of units) {
    // The file of a container says itself whether it starts.
    const isGenerated = existsSync(join(root, "run/systemd/generator", name));
    if (enabled === undefined || mask === true || isGenerated) continue;
    // One by one: systemctl changes none of its units if one does not exist.
    const problem = await runCommand(["systemctl", `--root=${root}`, "preset", "--", name], options);
    if (problem !== undefined) options.log(problem);
  }
}

/** Writes the kernel arguments of a configuration. Returns why they cannot be changed now. */
export async function writeArguments({
  kernelArguments,
}: Pick<Config, "kernelArguments">): Promise<string | undefined> {
  try {
    await using machine = await MachineArguments.open();
    await machine?.write(kernelArguments);
    return undefined;
  } catch (error) {
    return `kernel arguments: ${error instanceof Error ? error.message : String(error)}`;
  }
}
