import {
  createCipheriv,
  createPrivateKey,
  type KeyObject,
  randomBytes,
  scryptSync,
  X509Certificate,
} from "node:crypto";
import type { KeyPair } from "@keelson/tls/internal";
import { element, integer, oid, pem, TAG } from "@keelson/tls/internal";
import { TrustError } from "../core/errors.ts";
import { nameOf } from "./statements.ts";

/** Cost of a guess: 16 MiB and about 0.2 s. OpenSSL refuses files that need more than 32 MiB. */
const SCRYPT = { N: 16_384, r: 8, p: 5 } as const;
const PASSPHRASE_MIN = 8;
const KEY = /-----BEGIN ENCRYPTED PRIVATE KEY-----[^-]+-----END ENCRYPTED PRIVATE KEY-----/;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/;

/**
 * Returns the recovery file: the CA with its key under a passphrase, as PKCS #8 with scrypt (RFC 7914), which `openssl pkey` can open, too.
 * @throws TrustError if the passphrase is too short
 */
export function encodeRecovery({ certificate, key }: KeyPair, passphrase: string): string {
  const secret = normalized(passphrase);
  if (secret.length < PASSPHRASE_MIN) {
    throw new TrustError("ERR_TRUST_FILE", `the passphrase needs at least ${PASSPHRASE_MIN} characters`);
  }
  const head = [
    `Recovery file of the cluster ${nameOf(certificate)}. Keep it offline, and the passphrase elsewhere.`,
    "With it: osctl login --recovery FILE. Its key can do everything in the cluster.",
  ];
  return `${head.join("\n")}\n\n${certificate}${pem("ENCRYPTED PRIVATE KEY", encrypt(createPrivateKey(key), secret))}`;
}

/** Opens a recovery file. @throws TrustError naming what is wrong with it */
export function decodeRecovery(file: string, passphrase: string): KeyPair {
  const [certificate] = CERTIFICATE.exec(file) ?? [];
  const [encrypted] = KEY.exec(file) ?? [];
  if (certificate === undefined || encrypted === undefined) {
    const missing = certificate === undefined ? "certificate" : "encrypted key";
    throw new TrustError("ERR_TRUST_FILE", `this is no complete recovery file: it has no ${missing}`);
  }
  let key: KeyObject;
  try {
    key = createPrivateKey({ key: encrypted, passphrase: normalized(passphrase) });
  } catch (cause) {
    throw new TrustError("ERR_TRUST_FILE", "the passphrase is wrong, or the recovery file is damaged", { cause });
  }
  if (!new X509Certificate(certificate).checkPrivateKey(key)) {
    throw new TrustError("ERR_TRUST_FILE", "the key in the recovery file does not belong to its certificate");
  }
  return { certificate: `${certificate}\n`, key: key.export({ type: "pkcs8", format: "pem" }).toString() };
}

/** Encodes EncryptedPrivateKeyInfo (RFC 5958) with PBES2 (RFC 8018): scrypt and AES-256-CBC. */
function encrypt(key: KeyObject, passphrase: string): Buffer {
  const [salt, iv] = [randomBytes(16), randomBytes(16)];
  const cipher = createCipheriv("aes-256-cbc", scryptSync(passphrase, salt, 32, SCRYPT), iv);
  const content = Buffer.concat([cipher.update(key.export({ type: "pkcs8", format: "der" })), cipher.final()]);
  const numbers = [SCRYPT.N, SCRYPT.r, SCRYPT.p].map((n) => integer(Buffer.from([n >>> 8, n & 0xff])));
  const derivation = element(TAG.sequence, element(TAG.octetString, salt), ...numbers);
  const algorithm = element(
    TAG.sequence,
    element(TAG.sequence, oid("1.3.6.1.4.1.11591.4.11"), derivation),
    element(TAG.sequence, oid("2.16.840.1.101.3.4.1.42"), element(TAG.octetString, iv)),
  );
  return element(
    TAG.sequence,
    element(TAG.sequence, oid("1.2.840.113549.1.5.13"), algorithm),
    element(TAG.octetString, content),
  );
}

/** Keyboards and editors encode an accented letter in two ways, and a file with the passphrase ends with a line break. */
function normalized(passphrase: string): string {
  return passphrase.replace(/\r?\n$/, "").normalize("NFC");
}
