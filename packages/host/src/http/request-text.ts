import type { IncomingHttpHeaders } from "node:http";
import { TIMER_MS_MAX } from "@keelson/types";
import { readBody } from "./body.ts";
import { HttpClient, type HttpRequest } from "./client.ts";
import { HttpError } from "./errors.ts";
import { followRedirects } from "./redirects.ts";

export interface TextRequest extends HttpRequest {
  /** Timeout for the whole exchange. */
  readonly timeoutMs: number;
  /** Maximum size of the response's body. */
  readonly bytesMax: number;
}

export interface TextResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/**
 * Sends one small request on a connection of its own, follows redirects, and reads the response as text. Not for credentials: `headers`
 * also go to the servers that it is redirected to.
 *
 * @throws HttpError, or the signal's reason
 */
export async function requestText(request: TextRequest): Promise<TextResponse> {
  const { url, timeoutMs, bytesMax } = request;
  const late = AbortSignal.timeout(Math.min(timeoutMs, TIMER_MS_MAX));
  const signal = request.signal === undefined ? late : AbortSignal.any([late, request.signal]);
  using client = new HttpClient({ keepAlive: false, idleMs: timeoutMs });
  try {
    const response =
      url instanceof URL
        ? await followRedirects(url, (target) => client.send({ ...request, url: target, signal }))
        : await client.send({ ...request, signal });
    const body = await readBody(response, bytesMax);
    return { status: response.status, headers: response.headers, body: body.toString("utf8") };
  } catch (cause) {
    request.signal?.throwIfAborted();
    if (late.aborted) throw new HttpError("timeout", `no answer within ${timeoutMs} ms`);
    throw cause;
  }
}
