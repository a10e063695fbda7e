import type { SecureContext, TLSSocket } from "node:tls";
import type { TrustStore } from "./x509/trust-store.ts";

/** The current content of the files. */
export interface TlsMaterial {
  readonly context: SecureContext;
  /** CAs of the other side's certificate; undefined for the public ones. */
  readonly trust: TrustStore | undefined;
  /** Serial numbers of revoked certificates. */
  readonly revoked: ReadonlySet<bigint>;
  /** Hashes of revoked keys. */
  readonly revokedKeys?: ReadonlySet<string>;
  /** Whether the files do not exist yet. */
  readonly isAbsent?: boolean;
}

/**
 * Returns the reason why the files do not allow the other side of a connection, or undefined.
 * @param nowMs the time at which the certificate must be valid
 */
export type Verifier = (material: TlsMaterial, nowMs: number) => string | undefined | Promise<string | undefined>;

/** Files that are re-read, and the connections that depend on them. */
export interface TlsSource {
  /** Returns the same object until the files change. */
  current(): TlsMaterial;
  /** The connections with a verified certificate. */
  readonly open: { add(socket: TLSSocket, allowedBy: TlsMaterial, verifier: Verifier): void };
}
