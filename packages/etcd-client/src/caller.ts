import type {
  DescMessage,
  DescMethodBiDiStreaming,
  DescMethodServerStreaming,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { type BidiCall, type CallOptions, Metadata, RpcError, Status } from "@keelson/grpc";
import { holdProcess } from "@keelson/log/system";
import { type Clock, type Logger, sleep, TIMER_MS_MAX } from "@keelson/types";
import { Countdown } from "./countdown.ts";
import type { Endpoint } from "./endpoint.ts";
import { canceled, deadlineExceeded, type EtcdError } from "./errors.ts";
import { Login } from "./login.ts";
import type { EndpointPool } from "./pool.ts";
import { toEtcdError } from "./to-etcd-error.ts";
import type { CallLimits, Credentials } from "./types.ts";

export interface CallerOptions {
  readonly pool: EndpointPool;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly requestTimeoutMs: number;
  readonly credentials: Credentials | undefined;
}

/** A `read` may be repeated at any time; repeating a `write` could apply it twice. */
export type CallKind = "read" | "write";

interface UnaryOptions extends CallLimits {
  /** Called before each attempt. */
  readonly onAttempt?: () => void;
}

// Minimum time for which a read waits for one endpoint before it tries another.
const READ_ATTEMPT_MIN_MS = 500;
const RETRY_PAUSE_MS = 20;
/** Maximum number of new auth tokens that one call fetches. */
const RENEWALS_MAX = 5;

/**
 * Makes calls with failover. A request that was certainly never sent, or that a server refused before applying it, goes
 * to the next endpoint. Reads are also retried when a server fails to answer. A write whose outcome is unknown is never
 * repeated; its error has `outcomeUnknown` set.
 */
export class Caller {
  readonly #options: CallerOptions;
  readonly login: Login;

  constructor(options: CallerOptions) {
    this.#options = options;
    // A login may be repeated, so a member that does not answer it costs no more time than with a read.
    const timeoutMs = () => this.#attemptMs("read", options.requestTimeoutMs);
    this.login = new Login(options.credentials, options.clock, timeoutMs);
  }

  get pool(): EndpointPool {
    return this.#options.pool;
  }

  get requestTimeoutMs(): number {
    return this.#options.requestTimeoutMs;
  }

  /** @throws {EtcdError} */
  unary<I extends DescMessage, O extends DescMessage>(
    kind: CallKind,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    limits: UnaryOptions = {},
  ): Promise<MessageShape<O>> {
    return this.#failingOver(kind, method.name, limits, ({ channel }, options) => {
      limits.onAttempt?.();
      return channel.unary(method, request, options);
    });
  }

  async #failingOver<T>(
    kind: CallKind,
    name: string,
    limits: CallLimits,
    call: (endpoint: Endpoint, options: CallOptions) => Promise<T>,
  ): Promise<T> {
    const { clock, pool } = this.#options;
    using _hold = holdProcess();
    const countdown = new Countdown(clock, limits, this.requestTimeoutMs);
    const { signal } = limits;
    const failed = new Set<Endpoint>();
    let lastError: EtcdError | undefined;
    let renewals = 0;
    for (let attempt = 0; ; attempt++) {
      const { remainingMs } = countdown;
      if (remainingMs <= 0 && attempt > 0) throw lastError ?? deadlineExceeded();
      if (attempt > 0 && failed.size >= pool.size) {
        await sleep(clock, Math.min(RETRY_PAUSE_MS, Math.max(1, remainingMs)), signal);
      }
      const endpoint = pool.connected(failed) ?? (await this.#pick(failed, countdown.limits, lastError));
      let metadata: Metadata | undefined;
      try {
        metadata = await this.metadata(endpoint, countdown.limits);
        const attemptMs = this.#attemptMs(kind, countdown.remainingMs);
        const reply = await call(endpoint, { timeoutMs: attemptMs, metadata, signal });
        pool.worked(endpoint);
        return reply;
      } catch (error) {
        lastError = toEtcdError(error, { write: kind === "write", endpoint: endpoint.url });
        if (renewals < RENEWALS_MAX && this.login.renews(lastError, metadata?.get("token"))) {
          renewals++;
          continue;
        }
        const verdict = this.#classify(kind, error, lastError, signal);
        if (verdict !== "refused") {
          pool.failed(endpoint);
          failed.add(endpoint);
        }
        if (verdict === "final" || verdict === "refused") throw lastError;
        this.#options.logger.debug("retrying on another endpoint", { method: name, endpoint: endpoint.url, error });
      }
    }
  }

  /**
   * Runs a call on one endpoint, without failover, and again with a new auth token if the server refused the first.
   * @param only the endpoint; by default the best one
   * @throws {EtcdError}
   */
  async at<T>(
    only: Endpoint | undefined,
    limits: CallLimits,
    call: (endpoint: Endpoint, options: CallOptions) => Promise<T>,
  ): Promise<T> {
    using _hold = holdProcess();
    const countdown = new Countdown(this.#options.clock, limits, this.requestTimeoutMs);
    const endpoint = only ?? (await this.#pick(new Set(), countdown.limits));
    for (let renewals = 0; ; renewals++) {
      let metadata: Metadata | undefined;
      try {
        metadata = await this.metadata(endpoint, countdown.limits);
        return await call(endpoint, { metadata, ...countdown.limits });
      } catch (raw) {
        const error = toEtcdError(raw, { endpoint: endpoint.url });
        if (renewals < RENEWALS_MAX && this.login.renews(error, metadata?.get("token"))) continue;
        this.#noteFailure(endpoint, raw, error, undefined);
        throw error;
      }
    }
  }

  /**
   * Yields the messages of a server stream. Fails over to another endpoint until the first message has arrived, unless
   * `only` is set; a stream that breaks later throws. There is no timeout unless `limits` sets one.
   * @throws {EtcdError}
   */
  async *stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageInitShape<I>,
    limits: CallLimits = {},
    only?: Endpoint,
  ): AsyncGenerator<MessageShape<O>, void, undefined> {
    const { clock, pool } = this.#options;
    const countdown = new Countdown(clock, limits);
    const failed = new Set<Endpoint>();
    let renewed = false;
    for (;;) {
      const endpoint = only ?? (await this.#pick(failed, countdown.limits));
      let begun = false;
      let metadata: Metadata | undefined;
      try {
        metadata = await this.metadata(endpoint, countdown.limits);
        const messages = endpoint.channel.serverStream(method, request, { metadata, ...countdown.limits });
        for await (const message of messages) {
          begun = true;
          yield message;
        }
        return pool.worked(endpoint);
      } catch (raw) {
        const error = toEtcdError(raw, { endpoint: endpoint.url });
        if (!begun && !renewed && this.login.renews(error, metadata?.get("token"))) {
          renewed = true;
          continue;
        }
        const verdict = this.#classify("read", raw, error, limits.signal);
        if (verdict !== "refused") {
          pool.failed(endpoint);
          failed.add(endpoint);
        }
        if (begun || verdict !== "retry" || only !== undefined || failed.size >= pool.size) throw error;
      }
    }
  }

  /**
   * Opens a bidirectional stream on one endpoint. After it has failed, other endpoints are preferred for the next one.
   * @throws {EtcdError} when no endpoint can be reached
   */
  async duplex<I extends DescMessage, O extends DescMessage>(
    method: DescMethodBiDiStreaming<I, O>,
    limits: CallLimits = {},
  ): Promise<BidiCall<I, O>> {
    const countdown = new Countdown(this.#options.clock, limits);
    const endpoint = await this.#pick(new Set(), countdown.limits);
    const noteFailure = (raw: unknown) => {
      const error = toEtcdError(raw, { endpoint: endpoint.url });
      // A caller that stops waiting for a response has found that the server does not answer.
      const isTimeout = error.status === Status.DEADLINE_EXCEEDED;
      this.#noteFailure(endpoint, raw, error, isTimeout ? undefined : limits.signal);
      return error;
    };
    try {
      const metadata = await this.metadata(endpoint, countdown.limits);
      return reporting(endpoint.channel.bidi(method, { metadata, ...countdown.limits }), noteFailure);
    } catch (error) {
      throw noteFailure(error);
    }
  }

  /** Fetches the auth token now. @throws {EtcdError} */
  logIn(limits: CallLimits = {}): Promise<void> {
    // Every call logs in first, so one without a request is enough.
    return this.#failingOver("read", "login", limits, async () => undefined);
  }

  /**
   * Returns the metadata of a call: `extra`, and the auth token if there are credentials.
   * @throws {EtcdError} also when the client is closed
   */
  async metadata(
    endpoint: Endpoint,
    limits: CallLimits = {},
    extra: Readonly<Record<string, string>> = {},
  ): Promise<Metadata> {
    const token = await this.login.token(endpoint, limits);
    this.pool.checkOpen();
    return Metadata.of(token === undefined ? extra : { ...extra, token });
  }

  async #pick(
    failed: ReadonlySet<Endpoint>,
    { signal, timeoutMs }: CallLimits,
    lastError?: EtcdError,
  ): Promise<Endpoint> {
    const connected = this.pool.connected(failed);
    if (connected !== undefined) return connected;
    using _hold = holdProcess();
    const timeout =
      timeoutMs === undefined
        ? undefined
        : AbortSignal.timeout(Math.min(TIMER_MS_MAX, Math.max(1, Math.ceil(timeoutMs))));
    const isBoth = signal !== undefined && timeout !== undefined;
    try {
      return await this.pool.pick(failed, isBoth ? AbortSignal.any([signal, timeout]) : (signal ?? timeout));
    } catch (error) {
      if (signal?.aborted === true) throw canceled(signal);
      // A server's answer explains the failure better than the fact that no endpoint was left.
      throw lastError !== undefined && toEtcdError(error).code !== "ERR_CLIENT_CLOSED" ? lastError : error;
    }
  }

  /** Makes the next call prefer other endpoints, unless the server is healthy and has refused this one. */
  #noteFailure(endpoint: Endpoint, raw: unknown, error: EtcdError, signal: AbortSignal | undefined): void {
    if (this.#classify("read", raw, error, signal) !== "refused") this.pool.failed(endpoint);
  }

  #attemptMs(kind: CallKind, remainingMs: number): number {
    if (kind === "write" || this.pool.size === 1) return Math.max(1, remainingMs);
    return Math.max(1, Math.min(remainingMs, Math.max(READ_ATTEMPT_MIN_MS, remainingMs / 2)));
  }

  /**
   * Decides what a failure means: `retry` on another endpoint, `refused` by a healthy server, or `final`, which also
   * marks the endpoint as failed.
   */
  #classify(
    kind: CallKind,
    raw: unknown,
    error: EtcdError,
    signal: AbortSignal | undefined,
  ): "retry" | "refused" | "final" {
    if (signal?.aborted === true || error.code === "ERR_CLIENT_CLOSED") return "refused";
    if (raw instanceof RpcError && raw.notSent) return "retry";
    if (error.code === "ERR_NOT_SUPPORTED_FOR_LEARNER") return this.pool.size > 1 ? "retry" : "refused";
    const unanswered = error.status === Status.UNAVAILABLE || error.status === Status.DEADLINE_EXCEEDED;
    if (!unanswered) return "refused";
    return kind === "read" ? "retry" : "final";
  }
}

/** Returns the same call, with a function that receives its error. */
function reporting<I extends DescMessage, O extends DescMessage>(
  call: BidiCall<I, O>,
  onError: (error: unknown) => void,
): BidiCall<I, O> {
  return {
    send: (request) => call.send(request),
    end: () => call.end(),
    cancel: () => call.cancel(),
    next: () =>
      call.next().catch((error: unknown) => {
        onError(error);
        throw error;
      }),
    return: async () => {
      call.cancel();
      return { value: undefined, done: true };
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
