import { Server, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { formatErrorChain, type Logger } from "@keelson/types";
import { acceptTls, HANDSHAKE_MS } from "./accept.ts";
import { alternativeNames, refusalOf } from "./client-certificate.ts";
import type { TlsMaterial } from "./material.ts";
import { peek } from "./peek.ts";
import { RefusalLog } from "./refusal-log.ts";
import { remoteAddressOf } from "./remote-address.ts";
import type { TlsFiles } from "./tls-files.ts";
import { UnprovenConnections } from "./unproven.ts";
import { Certificate } from "./x509/certificate.ts";

export interface TlsListenerOptions {
  readonly files: TlsFiles;
  /** ALPN protocols in order of preference. */
  readonly protocols: readonly string[];
  /** Name of the endpoint in log lines. */
  readonly endpoint: "client" | "peer";
  readonly logger: Logger;
  /**
   * Whether clients with any certificate are passed on, for a server with a call by which they get a valid one. Only those whose certificate is valid are
   * `authorized`. The connections of the others end after 30 s.
   */
  readonly admitsStrangers?: boolean;
}

/**
 * A TCP server that passes on connections after their TLS handshake and the check of the client's certificate. Each handshake uses the
 * current content of the files. Refused connections are logged with the reason and closed.
 */
export class TlsListener extends Server {
  readonly #options: TlsListenerOptions;
  readonly #accept: (socket: Socket) => void;
  readonly #wantsCertificate: boolean;
  readonly #unproven = new UnprovenConnections();
  readonly #refusals: RefusalLog;

  constructor(options: TlsListenerOptions, accept: (socket: Socket) => void) {
    super({ noDelay: true });
    this.#options = options;
    this.#accept = accept;
    const { clientCertAuth = false, trustedCaFile = "" } = options.files.settings;
    this.#wantsCertificate = clientCertAuth || trustedCaFile !== "";
    this.#refusals = new RefusalLog(options.logger, `rejected connection on ${options.endpoint} endpoint`);
    this.on("connection", (socket: Socket) => this.#receive(socket));
  }

  override close(callback?: (error?: Error) => void): this {
    this.#unproven.destroyAll();
    return super.close(callback);
  }

  /** Begins the handshake with the client's first byte: until then a connection costs little. */
  #receive(raw: Socket): void {
    const host = this.#unproven.add(raw);
    if (host !== undefined) this.#refusals.warn(host, { "remote-addr": host, error: TOO_MANY });
    peek(raw, HANDSHAKE_MS, Boolean, () => this.#handshake(raw));
  }

  #handshake(raw: Socket): void {
    const material = this.#options.files.current();
    // A closed socket no longer has its address.
    const from = remoteAddressOf(raw);
    const refuse = (socket: TLSSocket, reason: string) => this.#refuse(socket, from, reason);
    const options = {
      secureContext: material.context,
      ALPNProtocols: [...this.#options.protocols],
      requestCert: this.#wantsCertificate,
      rejectUnauthorized: this.#wantsCertificate,
    };
    acceptTls(raw, options, {
      // OpenSSL may fail to compare an unusual certificate, which must not end the process.
      secure: (socket) =>
        void this.#verifier(socket, material)
          .catch(formatErrorChain)
          .then((refusal) =>
            refusal === undefined || this.#options.admitsStrangers === true
              ? this.#pass(socket, raw, refusal === undefined)
              : refuse(socket, refusal),
          ),
      failed: (error, socket) =>
        refuse(socket, material.isAbsent === true ? "tls: the certificate files do not exist yet" : reasonOf(error)),
    });
  }

  /** Returns the reason why the client is refused, or undefined. */
  async #verifier(socket: TLSSocket, material: TlsMaterial): Promise<string | undefined> {
    socket.on("error", noop);
    if (!this.#wantsCertificate) return undefined;
    const { files, endpoint } = this.#options;
    const isPeer = endpoint === "peer" && files.settings.skipClientSanVerification !== true;
    const refusal = await refusalOf(socket, files.settings, material, isPeer);
    socket.authorized = refusal === undefined;
    if (refusal !== undefined) return refusal;
    // The address was right, and names may resolve to others since.
    files.open.add(socket, material, (now, atMs) => refusalOf(socket, files.settings, now, false, atMs));
    return undefined;
  }

  #pass(socket: TLSSocket, raw: Socket, isProven: boolean): void {
    if (socket.destroyed) return;
    socket.off("error", noop);
    if (isProven) this.#unproven.delete(raw);
    this.#accept(socket);
  }

  #refuse(socket: TLSSocket, from: string, reason: string): void {
    const fields = {
      "remote-addr": from,
      "server-name": typeof socket.servername === "string" ? socket.servername : "",
      ...namesOf(socket),
      error: reason,
    };
    // Does not log port scans and health checks that only connect.
    if (reason !== "EOF") this.#refusals.warn(`${from.replace(/:\d*$/, "")} ${reason}`, fields);
    socket.on("error", noop);
    socket.destroy();
  }
}

function noop(): void {}

/** Returns the names in the client's certificate, for the log. */
function namesOf(socket: TLSSocket): { readonly [field: string]: readonly string[] } {
  try {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return {};
    const { addresses, names } = alternativeNames(new Certificate(certificate.raw, certificate));
    return { "ip-addresses": addresses, "dns-names": names };
  } catch {
    // A malformed certificate, which is the reason of the refusal.
    return {};
  }
}

const TOO_MANY = "too many connections have not completed their handshake; closed the oldest one of this host";
const NOT_TLS = "tls: first record does not look like a TLS handshake";
/** Go's texts for failed handshakes. */
const FAILURES: Readonly<Record<string, string>> = {
  ECONNRESET: "EOF",
  ERR_SSL_HTTP_REQUEST: NOT_TLS,
  ERR_SSL_WRONG_VERSION_NUMBER: NOT_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NOT_TLS,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "tls: client offered only unsupported versions",
  ERR_SSL_NO_SHARED_CIPHER: "tls: no cipher suite supported by both client and server",
};

/** Returns the reason why a handshake failed: Go's text, or else OpenSSL's without its numbers. */
function reasonOf(error: NodeJS.ErrnoException): string {
  return FAILURES[error.code ?? ""] ?? error.message.replace(/^[0-9A-F]+:error:[^:]*:/, "").trim();
}
