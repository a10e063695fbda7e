import { type ConnectionOptions, createSecureContext, type TLSSocket } from "node:tls";
import { type Logger, silentLogger } from "@keelson/types";
import { SECURE_OPTIONS } from "./accept.ts";
import { connectTls } from "./connect.ts";
import { TlsConfigError } from "./errors.ts";
import { checkKeyPair } from "./key-pair.ts";
import type { TlsMaterial, TlsSource } from "./material.ts";
import { OpenConnections } from "./open-connections.ts";
import { trustOf } from "./trust.ts";
import { type ReadFile, WatchedFiles } from "./watched-files.ts";

/** Certificates and keys of a client: as PEM, or as paths of PEM files, which are re-read when they change. */
export interface TlsClientOptions {
  /** CAs of the server's certificate. Default: those of Node and of the system. */
  readonly ca?: string | Uint8Array;
  readonly caFile?: string;
  /** The client's certificate and its key, for servers that ask for one. */
  readonly cert?: string | Uint8Array;
  readonly certFile?: string;
  readonly key?: string | Uint8Array;
  readonly keyFile?: string;
  /** Name that the server's certificate must have, if it differs from the host. */
  readonly serverName?: string;
  /** Encrypts without verifying the server. For tests and emergencies. */
  readonly insecureSkipVerify?: boolean;
}

const PARTS = ["ca", "cert", "key"] as const;

/**
 * Opens TLS connections of a client. Each uses the current content of the files, so that a renewed certificate needs no restart. Closes a connection with a
 * {@link CertificateError} when a new CA file no longer allows its server.
 */
export class TlsClient implements TlsSource {
  readonly open: OpenConnections;
  readonly #options: TlsClientOptions;
  readonly #files: WatchedFiles<TlsMaterial>;

  /** @throws {TlsConfigError} if the certificates cannot be used */
  constructor(options: TlsClientOptions = {}, logger: Logger = silentLogger, readFile?: ReadFile) {
    this.#options = options;
    const paths = PARTS.map((part) => (options[part] === undefined ? (options[`${part}File`] ?? "") : ""));
    const sets = [paths.slice(0, 1), paths.slice(1)];
    this.#files = new WatchedFiles({ sets, logger, readFile, load: (files) => load(options, paths, files) });
    this.open = new OpenConnections(() => this.current(), logger);
  }

  current(): TlsMaterial {
    return this.#files.current();
  }

  /** Opens a connection to `host` and `port`, or upgrades `socket`. It fails with a {@link CertificateError} if the server is not trusted. */
  readonly connect = (options: ConnectionOptions): TLSSocket => {
    const { serverName, insecureSkipVerify = false } = this.#options;
    return connectTls(options, this, { serverName, skipVerify: insecureSkipVerify });
  };
}

function load(options: TlsClientOptions, paths: readonly string[], files: readonly Buffer[]): TlsMaterial {
  const [ca, cert, key] = PARTS.map((part, i) => {
    const given = options[part];
    if (given !== undefined) return Buffer.from(given as Uint8Array);
    return paths[i] === "" ? undefined : files[i];
  });
  if ((cert === undefined) !== (key === undefined)) {
    throw new TlsConfigError("a client certificate and its key go together: only one is given");
  }
  if (cert !== undefined && key !== undefined) checkKeyPair(cert, key);
  return {
    trust: ca === undefined ? undefined : trustOf(ca, paths[0] || "tls.ca"),
    revoked: new Set(),
    // Without CAs of its own, the context does not load the public ones, which are only needed for OpenSSL's verdict.
    context: createSecureContext({
      secureOptions: SECURE_OPTIONS,
      ca: ca ?? [],
      ...(cert === undefined || key === undefined ? {} : { cert, key }),
    }),
  };
}
