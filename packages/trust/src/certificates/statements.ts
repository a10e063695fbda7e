import { createPublicKey, type KeyObject, X509Certificate } from "node:crypto";
import { commonName } from "@keelson/tls";
import { issue, type KeyPair } from "@keelson/tls/internal";
import { SERVER_ORGANIZATION } from "../core/released.ts";
import { type Caller, isMachineRole } from "../core/roles.ts";

const DAY_MS = 86_400_000;
/** Certificates begin earlier than now, for machines whose clock is slow. */
const EARLY_MS = 3_600_000;
/** Validity of the certificates of machines and users, which are renewed each day. */
export const CERTIFICATE_DAYS = 7;
const CA_DAYS = 3_653;
/** Means that there is no end (RFC 5280 section 4.1.2.5). */
const NEVER = new Date("9999-12-31T23:59:59Z");

const CA = { isCa: true, purposes: [], hosts: [] } as const;

/** Returns the certificate of a new CA, which lasts ten years. */
export function caCertificate(name: string, key: string, nowMs: number): string {
  return issue({ own: key }, createPublicKey(key), { ...CA, name, ...validity(nowMs, CA_DAYS) });
}

/** Returns the certificate of a CA, signed by the one before it, for those that know only that one. */
export function linkCertificate(before: KeyPair, ca: string): string {
  const { publicKey, validFromDate: from, validToDate: until } = new X509Certificate(ca);
  const name = nameOf(ca);
  return issue({ issuer: before }, publicKey, { ...CA, name, from, until });
}

/** Returns the certificate that states who a key belongs to. Users get one for clients only, and no hosts. */
export function memberCertificate(
  issuer: KeyPair,
  publicKey: KeyObject,
  { name, role, hosts, nowMs, machineId, days = CERTIFICATE_DAYS }: MemberOptions,
): string {
  const isMachine = isMachineRole(role);
  return issue({ issuer }, publicKey, {
    name,
    organization: role === "server" ? SERVER_ORGANIZATION : role,
    unit: machineId,
    isCa: false,
    purposes: isMachine ? ["server", "client"] : ["client"],
    hosts: isMachine ? hosts : [],
    ...validity(nowMs, days),
  });
}

/** Options of {@link memberCertificate}. */
export interface MemberOptions extends Caller {
  readonly hosts: readonly string[];
  readonly nowMs: number;
  readonly days?: number | undefined;
  readonly machineId?: string | undefined;
}

/** Returns a certificate with which a machine or user without one shows its key. It states nothing, and never expires. */
export function bareCertificate(name: string, key: string): string {
  const dates = { from: new Date(0), until: NEVER };
  const statement = { name, isCa: false, purposes: ["server", "client"], hosts: [], ...dates } as const;
  return issue({ own: key }, createPublicKey(key), statement);
}

/** Returns the name of a CA, which is that of its cluster. */
export function nameOf(ca: string): string {
  return commonName(new X509Certificate(ca));
}

function validity(nowMs: number, days: number): { from: Date; until: Date } {
  return { from: new Date(nowMs - EARLY_MS), until: new Date(nowMs + days * DAY_MS) };
}
