import { constants, openSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { runDirectory } from "../core/layout.ts";
import { ConfigError } from "../errors.ts";
import type { Container } from "../service/container.ts";
import { resizeTerminal } from "../service/container-terminal.ts";
import { startExec } from "../service/exec.ts";
import { type Client, commandSession, type Wanted } from "./remote-command.ts";
import type { Session } from "./server.ts";
import type { SpdyStream } from "./spdy.ts";

/** Returns the session of `kubectl exec`. Without a terminal, the command goes on when the client has gone, as with containerd. */
export function execSession(container: Container, args: readonly string[], wanted: Wanted): Session {
  container.running();
  return commandSession("exec", wanted, async (client) => {
    const exec = await startExec(container, args, { isTerminal: wanted.tty, size: client.size });
    const { stdin, stdout, stderr } = exec;
    send(stdout, client.stdout);
    send(stderr, wanted.tty ? client.stdout : client.stderr);
    // A terminal has no end of input.
    client.stdin?.pipe(stdin, { end: !wanted.tty });
    if (client.stdin === undefined && !wanted.tty) stdin.end();
    client.onResize(async (size) => exec.resize(size));
    const leave = () => (wanted.tty ? void exec.kill().catch(() => {}) : void stdin.end());
    if (client.signal.aborted) leave();
    client.signal.addEventListener("abort", leave);
    return await exec.exitCode;
  });
}

/** Copies output to a client. What it does not want, or no longer takes, is dropped. */
function send(output: Readable, to: SpdyStream | undefined): void {
  if (to === undefined || to.destroyed) return void output.resume();
  output.pipe(to, { end: false });
  to.once("close", () => output.unpipe(to).resume());
}

/** Returns the session of `kubectl attach`. It ends with the container, or with the client's input if the container's stays open. */
export function attachSession(container: Container, wanted: Wanted): Session {
  container.running();
  const { tty, stdin, stdinOnce } = container.config;
  if (wanted.tty && !tty) throw new ConfigError(`the container ${container.id} has no terminal`);
  return commandSession("attach", wanted, async (client) => {
    const { log } = container.running();
    const detached = new AbortController();
    const signal = AbortSignal.any([client.signal, detached.signal]);
    const copies = (["stdout", "stderr"] as const).map(async (name) => {
      const to = client[name];
      if (to !== undefined) await pipeline(log.spools[name].follow(signal), to, { end: false }).catch(() => {});
    });
    using input = stdin ? openInput(container, client) : undefined;
    if (tty || !stdinOnce) client.stdin?.once("end", () => setTimeout(() => detached.abort(), DETACH_MS).unref());
    client.onResize((size) => resizeTerminal(container.pid, size));
    await Promise.all([
      ...copies,
      ...(client.stdout === undefined && client.stderr === undefined ? [input?.closed] : []),
    ]);
    return 0;
  });
}

/** Time for the answer to the last input. */
const DETACH_MS = 200;

/** Connects the client to the standard input of a container. Returns undefined when an earlier client has closed that. */
function openInput(
  container: Container,
  { stdin }: Client,
): (Disposable & { readonly closed: Promise<unknown> }) | undefined {
  if (stdin === undefined) return undefined;
  let fd: number;
  try {
    fd = openSync(join(runDirectory(container.id), "input"), constants.O_WRONLY | constants.O_NONBLOCK);
  } catch {
    stdin.resume();
    return undefined;
  }
  const pipe = new Socket({ fd, readable: false, writable: true }).on("error", () => stdin.resume());
  stdin.pipe(pipe, { end: false });
  // A pipe cannot be shut down, only closed.
  stdin.once("end", () => pipe.write("", () => pipe.destroy())).once("close", () => pipe.destroySoon());
  return { closed: new Promise((resolve) => pipe.once("close", resolve)), [Symbol.dispose]: () => void pipe.destroy() };
}
