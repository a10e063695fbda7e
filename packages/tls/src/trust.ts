import { TlsConfigError } from "./errors.ts";
import { certificatesOf } from "./x509/certificate.ts";
import { TrustStore } from "./x509/trust-store.ts";

/**
 * Returns the CAs in PEM. A malformed one is refused: without it, every handshake that needs it would fail without a clear reason.
 * @param name of the file or option, for the message
 * @throws TlsConfigError
 */
export function trustOf(pem: string | Uint8Array, name: string): TrustStore {
  try {
    const certificates = certificatesOf(pem);
    // Creates Node's objects, too, which fails for a malformed certificate.
    // oxlint-disable-next-line typescript/no-meaningless-void-operator
    for (const certificate of certificates) void certificate.x509;
    if (certificates.length > 0) return new TrustStore(certificates);
  } catch (cause) {
    throw new TlsConfigError(`${name} has a malformed certificate`, {}, { cause });
  }
  throw new TlsConfigError(`${name} holds no certificate in PEM form`);
}
