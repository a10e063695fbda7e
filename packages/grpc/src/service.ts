import type { X509Certificate } from "node:crypto";
import type {
  DescMessage,
  DescMethod,
  DescMethodBiDiStreaming,
  DescMethodClientStreaming,
  DescMethodServerStreaming,
  DescMethodUnary,
  DescService,
  MessageShape,
} from "@bufbuild/protobuf";
import type { Encoded, MessageCodec } from "./framing.ts";
import type { Metadata } from "./metadata.ts";
import type { RpcError } from "./status.ts";

/** Information about a call, for its handler. */
export interface CallContext {
  /** Fires when the client cancels the call, its deadline passes, the connection is lost or the server closes. */
  readonly signal: AbortSignal;
  /**
   * Calls `listener` when `signal` fires, or at once if it has fired. Not every context has it:
   * use {@link whenCancelled}.
   */
  readonly onCancel?: (listener: () => void) => void;
  /** Whether `signal` has fired. Less expensive than the signal. */
  readonly isOver?: boolean;
  /** The metadata that the client sent. */
  readonly metadata: Metadata;
  /** Remote address as `127.0.0.1:4711`, or `unix`. */
  readonly peer: string;
  /** The common name of the client's certificate, if TLS has verified one. */
  readonly certificateName: string | undefined;
  /** The client's certificate, if TLS has verified one. The calls of a connection have the same object. */
  readonly certificate?: X509Certificate | undefined;
  /** The time of `performance.now()` at which the client stops waiting. */
  readonly deadlineMs: number | undefined;
  /**
   * Sets the error that the client receives if its deadline passes, instead of DEADLINE_EXCEEDED. Handlers call it before the call takes
   * effect, because clients may repeat a call that ended with DEADLINE_EXCEEDED, as those of etcd do.
   */
  setLateError?(error: () => unknown): void;
  /** Adds a value to the trailers. */
  trailer(name: string, value: string | Uint8Array): void;
}

/**
 * Calls `listener` when the call is cancelled, or at once if it was. Avoids creating a signal where possible, because
 * that is expensive.
 */
export function whenCancelled(context: Pick<CallContext, "signal" | "onCancel">, listener: () => void): void {
  if (context.onCancel !== undefined) return context.onCancel(listener);
  if (context.signal.aborted) listener();
  else context.signal.addEventListener("abort", listener, { once: true });
}

/** A message, or one that is encoded already. */
export type Reply<O extends DescMessage> = MessageShape<O> | Encoded;

/** Answers one request. An error that is no RpcError is sent as `toRpcError` of the server converts it. */
export type UnaryHandler<I extends DescMessage, O extends DescMessage> = (
  request: MessageShape<I>,
  context: CallContext,
) => Reply<O> | Promise<Reply<O>>;

/** The generator has to end when `context.signal` fires; messages that it yields afterwards are dropped. */
export type ServerStreamHandler<I extends DescMessage, O extends DescMessage> = (
  request: MessageShape<I>,
  context: CallContext,
) => AsyncIterable<Reply<O>>;

/** Reads all requests of a call, and answers once. */
export type ClientStreamHandler<I extends DescMessage, O extends DescMessage> = (
  requests: AsyncIterable<MessageShape<I>>,
  context: CallContext,
) => Promise<Reply<O>>;

/** Reads requests and yields responses. The call ends when the generator does. */
export type BidiHandler<I extends DescMessage, O extends DescMessage> = (
  requests: AsyncIterable<MessageShape<I>>,
  context: CallContext,
) => AsyncIterable<Reply<O>>;

/** The kind of handler that a method needs. */
export type MethodHandler<M> =
  M extends DescMethodUnary<infer I, infer O>
    ? UnaryHandler<I, O>
    : M extends DescMethodServerStreaming<infer I, infer O>
      ? ServerStreamHandler<I, O>
      : M extends DescMethodClientStreaming<infer I, infer O>
        ? ClientStreamHandler<I, O>
        : M extends DescMethodBiDiStreaming<infer I, infer O>
          ? BidiHandler<I, O>
          : never;

/** The handlers of a service, by method name in lower camel case. Methods without a handler answer UNIMPLEMENTED. */
export type ServiceHandlers<S extends DescService> = {
  readonly [K in keyof S["method"]]?: MethodHandler<S["method"][K]>;
};

/** A method with its handler, made by {@link implement}, which has checked the handler's type. */
export interface BoundMethod {
  /** The method as the generated code describes it. */
  readonly desc: DescMethod;
  /** `/etcdserverpb.KV/Range` */
  readonly path: string;
  /** The handler of {@link implement}, with its types erased. */
  readonly handler: BoundHandler;
}
/** A handler whose types {@link implement} has checked against its method. */
export type BoundHandler = (request: unknown, context: CallContext) => unknown;

/** A service with its handlers, for a server of any transport. */
export interface BoundService {
  /** The service as the generated code describes it. */
  readonly desc: DescService;
  /** The methods that have a handler. */
  readonly methods: readonly BoundMethod[];
}

/** Options of a server that concern single calls. */
export interface CallHooks {
  /** Codecs that replace the general one for some messages. */
  readonly codecs?: ReadonlyMap<DescMessage, MessageCodec>;
  /** Runs before each handler, and refuses the call by throwing RpcError. The call waits for a returned promise. */
  readonly intercept?: (method: BoundMethod, context: CallContext) => void | Promise<void>;
  /** Converts a handler's error that is not an RpcError. Undefined means UNKNOWN with the error's text. */
  readonly toRpcError?: (error: unknown) => RpcError | undefined;
  /** Called for every message sent or received, for metrics. */
  readonly onMessage?: (method: BoundMethod, direction: "sent" | "received", bytes: number) => void;
}

/** Binds handlers to a service of the generated code. The result does not depend on a transport. */
export function implement<S extends DescService>(desc: S, handlers: ServiceHandlers<S>): BoundService {
  const methods: BoundMethod[] = [];
  for (const method of desc.methods) {
    const handler = (handlers as Readonly<Record<string, unknown>>)[method.localName];
    if (typeof handler !== "function") continue;
    methods.push({
      desc: method,
      path: `/${desc.typeName}/${method.name}`,
      handler: handler.bind(handlers) as BoundHandler,
    });
  }
  return { desc, methods };
}
