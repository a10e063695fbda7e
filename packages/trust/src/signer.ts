import { createPublicKey, type KeyObject, X509Certificate } from "node:crypto";
import { keyIdOf, newPrivateKey } from "./certificates/keys.ts";
import { caCertificate, linkCertificate, memberCertificate, nameOf } from "./certificates/statements.ts";
import type { Ca, CaKey, Issued, MadeCa } from "./core/ca.ts";
import type { IssueOptions, Signer } from "./ports.ts";

/** Makes real keys and certificates. */
export class CertificateSigner implements Signer {
  newKey(): { key: string; id: string } {
    const key = newPrivateKey();
    return { key, id: keyIdOf(key) };
  }

  issue({ id, ...issuer }: Ca & CaKey, key: KeyObject | string, options: IssueOptions): Issued {
    const publicKey = typeof key === "string" ? createPublicKey(key) : key;
    const certificate = memberCertificate(issuer, publicKey, options);
    const { validFromDate, validToDate } = new X509Certificate(certificate);
    return { certificate, issuer: id, fromMs: validFromDate.getTime(), untilMs: validToDate.getTime() };
  }

  makeCa({ id, certificate, key: oldKey }: Ca & Partial<CaKey>, nowMs: number): MadeCa {
    const name = nameOf(certificate);
    const key = newPrivateKey();
    const made = { id: keyIdOf(key), key, certificate: caCertificate(name, key, nowMs) };
    if (oldKey === undefined) return made;
    const link = linkCertificate({ certificate, key: oldKey }, made.certificate);
    return { ...made, link: { from: { id, certificate }, to: made.id, certificate: link } };
  }
}
