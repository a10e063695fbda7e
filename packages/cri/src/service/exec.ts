import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { constants } from "node:os";
import { join } from "node:path";
import { PassThrough, type Readable, type Writable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { readProcessStat } from "@keelson/linux";
import { ConsoleSocket, type TerminalSize, TerminalStream } from "@keelson/linux/terminal";
import { type OciConfig, readText, script } from "@keelson/pods/sandbox";
import { crunId, runDirectory } from "../core/layout.ts";
import type { Container } from "./container.ts";
import { ENVIRONMENT, sendSignal } from "./context.ts";

const OWN_GROUP = readProcessStat(process.pid)?.group;

/** A command that runs in a container. */
export interface Exec {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** With a terminal, only the messages of crun. */
  readonly stderr: Readable;
  /** Resolves when the command has ended and its output has been read. */
  readonly exitCode: Promise<number>;
  /** Changes the size of its terminal, if it has one. */
  resize(size: TerminalSize): void;
  /** Kills the command with the processes that it has started. */
  kill(): Promise<void>;
}

/** Options of {@link startExec}. */
export interface ExecOptions {
  readonly isTerminal?: boolean;
  readonly size?: TerminalSize | undefined;
}

/** Starts a command with the user, the rights and the limits of a container. @throws StateError when that does not run */
export async function startExec(
  container: Container,
  args: readonly string[],
  options: ExecOptions = {},
): Promise<Exec> {
  const { isTerminal = false, size } = options;
  container.running();
  const base = join(runDirectory(container.id), `exec-${randomBytes(8).toString("hex")}`);
  const [processFile, pidFile] = [`${base}.json`, `${base}.pid`];
  // Without such a file crun would not take over all restrictions, and every user could read the arguments.
  const { process: own } = JSON.parse(await readFile(join(container.directory, "config.json"), "utf8")) as OciConfig;
  const env = isTerminal && !own.env.some((each) => each.startsWith("TERM=")) ? [...own.env, "TERM=xterm"] : own.env;
  await writeFile(processFile, JSON.stringify({ ...own, args, env, terminal: isTerminal, consoleSize: size }), {
    mode: 0o600,
  });
  const words = [
    container.group.slice("/sys/fs/cgroup".length),
    container.directory,
    ...(isTerminal ? ["--tty"] : []),
    `--process=${processFile}`,
    `--pid-file=${pidFile}`,
    crunId(container.id),
  ];
  using socket = isTerminal ? new ConsoleSocket(base) : undefined;
  const child = spawn(script("rt-enter"), words, {
    env: { ...ENVIRONMENT, ...(isTerminal ? { RKT_TERMINAL: base } : {}) },
    cwd: "/",
  });
  // The command need not read its input.
  child.stdin.on("error", () => {});
  let hasEnded = false;
  const waitForEnd = async () => {
    try {
      const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals];
      return code ?? 128 + constants.signals[signal];
    } finally {
      hasEnded = true;
      await Promise.all([processFile, pidFile].map((path) => rm(path, { force: true })));
    }
  };
  const pid = async () => {
    while (!hasEnded && child.exitCode === null) {
      const found = Number((await readText(pidFile)) ?? 0);
      if (found > 1) return found;
      await delay(20);
    }
    return undefined;
  };
  const kill = async () => {
    const found = await pid();
    const stat = found === undefined ? undefined : readProcessStat(found);
    // `rt-enter` or crun has given it a group of its own.
    if (stat !== undefined) sendSignal(stat.group > 1 && stat.group !== OWN_GROUP ? -stat.group : stat.pid, "SIGKILL");
  };
  const { stdin, stdout, stderr } = child;
  const exec = { stdin, stdout, stderr, exitCode: waitForEnd(), resize: () => {}, kill };
  return socket === undefined ? exec : await withTerminal(exec, socket);
}

/** Waits for the terminal of a command, and puts it in place of the pipes. They remain if crun fails before it has made one. */
async function withTerminal(exec: Exec, socket: ConsoleSocket): Promise<Exec> {
  exec.stdin.end();
  // Node drops what nobody reads when the process exits.
  const stderr = exec.stderr.pipe(new PassThrough());
  const pty = await socket.receive(exec.exitCode);
  if (pty === undefined) return { ...exec, stderr };
  const terminal = new TerminalStream(pty, exec.exitCode);
  const exitCode = once(terminal, "close").then(() => exec.exitCode);
  return { ...exec, stdin: terminal, stdout: terminal, stderr, exitCode, resize: (size) => terminal.resize(size) };
}

/** Output of each stream that {@link execSync} keeps. kubelet accepts 16 MiB for the whole answer. */
const OUTPUT_BYTES_MAX = 7 * 1024 * 1024;

/** Runs a command without input, as for a probe. When the signal fires, it kills the command and rejects with the signal's reason. */
export async function execSync(
  container: Container,
  args: readonly string[],
  signal: AbortSignal,
): Promise<{ stdout: Uint8Array; stderr: Uint8Array; exitCode: number }> {
  const exec = await startExec(container, args);
  exec.stdin.end();
  const [stdout = [], stderr = []] = [exec.stdout, exec.stderr].map((stream) => {
    const chunks: Buffer[] = [];
    let room = OUTPUT_BYTES_MAX;
    stream.on("data", (chunk: Buffer) => {
      if (room > 0) chunks.push(chunk.subarray(0, room));
      room -= chunk.length;
    });
    return chunks;
  });
  const kill = () => void exec.kill().catch(() => {});
  if (signal.aborted) kill();
  signal.addEventListener("abort", kill);
  const exitCode = await exec.exitCode.finally(() => signal.removeEventListener("abort", kill));
  signal.throwIfAborted();
  return { stdout: Buffer.concat(stdout), stderr: Buffer.concat(stderr), exitCode };
}
