import { createHash, type KeyObject } from "node:crypto";
import { type DerElement, DerError, elementsOf, TAG } from "./x509/der.ts";

const PEM_BLOCK = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

/**
 * The serial numbers in a certificate revocation list (RFC 5280 §5.1), as PEM with one list or more, or as DER. As upstream
 * does (client/pkg/transport/listener_tls.go), only the numbers count: the file is trusted, and a list that is past its next
 * update still refuses what it names.
 * @throws DerError
 */
export function revokedSerials(file: Uint8Array): ReadonlySet<bigint> {
  const text = Buffer.from(file).toString("latin1");
  const blocks = Array.from(text.matchAll(PEM_BLOCK), (match) => Buffer.from(match[1] ?? "", "base64"));
  if (blocks.length === 0 && text.includes("-----BEGIN")) throw new DerError("no X509 CRL block in the PEM file");
  return new Set((blocks.length === 0 ? [file] : blocks).flatMap(serialsOf));
}

function serialsOf(der: Uint8Array): bigint[] {
  const list = sequence(elementsOf(der)[0]);
  const parts = elementsOf(sequence(elementsOf(list)[0]));
  // version (optional), algorithm, issuer, one or two times, then the revoked certificates, then [0] extensions.
  const lastTime = parts.findLastIndex((p) => p.tag === TAG.utcTime || p.tag === TAG.generalizedTime);
  if (lastTime < 0) throw new DerError("the revocation list has no date");
  const revoked = parts[lastTime + 1];
  if (revoked?.tag !== TAG.sequence) return [];
  return elementsOf(revoked.content).map((entry) => {
    const serial = elementsOf(sequence(entry))[0];
    if (serial?.tag !== TAG.integer || serial.content.length === 0) {
      throw new DerError("an entry of the revocation list has no serial number");
    }
    return BigInt.asIntN(8 * serial.content.length, BigInt(`0x${Buffer.from(serial.content).toString("hex")}`));
  });
}

/** Returns the serial number of a certificate from OpenSSL's text. Some CAs issue negative ones, such as `-7AFEFE`. */
export function parseSerial(text: string): bigint {
  return text.startsWith("-") ? -BigInt(`0x${text.slice(1)}`) : BigInt(`0x${text}`);
}

/** Returns the SHA-256 of a public key's SubjectPublicKeyInfo in base64url, by which a list of revoked keys names it. */
export function keyHashOf(publicKey: KeyObject): string {
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("base64url");
}

function sequence(element: DerElement | undefined): Uint8Array {
  if (element?.tag !== TAG.sequence) throw new DerError("this is no certificate revocation list");
  return element.content;
}
