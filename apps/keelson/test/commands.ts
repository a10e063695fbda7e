import { readFileSync } from "node:fs";

/** The commands and flags of all releases: by program, by the command's path. record-commands.ts adds to it. */
export const RELEASED = new URL("released-commands.json", import.meta.url);

export const readReleased = (): Record<string, Record<string, string[]>> => JSON.parse(readFileSync(RELEASED, "utf8"));

/** Reads the commands and flags of a program from its completion script, and its first-level flags also from its help. */
export async function readCommands(
  run: (args: readonly string[]) => Promise<{ readonly stdout: string }>,
): Promise<Map<string, Set<string>>> {
  const [script, help] = [await run(["completion", "bash"]), await run(["--help"])];
  const commands = new Map<string, Set<string>>();
  for (const [, path = "", words = ""] of script.stdout.matchAll(/^ {4}"([^"]*)"(?:\|.*)?\) words="([^"$]*)/gm)) {
    commands.set(path, new Set(words.trim().split(" ")));
  }
  for (const [flag] of help.stdout.matchAll(/--[a-z][\w-]*/g)) commands.get("")?.add(flag);
  return commands;
}
