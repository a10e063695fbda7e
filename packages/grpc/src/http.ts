import type { X509Certificate } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { readAll } from "@keelson/host/read-all";
import { CoreError } from "@keelson/types";
import type { Exchange } from "./http2/exchange.ts";
import { type Peer, peerOf } from "./peer.ts";
import { requestTarget } from "./request-target.ts";

/** A plain HTTP request, over HTTP/1.1 or HTTP/2. */
export interface HttpRequest {
  /** Such as `GET`. */
  readonly method: string;
  /** The path as received, not decoded and without the query. */
  readonly path: string;
  /** The decoded query. */
  readonly query: URLSearchParams;
  /** The query as received, without the question mark. */
  readonly search: string;
  /** Names are in lower case. */
  readonly headers: IncomingHttpHeaders;
  /** `127.0.0.1:4711`, or `unix`. */
  readonly peer: string;
  /** The common name of the client's certificate, if TLS has verified one. */
  readonly certificateName: string | undefined;
  /** The client's certificate, if TLS has verified one. The requests of a connection have the same object. */
  readonly certificate?: X509Certificate | undefined;
  /** Whether the connection is encrypted. */
  readonly secure: boolean;
  /** Fires when the client has gone, so that a long response can end. */
  readonly signal: AbortSignal;
  /** The body as it arrives; the response may start before it ends. Can be read once, here or with `body`. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Reads the whole body. @throws {BodyTooLargeError} beyond `maxBytes` */
  body(maxBytes: number): Promise<Uint8Array>;
}

/** Response of an {@link HttpHandler}. */
export interface HttpResponse {
  readonly status: number;
  /** In addition to the length of the body, which is known for text and bytes. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Text, bytes, or a stream, which is sent as it is produced. Default: empty. */
  readonly body?: string | Uint8Array | AsyncIterable<string | Uint8Array>;
}

/** Answers a request. Undefined means 404. */
export type HttpHandler = (request: HttpRequest) => HttpResponse | undefined | Promise<HttpResponse | undefined>;

/** The request's body exceeds the handler's limit. Answered with 413. */
export class BodyTooLargeError extends CoreError<"ERR_BODY_TOO_LARGE"> {
  readonly code = "ERR_BODY_TOO_LARGE";
}

const NOT_FOUND: HttpResponse = {
  status: 404,
  headers: { "content-type": "text/plain; charset=utf-8" },
  body: "404 page not found\n",
};

/** Serves one HTTP/1.1 request. Never rejects. */
export async function serveHttp1(handler: HttpHandler, req: IncomingMessage, res: ServerResponse): Promise<void> {
  const head = (r: HttpResponse) => {
    res.writeHead(r.status, r.headers);
    // The first part of a stream may take long, and its client waits for the headers.
    if (isStream(r.body)) res.flushHeaders();
  };
  const line = { method: req.method ?? "GET", ...requestTarget(req.url, req.headers), peer: peerOf(req.socket) };
  await serve(handler, line, req, res, head);
}

/** Serves one HTTP/2 request that is not gRPC. Never rejects. */
export async function serveHttp2(handler: HttpHandler, exchange: Exchange, peer: Peer): Promise<void> {
  const { headers } = exchange;
  const head = (r: HttpResponse) => exchange.respond(r.status, r.headers ?? {});
  const line = { method: headers[":method"] ?? "GET", target: headers[":path"] ?? "/", headers, peer };
  await serve(handler, line, exchange, exchange, head);
}

interface RequestLine {
  readonly method: string;
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  readonly peer: Peer;
}

async function serve(
  handler: HttpHandler,
  line: RequestLine,
  source: Readable,
  sink: Writable,
  writeHead: (response: HttpResponse) => void,
): Promise<void> {
  const abort = new AbortController();
  sink.on("error", noop);
  source.on("error", noop);
  sink.on("close", () => abort.abort(new DOMException("the client has gone", "AbortError")));
  try {
    const response = (await handler(toRequest(line, source, abort.signal))) ?? NOT_FOUND;
    if (sink.destroyed) return;
    const body = response.body ?? "";
    if (isStream(body)) {
      writeHead(response);
      await pipeline(body, sink);
    } else {
      const length = { "content-length": String(Buffer.byteLength(body)) };
      writeHead(response.status === 204 ? response : { ...response, headers: { ...response.headers, ...length } });
      sink.end(line.method === "HEAD" ? "" : body);
    }
  } catch (error) {
    fail(error, sink, writeHead);
  } finally {
    // Discards the rest of the body, which precedes the connection's next request.
    source.resume();
  }
}

function toRequest(line: RequestLine, source: Readable, signal: AbortSignal): HttpRequest {
  const cut = line.target.indexOf("?");
  const search = cut < 0 ? "" : line.target.slice(cut + 1);
  // A handler that stops reading early still answers, so the connection has to outlive the iteration.
  const chunks = { [Symbol.asyncIterator]: () => source.iterator({ destroyOnReturn: false }) };
  return {
    method: line.method,
    path: cut < 0 ? line.target : line.target.slice(0, cut),
    query: new URLSearchParams(search),
    search,
    headers: line.headers,
    peer: line.peer.address,
    certificateName: line.peer.certificateName,
    certificate: line.peer.certificate,
    secure: line.peer.secure,
    signal,
    chunks,
    body: (maxBytes) => readBody(chunks, maxBytes),
  };
}

function isStream(body: HttpResponse["body"]): body is AsyncIterable<string | Uint8Array> {
  return typeof body === "object" && !(body instanceof Uint8Array);
}

async function readBody(source: AsyncIterable<Uint8Array>, maxBytes: number): Promise<Uint8Array> {
  const body = await readAll(source, maxBytes);
  if (body === undefined) throw new BodyTooLargeError(`request body is larger than ${maxBytes} bytes`, { maxBytes });
  return new Uint8Array(body);
}

function fail(error: unknown, sink: Writable, writeHead: (response: HttpResponse) => void): void {
  if (sink.destroyed) return;
  try {
    const status = error instanceof BodyTooLargeError ? 413 : 500;
    writeHead({ status, headers: { "content-type": "text/plain; charset=utf-8" } });
    sink.end(`${error instanceof Error ? error.message : String(error)}\n`);
  } catch {
    sink.destroy(); // the headers were sent already
  }
}

function noop(): void {}
