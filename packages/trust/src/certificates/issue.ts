import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, sign, X509Certificate } from "node:crypto";
import { Certificate, element, integer, oid, TAG, time } from "@keelson/tls/internal";
import { bits, type ExtensionOptions, extensionsOf } from "./extensions.ts";
import { pem } from "./pem.ts";

/** A certificate and its private key, both PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** What a certificate states about a key. */
export interface Statement extends Pick<ExtensionOptions, "isCa" | "purposes" | "hosts"> {
  readonly name: string;
  /** Organization: the role of a machine or user. */
  readonly organization?: string;
  /** Organizational unit: a machine's id. */
  readonly unit?: string | undefined;
  readonly from: Date;
  readonly until: Date;
}

const ECDSA_WITH_SHA256 = element(TAG.sequence, oid("1.2.840.10045.4.3.2"));

/** Signs a certificate (RFC 5280) for a public key. Both keys are on P-256. Without `issuer` the key in `own` signs itself. */
export function issue(by: { issuer: KeyPair } | { own: string }, publicKey: KeyObject, statement: Statement): string {
  const { name, organization, unit, from, until } = statement;
  const subject = element(
    TAG.sequence,
    ...(organization === undefined ? [] : [attribute("2.5.4.10", organization)]),
    ...(unit === undefined ? [] : [attribute("2.5.4.11", unit)]),
    attribute("2.5.4.3", name),
  );
  const issuer = "issuer" in by ? new X509Certificate(by.issuer.certificate) : undefined;
  const key = createPrivateKey("issuer" in by ? by.issuer.key : by.own);
  const issuerKey = createPublicKey(key);
  // Byte for byte as in the issuer's certificate: clients compare the encodings.
  const issuerName = issuer === undefined ? subject : element(TAG.sequence, new Certificate(issuer.raw).subject);
  const serial = randomBytes(16);
  serial[0] = (serial[0] as number) & 0x7f;
  const toBeSigned = element(
    TAG.sequence,
    element(0xa0, integer(Buffer.from([2]))), // version 3
    integer(serial),
    ECDSA_WITH_SHA256,
    issuerName,
    element(TAG.sequence, time(from), time(until)),
    subject,
    publicKey.export({ type: "spki", format: "der" }),
    element(0xa3, element(TAG.sequence, ...extensionsOf({ ...statement, publicKey, issuerKey }))),
  );
  const signature = bits(0, sign("sha256", toBeSigned, key));
  return pem("CERTIFICATE", element(TAG.sequence, toBeSigned, ECDSA_WITH_SHA256, signature));
}

function attribute(id: string, text: string): Buffer {
  return element(TAG.set, element(TAG.sequence, oid(id), element(TAG.utf8, Buffer.from(text))));
}
