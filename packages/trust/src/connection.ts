import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { type Certificate, certificatesOf, sentBy, TrustStore, verify } from "@keelson/tls/internal";
import type { Ca } from "./core/ca.ts";
import { TrustError } from "./core/errors.ts";
import { type Address, formatAddress } from "./core/token.ts";

const HOUR_MS = 3_600_000;

/** The certificates that a server has sent, its own first. */
export type Chain = readonly [Certificate, ...Certificate[]];

/** A call to the fleetd of a machine. */
export interface Call {
  readonly server: Address;
  readonly path: string;
  /** The caller's certificate, which may have expired, and its key. */
  readonly cert: string;
  readonly key: string;
  /** The address that the call comes from. */
  readonly from?: string | undefined;
  /** Verifies the server and returns the body. Nothing is sent before, and nothing if it throws. */
  readonly bodyFor: (chain: Chain) => string | NodeJS.ReadableStream;
  /** An open connection to the server. Default: a new one. */
  readonly transport?: Duplex | undefined;
  /** Timeout for the connection and its handshake. */
  readonly connectMs: number;
  readonly signal: AbortSignal;
}

/** Sends a POST request over TLS. @throws TrustError */
export function post({
  server,
  path,
  cert,
  key,
  from,
  transport,
  bodyFor,
  connectMs,
  signal,
}: Call): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const call = request({
      host: server.host,
      port: server.port,
      method: "POST",
      path,
      headers: { "Content-Type": "application/json" },
      cert,
      key,
      // Otherwise each connection loads the public CAs.
      ca: [],
      localAddress: from,
      ...(transport === undefined ? {} : { socket: transport }),
      agent: false,
      signal,
      rejectUnauthorized: false,
    });
    const timer = setTimeout(() => call.destroy(new Error(`no connection within ${connectMs / 1_000} s`)), connectMs);
    call.on("close", () => clearTimeout(timer));
    call.on("error", (cause) => {
      const isOwn = cause instanceof TrustError;
      reject(isOwn ? cause : new TrustError("ERR_NO_ANSWER", `no answer from ${formatAddress(server)}`, { cause }));
    });
    call.on("response", (response) => resolve(response.on("error", () => {})));
    call.on("socket", (socket) => {
      socket.once("secureConnect", () => {
        clearTimeout(timer);
        // A machine that loses its power during a long answer sends nothing more.
        socket.setKeepAlive(true, 10_000);
        try {
          const chain = sentBy(socket as TLSSocket);
          if (chain === undefined) throw foreign(server);
          const body = bodyFor(chain);
          if (typeof body === "string") call.end(body);
          else body.on("error", (error: Error) => call.destroy(error)).pipe(call);
        } catch (error) {
          call.destroy(error as Error);
        }
      });
    });
  });
}

/** Reports whether one of the CAs has signed a server's certificate. The time is that of the issue, since the caller's clock may be wrong by years. */
export function isSignedBy(chain: Chain, caBundle: readonly (Certificate | Ca)[]): boolean {
  const roots = caBundle.flatMap((one) => ("certificate" in one ? certificatesOf(one.certificate) : [one]));
  try {
    const nowMs = chain[0].x509.validFromDate.getTime() + HOUR_MS;
    verify(chain, { roots: new TrustStore(roots), purpose: "server", nowMs });
    return true;
  } catch {
    return false;
  }
}

/** Creates the error for a server that has not proved who it is. */
export function foreign(server: Address, what = "does not belong to this cluster"): TrustError {
  return new TrustError("ERR_FOREIGN", `${formatAddress(server)} ${what}; nothing was sent to it`);
}
