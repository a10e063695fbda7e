import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";

// Types of the channel's API. They do not share a module with those of grpc-js, which packed libraries do not depend on.

/** Certificates and keys: as PEM, or as paths of PEM files, which are re-read for each connection, so that renewed ones are used. */
export interface ChannelTls {
  /** CAs of the server's certificate. Default: those of Node and of the system. */
  readonly ca?: string | Uint8Array;
  /** File with the CAs. */
  readonly caFile?: string;
  /** Certificate of the client, for servers that ask for one, and its key. */
  readonly cert?: string | Uint8Array;
  /** File with the certificate of the client. */
  readonly certFile?: string;
  /** Private key of `cert`, without a passphrase. */
  readonly key?: string | Uint8Array;
  /** File with the private key of `certFile`. */
  readonly keyFile?: string;
  /** Name that the server's certificate must have, if it differs from the target's. */
  readonly serverName?: string;
  /** Encrypts without verifying the server. For tests and emergencies. */
  readonly insecureSkipVerify?: boolean;
}

/** State of the connection. `failing`: the last attempt to connect failed, and the next one follows after a delay. */
export type ChannelState = "idle" | "connecting" | "ready" | "failing" | "closed";

/** A bidirectional streaming call. Iterating yields the responses, and throws RpcError when the call fails. */
export interface BidiCall<I extends DescMessage, O extends DescMessage> extends AsyncIterableIterator<MessageShape<O>> {
  /** Sends a request. Resolves when the transport accepts more. Does nothing after the end of the call. */
  send(request: MessageInitShape<I>): Promise<void>;
  /** Ends the requests; responses may still arrive. */
  end(): void;
  /** Ends the call with CANCELLED. The signal of the server's handler fires. */
  cancel(): void;
}
