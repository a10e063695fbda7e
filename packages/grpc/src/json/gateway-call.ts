import { DeadlineTimer } from "../deadline-timer.ts";
import { BodyTooLargeError, type HttpRequest } from "../http.ts";
import { Metadata } from "../metadata.ts";
import type { CallContext } from "../service.ts";
import { deadlineExceeded, RpcError, Status } from "../status.ts";
import { GATEWAY_TIMEOUT_CHARS_MAX, parseTimeout } from "../wire.ts";
import { JsonMessageError } from "./json-message.ts";
import { JsonSyntaxError } from "./json-text.ts";

/** The parts of the gateway that a call uses. */
export interface GatewayHost {
  /** Converts an error that is not an RpcError. */
  readonly toRpcError: ((error: unknown) => RpcError | undefined) | undefined;
  ended(status: Status, durationMs: number): void;
}

const METADATA_PREFIX = "grpc-metadata-";

/**
 * A call through the JSON gateway. Its metadata are `Authorization` and the headers that begin with `Grpc-Metadata-`.
 * As in upstream's gateway, the name in the client's certificate is not a login.
 */
export class GatewayCall implements CallContext {
  readonly signal: AbortSignal;
  readonly metadata: Metadata;
  readonly peer: string;
  readonly certificateName = undefined;
  readonly certificate: CallContext["certificate"];
  readonly deadlineMs: number | undefined;
  readonly #startMs = performance.now();
  readonly #late = new AbortController();
  readonly #timer: DeadlineTimer | undefined;
  readonly #host: GatewayHost;
  #lateError: (() => unknown) | undefined;
  #over = false;

  constructor(request: HttpRequest, host: GatewayHost) {
    this.#host = host;
    this.peer = request.peer;
    this.certificate = request.certificate;
    this.metadata = metadataOf(request);
    const timeout = request.headers["grpc-timeout"];
    const timeoutMs = typeof timeout === "string" ? parseTimeout(timeout, GATEWAY_TIMEOUT_CHARS_MAX) : undefined;
    this.deadlineMs = timeoutMs === undefined ? undefined : this.#startMs + timeoutMs;
    this.#timer =
      this.deadlineMs === undefined ? undefined : new DeadlineTimer(this.deadlineMs, () => this.#late.abort());
    this.signal = this.#timer === undefined ? request.signal : AbortSignal.any([request.signal, this.#late.signal]);
    this.signal.addEventListener("abort", () => this.end(this.#whyAborted().status), { once: true });
  }

  get isOver(): boolean {
    return this.signal.aborted;
  }

  setLateError(error: () => unknown): void {
    this.#lateError = error;
  }

  /** Ignored: the JSON response has no trailers. */
  trailer(): void {}

  /** Ends the call. Only the first status counts. */
  end(status: Status): void {
    if (this.#over) return;
    this.#over = true;
    this.#timer?.clear();
    this.#host.ended(status, performance.now() - this.#startMs);
  }

  /** Ends the call with an error, and returns the error for the client. */
  fail(error: unknown): RpcError {
    const rpcError = this.signal.aborted ? this.#whyAborted() : this.#toRpcError(error);
    this.end(rpcError.status);
    return rpcError;
  }

  /** Waits for a result, but only as long as the client does. */
  until<T>(result: T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const onAbort = () => reject(this.#whyAborted());
      if (this.signal.aborted) return onAbort();
      this.signal.addEventListener("abort", onAbort, { once: true });
      Promise.resolve(result)
        .then(resolve, reject)
        .finally(() => this.signal.removeEventListener("abort", onAbort));
    });
  }

  #whyAborted(): RpcError {
    if (!this.#late.signal.aborted) return new RpcError(Status.CANCELLED, "context canceled");
    return this.#lateError === undefined ? deadlineExceeded() : this.#toRpcError(this.#lateError());
  }

  #toRpcError(error: unknown): RpcError {
    return this.#host.toRpcError?.(error) ?? toRpcError(error);
  }
}

function metadataOf({ headers }: HttpRequest): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) {
    const key = name.startsWith(METADATA_PREFIX) ? name.slice(METADATA_PREFIX.length) : name;
    if (value === undefined || (key === name && name !== "authorization")) continue;
    for (const one of Array.isArray(value) ? value : [value]) metadata.add(key, one);
  }
  return metadata;
}

function toRpcError(error: unknown): RpcError {
  if (error instanceof RpcError) return error;
  const message = error instanceof Error ? error.message : String(error);
  const status =
    error instanceof JsonSyntaxError || error instanceof JsonMessageError
      ? Status.INVALID_ARGUMENT
      : error instanceof BodyTooLargeError
        ? Status.RESOURCE_EXHAUSTED
        : Status.UNKNOWN;
  return new RpcError(status, message, { cause: error });
}
