// Carries many TCP connections over one byte stream, such as the input and output of a remote command. Each one is a CONNECT stream of HTTP/2, which
// provides flow control for each connection, half-close and resets.
import { once } from "node:events";
import { type ClientHttp2Session, connect, constants, type Http2Stream, performServerHandshake } from "node:http2";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

/** Bytes that one connection may have in flight. This allows 20 MB/s over a link with a round trip of 100 ms. */
const WINDOW_BYTES = 2 * 2 ** 20;
/** Further connections wait. */
const CONNECTIONS_MAX = 1_000;
const OPTIONS = {
  settings: { initialWindowSize: WINDOW_BYTES, maxConcurrentStreams: CONNECTIONS_MAX },
  /** In megabytes. */
  maxSessionMemory: 256,
};
const [CONNECTED, GONE, REFUSED] = [200, 410, 502];

/** Why there is no connection: nothing listens on the port, or the far end is `gone`, and a new tunnel may help. */
export type TunnelRefusal = "refused" | "gone";

/** The far end of a tunnel. */
export interface TunnelServer {
  /** Accepts no further connections, and ends after the open ones. */
  close(): void;
  readonly closed: Promise<unknown>;
}

/** Serves a tunnel. `dial` must return a socket that allows half-open connections. */
export function serveTunnel(transport: Duplex, dial: (port: number) => Promise<Socket | TunnelRefusal>): TunnelServer {
  const session = performServerHandshake(transport, OPTIONS).on("error", () => {});
  session.setLocalWindowSize(8 * WINDOW_BYTES);
  session.on("stream", (stream, headers) => {
    stream.on("error", () => {});
    const answer = (result: Socket | TunnelRefusal) => {
      const isWanted = !stream.closed && !stream.destroyed;
      if (typeof result !== "string") {
        if (isWanted) stream.respond({ ":status": CONNECTED });
        joinTunnel(result, stream);
      } else if (isWanted) stream.respond({ ":status": result === "gone" ? GONE : REFUSED }, { endStream: true });
    };
    dial(Number(headers[":authority"]?.split(":").at(-1))).then(answer, () => answer("refused"));
  });
  return { close: () => session.close(), closed: new Promise((resolve) => session.once("close", resolve)) };
}

/** The near end of a tunnel. */
export class Tunnel {
  readonly #session: ClientHttp2Session;

  constructor(transport: Duplex) {
    this.#session = connect("http://tunnel", { ...OPTIONS, createConnection: () => transport });
    this.#session.on("error", () => {}).once("close", () => transport.destroy());
    this.#session.once("connect", () => this.#session.destroyed || this.#session.setLocalWindowSize(8 * WINDOW_BYTES));
  }

  /** Whether it can take new connections. */
  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Reports whether the far end answers before the signal aborts. */
  async greet(signal: AbortSignal): Promise<boolean> {
    return await happens(this.#session, "remoteSettings", signal);
  }

  /** Connects to a port at the far end. If the signal aborts first, the far end counts as gone. */
  async open(port: number, signal: AbortSignal): Promise<Http2Stream | TunnelRefusal> {
    if (!this.isOpen) return "gone";
    const stream = this.#session.request({ ":method": "CONNECT", ":authority": `localhost:${port}` });
    let status: number | undefined;
    stream.on("error", () => {}).once("response", (headers) => (status = headers[":status"]));
    if ((await happens(stream, "response", signal)) && status === CONNECTED) return stream;
    stream.destroy();
    return status === REFUSED ? "refused" : "gone";
  }

  /** Ends it after its open connections. */
  close(): void {
    this.#session.close();
  }
}

async function happens(
  emitter: ClientHttp2Session | Http2Stream,
  event: string,
  signal: AbortSignal,
): Promise<boolean> {
  const closed = new AbortController();
  const abort = () => closed.abort();
  emitter.once("close", abort);
  try {
    await once(emitter, event, { signal: AbortSignal.any([signal, closed.signal]) });
    return true;
  } catch {
    return false;
  } finally {
    emitter.off("close", abort);
  }
}

/** Copies in both directions. A connection that breaks is reset, so that its reader cannot take a part of the data for the whole. */
export function joinTunnel(socket: Socket, stream: Http2Stream): void {
  const breakStream = () => void stream.destroy(new Error("the connection was reset"));
  const breakSocket = () => {
    if (!socket.destroyed) socket.resetAndDestroy();
  };
  // Node also ends the readable side of a stream that was cut off.
  const isBroken = () => stream.destroyed || (stream.closed && stream.rstCode !== constants.NGHTTP2_NO_ERROR);
  if (socket.destroyed) return breakStream();
  if (isBroken()) return breakSocket();
  socket.on("error", breakStream).pipe(stream).pipe(socket, { end: false });
  stream.once("end", () => (isBroken() ? breakSocket() : socket.end()));
  stream.once("close", () => {
    if (!socket.writableEnded) breakSocket();
    else if (!socket.readableEnded) socket.destroySoon();
  });
}
