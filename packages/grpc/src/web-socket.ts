import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import type { HttpHandler, HttpRequest, HttpResponse } from "./http.ts";
import { peerOf } from "./peer.ts";
import { RequestQueue } from "./request-queue.ts";
import { requestTarget } from "./request-target.ts";

/** Maximum number of messages that wait for the handler; then the client is paused. */
const QUEUED_MAX = 64;
const MESSAGE_BYTES_MAX = 4 << 20;

/**
 * Serves a WebSocket like a POST request: its messages are the body, and every line of the response becomes a message.
 * So browsers, which cannot stream a request body, can use watches through the JSON gateway (upstream uses
 * grpc-websocket-proxy). The auth token is the second subprotocol after `Bearer`, because browsers cannot set headers
 * here.
 */
export async function serveWebSocket(
  handler: HttpHandler,
  req: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  socket.on("error", () => socket.destroy());
  // Loaded on demand, because most programs never serve a WebSocket.
  const { WebSocketServer } = await import("ws");
  const options = { noServer: true, clientTracking: false, perMessageDeflate: false, maxPayload: MESSAGE_BYTES_MAX };
  new WebSocketServer(options).handleUpgrade(req, socket, head, (ws) => {
    ws.on("error", () => ws.terminate());
    void answer(handler, req, ws).catch(() => ws.close(1011));
  });
}

async function answer(handler: HttpHandler, req: IncomingMessage, ws: WebSocket): Promise<void> {
  const abort = new AbortController();
  const messages = new RequestQueue<Uint8Array>(QUEUED_MAX, (paused) => (paused ? ws.pause() : ws.resume()));
  ws.on("message", (data: Buffer) => messages.push(data, data.length));
  ws.on("close", () => {
    messages.end();
    abort.abort(new DOMException("the client has gone", "AbortError"));
  });
  const response = await handler(toRequest(req, messages, abort.signal));
  for await (const line of linesOf(response?.body ?? "")) await send(ws, line);
  ws.close(1000);
}

function toRequest(req: IncomingMessage, messages: RequestQueue<Uint8Array>, signal: AbortSignal): HttpRequest {
  const { target, headers } = requestTarget(req.url, req.headers);
  const [path = "/", search = ""] = target.split(/\?(.*)/s);
  const token = /^Bearer, *(\S+)$/.exec(headers["sec-websocket-protocol"] ?? "")?.[1];
  const peer = peerOf(req.socket);
  return {
    method: "POST",
    path,
    search,
    query: new URLSearchParams(search),
    headers: token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` },
    peer: peer.address,
    certificateName: peer.certificateName,
    certificate: peer.certificate,
    secure: peer.secure,
    signal,
    chunks: messages,
    // The body of a unary call is a single message.
    body: async () => (await messages.next()).value ?? new Uint8Array(0),
  };
}

async function* linesOf(body: NonNullable<HttpResponse["body"]>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of typeof body === "string" || body instanceof Uint8Array ? [body] : body) {
    const lines = (rest + (typeof chunk === "string" ? chunk : decoder.decode(chunk, { stream: true }))).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
  if (rest !== "") yield rest;
}

/** Resolves when the connection has accepted the message, so that a slow reader delays only its own stream. */
function send(ws: WebSocket, line: string): Promise<void> {
  return new Promise((resolve, reject) => {
    ws.send(line, (error) => (error ? reject(error) : resolve()));
  });
}
