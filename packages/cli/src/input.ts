// What a user hands to a command: a file, standard input, or a secret at the terminal.
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { decodeText } from "./core/decode-text.ts";
import { FlagError } from "./core/errors.ts";

/** Reads a file as people save it, or the standard input for `-`. */
export async function readText(file: string): Promise<string> {
  return decodeText(file === "-" ? await buffer(process.stdin) : await readFile(file), file);
}

/** Reads a line from the terminal without showing it. */
export async function askSecret(
  io: { err(text: string): void; readonly signal: AbortSignal },
  question: string,
): Promise<string> {
  const output = new Writable({ write: (_text, _encoding, done) => done() });
  using terminal = createInterface({ input: process.stdin, output, terminal: true });
  // In raw mode, Ctrl-C arrives as a key and not as a signal.
  terminal.on("SIGINT", () => process.kill(process.pid, "SIGINT"));
  io.err(question);
  const answer = await terminal.question("", { signal: io.signal });
  io.err("\n");
  return answer;
}

/** @throws FlagError if a token was given to a command, such as `osctl join`, in place of its file */
export function refuseTokenArgument(file: string, command: string): void {
  if (/(?:^|=)keelson\d+\.\w+\./.test(file))
    throw new FlagError(`other users can see a command line: put the token into a file, or pipe it to ${command} -`);
}
