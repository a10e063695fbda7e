import { type DescMessage, fromBinary, type Message } from "@bufbuild/protobuf";
import { Encoded } from "../framing.ts";
import type { HttpHandler, HttpRequest, HttpResponse } from "../http.ts";
import type { BoundMethod, BoundService } from "../service.ts";
import { RpcError, Status } from "../status.ts";
import { GATEWAY_TIMEOUT_CHARS_MAX, parseTimeout } from "../wire.ts";
import { GatewayCall } from "./gateway-call.ts";
import { jsonDocuments } from "./json-documents.ts";
import { messageFromJson, messageToJson } from "./json-message.ts";
import { encodedToJson } from "./long-json.ts";

/** Options of {@link jsonGateway}. */
export interface JsonGatewayOptions {
  /** The services that `RpcServer` serves over gRPC. */
  readonly services: readonly BoundService[];
  /** HTTP paths of each method, by its gRPC path: `{ "/etcdserverpb.KV/Range": ["/v3/kv/range"] }`. */
  readonly routes: Readonly<Record<string, readonly string[]>>;
  /** The gateway answers every path that begins with this. */
  readonly prefix: string;
  /** Maximum size of a request message, bytes; its JSON may be longer because of base64. */
  readonly maxRequestBytes: number;
  /** Same as in `RpcServerOptions`. */
  readonly intercept?: (method: BoundMethod, call: GatewayCall) => void | Promise<void>;
  /** Same as in `RpcServerOptions`. */
  readonly toRpcError?: (error: unknown) => RpcError | undefined;
  /** Same as in `RpcServerOptions`. */
  readonly onCall?: (method: BoundMethod, status: Status, durationMs: number) => void;
}

const JSON_TYPE = { "content-type": "application/json" };
/** Additional characters allowed for names, numbers and brackets. */
const JSON_SLACK_CHARS = 64 * 1024;

/**
 * Serves gRPC methods over HTTP and JSON, compatible with grpc-gateway: the body of a POST is the request message, the
 * response's body the response message. A stream of requests is a sequence of JSON objects. A stream of responses has
 * one `{"result":…}` per line, and an `{"error":…}` as the last line if it fails.
 */
export function jsonGateway(options: JsonGatewayOptions): HttpHandler {
  const methods = new Map<string, BoundMethod | undefined>();
  for (const { desc, methods: bound } of options.services) {
    for (const { name } of desc.methods) {
      const method = bound.find((m) => m.desc.name === name);
      for (const path of options.routes[`/${desc.typeName}/${name}`] ?? []) methods.set(path, method);
    }
  }
  return (request) => {
    if (!request.path.startsWith(options.prefix)) return undefined;
    if (!methods.has(request.path)) return refusal(new RpcError(Status.NOT_FOUND, "Not Found"));
    if (request.method !== "POST") return refusal(new RpcError(Status.UNIMPLEMENTED, "Method Not Allowed"));
    const method = methods.get(request.path);
    if (method === undefined) return refusal(new RpcError(Status.UNIMPLEMENTED, "the server has no such method"));
    const timeout = request.headers["grpc-timeout"];
    if (
      typeof timeout === "string" &&
      timeout !== "" &&
      parseTimeout(timeout, GATEWAY_TIMEOUT_CHARS_MAX) === undefined
    ) {
      return refusal(new RpcError(Status.INVALID_ARGUMENT, `invalid grpc-timeout: ${timeout}`));
    }
    return answer(options, method, request);
  };
}

async function answer(options: JsonGatewayOptions, method: BoundMethod, request: HttpRequest): Promise<HttpResponse> {
  const { toRpcError } = options;
  const call = new GatewayCall(request, { toRpcError, ended: (status, ms) => options.onCall?.(method, status, ms) });
  const toError = (error: unknown) => call.fail(error);
  const { input, output, methodKind } = method.desc;
  const charsMax = Math.ceil((options.maxRequestBytes * 4) / 3) + JSON_SLACK_CHARS;
  const streaming = methodKind === "server_streaming" || methodKind === "bidi_streaming";
  try {
    const admission = options.intercept?.(method, call);
    if (admission instanceof Promise) await call.until(admission);
    const requests =
      methodKind === "unary" || methodKind === "server_streaming"
        ? messageFromJson(input, new TextDecoder().decode(await request.body(charsMax)))
        : readMessages(input, request, charsMax);
    const result = method.handler(requests, call);
    if (streaming) return await stream(result as AsyncIterable<Message | Encoded>, output, call, toError);
    const reply = await call.until(result as Promise<Message | Encoded>);
    const body = reply instanceof Encoded ? await encodedToJson(output, reply.bytes) : messageToJson(output, reply);
    call.end(Status.OK);
    return { status: 200, headers: JSON_TYPE, body };
  } catch (error) {
    const rpcError = toError(error);
    return streaming
      ? { status: httpStatus(rpcError.status), headers: JSON_TYPE, body: errorLine(rpcError) }
      : refusal(rpcError);
  }
}

async function* readMessages(input: DescMessage, request: HttpRequest, charsMax: number): AsyncGenerator<Message> {
  for await (const text of jsonDocuments(request.chunks, charsMax)) {
    try {
      yield messageFromJson(input, text);
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new RpcError(Status.INVALID_ARGUMENT, `Failed to decode request: ${why}`, { cause });
    }
  }
}

/** Waits for the first response, because an error before it determines the HTTP status. */
async function stream(
  responses: AsyncIterable<Message | Encoded>,
  output: DescMessage,
  call: GatewayCall,
  toError: (error: unknown) => RpcError,
): Promise<HttpResponse> {
  const iterator = responses[Symbol.asyncIterator]();
  // Ends the handler when the client disconnects, even if the response is never read.
  call.signal.addEventListener("abort", () => void iterator.return?.().catch(() => undefined), { once: true });
  const first = await iterator.next();
  // A handler may end without an error when its call is cancelled.
  if (first.done === true) call.signal.throwIfAborted();
  async function* lines(): AsyncGenerator<string> {
    try {
      for (let next = first; next.done !== true; next = await iterator.next()) {
        yield `{"result":${toJson(output, next.value)}}\n`;
      }
      call.signal.throwIfAborted();
      call.end(Status.OK);
    } catch (error) {
      yield errorLine(toError(error));
    }
  }
  return { status: 200, headers: JSON_TYPE, body: lines() };
}

function toJson(output: DescMessage, reply: Message | Encoded): string {
  return messageToJson(output, reply instanceof Encoded ? fromBinary(output, reply.bytes) : reply);
}

function refusal(error: RpcError): HttpResponse {
  const headers: Record<string, string> =
    error.status === Status.UNAUTHENTICATED ? { "www-authenticate": error.message } : {};
  return { status: httpStatus(error.status), headers: { ...JSON_TYPE, ...headers }, body: toStatusJson(error) };
}

function errorLine(error: RpcError): string {
  return `{"error":${toStatusJson(error)}}\n`;
}

/** Encodes an error as google.rpc.Status. */
function toStatusJson(error: RpcError): string {
  return JSON.stringify({ code: error.status, message: error.message });
}

// By status code, as google/rpc/code.proto maps them.
const HTTP_STATUSES = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

function httpStatus(status: Status): number {
  return HTTP_STATUSES[status] ?? 500;
}
