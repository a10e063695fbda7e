// Kubernetes' protocol of exec and attach: one stream of SPDY for each standard stream, one for the size of a terminal, one for the result.
import { once } from "node:events";
import type { Socket } from "node:net";
import { finished } from "node:stream/promises";
import type { TerminalSize } from "@keelson/linux/terminal";
import { formatErrorChain, parseJsonObject } from "@keelson/types";
import { ConfigError } from "../errors.ts";
import type { Session } from "./server.ts";
import type { SpdyStream } from "./spdy.ts";

/** The streams that a client has asked for. */
export interface Wanted {
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tty: boolean;
}

/** The client of a command. */
export interface Client {
  readonly stdin: SpdyStream | undefined;
  readonly stdout: SpdyStream | undefined;
  readonly stderr: SpdyStream | undefined;
  /** Fires when it has gone. */
  readonly signal: AbortSignal;
  /** The size of its terminal, if it has told it at once. */
  readonly size: TerminalSize | undefined;
  /** Calls `resize` with the size and after each change, one call at a time. */
  onResize(resize: (size: TerminalSize) => Promise<void>): void;
}

/** Version 4 is from Kubernetes 1.5, and the first with exit codes. Version 5 differs only on WebSockets. */
const PROTOCOLS = ["v4.channel.k8s.io"];
const STREAMS_MS = 30_000;
const FIRST_SIZE_MS = 200;

/** Returns a session that calls `serve` when the client has opened its streams, and reports the exit code. @throws ConfigError */
export function commandSession(kind: string, wanted: Wanted, serve: (client: Client) => Promise<number>): Session {
  const { stdin, stdout, stderr, tty } = wanted;
  if (!stdin && !stdout && !stderr) throw new ConfigError("one of stdin, stdout and stderr must be set");
  if (tty && stderr) throw new ConfigError("a terminal has no stderr");
  const types = Object.entries({ error: true, stdin, stdout, stderr, resize: tty }).filter(([, isWanted]) => isWanted);
  return {
    kind,
    protocols: PROTOCOLS,
    connect(socket) {
      const streams = new Map<string, SpdyStream>();
      const timer = setTimeout(() => socket.destroy(), STREAMS_MS).unref();
      return (stream) => {
        const type = stream.headers.get("streamtype") ?? "";
        if (streams.has(type) || !types.some(([name]) => name === type)) return void stream.destroy();
        if (streams.set(type, stream).size < types.length) return;
        clearTimeout(timer);
        void serveClient(socket, streams, serve);
      };
    },
  };
}

async function serveClient(
  socket: Socket,
  streams: ReadonlyMap<string, SpdyStream>,
  serve: (client: Client) => Promise<number>,
): Promise<void> {
  const gone = new AbortController();
  if (socket.destroyed) return;
  socket.once("close", () => gone.abort());
  const [stdin, stdout, stderr] = ["stdin", "stdout", "stderr"].map((type) => streams.get(type));
  const sizes = await followSizes(streams.get("resize"));
  const status = await serve({ stdin, stdout, stderr, signal: gone.signal, ...sizes }).then(
    exitStatus,
    (error: unknown) => ({
      status: "Failure",
      reason: "InternalError",
      message: formatErrorChain(error),
    }),
  );
  // The output is complete before the result is sent. Input that still arrives is dropped.
  const end = (stream: SpdyStream) => finished(stream.unpipe().resume().end(), { readable: false }).catch(() => {});
  await Promise.all([...streams].filter(([type]) => type !== "error").map(([, stream]) => end(stream)));
  const result = streams.get("error");
  result?.write(JSON.stringify({ metadata: {}, ...status }));
  if (result !== undefined) await end(result);
  socket.end();
  setTimeout(() => socket.destroy(), STREAMS_MS).unref();
}

function exitStatus(code: number): object {
  if (code === 0) return { status: "Success" };
  return {
    status: "Failure",
    reason: "NonZeroExitCode",
    message: `command terminated with non-zero exit code: exit status ${code}`,
    details: { causes: [{ reason: "ExitCode", message: String(code) }] },
  };
}

async function followSizes(stream: SpdyStream | undefined): Promise<Pick<Client, "size" | "onResize">> {
  let size: TerminalSize | undefined;
  let applied: TerminalSize | undefined;
  let resize: ((size: TerminalSize) => Promise<void>) | undefined;
  let isBusy = false;
  const apply = async () => {
    if (isBusy) return;
    isBusy = true;
    while (resize !== undefined && size !== undefined && size !== applied) {
      applied = size;
      await resize(size).catch(() => {});
    }
    isBusy = false;
  };
  let rest = "";
  stream?.setEncoding("utf8").on("data", (text: string) => {
    const messages = (rest + text).split(/(?<=\})/);
    rest = messages.at(-1)?.endsWith("}") ? "" : (messages.pop() ?? "").slice(-100);
    size = messages.map(parseSize).findLast((each) => each !== undefined) ?? size;
    void apply();
  });
  if (stream !== undefined) await once(stream, "data", { signal: AbortSignal.timeout(FIRST_SIZE_MS) }).catch(() => {});
  return {
    size,
    onResize(listener) {
      resize = listener;
      void apply();
    },
  };
}

/** Parses a message of the stream `resize`, such as `{"Width":80,"Height":24}`. Returns undefined for anything else. */
function parseSize(line: string): TerminalSize | undefined {
  const { Width: width, Height: height } = parseJsonObject(line) ?? {};
  const isSize = (value: unknown): value is number =>
    Number.isInteger(value) && Number(value) > 0 && Number(value) < 65_536;
  return isSize(width) && isSize(height) ? { width, height } : undefined;
}
