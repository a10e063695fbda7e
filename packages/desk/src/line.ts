import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { linesOf } from "@keelson/host/lines";
import { readAll } from "@keelson/host/read-all";
import { type Address, type Chain, formatAddress, post, TrustError } from "@keelson/trust";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { type Calls, DESK_PATH, type Streams } from "./calls.ts";
import { DeskError } from "./errors.ts";

const CONNECT_MS = 10_000;
/** Time limit of a call that is answered at once. The longest one restarts a service. */
const CALL_MS = 180_000;
const ANSWER_BYTES_MAX = 16 << 20;

/** Options of a {@link Line}. */
export interface LineOptions {
  readonly server: Address;
  /** The caller's certificate and key. */
  readonly cert: string;
  readonly key: string;
  /** Throws if the server is not the expected one. Nothing is sent to it then. */
  readonly judge: (chain: Chain) => void;
  readonly signal: AbortSignal;
}

/** Makes calls to one machine, each on a connection of its own. Methods throw DeskError with the machine's reason, or TrustError if it does not answer. */
export class Line {
  readonly #options: LineOptions;

  constructor(options: LineOptions) {
    this.#options = options;
  }

  async call<Name extends keyof Calls>(
    name: Name,
    request: Calls[Name][0],
    timeoutMs = CALL_MS,
  ): Promise<Calls[Name][1]> {
    const response = await this.#send(name, JSON.stringify(request), AbortSignal.timeout(timeoutMs));
    return JSON.parse(await this.#text(response)) as Calls[Name][1];
  }

  async *stream<Name extends keyof Streams>(
    name: Name,
    request: Streams[Name][0],
    input: Iterable<Uint8Array> | AsyncIterable<Uint8Array> = [],
  ): AsyncGenerator<Streams[Name][1]> {
    async function* body() {
      yield Buffer.from(`${JSON.stringify(request)}\n`);
      yield* input;
    }
    const response = await this.#send(name, Readable.from(body()));
    try {
      for await (const line of linesOf(response)) {
        const item = parseJsonObject(line) ?? {};
        if (isJsonObject(item["error"]))
          throw new DeskError(String(item["error"]["message"]), Number(item["error"]["code"]));
        yield item as Streams[Name][1];
      }
    } catch (error) {
      throw error instanceof DeskError ? error : this.#lost(error);
    } finally {
      response.destroy();
    }
  }

  async #send(name: string, body: string | Readable, limit?: AbortSignal): Promise<IncomingMessage> {
    const { judge, signal: own, ...options } = this.#options;
    const signal = limit === undefined ? own : AbortSignal.any([own, limit]);
    const bodyFor = (chain: Chain) => {
      judge(chain);
      return body;
    };
    const response = await post({ ...options, path: DESK_PATH + name, bodyFor, connectMs: CONNECT_MS, signal });
    const { statusCode: status = 0 } = response;
    if (status === 200) return response;
    const error = parseJsonObject(await this.#text(response))?.["error"];
    const message = isJsonObject(error) ? String(error["message"]) : "";
    throw new DeskError(message || `the machine has answered ${name} with status ${status}`, status);
  }

  async #text(response: IncomingMessage): Promise<string> {
    const body = await readAll(response, ANSWER_BYTES_MAX).catch((cause: unknown) => Promise.reject(this.#lost(cause)));
    if (body === undefined) throw new DeskError(`the answer is larger than ${ANSWER_BYTES_MAX} bytes`);
    return body.toString();
  }

  #lost(cause: unknown): TrustError {
    return new TrustError("ERR_NO_ANSWER", `lost the connection to ${formatAddress(this.#options.server)}`, { cause });
  }
}

/** Reports whether an error may be over soon: the machine does not answer, or has no majority. */
export function isPassing(error: unknown): boolean {
  if (error instanceof DeskError) return error.status === 503 || error.status === 429;
  return error instanceof TrustError && error.code === "ERR_NO_ANSWER";
}

/** Reports whether a machine runs an earlier version, which lacks a call. */
export function isUnknownCall(error: unknown): boolean {
  return error instanceof DeskError && error.status === 404 && error.message.includes("has no call");
}
