import { TrustError } from "./errors.ts";

/** The identity of a machine, a user or a CA: SHA-256 of its public key (SubjectPublicKeyInfo), in base64url. */
export type KeyId = string;

const KEY_ID = /^[\w-]{43}$/;
/** The longest common name in a certificate (RFC 5280, ub-common-name). */
const NAME_MAX = 64;

export function isKeyId(value: unknown): value is KeyId {
  return typeof value === "string" && KEY_ID.test(value);
}

/** Returns the start of a key's id, for messages. */
export function shortId(id: KeyId): string {
  return `${id.slice(0, 8)}…`;
}

export function isName(value: unknown): value is string {
  return typeof value === "string" && value.length <= NAME_MAX && /^[a-z0-9_](?:[\w.@+-]*\w)?$/i.test(value);
}

/** Reports whether a value can be the id of a machine in fleet. */
export function isMachineId(value: unknown): value is string {
  return typeof value === "string" && /^[\w-]{1,64}$/.test(value);
}

/** Returns the name of a machine or a user. @throws TrustError */
export function checkName(name: string): string {
  if (isName(name)) return name;
  const rule = `letters, digits and . - _ @ + inside, at most ${NAME_MAX} characters`;
  throw new TrustError("ERR_NAME", `${JSON.stringify(name)} cannot be a name: use ${rule}`);
}
