import { type DescMessage, type DescMethod, fromBinary, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { connectivityState, Metadata as GrpcMetadata, type ServiceError } from "@grpc/grpc-js";
import type { ChannelState } from "./channel-types.ts";
import { Metadata } from "./metadata.ts";
import { RpcError, Status, toStatus } from "./status.ts";

// Conversions between the types of this package and those of grpc-js.

/** Returns the error of a call that its caller aborted, or whose timeout signal fired. */
export function aborted(signal: AbortSignal, cause?: unknown): RpcError {
  const reason: unknown = signal.reason;
  if (reason instanceof DOMException && reason.name === "TimeoutError") {
    return new RpcError(Status.DEADLINE_EXCEEDED, "context deadline exceeded", { cause: cause ?? reason });
  }
  return new RpcError(Status.CANCELLED, "context canceled", { cause: reason });
}

// grpc-js has no code for a request that was never sent because there was no connection, only these texts.
const NEVER_SENT =
  /^(No connection established|Name resolution failed|Channel has been shut down|Channel closed before call started)/;

export function toError(error: ServiceError): RpcError {
  const metadata = new Metadata();
  for (const [name, values] of Object.entries(error.metadata?.toHttp2Headers() ?? {})) {
    for (const value of Array.isArray(values) ? values : [values]) {
      if (value !== undefined) metadata.add(name, String(value));
    }
  }
  const status = toStatus(error.code);
  const notSent = status === Status.UNAVAILABLE && NEVER_SENT.test(error.details);
  return new RpcError(status, error.details, { cause: error, metadata, notSent });
}

export function pathOf(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`;
}

export function encoder<D extends DescMessage>(schema: D): (message: MessageShape<D>) => Buffer {
  return (message) => {
    const bytes = toBinary(schema, message);
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  };
}

export function decoder<D extends DescMessage>(schema: D): (bytes: Buffer) => MessageShape<D> {
  // Not a Buffer, so that fields of bytes are plain Uint8Arrays too.
  return (bytes) => fromBinary(schema, new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
}

/** The longest timeout that a call can announce: eight digits, in hours. */
const TIMEOUT_MS_MAX = 99_999_999 * 3_600_000;

/**
 * Returns the options of a call. grpc-js would end the process for a deadline that it cannot express.
 * @throws {RpcError} INVALID_ARGUMENT if the timeout is not a number
 */
export function callOptions({ timeoutMs }: { readonly timeoutMs?: number | undefined }): { deadline?: number } {
  if (timeoutMs === undefined || timeoutMs > TIMEOUT_MS_MAX) return {};
  if (Number.isNaN(timeoutMs)) throw new RpcError(Status.INVALID_ARGUMENT, "the timeout of a call is not a number");
  return { deadline: Date.now() + timeoutMs };
}

export function toGrpcMetadata(metadata: Metadata | undefined): GrpcMetadata {
  const out = new GrpcMetadata();
  if (metadata === undefined) return out;
  for (const [name, values] of metadata) {
    for (const value of values) out.add(name, name.endsWith("-bin") ? Buffer.from(value, "base64") : value);
  }
  return out;
}

export function stateName(state: connectivityState): ChannelState {
  if (state === connectivityState.IDLE) return "idle";
  if (state === connectivityState.CONNECTING) return "connecting";
  if (state === connectivityState.READY) return "ready";
  return state === connectivityState.TRANSIENT_FAILURE ? "failing" : "closed";
}
