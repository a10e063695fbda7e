import { once } from "node:events";
import { type IncomingMessage, request, type ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import type { Endpoint } from "../core/table.ts";

/** One attempt of a request. It is disposed of when the attempt has ended. */
export interface Attempt extends Disposable {
  noteAnswer(answer: IncomingMessage): void;
}

/** A server that may get a request. */
export interface Upstream extends Endpoint {
  readonly headers?: Readonly<Record<string, string>>;
  /** Called before the connection is opened. Undefined skips the server. */
  readonly acquire?: () => Attempt | undefined;
}

const REPEATABLE = ["GET", "HEAD"];

/** Marks a 502 or 503 that a proxy has produced, as opposed to an application. */
const FROM_PROXY = "x-fleet-failure";

/**
 * Sends a request to the first server that accepts a connection. The caller's proxy (`isFirstHop`) also retries a GET or HEAD that reached no
 * replica, and retries it once if its connection broke. Never rejects.
 */
export async function forward(
  incoming: IncomingMessage,
  response: ServerResponse,
  upstreams: readonly Upstream[],
  isFirstHop: boolean,
): Promise<void> {
  const { method = "GET", url: path, headers } = incoming;
  const isRepeatable = REPEATABLE.includes(method) && !("content-length" in headers || "transfer-encoding" in headers);
  const failure = isFirstHop ? {} : { [FROM_PROXY]: "yes" };
  let breaksLeft = isRepeatable && isFirstHop ? 1 : 0;
  let socket: Socket | undefined;
  response.once("close", () => socket?.destroy());
  for (const [i, upstream] of upstreams.entries()) {
    using lease = upstream.acquire?.();
    if (response.destroyed || (upstream.acquire !== undefined && lease === undefined)) continue;
    let isSent = false;
    try {
      const own = connect(upstream.port, upstream.address);
      socket = own;
      await once(own, "connect", { signal: AbortSignal.timeout(2_000) });
      const outgoing = request({
        method,
        path,
        headers: { ...headers, ...upstream.headers, connection: "close" },
        createConnection: () => own,
      });
      outgoing.on("error", () => {}); // reported by `once` or by the body
      isSent = true;
      if (isRepeatable) outgoing.end();
      else incoming.pipe(outgoing);
      const [answer] = (await once(outgoing, "response")) as [IncomingMessage];
      const {
        statusCode = 502,
        headers: { connection: _, [FROM_PROXY]: fromProxy, ...rest },
      } = answer;
      lease?.noteAnswer(answer);
      const mayRetry = isRepeatable && fromProxy !== undefined && i < upstreams.length - 1;
      if (mayRetry && (statusCode === 503 || breaksLeft-- > 0)) continue;
      return await pipeline(
        answer,
        response.writeHead(statusCode, fromProxy === undefined ? rest : { ...rest, ...failure }),
      );
    } catch {
      if (response.headersSent) return void response.destroy();
      if (isSent && breaksLeft-- <= 0)
        return void response.writeHead(502, failure).end("the replica closed the connection\n");
    } finally {
      socket?.destroy();
    }
  }
  response.writeHead(503, failure).end("no replica is ready\n");
}

/** Returns the items from position `turn` on, and then those before it. */
export function rotated<T>(items: readonly T[], turn: number): T[] {
  const at = turn % Math.max(1, items.length);
  return [...items.slice(at), ...items.slice(0, at)];
}
