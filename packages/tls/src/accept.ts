import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket, type TLSSocketOptions } from "node:tls";

/** Timeout of a handshake, including the check of the client's certificate. */
export const HANDSHAKE_MS = 10_000;

/**
 * Without session tickets: a resumed session would skip the check against changed files, and has no intermediate certificates. Without renegotiation: the
 * other side could change its certificate after the check.
 */
export const SECURE_OPTIONS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

export interface AcceptHandlers {
  /** The handshake is done. Nobody has verified the client's certificate yet, and `authorized` is false. */
  readonly secure: (socket: TLSSocket) => void;
  readonly failed: (error: Error, socket: TLSSocket) => void;
}

/**
 * Performs the server's side of a handshake. OpenSSL only refuses a client without a certificate, with the alert that says so: unlike `tls.Server`,
 * this does not close connections whose certificate OpenSSL does not trust, so that the caller can verify it.
 */
export function acceptTls(raw: Socket, options: TLSSocketOptions, { secure, failed }: AcceptHandlers): TLSSocket {
  const socket = new TLSSocket(raw, { handshakeTimeout: HANDSHAKE_MS, ...options, isServer: true } as TLSSocketOptions);
  let isDone = false;
  const fail = (error: Error) => {
    if (isDone) return;
    isDone = true;
    failed(error, socket);
  };
  // Node emits these two events for its own `tls.Server`, and programs that upgrade connections use them, too.
  socket.on("_tlsError", (error: Error) => {
    fail(error);
    socket.destroy(error);
  });
  socket.on("secure", () => {
    // Like Go's servers, refuses a second handshake, in which a client of TLS 1.2 could change its certificate after the check.
    if (isDone) return void socket.destroy();
    if (socket.destroyed) return;
    isDone = true;
    socket.disableRenegotiation();
    secure(socket);
  });
  socket.once("close", () =>
    fail(Object.assign(new Error("the client closed the connection"), { code: "ECONNRESET" })),
  );
  return socket;
}
