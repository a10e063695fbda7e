import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { linesOf } from "@keelson/host/lines";
import { readAll } from "@keelson/host/read-all";
import {
  type Address,
  type Chain,
  formatAddress,
  formatReleased,
  fromReleased,
  post,
  TrustError,
} from "@keelson/trust";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import {
  CALLS,
  type CallName,
  type CallRequest,
  type CallResponse,
  describeIssue,
  type StreamName,
  type UnaryName,
} from "./calls.ts";
import { AdminError } from "./errors.ts";
import { callPath } from "./paths.ts";
import { postWithRelay, type Relay } from "./relay.ts";

const CONNECT_MS = 10_000;
/** Timeout of a call that is answered at once. The longest one restarts a service. */
const CALL_MS = 180_000;
const ANSWER_BYTES_MAX = 16 << 20;

/** Options of a {@link Connection}. */
export interface ConnectionOptions {
  readonly server: Address;
  /** The caller's certificate and key. */
  readonly cert: string;
  readonly key: string;
  /** Throws if the server is not the expected one. Nothing is sent to it then. */
  readonly verify: (chain: Chain) => void;
  /** Another way to the machine, in case this computer cannot reach it. */
  readonly relay?: Relay | undefined;
  readonly signal: AbortSignal;
}

/** Makes calls to one machine, each over a new TLS session. Methods throw AdminError with the machine's reason, or TrustError if it does not answer. */
export class Connection {
  readonly #options: ConnectionOptions;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  async call<Name extends UnaryName>(
    name: Name,
    request: CallRequest<Name>,
    timeoutMs = CALL_MS,
  ): Promise<CallResponse<Name>> {
    const response = await this.#send(name, formatReleased(request), AbortSignal.timeout(timeoutMs));
    return parseResponse(name, JSON.parse(await this.#text(response)));
  }

  async *stream<Name extends StreamName>(
    name: Name,
    request: CallRequest<Name>,
    input: Iterable<Uint8Array> | AsyncIterable<Uint8Array> = [],
  ): AsyncGenerator<CallResponse<Name>> {
    async function* body() {
      yield Buffer.from(`${formatReleased(request)}\n`);
      yield* input;
    }
    const response = await this.#send(name, Readable.from(body()));
    try {
      for await (const line of linesOf(response)) {
        const item = parseJsonObject(line) ?? {};
        if (isJsonObject(item["error"]))
          throw new AdminError(String(item["error"]["message"]), Number(item["error"]["code"]));
        yield parseResponse(name, item);
      }
    } catch (error) {
      throw error instanceof AdminError ? error : this.#lost(error);
    } finally {
      response.destroy();
    }
  }

  async #send(name: string, body: string | Readable, limit?: AbortSignal): Promise<IncomingMessage> {
    const { verify, relay, signal: own, ...options } = this.#options;
    const signal = limit === undefined ? own : AbortSignal.any([own, limit]);
    const bodyFor = (chain: Chain) => {
      verify(chain);
      return body;
    };
    const call = { ...options, path: callPath(name), bodyFor, connectMs: CONNECT_MS, signal };
    const response = await (relay === undefined ? post(call) : postWithRelay(call, relay));
    const { statusCode: status = 0 } = response;
    if (status === 200) return response;
    const error = parseJsonObject(await this.#text(response))?.["error"];
    const message = isJsonObject(error) ? String(error["message"]) : "";
    throw new AdminError(message || `the machine has answered ${name} with status ${status}`, status);
  }

  async #text(response: IncomingMessage): Promise<string> {
    const body = await readAll(response, ANSWER_BYTES_MAX).catch((cause: unknown) => Promise.reject(this.#lost(cause)));
    if (body === undefined) throw new AdminError(`the answer is larger than ${ANSWER_BYTES_MAX} bytes`);
    return body.toString();
  }

  #lost(cause: unknown): TrustError {
    return new TrustError("ERR_NO_ANSWER", `lost the connection to ${formatAddress(this.#options.server)}`, { cause });
  }
}

/** Validates the response of a call, or an item of its stream. @throws AdminError */
export function parseResponse<Name extends CallName>(name: Name, json: unknown): CallResponse<Name> {
  const { data, error } = CALLS[name].response.safeParse(fromReleased(json));
  if (error === undefined) return data as CallResponse<Name>;
  throw new AdminError(
    `invalid response to ${name} (${describeIssue(error)}); use the osctl of the machine's version`,
    502,
  );
}

/** Returns undefined for a machine that is down, lacks a quorum, or is not the expected one. Throws other errors. */
export function ignoreUnreachable(error: unknown): undefined {
  if (!isTransient(error) && !(error instanceof TrustError)) throw error;
}

/** Reports whether an error may be over soon: the machine does not answer, or has no quorum. */
export function isTransient(error: unknown): boolean {
  if (error instanceof AdminError) return error.status === 503 || error.status === 429;
  return error instanceof TrustError && error.code === "ERR_NO_ANSWER";
}

/** Reports whether a machine runs an earlier version, which lacks a call. */
export function isUnknownCall(error: unknown): boolean {
  return error instanceof AdminError && error.status === 404 && error.message.includes("has no call");
}
