import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { constants } from "node:os";
import { ConsoleSocket, lendTerminal, TerminalStream } from "@keelson/linux/terminal";

export { hasTerminalCalls } from "@keelson/linux/terminal";

const DIRECTORY = "/run/rkt";
const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;

/** Runs `rt-enter` or `rt-foreground`, and connects the terminal of its container to that of this process. Returns the exit code. */
export async function runOnTerminal([file, ...args]: readonly [string, ...string[]]): Promise<number> {
  const path = `${DIRECTORY}/terminal.${process.pid}`;
  mkdirSync(DIRECTORY, { recursive: true });
  using socket = new ConsoleSocket(path);
  // In a session of its own, it receives a signal for the whole process group only once.
  const child = spawn(file, args, { stdio: "inherit", detached: true, env: { ...process.env, RKT_TERMINAL: path } });
  for (const signal of SIGNALS) process.removeAllListeners(signal).on(signal, () => child.kill(signal));
  const ended = once(child, "exit") as Promise<[number | null, NodeJS.Signals]>;
  const pty = await socket.receive(ended);
  socket[Symbol.dispose]();
  if (pty !== undefined) await lendTerminal(new TerminalStream(pty, ended));
  const [code, signal] = await ended;
  return code ?? 128 + constants.signals[signal];
}
