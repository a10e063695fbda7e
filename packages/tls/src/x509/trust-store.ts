import { getCACertificates } from "node:tls";
import { type Certificate, certificatesOf } from "./certificate.ts";

/** Certificates by the name of their subject. */
export class TrustStore {
  readonly #bySubject = new Map<string, Certificate[]>();

  constructor(certificates: Iterable<Certificate>) {
    for (const certificate of certificates) {
      const key = certificate.subject.toString("latin1");
      const same = this.#bySubject.get(key);
      if (same === undefined) this.#bySubject.set(key, [certificate]);
      else same.push(certificate);
    }
  }

  get size(): number {
    return this.#bySubject.size;
  }

  has(certificate: Certificate): boolean {
    const same = this.#bySubject.get(certificate.subject.toString("latin1")) ?? [];
    return same.some(({ der }) => der.equals(certificate.der));
  }

  /** Returns all certificates whose name is that of the issuer. Several CAs may have one name, as after a change of the key. */
  issuersOf(certificate: Certificate): readonly Certificate[] {
    return this.#bySubject.get(certificate.issuer.toString("latin1")) ?? [];
  }
}

let publicCas: TrustStore | undefined;

/** Returns the CAs of Node and of the system, for connections without a CA file. */
export function publicTrust(): TrustStore {
  publicCas ??= new TrustStore(readable([...getCACertificates("default"), ...getCACertificates("system")]));
  return publicCas;
}

/** One malformed certificate of a distribution must not disable all others. */
function* readable(pems: readonly string[]): Iterable<Certificate> {
  for (const pem of new Set(pems)) {
    try {
      yield* certificatesOf(pem);
    } catch {
      // Nothing that this CA has signed is trusted.
    }
  }
}
