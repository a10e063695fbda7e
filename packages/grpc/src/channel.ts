import type {
  DescMessage,
  DescMethodBiDiStreaming,
  DescMethodServerStreaming,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { create } from "@bufbuild/protobuf";
import { Client, type ClientOptions, type ClientReadableStream } from "@grpc/grpc-js";
import { Proxies } from "@keelson/host/proxies";
import type { Logger } from "@keelson/types";
import { toCredentials } from "./channel-tls.ts";
import type { BidiCall, ChannelState, ChannelTls } from "./channel-types.ts";
import { BidiStream, onAbort, responses } from "./client-stream.ts";
import { aborted, callOptions, decoder, encoder, pathOf, stateName, toError, toGrpcMetadata } from "./grpc-js.ts";
import { toGrpcTarget } from "./link-local.ts";
import type { Metadata } from "./metadata.ts";
import { RpcError, Status } from "./status.ts";

/** Options of a {@link Channel}. */
export interface ChannelOptions {
  /** Reports changed certificate files, and those that cannot be used. */
  readonly logger?: Logger;
  /** Settings of TLS. If undefined, the connection is not encrypted. */
  readonly tls?: ChannelTls;
  /** Maximum size of a response message, bytes. Default 2^31-1, as in etcd's client. */
  readonly maxReceiveBytes?: number;
  /** Maximum size of a request message, bytes. Default: no limit. */
  readonly maxSendBytes?: number;
  /** Interval of pings while calls are open, milliseconds; 0 for none. Default 0. */
  readonly keepAliveMs?: number;
  /** Time to wait for the answer to a ping, milliseconds. Default 20,000. */
  readonly keepAliveTimeoutMs?: number;
  /** Maximum delay between two attempts to connect, milliseconds. Default 3,000. */
  readonly maxReconnectBackoffMs?: number;
  /** Time after which the next call gives up an attempt to connect and starts another, milliseconds. Default 20,000, as in grpc-go. */
  readonly connectTimeoutMs?: number;
}

/** Options of one call. */
export interface CallOptions {
  /** Cancels the call. The server may have done the work already. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds. Default: none. */
  readonly timeoutMs?: number | undefined;
  /** Headers for the server, such as a token. */
  readonly metadata?: Metadata;
}

/** A connection to one gRPC server, opened on the first call and reopened when it is lost. */
export class Channel implements Disposable {
  /** `host:port` or `unix:///path`. */
  readonly target: string;
  readonly #open: () => Client;
  readonly #connectTimeoutMs: number;
  #client: Client;
  /** Time of `performance.now()` at which the client began to connect. */
  #connectingSinceMs = 0;
  /** Streaming calls that have not ended. grpc-js continues them when its client is closed. */
  readonly #streams = new Set<ClientReadableStream<unknown>>();
  #closed = false;

  constructor(target: string, options: ChannelOptions = {}) {
    this.target = target;
    const credentials = toCredentials(options, target, () => this.#renew());
    const settings: ClientOptions = {
      "grpc.max_receive_message_length": options.maxReceiveBytes ?? 0x7fffffff,
      "grpc.max_send_message_length": options.maxSendBytes ?? -1,
      "grpc.initial_reconnect_backoff_ms": 100,
      "grpc.min_reconnect_backoff_ms": 100,
      "grpc.max_reconnect_backoff_ms": options.maxReconnectBackoffMs ?? 3_000,
      // A server that was replaced, as in Kubernetes, has the same name and another address. By default grpc-js asks again after 30 s.
      "grpc.dns_min_time_between_resolutions_ms": 1_000,
      // Channels do not share connections, so that closing a channel closes its connection.
      "grpc.use_local_subchannel_pool": 1,
      "grpc.service_config_disable_resolution": 1,
      "grpc.enable_channelz": 0,
      "grpc.enable_http_proxy": usesProxy(target, process.env) ? 1 : 0,
      ...(options.keepAliveMs ? { "grpc.keepalive_time_ms": options.keepAliveMs } : {}),
      "grpc.keepalive_timeout_ms": options.keepAliveTimeoutMs ?? 20_000,
      ...(options.tls?.serverName === undefined ? {} : { "grpc.default_authority": options.tls.serverName }),
    };
    this.#open = () => new Client(toGrpcTarget(target), credentials, settings);
    this.#connectTimeoutMs = options.connectTimeoutMs ?? 20_000;
    this.#client = this.#open();
  }

  /** Makes a call with one request and one response. Rejects at once while the server cannot be reached. @throws {RpcError} */
  unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = {},
  ): Promise<MessageShape<O>> {
    const { promise, resolve, reject } = Promise.withResolvers<MessageShape<O>>();
    if (options.signal?.aborted === true) return Promise.reject(aborted(options.signal));
    if (this.#closed) return Promise.reject(shutDown());
    const call = this.#clientForCall().makeUnaryRequest(
      pathOf(method),
      encoder(method.input),
      decoder(method.output),
      create(method.input, request),
      toGrpcMetadata(options.metadata),
      callOptions(options),
      (error, response) => {
        unlink();
        if (error !== null) reject(options.signal?.aborted === true ? aborted(options.signal, error) : toError(error));
        else if (response === undefined) reject(new RpcError(Status.INTERNAL, "the server sent no response message"));
        else resolve(response);
      },
    );
    const unlink = onAbort(options.signal, () => call.cancel());
    return promise;
  }

  /** Makes a call with a stream of responses. Leaving the iteration cancels the call. @throws {RpcError} if the channel is closed */
  serverStream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = {},
  ): AsyncIterableIterator<MessageShape<O>> {
    if (this.#closed) throw shutDown();
    const call = this.#clientForCall().makeServerStreamRequest(
      pathOf(method),
      encoder(method.input),
      decoder(method.output),
      create(method.input, request),
      toGrpcMetadata(options.metadata),
      callOptions(options),
    );
    return responses(this.#track(call), options.signal);
  }

  /**
   * Starts a call in which both sides send any number of messages. Failures of the call reject its iteration. @throws {RpcError} if the channel
   * is closed
   */
  bidi<I extends DescMessage, O extends DescMessage>(
    method: DescMethodBiDiStreaming<I, O>,
    options: CallOptions = {},
  ): BidiCall<I, O> {
    if (this.#closed) throw shutDown();
    const call = this.#clientForCall().makeBidiStreamRequest(
      pathOf(method),
      encoder(method.input),
      decoder(method.output),
      toGrpcMetadata(options.metadata),
      callOptions(options),
    );
    return new BidiStream(method, this.#track(call), options.signal);
  }

  /** Returns the state of the connection. With `connect`, starts to connect if there is none. */
  state(connect = false): ChannelState {
    if (this.#closed) return "closed";
    return stateName((connect ? this.#clientForCall() : this.#client).getChannel().getConnectivityState(connect));
  }

  /**
   * Resolves with true once connected, or false if connecting failed or took longer than `timeoutMs`. A request on a
   * channel that is not ready has certainly not reached the server.
   */
  async connect(timeoutMs: number): Promise<boolean> {
    const deadline = Date.now() + timeoutMs;
    let failed = false;
    for (;;) {
      const state = this.state(true);
      if (state === "ready") return true;
      if (state === "closed" || (state === "failing" && failed) || Date.now() >= deadline) return false;
      // A channel that had failed before gets one more attempt.
      const changed = await this.#changed(state, deadline);
      failed = state === "connecting" && this.state() !== "ready";
      if (!changed || (failed && this.state() === "failing")) return this.state() === "ready";
    }
  }

  /** Calls `fn` on every change of state until disposed. */
  onStateChange(fn: (state: ChannelState) => void): Disposable {
    let active = true;
    const watch = () => {
      if (!active || this.#closed) return;
      const state = this.#client.getChannel().getConnectivityState(false);
      this.#client.getChannel().watchConnectivityState(state, Number.POSITIVE_INFINITY, (error) => {
        if (!active || error !== undefined || this.#closed) return;
        fn(this.state());
        watch();
      });
    };
    watch();
    return {
      [Symbol.dispose]: () => {
        active = false;
      },
    };
  }

  /** Cancels streaming calls, and closes the connection when the pending unary calls have ended. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#client.close();
    for (const call of this.#streams) call.cancel();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Returns the client, or a new one if it has tried to connect for too long. grpc-js has no such limit: it waits two minutes for a host that drops
   * packets, and without end for one that has lost its power during the handshake.
   */
  #clientForCall(): Client {
    const state = this.state();
    if (state === "ready") return this.#client;
    if (state === "idle") this.#connectingSinceMs = performance.now();
    else if (performance.now() - this.#connectingSinceMs > this.#connectTimeoutMs) this.#renew();
    return this.#client;
  }

  /** Sends new calls on a new connection. Those that run have a second to end on the old one. */
  #renew(): void {
    if (this.#closed) return;
    const old = this.#client;
    this.#client = this.#open();
    this.#connectingSinceMs = performance.now();
    old.close();
  }

  #track<T extends ClientReadableStream<unknown>>(call: T): T {
    this.#streams.add(call);
    call.on("status", () => this.#streams.delete(call));
    return call;
  }

  #changed(from: ChannelState, deadline: number): Promise<boolean> {
    const channel = this.#client.getChannel();
    const state = channel.getConnectivityState(true);
    if (stateName(state) !== from) return Promise.resolve(true);
    return new Promise((resolve) => {
      channel.watchConnectivityState(state, deadline, (error) => resolve(error === undefined));
    });
  }
}

/** Returns the error of a call on a closed channel, for which grpc-js throws one without a status. */
function shutDown(): RpcError {
  return new RpcError(Status.UNAVAILABLE, "Channel has been shut down", { notSent: true });
}

/**
 * Reports whether grpc-js may use the proxy of the environment. Like grpc-go, a channel uses none to reach this machine, nor with `http_proxy` alone,
 * which most environments with a proxy have.
 */
function usesProxy(target: string, env: Readonly<Record<string, string | undefined>>): boolean {
  if (target.startsWith("unix:")) return false;
  const url = URL.parse(`https://${target.replace(/^dns:\/*/, "")}`);
  const proxies = new Proxies(env);
  if (url === null || proxies.isExcluded(url)) return false;
  if (env["grpc_proxy"]) return true;
  if (proxies.socksFor(url) !== undefined)
    throw new RpcError(
      Status.UNAVAILABLE,
      `https_proxy has a SOCKS proxy, which gRPC cannot use: add ${url.hostname} to no_proxy to connect directly`,
    );
  return proxies.variables?.["https_proxy"] !== undefined;
}
