import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { Logger } from "@keelson/types";
import { StateError } from "../errors.ts";
import { type SpdyStream, serveSpdy } from "./spdy.ts";

/** One use of `kubectl exec`, `attach` or `port-forward`. */
export interface Session {
  /** First part of its path. */
  readonly kind: string;
  /** Versions of its protocol, the preferred one first. */
  readonly protocols: readonly string[];
  /** Begins to serve a client, and returns what takes the client's streams. */
  connect(socket: Socket): (stream: SpdyStream) => void;
}

/** As in upstream's streaming server. */
const TOKEN_MS = 60_000;
const TOKENS_MAX = 1000;

/**
 * Serves the URLs that Exec, Attach and PortForward return. It listens on loopback, where kubelet passes its clients on. A URL has a secret, and
 * works once, within a minute.
 */
export class StreamServer implements Disposable {
  readonly #sessions = new Map<string, Session>();
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ requestTimeout: 10_000, headersTimeout: 10_000 }, (_, response) => {
    response.writeHead(400, { connection: "close" }).end("this port serves SPDY/3.1 only\n");
  });
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
    this.#server.maxConnections = 4096;
    this.#server.on("upgrade", (request, socket, head) => this.#upgrade(request, socket as Socket, head));
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
  }

  /** Returns the URL of a new session. @throws StateError when too many wait for their clients */
  offer(session: Session): string {
    if (this.#sessions.size >= TOKENS_MAX) throw new StateError(`${TOKENS_MAX} streams wait for their clients already`);
    const path = `/${session.kind}/${randomBytes(18).toString("base64url")}`;
    this.#sessions.set(path, session);
    setTimeout(() => this.#sessions.delete(path), TOKEN_MS).unref();
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${path}`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.#server.closeAllConnections();
    for (const socket of this.#sockets) socket.destroy();
  }

  #upgrade({ url = "", headers }: IncomingMessage, socket: Socket, head: Buffer): void {
    socket.on("error", () => {});
    const refuse = (status: string, text: string) => {
      socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: ${text.length}\r\n\r\n${text}`, () =>
        socket.destroy(),
      );
    };
    const [path = ""] = url.split("?");
    const session = this.#sessions.get(path);
    if (session === undefined) return refuse("404 Not Found", "this stream is unknown, used or expired");
    // A client that is refused a WebSocket comes back with SPDY.
    if (headers.upgrade?.toUpperCase() !== "SPDY/3.1")
      return refuse("400 Bad Request", "this port serves SPDY/3.1 only");
    this.#sessions.delete(path);
    const offered = String(headers["x-stream-protocol-version"] ?? "").split(/\s*,\s*/);
    const protocol = session.protocols.find((each) => offered.includes(each));
    if (protocol === undefined)
      return refuse("403 Forbidden", `the protocol must be one of ${session.protocols.join(", ")}`);
    socket.setNoDelay(true).setKeepAlive(true, 60_000).unshift(head);
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\nX-Stream-Protocol-Version: ${protocol}\r\n\r\n`,
    );
    this.#sockets.add(socket);
    serveSpdy(socket, session.connect(socket))
      .catch((error: unknown) => this.#logger.debug("a stream has ended early", { kind: session.kind, error }))
      .finally(() => this.#sockets.delete(socket));
  }
}
