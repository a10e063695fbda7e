import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, sign, X509Certificate } from "node:crypto";
import { Certificate } from "./certificate.ts";
import { element, integer, oid, TAG, time } from "./der.ts";
import { bits, type ExtensionOptions, extensionsOf } from "./write-extensions.ts";

/** A certificate and its private key, both PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** What a certificate states about a key. */
export interface Statement extends Pick<ExtensionOptions, "isCa" | "purposes" | "hosts"> {
  /** Common name. */
  readonly name?: string;
  /** Organization: the role of a machine or user. */
  readonly organization?: string;
  /** Organizational unit: a machine's id. */
  readonly unit?: string | undefined;
  readonly from: Date;
  readonly until: Date;
}

const ECDSA = { sha256: "1.2.840.10045.4.3.2", sha512: "1.2.840.10045.4.3.4" } as const;

/** Signs a certificate (RFC 5280) for a public key. The signing key is on P-256 or P-521. Without `issuer` the key in `own` signs itself. */
export function issue(by: { issuer: KeyPair } | { own: string }, publicKey: KeyObject, statement: Statement): string {
  const { name, organization, unit, from, until } = statement;
  const subject = element(
    TAG.sequence,
    ...(organization === undefined ? [] : [attribute("2.5.4.10", organization)]),
    ...(unit === undefined ? [] : [attribute("2.5.4.11", unit)]),
    ...(name === undefined ? [] : [attribute("2.5.4.3", name)]),
  );
  const issuer = "issuer" in by ? new X509Certificate(by.issuer.certificate) : undefined;
  const key = createPrivateKey("issuer" in by ? by.issuer.key : by.own);
  const issuerKey = createPublicKey(key);
  // Byte for byte as in the issuer's certificate: clients compare the encodings.
  const issuerName = issuer === undefined ? subject : element(TAG.sequence, new Certificate(issuer.raw).subject);
  const hash = key.asymmetricKeyDetails?.namedCurve === "secp521r1" ? "sha512" : "sha256";
  const algorithm = element(TAG.sequence, oid(ECDSA[hash]));
  const serial = randomBytes(16);
  serial[0] = (serial[0] as number) & 0x7f;
  const toBeSigned = element(
    TAG.sequence,
    element(0xa0, integer(Buffer.from([2]))), // version 3
    integer(serial),
    algorithm,
    issuerName,
    element(TAG.sequence, time(from), time(until)),
    subject,
    publicKey.export({ type: "spki", format: "der" }),
    element(0xa3, element(TAG.sequence, ...extensionsOf({ ...statement, publicKey, issuerKey }))),
  );
  const signature = bits(0, sign(hash, toBeSigned, key));
  return pem("CERTIFICATE", element(TAG.sequence, toBeSigned, algorithm, signature));
}

function attribute(id: string, text: string): Buffer {
  return element(TAG.set, element(TAG.sequence, oid(id), element(TAG.utf8, Buffer.from(text))));
}

/** Encodes a DER structure in PEM (RFC 7468). */
export function pem(label: string, der: Uint8Array): string {
  const base64 = Buffer.from(der).toString("base64");
  return `-----BEGIN ${label}-----\n${base64.replace(/.{64}(?=.)/g, "$&\n")}\n-----END ${label}-----\n`;
}
