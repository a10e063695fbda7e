import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { CALLS, type CallName, describeIssue, type ValidRequest } from "@keelson/admin-client/calls";
import { StoreUnavailableError } from "@keelson/coordination";
import { EtcdError } from "@keelson/etcd-client";
import { ApiError } from "@keelson/fleet";
import { explainRefusal } from "@keelson/fleet/internal";
import { formatReleased, parseReleased } from "@keelson/trust";
import { CoreError, formatErrorChain } from "@keelson/types";

const NEWLINE = 0x0a;
const PROBE_MS = 30_000;

/** Reads and validates the request of a call: a JSON object, which ends with the body or its first line. Returns the rest as the input. @throws ApiError */
export async function readRequest<Name extends CallName>(
  name: Name,
  raw: IncomingMessage,
  bytesMax: number,
): Promise<{ request: ValidRequest<Name>; input: AsyncIterable<Uint8Array> }> {
  const chunks = raw.iterator({ destroyOnReturn: false }) as AsyncIterableIterator<Buffer>;
  let head: Buffer = Buffer.alloc(0);
  while (!head.includes(NEWLINE) && head.length <= bytesMax) {
    const next = await chunks.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  const end = head.includes(NEWLINE) ? head.indexOf(NEWLINE) : head.length;
  if (end > bytesMax) throw new ApiError(413, `the request is larger than ${bytesMax} bytes`);
  const fields = end === 0 ? {} : parseReleased(head.toString("utf8", 0, end));
  if (fields === undefined) throw new ApiError(400, "the request is not a JSON object on one line");
  const { data, error } = CALLS[name].request.safeParse(fields);
  if (error !== undefined) throw new ApiError(400, `invalid request: ${describeIssue(error)}`);
  async function* input() {
    yield head.subarray(end + 1);
    yield* chunks;
  }
  return { request: data as ValidRequest<Name>, input: input() };
}

/** Sends a line of JSON for each item. An error after the status line is the last item. */
export async function sendItems(
  response: ServerResponse,
  items: AsyncIterable<unknown>,
  signal: AbortSignal,
): Promise<void> {
  response.writeHead(200, { "Content-Type": "application/x-ndjson", Connection: "close" }).flushHeaders();
  try {
    for await (const item of items) {
      if (!response.write(`${formatReleased(item)}\n`)) await once(response, "drain", { signal });
    }
  } catch (cause) {
    // Also when fleetd stops: the client must not take that for the end.
    if (signal.aborted) return void response.destroy();
    const { status: code, message } = toApiError(cause);
    response.write(`${JSON.stringify({ error: { code, message } })}\n`);
  }
  response.end();
}

/** Makes the connection of a command without output fail when its client has vanished. */
export function watchClient(raw: IncomingMessage, response: ServerResponse): Disposable {
  raw.socket.setKeepAlive(true, PROBE_MS);
  // While the command does not read its input, nothing reads the socket, and only a write reveals that it is closed.
  return setInterval(() => raw.readableLength > 0 && response.write('{"stdout":""}\n'), PROBE_MS);
}

/** Returns the answer to a call that has failed. The caller is an operator, who needs the reason. */
export function toApiError(cause: unknown): ApiError {
  if (cause instanceof ApiError) return cause;
  if (cause instanceof StoreUnavailableError)
    return new ApiError(503, explainRefusal(cause) ?? "this machine has no connection to a quorum of the servers", {
      cause,
    });
  const status = cause instanceof EtcdError ? 503 : cause instanceof CoreError ? 409 : 500;
  return new ApiError(status, formatErrorChain(cause), { cause });
}
