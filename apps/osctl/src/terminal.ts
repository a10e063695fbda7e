import { createInterface } from "node:readline/promises";
import { EXIT, FlagError } from "@keelson/cli";
import type { Io } from "./io.ts";

/** Reports whether an operator can be asked. */
export function hasTerminal(): boolean {
  return process.stdin.isTTY && process.stdout.isTTY;
}

/** Asks on a terminal. Without one, nobody could answer. */
export async function isConfirmed(io: Io, question: string, signal = io.signal): Promise<boolean> {
  if (!hasTerminal()) return true;
  using terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question(`\n${question} Only 'yes' is accepted: `, { signal });
  if (answer.trim() !== "yes") io.out("Cancelled.\n");
  return answer.trim() === "yes";
}

/** Asks before a disk is erased, unless `--yes` has answered. A refusal sets the exit code. @throws FlagError without a terminal */
export async function mayErase(question: string, flags: { readonly yes?: boolean }, io: Io): Promise<boolean> {
  if (flags.yes) return true;
  if (!hasTerminal())
    throw new FlagError("cannot ask for confirmation without a terminal. To go ahead anyway, add --yes");
  if (await isConfirmed(io, question)) return true;
  process.exitCode = EXIT.failed;
  return false;
}

/** Returns text of a machine without the characters by which it could control the terminal. */
export function printable(text: string): string {
  return text.replace(
    /(?![\n\t])\p{Cc}/gu,
    (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
}
