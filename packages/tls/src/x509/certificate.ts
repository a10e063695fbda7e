import { X509Certificate } from "node:crypto";
import { type DerElement, DerError, elementsOf, TAG } from "./der.ts";
import { type Extensions, readExtensions } from "./extensions.ts";

const PEM = /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----([^-]+)-----END (?:X509 |TRUSTED )?CERTIFICATE-----/g;
/** The field of TBSCertificate with the extensions: [3] EXPLICIT. */
const EXTENSIONS = 0xa3;
/** The field with the version: [0] EXPLICIT. Certificates of version 1 have none. */
const VERSION = 0xa0;

/** A certificate (RFC 5280 section 4.1), with the fields that decide whether it is trusted. */
export class Certificate {
  readonly der: Buffer;
  /** Encoded names. Two names are the same if their encodings are equal, as in Go. */
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly version: number;
  /** The AlgorithmIdentifier of the signature: object identifier and parameters. */
  readonly signatureAlgorithm: readonly DerElement[];
  readonly extensions: Extensions;
  #x509: X509Certificate | undefined;

  /** @throws DerError */
  constructor(der: Uint8Array, x509?: X509Certificate) {
    // OpenSSL's TRUSTED CERTIFICATE has further data after the certificate.
    const [whole] = elementsOf(der);
    const [body, algorithm] = sequence(whole);
    const fields = sequence(body);
    const versionField = fields[0]?.tag === VERSION ? fields.shift() : undefined;
    const [, , issuer, , subject] = fields;
    if (issuer?.tag !== TAG.sequence || subject?.tag !== TAG.sequence) throw malformed();
    const { byteOffset, byteLength } = (whole as DerElement).content;
    this.der = Buffer.from(der.subarray(0, byteOffset - der.byteOffset + byteLength));
    this.issuer = Buffer.from(issuer.content);
    this.subject = Buffer.from(subject.content);
    this.version = 1 + (versionField === undefined ? 0 : (elementsOf(versionField.content)[0]?.content.at(-1) ?? 0));
    this.signatureAlgorithm = sequence(algorithm);
    const extensions = fields.find(({ tag }) => tag === EXTENSIONS);
    this.extensions = readExtensions(extensions === undefined ? [] : sequence(elementsOf(extensions.content)[0]));
    this.#x509 = x509;
  }

  /** Node's object for the certificate, which has its key. Created at its first use, because of hundreds of public CAs few are needed. */
  get x509(): X509Certificate {
    this.#x509 ??= new X509Certificate(this.der);
    return this.#x509;
  }
}

/** Returns the certificates of a PEM file, which may contain other text. @throws DerError if one is malformed */
export function certificatesOf(pem: string | Uint8Array): Certificate[] {
  const text = typeof pem === "string" ? pem : Buffer.from(pem).toString("latin1");
  return Array.from(text.matchAll(PEM), ([, base64 = ""]) => new Certificate(Buffer.from(base64, "base64")));
}

function sequence(element: DerElement | undefined): DerElement[] {
  if (element?.tag !== TAG.sequence) throw malformed();
  return elementsOf(element.content);
}

function malformed(): DerError {
  return new DerError("x509: malformed certificate");
}
