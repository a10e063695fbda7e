import { generateKeyPairSync, type KeyObject, sign, X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { expect, it } from "vitest";
import { commonName, refusalOf } from "./client-certificate.ts";
import { checkKeyPair } from "./key-pair.ts";
import { makeSelfSigned, validity } from "./self-signed.ts";
import { trustOf } from "./trust.ts";
import { element, integer, oid, TAG, time } from "./x509/der.ts";

const KEYS = {
  rsa: () => generateKeyPairSync("rsa", { modulusLength: 2048 }),
  p256: () => generateKeyPairSync("ec", { namedCurve: "P-256" }),
  p384: () => generateKeyPairSync("ec", { namedCurve: "P-384" }),
  ed25519: () => generateKeyPairSync("ed25519"),
};
type Kind = keyof typeof KEYS;

const TYPES: Record<Kind, string> = { rsa: "rsa", p256: "ec", p384: "ec", ed25519: "ed25519" };
const kinds = Object.keys(KEYS) as Kind[];

/** A certificate for a key of any type. The CA that signs it plays no part. */
function certificateFor(publicKey: KeyObject, ...commonNames: string[]): X509Certificate {
  const ca = generateKeyPairSync("ed25519");
  const algorithm = element(TAG.sequence, oid("1.3.101.112"));
  const names = commonNames.map((name) => element(TAG.sequence, oid("2.5.4.3"), element(TAG.utf8, Buffer.from(name))));
  const subject = element(TAG.sequence, ...names.map((name) => element(TAG.set, name)));
  const dates = element(TAG.sequence, time(new Date(0)), time(new Date(86_400_000)));
  const spki = publicKey.export({ type: "spki", format: "der" });
  const body = element(TAG.sequence, integer(Buffer.from([1])), algorithm, subject, dates, subject, spki);
  const signature = element(TAG.bitString, Buffer.from([0]), sign(null, body, ca.privateKey));
  return new X509Certificate(element(TAG.sequence, body, algorithm, signature));
}

const certPemOf = (publicKey: KeyObject) => Buffer.from(certificateFor(publicKey).toString());
const pemOf = (key: KeyObject) => Buffer.from(key.export({ type: "pkcs8", format: "pem" }));

it.each(kinds.flatMap((certificate) => kinds.map((key) => [certificate, key] as const)))(
  "rejects a certificate for %s with another key for %s",
  (certificate, key) => {
    const pair = KEYS[certificate]();
    const cert = certPemOf(pair.publicKey);
    expect(() => checkKeyPair(cert, pemOf(pair.privateKey))).not.toThrow();
    expect(() => checkKeyPair(cert, pemOf(KEYS[key]().privateKey))).toThrow(
      TYPES[certificate] === TYPES[key]
        ? "tls: private key does not match public key"
        : "tls: private key type does not match public key type",
    );
  },
);

it("finds the first certificate and the key among other PEM blocks, and names a missing one", () => {
  const { publicKey, privateKey } = KEYS.p256();
  const [cert, key] = [certPemOf(publicKey), pemOf(privateKey)];
  const other = certPemOf(KEYS.p256().publicKey);
  const parameters = Buffer.from("-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\r\n");
  const all = Buffer.concat([Buffer.from("# made by hand\n"), parameters, cert, key, other]);
  expect(() => checkKeyPair(all, all)).not.toThrow();
  expect(() => checkKeyPair(Buffer.concat([other, cert]), key)).toThrow("private key does not match public key");
  const locked = privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "x" });
  const nothing = Buffer.from("nothing");
  for (const [c, k, message] of [
    [nothing, key, "tls: failed to find any PEM data in certificate input"],
    [cert, nothing, "tls: failed to find any PEM data in key input"],
    [key, cert, "PEM inputs may have been switched"],
    [cert, cert, "tls: found a certificate rather than a key in the PEM for the private key"],
    [cert, parameters, "after skipping PEM blocks of the following types: [EC PARAMETERS]"],
    [cert, Buffer.from(locked), "tls: failed to parse private key"],
  ] as const) {
    expect(() => checkKeyPair(c, k)).toThrow(message);
  }
});

it.each([
  [["client"], "client"],
  [["Acme, Inc."], "Acme, Inc."],
  [['a\\b+c="d"<e>;#'], 'a\\b+c="d"<e>;#'],
  [[" jürgen "], " jürgen "],
  [["line\nCN=root"], "line\nCN=root"],
  [["first", "last"], "last"],
  [[], ""],
])("reads the common name of %j unchanged: %j", (names, want) => {
  expect(commonName(certificateFor(KEYS.ed25519().publicKey, ...names))).toBe(want);
});

it.each([
  ["fe80::1%eth0", undefined],
  ["fe80::2%eth0", "x509: certificate is valid for fe80::1, not fe80::2"],
])("compares the link-local address %s of a peer with its certificate", async (remoteAddress, refusal) => {
  const { cert } = makeSelfSigned(["fe80::1"], ...validity(1));
  const certificate = new X509Certificate(cert);
  const trust = trustOf(cert, "");
  const socket = { remoteAddress, getPeerX509Certificate: () => certificate } as unknown as TLSSocket;
  expect(await refusalOf(socket, { certFile: "", keyFile: "" }, { trust, revoked: new Set() }, true)).toBe(refusal);
});
