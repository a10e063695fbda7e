import { fromBinary, type Message } from "@bufbuild/protobuf";
import { CoreError } from "@keelson/types";
import type { CallLoad } from "./call-load.ts";
import { DeadlineTimer } from "./deadline-timer.ts";
import { Encoded, encodeFrame, MessageReader } from "./framing.ts";
import { encodeHeaders, type Headers } from "./http2/hpack.ts";
import type { ServerStream, StreamHandler } from "./http2/stream.ts";
import { Metadata } from "./metadata.ts";
import type { Peer } from "./peer.ts";
import { RequestQueue } from "./request-queue.ts";
import type { BoundMethod, CallContext, CallHooks } from "./service.ts";
import { deadlineExceeded, RpcError, Status } from "./status.ts";
import { encodeGrpcMessage, parseTimeout } from "./wire.ts";

/** The parts of the server that a call uses. */
export interface CallHost {
  readonly maxRequestBytes: number;
  readonly maxQueuedRequests: number;
  readonly hooks: CallHooks;
  /** The call has ended with this status, as sent to the client. */
  ended(call: ServerCall, status: Status): void;
}

const HEADERS = [
  [":status", "200"],
  ["content-type", "application/grpc"],
] as const;
// The blocks that nearly every response consists of, encoded once.
const HEADERS_BLOCK = encodeHeaders(HEADERS);
const OK_BLOCK = encodeHeaders([["grpc-status", "0"]]);

/** One gRPC call on one HTTP/2 stream, from its headers to its trailers. */
export class ServerCall implements CallContext, StreamHandler {
  readonly method: BoundMethod;
  readonly startMs = performance.now();
  readonly #stream: ServerStream;
  readonly #peer: Peer;
  readonly #headers: Headers;
  readonly #host: CallHost;
  readonly #load: CallLoad;
  readonly #reader: MessageReader;
  #deadlineMs: number | undefined;
  #timer: DeadlineTimer | undefined;
  #lateError: (() => unknown) | undefined;
  #metadata: Metadata | undefined;
  #trailers: Metadata | undefined;
  #abort: AbortController | undefined;
  #onCancel: (() => void)[] | undefined;
  #abortReason: RpcError | undefined;
  #queue: RequestQueue<unknown> | undefined;
  #dispatched = false;
  #over = false;
  /** Whether the handler runs, and whether it still ran when the call ended. */
  #running = false;
  #abandoned = false;
  /** Continues a call that waits for others to end. */
  #start: (() => void) | undefined;
  #wake: (() => void) | undefined;

  constructor(host: CallHost, method: BoundMethod, stream: ServerStream, peer: Peer, load: CallLoad) {
    this.#host = host;
    this.#load = load;
    this.method = method;
    this.#stream = stream;
    this.#peer = peer;
    this.#headers = stream.headers;
    this.#reader = new MessageReader(host.maxRequestBytes, stream.headers["grpc-encoding"] === "gzip");
  }

  get signal(): AbortSignal {
    // Created on demand: most unary handlers do not use it, and an AbortController is expensive.
    if (this.#abort === undefined) {
      this.#abort = new AbortController();
      if (this.#abortReason !== undefined) this.#abort.abort(this.#abortReason);
    }
    return this.#abort.signal;
  }

  get metadata(): Metadata {
    this.#metadata ??= Metadata.fromHeaders(this.#headers);
    return this.#metadata;
  }

  get peer(): string {
    return this.#peer.address;
  }

  get certificateName(): string | undefined {
    return this.#peer.certificateName;
  }

  get certificate(): Peer["certificate"] {
    return this.#peer.certificate;
  }

  get deadlineMs(): number | undefined {
    return this.#deadlineMs;
  }

  onCancel(listener: () => void): void {
    if (this.#abortReason !== undefined) return listener();
    // Mostly there is one, and a list that grows has room for 16 more.
    if (this.#onCancel === undefined) this.#onCancel = [listener];
    else this.#onCancel.push(listener);
  }

  get isOver(): boolean {
    return this.#abortReason !== undefined;
  }

  setLateError(error: () => unknown): void {
    this.#lateError = error;
  }

  trailer(name: string, value: string | Uint8Array): void {
    this.#trailers ??= new Metadata();
    this.#trailers.add(name, value);
  }

  /** Reads the request and runs the handler, once the call is admitted. */
  start(): void {
    this.#stream.handler = this;
    try {
      this.#startDeadline();
      this.#checkEncoding();
      if (this.#load.isFull) return this.#waitForOthers();
      this.#admit();
    } catch (error) {
      this.fail(error);
    }
  }

  #waitForOthers(): void {
    this.#stream.pause();
    this.#start = () => {
      this.#start = undefined;
      try {
        this.#admit();
      } catch (error) {
        this.fail(error);
      }
    };
    this.#load.wait(this.#start);
  }

  #admit(): void {
    const admission = this.#host.hooks.intercept?.(this.method, this);
    if (admission instanceof Promise) return void this.#beginAfter(admission);
    this.#begin();
    // The stream is paused if the call had to wait.
    this.#stream.resume();
  }

  async #beginAfter(admission: Promise<void>): Promise<void> {
    this.#stream.pause();
    try {
      await admission;
      if (this.#over) return;
      this.#begin();
      this.#stream.resume();
    } catch (error) {
      this.fail(error);
    }
  }

  #begin(): void {
    const kind = this.method.desc.methodKind;
    if (kind === "client_streaming" || kind === "bidi_streaming") this.#startStreaming(kind === "bidi_streaming");
  }

  /** Ends the call with an error, unless it has ended. */
  fail(error: unknown): void {
    if (this.#over) return;
    const rpcError = this.#rpcError(error);
    this.#end(rpcError.status);
    this.#cancelHandler(rpcError);
    this.#finish(errorTrailers(rpcError, this.#trailers));
  }

  /** Called when the server closes: streaming calls end now, unary calls may still finish. */
  abortStreaming(error: RpcError): void {
    if (this.method.desc.methodKind !== "unary") this.fail(error);
  }

  #startDeadline(): void {
    const header = this.#headers["grpc-timeout"];
    if (header === undefined) return;
    const timeoutMs = parseTimeout(header);
    if (timeoutMs === undefined) throw new RpcError(Status.INTERNAL, `malformed grpc-timeout: ${header}`);
    this.#deadlineMs = this.startMs + timeoutMs;
    this.#timer = new DeadlineTimer(this.#deadlineMs, () => this.fail(this.#lateError?.() ?? deadlineExceeded()));
  }

  #checkEncoding(): void {
    const encoding = this.#headers["grpc-encoding"];
    if (encoding === undefined || encoding === "identity" || encoding === "gzip") return;
    this.trailer("grpc-accept-encoding", "identity,gzip");
    throw new RpcError(Status.UNIMPLEMENTED, `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`);
  }

  onData(chunk: Buffer): void {
    if (this.#over) return;
    try {
      this.#reader.push(chunk);
      for (let bytes = this.#reader.next(); bytes !== undefined; bytes = this.#reader.next()) {
        this.#host.hooks.onMessage?.(this.method, "received", bytes.length);
        this.#request(this.#decode(bytes), bytes.length);
      }
    } catch (error) {
      this.fail(error);
    }
  }

  #decode(bytes: Uint8Array): unknown {
    const { input } = this.method.desc;
    try {
      // A copy of its own size: a handler that keeps a key must not keep the 64 KiB read buffer it came in.
      return this.#host.hooks.codecs?.get(input)?.decode?.(bytes) ?? fromBinary(input, new Uint8Array(bytes));
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new RpcError(Status.INTERNAL, `grpc: error unmarshalling request: ${why}`, { cause });
    }
  }

  #request(request: unknown, bytes: number): void {
    if (this.#queue !== undefined) return this.#queue.push(request, bytes);
    if (this.#dispatched) throw new RpcError(Status.INTERNAL, "grpc: more than one request message for a unary call");
    this.#dispatched = true;
    const result = this.method.handler(request, this);
    if (this.method.desc.methodKind === "server_streaming") void this.#pump(result as AsyncIterable<unknown>);
    else this.#settle(result);
  }

  #startStreaming(bidi: boolean): void {
    this.#queue = new RequestQueue<unknown>(this.#host.maxQueuedRequests, (paused) => {
      if (paused) this.#stream.pause();
      else this.#stream.resume();
    });
    this.#dispatched = true;
    const result = this.method.handler(this.#queue, this);
    if (bidi) void this.#pump(result as AsyncIterable<unknown>);
    else this.#settle(result);
  }

  onEnd(): void {
    if (this.#over) return;
    if (this.#reader.partial) return this.fail(new RpcError(Status.INTERNAL, "unexpected EOF"));
    if (!this.#dispatched) return this.fail(new RpcError(Status.INTERNAL, "grpc: the request message is missing"));
    // Node's client half-closes a cancelled call and then resets it: wait, so that the reset is processed first. After a
    // longer wait than one tick, the last response and the trailers would need two writes to the socket.
    if (this.#queue !== undefined) process.nextTick(() => this.#queue?.end());
  }

  onClose(): void {
    if (this.#over) return;
    this.#end(Status.CANCELLED);
    this.#cancelHandler(new RpcError(Status.CANCELLED, "context canceled"));
  }

  onDrain(): void {
    this.#wake?.();
  }

  #settle(result: unknown): void {
    if (!(result instanceof Promise)) return this.#reply(result);
    this.#running = true;
    result.then(
      (reply) => {
        this.#settled();
        this.#reply(reply);
      },
      (error: unknown) => {
        this.#settled();
        this.fail(error);
      },
    );
  }

  #settled(): void {
    this.#running = false;
    if (this.#abandoned) this.#load.settle();
  }

  #reply(reply: unknown): void {
    if (this.#over) return;
    let frame: Uint8Array;
    try {
      frame = this.#frame(reply);
    } catch (error) {
      return this.fail(error);
    }
    this.#end(Status.OK);
    this.#stream.respond(HEADERS_BLOCK);
    this.#stream.write(frame);
    this.#stream.end(this.#okBlock());
  }

  async #pump(replies: AsyncIterable<unknown>): Promise<void> {
    this.#running = true;
    await this.#sendAll(replies);
    this.#settled();
  }

  async #sendAll(replies: AsyncIterable<unknown>): Promise<void> {
    let iterator: AsyncIterator<unknown> | undefined;
    try {
      iterator = replies[Symbol.asyncIterator]();
      while (!this.#over) {
        const step = await iterator.next();
        if (this.#over) break;
        if (step.done === true) return this.#endStreaming();
        if (!this.#send(step.value)) await this.#drained();
      }
    } catch (error) {
      return this.fail(error);
    }
    // The generator is suspended in a yield. This runs its `finally` blocks; the client can no longer receive their
    // errors.
    await iterator.return?.().then(noop, noop);
  }

  #send(reply: unknown): boolean {
    const frame = this.#frame(reply);
    this.#stream.respond(HEADERS_BLOCK);
    return this.#stream.write(frame);
  }

  #drained(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#over) return resolve();
      this.#wake = resolve;
    });
  }

  #endStreaming(): void {
    this.#end(Status.OK);
    if (this.#stream.headersSent) this.#stream.end(this.#okBlock());
    else this.#finish([["grpc-status", "0"], ...fieldsOf(this.#trailers)]);
  }

  #okBlock(): Buffer {
    if (this.#trailers === undefined) return OK_BLOCK;
    return encodeHeaders([["grpc-status", "0"], ...fieldsOf(this.#trailers)]);
  }

  /** Ends the stream. A call without messages sends its trailers in the only header block. */
  #finish(trailers: readonly Field[]): void {
    if (this.#stream.headersSent) this.#stream.end(encodeHeaders(trailers));
    else this.#stream.respond(encodeHeaders([...HEADERS, ...trailers]), true);
  }

  #frame(reply: unknown): Uint8Array {
    const { output } = this.method.desc;
    const frame =
      reply instanceof Encoded
        ? reply.frame
        : encodeFrame(output, reply as Message, this.#host.hooks.codecs?.get(output));
    this.#host.hooks.onMessage?.(this.method, "sent", frame.length);
    return frame;
  }

  #end(status: Status): void {
    this.#over = true;
    this.#timer?.clear();
    if (this.#start !== undefined) this.#load.leave(this.#start);
    if (this.#running) {
      this.#abandoned = true;
      this.#load.abandon();
    }
    this.#host.ended(this, status);
    this.#wake?.();
  }

  #cancelHandler(reason: RpcError): void {
    this.#abortReason = reason;
    this.#abort?.abort(reason);
    if (this.#onCancel !== undefined) for (const listener of this.#onCancel) listener();
    this.#queue?.end(reason);
  }

  #rpcError(error: unknown): RpcError {
    if (error instanceof RpcError) return error;
    const mapped = this.#host.hooks.toRpcError?.(error);
    if (mapped !== undefined) return mapped;
    // Like grpc-go, uses UNKNOWN and the error's text.
    const text = error instanceof CoreError || error instanceof Error ? error.message : String(error);
    return new RpcError(Status.UNKNOWN, text, { cause: error });
  }
}

function noop(): void {}

type Field = readonly [name: string, value: string];

function fieldsOf(metadata: Metadata | undefined): Field[] {
  return Array.from(metadata ?? []).flatMap(([name, values]) => values.map((value): Field => [name, value]));
}

/**
 * Returns the trailers of a failed call: the status code, the percent-encoded message, and the metadata of the error
 * and the handler.
 */
export function errorTrailers(error: RpcError, extra?: Metadata): Field[] {
  return [
    ["grpc-status", String(error.status)],
    ["grpc-message", encodeGrpcMessage(error.message)],
    ...fieldsOf(extra),
    ...fieldsOf(error.metadata),
  ];
}
