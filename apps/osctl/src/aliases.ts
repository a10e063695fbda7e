// The names that commands and flags had in earlier releases. They work, and no help shows them.
import { addFlagAlias } from "@keelson/cli";
import type { Command } from "commander";

const COMMANDS = new Map([
  ["cluster start", "bootstrap"],
  ["trust close", "enforce"],
  ["trust reopen", "revert"],
]);

const FLAGS = [
  ["build", "trust", "public-key"],
  ["publish", "trust", "public-key"],
  ["cluster create", "voters", "servers"],
  ["cluster remove", "stolen", "compromised"],
  ["cluster replace", "stolen", "compromised"],
  ["token", "voter", "server"],
  ["trust rotate", "stolen", "compromised"],
] as const;

/** Adds the former flags to the commands that are loaded. */
export function addFormerFlags(program: Command): void {
  const child = (parent: Command | undefined, name: string) => parent?.commands.find((one) => one.name() === name);
  for (const [path, former, current] of FLAGS) {
    const command = path.split(" ").reduce(child, program);
    if (command !== undefined) addFlagAlias(command, former, current);
  }
}

/** Returns a command line with the current name of its command. */
export function withCurrentCommand(argv: readonly string[]): readonly string[] {
  const current = COMMANDS.get(argv.slice(0, 2).join(" "));
  return current === undefined ? argv : argv.with(1, current);
}
