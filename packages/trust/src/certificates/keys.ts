import { createHash, createPublicKey, generateKeyPairSync, type KeyObject, randomBytes } from "node:crypto";
import { keyHashOf } from "@keelson/tls/internal";
import type { KeyId } from "../core/ids.ts";

/** A new private key on P-256, as PKCS #8 in PEM. Old clients know neither Ed25519 nor other curves. */
export function newPrivateKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return privateKey.export({ type: "pkcs8", format: "pem" }).toString();
}

/** Returns the id of a public key, or of the public half of a private key in PEM. */
export function keyIdOf(key: KeyObject | string): KeyId {
  const publicKey = typeof key !== "string" && key.type === "public" ? key : createPublicKey(key);
  return keyHashOf(publicKey);
}

/** SHA-256 in base64url: of a token's secret, as etcd keeps it. */
export function hashOf(data: string | Uint8Array): string {
  return createHash("sha256").update(data).digest("base64url");
}

/** Returns id and secret of a new token. */
export function newSecret(): { readonly id: string; readonly secret: string } {
  return { id: randomBytes(4).toString("hex"), secret: randomBytes(16).toString("base64url") };
}
