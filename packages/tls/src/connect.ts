import { isIP } from "node:net";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { formatErrorChain } from "@keelson/types";
import { revocationOf, wrongOrganizationOf } from "./client-certificate.ts";
import type { TlsMaterial, TlsSource } from "./material.ts";
import { verifyPeer } from "./peer.ts";
import { CertificateError } from "./x509/verify.ts";

export interface ServerCheck {
  /** Name that the server's certificate must have, if it differs from the host. */
  readonly serverName?: string | undefined;
  /** Allowed organizations of the server's certificate. Default: all. */
  readonly organizations?: readonly string[] | undefined;
  /** Encrypts without verifying the server. */
  readonly skipVerify?: boolean;
}

/**
 * Opens a TLS connection, or upgrades `socket`, and verifies the server as Go does. A refused server gets no data: the socket fails with a
 * {@link CertificateError} before the handshake is reported.
 */
export function connectTls(
  options: ConnectionOptions,
  source: TlsSource,
  { serverName, organizations, skipVerify = false }: ServerCheck = {},
): TLSSocket {
  const material = source.current();
  // Node's HTTP agents give a Unix socket's path, and no host.
  const host = serverName ?? (options.servername || options.host || "localhost");
  const socket = connect({
    ...options,
    secureContext: material.context,
    // Only names may be sent (RFC 6066 section 3).
    servername: isIP(host) === 0 ? host.replace(/\.$/, "") : "",
    // OpenSSL's verdict has no effect.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  // The first listener: the others find a destroyed socket if the server is refused.
  socket.prependOnceListener("secureConnect", () => {
    if (skipVerify) return;
    const verifier = (now: TlsMaterial, atMs?: number) => refusalOf(socket, { host, organizations }, now, atMs);
    const refusal = verifier(material);
    socket.authorized = refusal === undefined;
    if (refusal === undefined) source.open.add(socket, material, verifier);
    else socket.destroy(new CertificateError(refusal));
  });
  return socket;
}

/** Returns the reason why a server is not trusted, or undefined. */
function refusalOf(
  socket: TLSSocket,
  { host, organizations }: Pick<ServerCheck, "organizations"> & { readonly host: string },
  material: TlsMaterial,
  nowMs?: number,
): string | undefined {
  try {
    const sent = verifyPeer(socket, material.trust, host, nowMs);
    if (sent === undefined) return "tls: the server sent no certificate";
    return revocationOf(sent, material) ?? wrongOrganizationOf(sent[0], organizations);
  } catch (error) {
    return error instanceof CertificateError
      ? error.message
      : `cannot verify the certificate: ${formatErrorChain(error)}`;
  }
}
