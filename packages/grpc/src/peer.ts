import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/** The other end of a connection. */
export interface Peer {
  /** `127.0.0.1:4711`, or `unix`. */
  readonly address: string;
  /** The common name of its certificate, if TLS has verified it; it counts as a login. */
  readonly certificateName: string | undefined;
  /** Its certificate, if TLS has verified it. */
  readonly certificate?: X509Certificate | undefined;
  /** Whether the connection is encrypted. */
  readonly secure: boolean;
}

/** The peer of a Unix socket or of a closed connection. */
export const UNKNOWN_PEER: Peer = { address: "unix", certificateName: undefined, secure: false };

/** Returns a connection's peer. */
export function peerOf(socket: Socket): Peer {
  const { remotePort } = socket;
  // On a socket for IPv4 and IPv6, the system puts a prefix before IPv4 addresses.
  const remoteAddress = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, "");
  return {
    address: remoteAddress === undefined ? UNKNOWN_PEER.address : `${remoteAddress}:${remotePort}`,
    certificateName: verifiedName(socket),
    certificate: verifiedCertificate(socket),
    secure: socket instanceof TLSSocket,
  };
}

/** By connection: HTTP/1.1 asks for each request, and callers keep what they have derived from a certificate by its object. */
const CERTIFICATES = new WeakMap<Socket, X509Certificate | undefined>();

function verifiedCertificate(socket: Socket): X509Certificate | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  if (!CERTIFICATES.has(socket)) CERTIFICATES.set(socket, socket.getPeerX509Certificate());
  return CERTIFICATES.get(socket);
}

function verifiedName(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  const name: string | string[] | undefined = socket.getPeerCertificate().subject?.CN;
  // Go uses the last of several names.
  return (Array.isArray(name) ? name.at(-1) : name) || undefined;
}
