import { createServer as createTcpServer, type Server, type Socket } from "node:net";
import { createServer as createNodeServer, createSecureContext, type TLSSocket, type TlsOptions } from "node:tls";
import { acceptTls, SECURE_OPTIONS } from "./accept.ts";
import { revocationOf } from "./client-certificate.ts";
import { verifyPeer } from "./peer.ts";
import { revokedSerials } from "./revocation.ts";
import { trustOf } from "./trust.ts";

/**
 * Returns a server like Node's `tls.createServer`, with the same options, that verifies clients' certificates as Go does. `onError` receives failed
 * handshakes.
 */
export function createTlsServer(
  options: TlsOptions,
  accept: (socket: TLSSocket) => void,
  onError: (error: Error) => void = () => undefined,
): Server {
  const { requestCert = false, rejectUnauthorized = true, secureContext, pfx, ca, crl } = options;
  // The CAs in a finished context or in a PKCS #12 file are known to OpenSSL only.
  if (!requestCert || secureContext !== undefined || (pfx !== undefined && ca === undefined)) {
    return createNodeServer(options, accept).on("tlsClientError", onError);
  }
  const trust = ca === undefined ? undefined : trustOf(joined(ca), "the option ca");
  const revoked = crl === undefined ? new Set<bigint>() : revokedSerials(Buffer.from(joined(crl)));
  const context = createSecureContext({
    honorCipherOrder: true,
    ...options,
    secureOptions: (options.secureOptions ?? 0) | SECURE_OPTIONS,
  });
  const onSecure = (socket: TLSSocket) => {
    try {
      const sent = verifyPeer(socket, trust, undefined);
      const problem = sent === undefined ? "the client sent no certificate" : revocationOf(sent, { revoked });
      if (problem !== undefined) throw new Error(problem);
      socket.authorized = true;
    } catch (error) {
      socket.authorizationError = error as Error;
      if (!rejectUnauthorized) return accept(socket);
      onError(error as Error);
      return void socket.destroy();
    }
    accept(socket);
  };
  return createTcpServer({ noDelay: options.noDelay ?? false }, (raw: Socket) => {
    acceptTls(raw, { ...options, rejectUnauthorized, secureContext: context }, { secure: onSecure, failed: onError });
  });
}

function joined(pem: NonNullable<TlsOptions["ca"]>): string {
  return [pem].flat().map(String).join("\n");
}
