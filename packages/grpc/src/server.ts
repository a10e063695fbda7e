import { createServer as createHttp1Server, type Server as Http1Server, type IncomingMessage } from "node:http";
import type { Server as NetServer, Socket } from "node:net";
import type { TlsOptions } from "node:tls";
import { createTlsServer, RETIRE } from "@keelson/tls";
import { type Logger, silentLogger } from "@keelson/types";
import { type CallHost, errorTrailers, ServerCall } from "./call.ts";
import { CallLoad } from "./call-load.ts";
import { type HttpHandler, serveHttp1, serveHttp2 } from "./http.ts";
import { Connection } from "./http2/connection.ts";
import { Exchange } from "./http2/exchange.ts";
import { encodeHeaders, type Headers } from "./http2/hpack.ts";
import type { ServerStream } from "./http2/stream.ts";
import { KeepAlive, type KeepAliveOptions } from "./keepalive.ts";
import { Listeners, type TlsServerFactory } from "./listeners.ts";
import { type Peer, peerOf } from "./peer.ts";
import type { BoundMethod, BoundService, CallHooks } from "./service.ts";
import { sniff } from "./sniff.ts";
import { RpcError, Status } from "./status.ts";
import { serveWebSocket } from "./web-socket.ts";

/** Options of an {@link RpcServer}. Only `services` is required. */
export interface RpcServerOptions extends CallHooks {
  /** Services made by {@link implement}. Others answer UNIMPLEMENTED. */
  readonly services: readonly BoundService[];
  /** Handles plain HTTP requests on the same port. Without it they get 404. */
  readonly http?: HttpHandler;
  /** Receives failures of connections and handlers. Default: nothing is logged. */
  readonly logger?: Logger;
  /** Maximum size of a request message, bytes. Default 2 MiB, as in etcd (1.5 MiB + 512 KiB). */
  readonly maxRequestBytes?: number;
  /**
   * Maximum number of requests of a streaming call that wait for its handler; then the client is paused. Default 64.
   */
  readonly maxQueuedRequests?: number;
  /** Maximum number of concurrent calls on one connection. Default 2^32-1, as in etcd. */
  readonly maxConcurrentStreams?: number;
  /**
   * Pings of idle connections. Default every 2 h, with 20 s to answer, as in etcd. HTTP/1.1 connections have TCP keep-alive with the same interval
   * instead.
   */
  readonly keepAlive?: KeepAliveOptions;
  /** Time within which a client has to send the bytes that show its protocol, and the headers of an HTTP/1.1 request. Default 10 s. */
  readonly handshakeTimeoutMs?: number;
  /** Key and certificate for `https://` and `unixs://` addresses, or a function that creates the TLS server. */
  readonly tls?: TlsOptions | TlsServerFactory;
  /** Called when a call has ended, for metrics: method, status as sent to the client, duration. */
  readonly onCall?: (method: BoundMethod, status: Status, durationMs: number) => void;
}

const HTTP1_OPTIONS = {
  requestTimeout: 0,
  // Long, because a client that sends a request just when the server closes the idle connection gets an error.
  keepAliveTimeout: 300_000,
  // Clients of the v2 API send previous values in the query; upstream accepts 1 MiB.
  maxHeaderSize: 128 * 1024,
};

/**
 * Serves gRPC and plain HTTP on one port. The first bytes of a connection distinguish HTTP/2 (by its preface) from
 * HTTP/1.1; within HTTP/2, the content type distinguishes gRPC.
 */
export class RpcServer implements AsyncDisposable {
  readonly #options: RpcServerOptions;
  readonly #logger: Logger;
  readonly #methods = new Map<string, BoundMethod>();
  readonly #services = new Set<string>();
  readonly #listeners: Listeners;
  /** All connections, to destroy them in `close`. */
  readonly #sockets = new Set<Socket>();
  readonly #connections = new Set<Connection>();
  /** Number of running calls and plain HTTP requests. */
  #running = 0;
  readonly #http: HttpHandler = async (request) => {
    this.#running++;
    try {
      return await this.#options.http?.(request);
    } finally {
      this.#ended();
    }
  };
  readonly #http1: Http1Server;
  readonly #host: CallHost;
  readonly #keepAlive: KeepAlive;
  #idle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: RpcServerOptions) {
    this.#options = options;
    this.#logger = options.logger ?? silentLogger;
    for (const service of options.services) {
      this.#services.add(service.desc.typeName);
      for (const method of service.methods) this.#methods.set(method.path, method);
    }
    this.#host = {
      maxRequestBytes: options.maxRequestBytes ?? 2 << 20,
      maxQueuedRequests: options.maxQueuedRequests ?? 64,
      hooks: options,
      ended: (call, status) => this.#callEnded(call, status),
    };
    this.#listeners = new Listeners({
      accept: (socket) => this.#accept(socket),
      tls: (accept) => this.#tlsServer(accept),
      handshakeTimeoutMs: this.#handshakeTimeoutMs,
      onPlain: typeof options.tls === "function" ? options.tls.onPlain : undefined,
      onError: (error) => this.#logger.debug("listener failed", { error }),
    });
    // Requests for other upgrades, such as those of `curl --http2`, are answered without one.
    const shouldUpgradeCallback = (req: IncomingMessage) => /^websocket$/i.test(req.headers.upgrade ?? "");
    const timeouts = {
      headersTimeout: this.#handshakeTimeoutMs,
      connectionsCheckingInterval: this.#handshakeTimeoutMs,
    };
    this.#http1 = createHttp1Server({ ...HTTP1_OPTIONS, ...timeouts, shouldUpgradeCallback }, (req, res) => {
      // Counts until the response is sent, which may be long after the handler has returned it.
      this.#running++;
      res.once("close", () => this.#ended());
      void serveHttp1(this.#http, req, res);
    });
    // It never listens itself, but only this event makes it check the timeout and know its idle connections.
    this.#http1.emit("listening");
    this.#http1.on("upgrade", (req, socket, head) => void serveWebSocket(this.#http, req, socket, head));
    this.#keepAlive = new KeepAlive(this.#connections, options.keepAlive ?? {});
  }

  /**
   * Listens on `http://host:port`, `https://host:port`, `unix:///path` or `unixs:///path`. May be called several times.
   * Returns the URL with the port in use.
   * @throws {ListenAddressError} @throws {ListenError}
   */
  async listen(url: string): Promise<{ url: string }> {
    const [bound = url] = await this.listenAll([url]);
    return { url: bound };
  }

  /**
   * Listens on several URLs. Those with the same address share a socket, with and without TLS.
   * @throws {ListenAddressError} @throws {ListenError}
   */
  listenAll(urls: readonly string[]): Promise<string[]> {
    return this.#listeners.listen(urls);
  }

  /**
   * Stops listening, sends GOAWAY, ends streaming calls with UNAVAILABLE, and gives unary calls and plain HTTP requests
   * `graceMs` to finish before it closes all connections.
   */
  close(graceMs = 1_000): Promise<void> {
    this.#closing ??= this.#close(graceMs);
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  get #handshakeTimeoutMs(): number {
    return this.#options.handshakeTimeoutMs ?? 10_000;
  }

  #tlsServer(accept: (socket: Socket) => void): NetServer {
    const { tls } = this.#options;
    if (typeof tls === "function") return tls(accept);
    const handshakeTimeout = this.#handshakeTimeoutMs;
    const options = { ALPNProtocols: ["h2", "http/1.1"], handshakeTimeout, noDelay: true, ...tls };
    // Remembers connections before their handshake, too, or `close` would wait for it.
    return createTlsServer(options, accept, (error) => this.#logger.debug("TLS handshake failed", { error })).on(
      "connection",
      (socket: Socket) => this.#remember(socket),
    );
  }

  #remember(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket));
  }

  #startHttp2(socket: Socket): void {
    const peer = peerOf(socket);
    const maxConcurrentStreams = this.#options.maxConcurrentStreams ?? 2 ** 32 - 1;
    const load = new CallLoad(maxConcurrentStreams);
    const connection = new Connection(socket, {
      maxConcurrentStreams,
      onStream: (stream) => this.#stream(stream, peer, load),
      onError: (error) => this.#logger.debug("connection failed", { error }),
      onClose: () => {
        this.#connections.delete(connection);
        this.#checkIdle();
      },
    });
    this.#connections.add(connection);
    socket.once(RETIRE, () => connection.close());
  }

  #accept(socket: Socket): void {
    this.#remember(socket);
    sniff(socket, this.#handshakeTimeoutMs, (protocol) => {
      if (this.#closing !== undefined) return void socket.destroy();
      if (protocol === "http2") return this.#startHttp2(socket);
      this.#keepAlive.probe(socket);
      this.#http1.emit("connection", socket);
      // The HTTP/1.1 server has read the bytes that were put back; now the rest can follow.
      socket.resume();
    });
  }

  #stream(stream: ServerStream, peer: Peer, load: CallLoad): void {
    const { headers } = stream;
    const contentType = headers["content-type"];
    if (contentType === undefined || !isGrpc(contentType)) {
      const exchange = new Exchange(stream);
      void load.run(exchange, () => serveHttp2(this.#http, exchange, peer));
      return;
    }
    const isCall = headers[":method"] === "POST" && isProtobuf(contentType);
    const method = isCall ? this.#methods.get(headers[":path"] ?? "") : undefined;
    if (method === undefined) return stream.respond(encodeHeaders(this.#refusal(contentType, headers)), true);
    const call = new ServerCall(this.#host, method, stream, peer, load);
    this.#running++;
    call.start();
  }

  /** Returns the response to a request that does not call a known method. */
  #refusal(contentType: string, headers: Headers): (readonly [string, string])[] {
    const path = headers[":path"] ?? "";
    if (headers[":method"] !== "POST")
      return [
        [":status", "405"],
        ["allow", "POST"],
      ];
    if (!isProtobuf(contentType)) return [[":status", "415"]];
    const cut = path.lastIndexOf("/");
    const service = path.slice(1, cut);
    const name = path.slice(cut + 1);
    const message =
      cut <= 0
        ? `malformed method name: "${path}"`
        : this.#services.has(service)
          ? `unknown method ${name} for service ${service}`
          : `unknown service ${service}`;
    const trailers = errorTrailers(new RpcError(Status.UNIMPLEMENTED, message));
    return [[":status", "200"], ["content-type", "application/grpc"], ...trailers];
  }

  #callEnded(call: ServerCall, status: Status): void {
    this.#options.onCall?.(call.method, status, performance.now() - call.startMs);
    this.#ended();
  }

  #ended(): void {
    this.#running--;
    this.#checkIdle();
  }

  /** Whether everything is sent. HTTP/2 connections close themselves after GOAWAY, when their last response has been read. */
  get #isIdle(): boolean {
    return this.#running === 0 && this.#connections.size === 0;
  }

  #checkIdle(): void {
    if (this.#isIdle) this.#idle?.();
  }

  #calls(): ServerCall[] {
    const handlers = Array.from(this.#connections).flatMap((connection) => connection.handlers);
    return handlers.filter((handler) => handler instanceof ServerCall);
  }

  async #close(graceMs: number): Promise<void> {
    const closed = this.#listeners.close();
    this.#keepAlive.stop();
    const shutdown = new RpcError(Status.UNAVAILABLE, "the server is shutting down");
    for (const call of this.#calls()) call.abortStreaming(shutdown);
    for (const connection of this.#connections) connection.close(); // GOAWAY, then no new streams
    if (!this.#isIdle && graceMs > 0) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, graceMs);
        this.#idle = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    // Not before, because it destroys connections whose response is not sent completely.
    this.#http1.close();
    for (const call of this.#calls()) call.fail(shutdown);
    // Gives the last trailers and GOAWAY time to be sent before the sockets are closed.
    await new Promise((resolve) => setTimeout(resolve, Math.min(graceMs, 20)));
    for (const connection of this.#connections) connection.destroy();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}

/**
 * Reports whether a request is gRPC. Media types are case-insensitive (RFC 9110, section 8.3.1), but nearly every client sends this one
 * in lower case.
 */
function isGrpc(contentType: string): boolean {
  return contentType.startsWith("application/grpc") || /^application\/grpc/i.test(contentType);
}

/** Reports whether a gRPC call encodes its messages as protobuf. */
function isProtobuf(contentType: string): boolean {
  return contentType === "application/grpc" || /^application\/grpc(\+proto)?(;|$)/i.test(contentType);
}
