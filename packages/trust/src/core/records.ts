import type { Ca, CaBundle, Link } from "./ca.ts";
import { isKeyId, isMachineId, isName, type KeyId } from "./ids.ts";
import { parseReleased } from "./released.ts";
import { isRole, type Role } from "./roles.ts";
import type { Address } from "./token.ts";

/**
 * Records in etcd, as JSON. A parsed record keeps the fields that this version does not know, so a later version's fields survive when this one
 * rewrites a record with `{ ...record, … }`. A change that earlier versions must not ignore raises `version`; they then refuse the record.
 */
interface VersionedRecord {
  readonly version: 1;
}

/** A key that belongs to the cluster, of a machine or a user. It stays after its revocation. */
export interface KeyRecord extends VersionedRecord {
  readonly name: string;
  readonly role: Role;
  readonly sinceMs: number;
  /** Who admitted it: a user, or `token ID`. */
  readonly by: string;
  readonly revokedMs?: number;
  readonly revokedBy?: string;
  /** Set when a machine's disk was reported as compromised, so that a repeated report does not rotate the CA again. */
  readonly isCompromised?: boolean;
  /** Validity of its certificates if it is not the usual one, for programs that cannot renew. */
  readonly days?: number;
  /** A machine's id in fleet. It belongs to one machine at a time, since a worker may write the states of this id. */
  readonly machineId?: string;
  /** The project of a key with the role `deploy`. */
  readonly project?: string;
}

/** A token. It stays until it has expired, so that a second use can be explained. */
export interface TokenRecord extends VersionedRecord {
  /** SHA-256 of the secret, in base64url. */
  readonly hash: string;
  readonly role: Role;
  readonly endMs: number;
  /** Number of keys that it may still admit. */
  readonly uses: number;
  /** Name that the caller must have. Without it any free name is accepted. */
  readonly name?: string;
  readonly by: string;
  /** The key that created it. The token is revoked with this key. */
  readonly byKey?: KeyId;
  /** Who revoked it. It has no uses then, so earlier versions refuse it, too. */
  readonly revokedBy?: string;
  /** See {@link KeyRecord.days}. */
  readonly days?: number;
  /** See {@link KeyRecord.project}. */
  readonly project?: string;
}

/** The rotation of the CA. */
export interface Rotation {
  /**
   * `making`: a server has to make the new key. `spreading`: the servers fetch it, and all machines begin to trust it. `renewing`: all certificates are
   * replaced.
   */
  readonly phase: "making" | "spreading" | "renewing";
  readonly sinceMs: number;
  readonly by: string;
  /** The old key is in foreign hands: no link is sent, and machines that are away do not delay the change. */
  readonly isCompromised: boolean;
  /** The new CA; from `spreading` on. */
  readonly next?: KeyId;
}

/** The CAs of the cluster. */
export interface CaBundleRecord extends VersionedRecord, CaBundle {
  readonly rotation?: Rotation;
  /** The CA whose recovery file was saved last. Undefined before the first rotation. */
  readonly recovery?: KeyId;
}

/** What is known of the latest certificate of a key. Machines report it themselves; for users the issuing server does. */
export interface SeenRecord extends VersionedRecord {
  readonly atMs: number;
  /** The CA that signed the certificate. */
  readonly issuer: KeyId;
  readonly untilMs: number;
  /** CAs that the machine trusts. */
  readonly trusts: readonly KeyId[];
  /** CAs whose key it has. */
  readonly holds: readonly KeyId[];
  /** Where the machine's fleetd listens. */
  readonly address?: Address;
}

/** Whether clients need a certificate, in a cluster that began without mTLS. Without this record they do. */
export interface TlsMode extends VersionedRecord {
  /**
   * `adopting`: machines get their certificates. `optional`: they use them, and other clients still need none. `trial`: they need one, until `untilMs`.
   * `required`: the operator has confirmed the trial.
   */
  readonly phase: "adopting" | "optional" | "trial" | "required";
  readonly untilMs?: number;
  /** Whether programs of a machine itself still need no certificate. */
  readonly keepsLoopback?: boolean;
}

export function parseKey(text: string): KeyRecord | undefined {
  return checked<KeyRecord>(text, {
    name: isName,
    role: isRole,
    sinceMs: isTime,
    by: isText,
    revokedMs: optional(isTime),
    revokedBy: optional(isText),
    isCompromised: optional((value) => typeof value === "boolean"),
    days: optional(isTime),
    machineId: optional(isMachineId),
    project: optional(isText),
  });
}

export function parseTlsMode(text: string): TlsMode | undefined {
  return checked<TlsMode>(text, {
    phase: (value) => ["adopting", "optional", "trial", "required"].includes(String(value)),
    untilMs: optional(isTime),
    keepsLoopback: optional((value) => typeof value === "boolean"),
  });
}

export function parseTokenRecord(text: string): TokenRecord | undefined {
  return checked<TokenRecord>(text, {
    hash: isKeyId,
    role: isRole,
    endMs: isTime,
    uses: Number.isSafeInteger,
    name: optional(isName),
    by: isText,
    byKey: optional(isKeyId),
    revokedBy: optional(isText),
    days: optional(isTime),
    project: optional(isText),
  });
}

export function parseCaBundle(text: string): CaBundleRecord | undefined {
  return checked<CaBundleRecord>(text, {
    trusted: listOf(isCa),
    issuing: isKeyId,
    recovery: optional(isKeyId),
    links: listOf(shape<Link>({ from: isCa, to: isKeyId, certificate: isText })),
    rotation: optional(
      shape<Rotation>({
        phase: (value) => value === "making" || value === "spreading" || value === "renewing",
        sinceMs: isTime,
        by: isText,
        isCompromised: (value) => typeof value === "boolean",
        next: optional(isKeyId),
      }),
    ),
  });
}

export function parseSeen(text: string): SeenRecord | undefined {
  return checked<SeenRecord>(text, {
    atMs: isTime,
    issuer: isKeyId,
    untilMs: isTime,
    trusts: listOf(isKeyId),
    holds: listOf(isKeyId),
    address: optional(shape<Address>({ host: isText, port: Number.isSafeInteger })),
  });
}

type Check = (value: unknown) => boolean;
type Shape<T> = { readonly [field in Exclude<keyof T, "version">]-?: Check };

/** Returns the record with all of its fields, or undefined if one is wrong or the record needs a later version. */
function checked<T extends VersionedRecord>(text: string, fields: Shape<T>): T | undefined {
  const value = parseReleased(text);
  return value?.["version"] === 1 && shape<T>(fields)(value) ? (value as unknown as T) : undefined;
}

function shape<T>(fields: Shape<T>): Check {
  const checks = Object.entries<Check>(fields);
  return (value) => {
    if (typeof value !== "object" || value === null) return false;
    return checks.every(([name, check]) => check((value as Readonly<Record<string, unknown>>)[name]));
  };
}

function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

function listOf(check: Check): Check {
  return (value) => Array.isArray(value) && value.every(check);
}

function isCa(value: unknown): boolean {
  return shape<Ca>({ id: isKeyId, certificate: isText })(value);
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function isTime(value: unknown): boolean {
  return typeof value === "number" && Number.isFinite(value) && value >= 0;
}
