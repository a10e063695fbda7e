import { createHash, type KeyObject } from "node:crypto";
import { isIP } from "node:net";
import { element, elementsOf, oid, TAG } from "./der.ts";

/** Extended key usages (RFC 5280 section 4.2.1.12). */
export const PURPOSES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;
const TRUE = element(TAG.boolean, Buffer.from([0xff]));

export interface ExtensionOptions {
  readonly publicKey: KeyObject;
  readonly issuerKey: KeyObject;
  readonly isCa: boolean;
  readonly purposes: readonly (keyof typeof PURPOSES)[];
  /** Host names and IP addresses. */
  readonly hosts: readonly string[];
}

/** Returns the extensions of a certificate, as `openssl verify -x509_strict` wants them. */
export function extensionsOf({ publicKey, issuerKey, isCa, purposes, hosts }: ExtensionOptions): Buffer[] {
  // keyCertSign and cRLSign, or digitalSignature. A CA that serves TLS itself has keyEncipherment, too.
  const usage = isCa
    ? bits(1, Buffer.from([purposes.length > 0 ? 0b1010_0110 : 0b0000_0110]))
    : bits(7, Buffer.from([0b1000_0000]));
  const list = [
    extension("2.5.29.19", element(TAG.sequence, ...(isCa ? [TRUE] : [])), true),
    extension("2.5.29.15", usage, true),
    extension("2.5.29.14", element(TAG.octetString, identifierOf(publicKey))),
    extension("2.5.29.35", element(TAG.sequence, element(0x80, identifierOf(issuerKey)))),
  ];
  if (purposes.length > 0) {
    const ids = purposes.map((purpose) => oid(PURPOSES[purpose]));
    list.push(extension("2.5.29.37", element(TAG.sequence, ...ids)));
  }
  if (hosts.length > 0) {
    list.push(extension("2.5.29.17", element(TAG.sequence, ...[...new Set(hosts)].map(alternativeName))));
  }
  return list;
}

export function bits(unused: number, content: Uint8Array): Buffer {
  return element(TAG.bitString, Buffer.from([unused]), content);
}

function extension(id: string, value: Buffer, isCritical = false): Buffer {
  const critical = isCritical ? [TRUE] : [];
  return element(TAG.sequence, oid(id), ...critical, element(TAG.octetString, value));
}

/** SHA-1 of the key's bits (RFC 5280 section 4.2.1.2), by which a certificate's issuer is found. Not a matter of security. */
function identifierOf(publicKey: KeyObject): Buffer {
  const [info] = elementsOf(publicKey.export({ type: "spki", format: "der" }));
  const key = elementsOf(info?.content ?? new Uint8Array())[1];
  return createHash("sha1")
    .update(key?.content.subarray(1) ?? new Uint8Array())
    .digest();
}

function alternativeName(host: string): Buffer {
  const family = isIP(host);
  if (family === 0) return element(0x82, Buffer.from(host));
  return element(0x87, family === 4 ? Buffer.from(host.split(".").map(Number)) : ipv6Bytes(host));
}

function ipv6Bytes(host: string): Buffer {
  // A URL has the address in hex, without a dotted end.
  const [left = [], right = []] = new URL(`http://[${host.replace(/%.*/, "")}]`).hostname
    .slice(1, -1)
    .split("::")
    .map((half) => half.split(":").filter((group) => group !== ""));
  const zeros = Array.from({ length: 8 - left.length - right.length }, () => "0");
  return Buffer.from([...left, ...zeros, ...right].map((group) => group.padStart(4, "0")).join(""), "hex");
}
