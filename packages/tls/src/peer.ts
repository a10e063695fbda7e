import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { checkServerIdentity, type TLSSocket } from "node:tls";
import { Certificate } from "./x509/certificate.ts";
import { publicTrust, type TrustStore } from "./x509/trust-store.ts";
import { verify } from "./x509/verify.ts";

/** OpenSSL accepts messages of 100 kB, which hold fewer certificates. */
const CERTIFICATES_MAX = 200;

/**
 * Reports whether a certificate names the host by its common name alone. Go refuses that since 1.15. Node accepts it, and so did all earlier versions: members
 * with such certificates must not lose each other in an upgrade.
 */
function hasOnlyCommonName({ extensions, x509 }: Certificate, host: string): boolean {
  if (isIP(host) !== 0 || (extensions.names?.dns.length ?? 0) > 0) return false;
  return checkServerIdentity(host, x509.toLegacyObject()) === undefined;
}

/** Returns the certificates that the other side sent in the handshake, its own first; undefined if it sent none. @throws {DerError} */
export function sentBy(socket: TLSSocket): [Certificate, ...Certificate[]] | undefined {
  const own = socket.getPeerX509Certificate();
  if (own === undefined) return undefined;
  const sent: [Certificate, ...Certificate[]] = [new Certificate(own.raw, own)];
  // Of a connection, this property leads through the certificates in the order in which they were sent.
  let next: X509Certificate | undefined = own.issuerCertificate;
  for (; next !== undefined && sent.length < CERTIFICATES_MAX; next = next.issuerCertificate) {
    sent.push(new Certificate(next.raw, next));
  }
  return sent;
}

/**
 * Verifies the certificate of the other side, after the handshake.
 * @param roots the trusted CAs; undefined for the public ones
 * @param host name or address that a server's certificate must have; undefined for a client's certificate
 * @returns the certificates as sent
 * @throws {CertificateError} @throws {DerError}
 */
export function verifyPeer(
  socket: TLSSocket,
  roots: TrustStore | undefined,
  host: string | undefined,
  nowMs = Date.now(),
): readonly [Certificate, ...Certificate[]] | undefined {
  const sent = sentBy(socket);
  if (sent === undefined) return undefined;
  verify(sent, {
    roots: roots ?? publicTrust(),
    host: host === undefined || hasOnlyCommonName(sent[0], host) ? undefined : host,
    purpose: host === undefined ? "client" : "server",
    nowMs,
  });
  return sent;
}
