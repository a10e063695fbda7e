import { type ClientRequest, type IncomingHttpHeaders, type IncomingMessage, request as requestPlain } from "node:http";
import type * as Https from "node:https";
import type { Readable } from "node:stream";
import { Agents, type DialOptions, type HttpClientOptions } from "./agents.ts";
import { HttpError } from "./errors.ts";

export interface HttpRequest {
  /** A URL, or a path on a Unix socket, with TLS if `isSecure`. */
  readonly url: URL | { readonly socketPath: string; readonly path: string; readonly isSecure?: boolean };
  /** Host to connect to, if it differs from that of the URL, such as a link-local address with its interface. */
  readonly host?: string | undefined;
  /** Default GET. */
  readonly method?: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly headers?: Readonly<Record<string, string>>;
  /** A stream is sent while the response arrives, and only with POST. */
  readonly body?: string | Readable | undefined;
  /** Whether the server's certificate must be valid. Default true. */
  readonly verifyTls?: boolean;
  /** The same as `idleMs` of the client, for the body only. 0 lets a server pause for any time, as in a log that is followed. */
  readonly bodyIdleMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/** A response whose body is still to be read: with `chunks` or `readBody`, or dropped with `discardBody`. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: IncomingMessage;
  /** Origin of the server, for messages: without path and credentials. */
  readonly origin: string;
  /** Reads the body. Throws when the connection breaks, and when less than 16 KiB arrive within the idle time. */
  chunks(): AsyncIterable<Uint8Array>;
}

/** Methods whose requests may be sent twice. Not DELETE: the second response could report that the object does not exist. */
const REPEATABLE: ReadonlySet<string> = new Set(["GET", "HEAD", "PUT"]);

/**
 * Sends HTTP/1.1 requests over kept connections and through the proxies of the environment. It follows no redirects (`followRedirects`
 * does) and decodes no bodies, so that digests can be computed of the bytes as sent.
 */
export class HttpClient implements Disposable {
  readonly #idleMs: number;
  readonly #agents: Agents;
  #isDisposed = false;

  constructor(options: HttpClientOptions = {}) {
    const { connectionsMax = 8, idleMs = 60_000, keepAlive = true, env = process.env } = options;
    this.#idleMs = idleMs;
    this.#agents = new Agents({ ...options, connectionsMax, idleMs, keepAlive, env });
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#agents[Symbol.dispose]();
  }

  /** @throws HttpError `unreachable` or `timeout`, or the signal's reason */
  async send(request: HttpRequest): Promise<HttpResponse> {
    const { method = "GET", url, headers, body, bodyIdleMs = this.#idleMs, signal } = request;
    signal?.throwIfAborted();
    const options: DialOptions = {
      method,
      headers: { ...hostHeader(request), "user-agent": "keelson", "accept-encoding": "identity", ...headers },
      ...(signal === undefined ? {} : { signal, dialSignal: signal }),
    };
    // Loaded only for TLS: most programs talk to services on their own machine.
    const https = isSecure(url) ? await import("node:https") : undefined;
    const origin = url instanceof URL ? url.origin : url.socketPath;
    return await new Promise((resolve, reject) => {
      const sent = this.#open(request, options, https);
      let answer: IncomingMessage | undefined;
      const silence = (what: string) => new HttpError("timeout", `${what} from ${origin}`);
      const onIdle = () => {
        // Unread data means that the consumer is slow, not the server.
        if (answer !== undefined && answer.readableLength > 0) sent.socket?.setTimeout(bodyIdleMs);
        // The reader of the body gets this error. If the request was destroyed, it would get that of a connection closed by the server.
        else if (answer !== undefined) answer.destroy(silence(`no byte arrived for ${bodyIdleMs} ms`));
        else sent.destroy(silence(`no answer within ${this.#idleMs} ms`));
      };
      // Not `sent.setTimeout`, which starts only once the connection is open, and reports one timeout only.
      sent.once("socket", (socket) => {
        socket.setTimeout(this.#idleMs).on("timeout", onIdle);
        sent.once("close", () => socket.off("timeout", onIdle));
      });
      sent.once("response", (message) => {
        answer = message;
        // Without a listener, an error before the body is read would end the process.
        message.on("error", () => {});
        if (bodyIdleMs !== this.#idleMs) message.socket.setTimeout(bodyIdleMs);
        const chunks = () => (bodyIdleMs === 0 ? message : pacedChunks(message, bodyIdleMs));
        resolve({ status: message.statusCode ?? 0, headers: message.headers, body: message, origin, chunks });
      });
      sent.once("error", (cause) => {
        if (signal?.aborted === true) reject(signal.reason as Error);
        else if (cause instanceof HttpError) reject(cause);
        // The server may have closed the idle connection before it received the request.
        else if (sent.reusedSocket && answer === undefined && REPEATABLE.has(method) && !this.#isDisposed)
          resolve(this.send(request));
        else reject(new HttpError("unreachable", `${method} ${origin} failed`, { cause }));
      });
      if (typeof body === "object") body.pipe(sent.on("error", () => {}));
      else sent.end(body);
    });
  }

  #open({ url, host, verifyTls = true }: HttpRequest, given: DialOptions, https?: typeof Https): ClientRequest {
    const options = host === undefined ? given : { ...given, hostname: host };
    if (!(url instanceof URL)) {
      const { socketPath, path } = url;
      const onSocket = { ...options, socketPath, path };
      if (https === undefined) return requestPlain({ ...onSocket, agent: false });
      return https.request({ ...onSocket, agent: this.#agents.tls(https, undefined, verifyTls) });
    }
    if (https === undefined) return requestPlain(url, { ...options, agent: this.#agents.plain(url) });
    return https.request(url, { ...options, agent: this.#agents.tls(https, url, verifyTls) });
  }
}

/** Without it, Node would send the host to which it connects. */
function hostHeader({ url, host }: HttpRequest): { readonly host?: string } {
  return host !== undefined && url instanceof URL ? { host: url.host } : {};
}

function isSecure(url: HttpRequest["url"]): boolean {
  return url instanceof URL ? url.protocol === "https:" : url.isSecure === true;
}

/** Minimum number of bytes that must arrive within the idle time. */
const PACED_BYTES_MIN = 16 * 1024;

/**
 * Yields the chunks of a body, and throws when less than 16 KiB arrive in `windowMs`: a server that sends a byte now and then would
 * otherwise hold a download for ever. Only the time spent waiting for the server counts, not that of the consumer.
 */
async function* pacedChunks(body: AsyncIterable<Uint8Array>, windowMs: number): AsyncGenerator<Uint8Array> {
  const iterator = body[Symbol.asyncIterator]();
  let waitedMs = 0;
  let bytes = 0;
  try {
    for (;;) {
      const started = performance.now();
      const next = await iterator.next();
      waitedMs += performance.now() - started;
      if (next.done === true) return;
      yield next.value;
      bytes += next.value.length;
      if (waitedMs < windowMs) continue;
      if (bytes < PACED_BYTES_MIN) throw new Error(`only ${bytes} bytes arrived in ${Math.round(waitedMs)} ms`);
      waitedMs = bytes = 0;
    }
  } finally {
    await iterator.return?.();
  }
}
