import { setImmediate } from "node:timers/promises";
import { findOnPath } from "@keelson/host/search-path";
import { CommandError } from "./io.ts";
import { runProgram } from "./program.ts";
import { isTerminal, STDERR, STDIN, STDOUT, writeText } from "./streams.ts";

// As podman. Otherwise users in containers could not read their files when the caller has umask 077, and with 0 all users could change them.
process.umask(0o022);

const interrupted = new AbortController();
let interruptedCode = 130;
// `rkt gc` removes a pod whose preparation does not stop in time.
for (const [signal, exitCode] of [
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const) {
  process.once(signal, () => {
    interruptedCode = exitCode;
    interrupted.abort();
    setTimeout(() => process.exit(exitCode), 1000);
  });
}
const code = await runProgram(
  process.argv.slice(2),
  {
    out: (text) => writeText(STDOUT, text),
    err: (line) => writeText(STDERR, `${line}\n`),
    isWatched: isTerminal(STDERR),
    isTerminal: isTerminal(STDIN, STDOUT),
    environment: process.env,
    nowMs: () => Date.now(),
    signal: interrupted.signal,
    become,
    onTerminal,
  },
  process.getuid?.() === 0,
);
// Do not wait for idle connections to registries.
process.exit(code === 130 ? interruptedCode : code);

/** Replaces this process with execve(2), so that no Node process remains beside the container. */
async function become([file, ...args]: readonly [string, ...string[]]): Promise<number> {
  const path = file.includes("/") ? file : find(file);
  if (path === undefined) throw new CommandError(`the program ${file} is missing`);
  if (process.execve === undefined)
    throw new CommandError("this Node cannot replace itself (process.execve): 22.15 or newer is needed");
  // The program would not notice a signal that this process has received.
  await setImmediate();
  interrupted.signal.throwIfAborted();
  process.execve(path, [file, ...args], process.env);
  throw new CommandError(`${path} could not be executed`);
}

async function onTerminal(argv: readonly [string, ...string[]]): Promise<number> {
  const { hasTerminalCalls, runOnTerminal } = await import("./terminal.ts");
  // crun then serves the terminal, and can lose the last output.
  if (!hasTerminalCalls()) return await become(argv);
  interrupted.signal.throwIfAborted();
  return await runOnTerminal(argv);
}

function find(program: string): string | undefined {
  return findOnPath(program, process.env["PATH"] ?? "/usr/sbin:/usr/bin:/sbin:/bin");
}
