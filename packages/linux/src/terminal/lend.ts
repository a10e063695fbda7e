import { once } from "node:events";
import { isInBackground, makeRaw } from "./calls.ts";
import type { TerminalStream } from "./stream.ts";

const STDIN = 0;

/** Connects the terminal of this process to that of a program, until that closes. In the background, it only shows the output. */
export async function lendTerminal(terminal: TerminalStream): Promise<void> {
  const { stdin, stdout } = process;
  let restore: (() => void) | undefined;
  const takeKeys = () => {
    if (restore !== undefined || isInBackground(STDIN)) return;
    restore = makeRaw(STDIN);
    stdin.pipe(terminal, { end: false });
  };
  const resize = () => terminal.resize({ width: stdout.columns, height: stdout.rows });
  const hangUp = () => terminal.destroy();
  // A raw terminal has no other end of input.
  stdin.once("end", hangUp).on("error", hangUp);
  stdout.on("resize", resize).on("error", hangUp);
  process.on("SIGCONT", takeKeys);
  takeKeys();
  terminal.pipe(stdout, { end: false });
  await once(terminal, "close");
  process.off("SIGCONT", takeKeys);
  stdout.off("resize", resize);
  stdin.pause();
  restore?.();
}
