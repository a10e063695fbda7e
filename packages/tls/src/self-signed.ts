import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatErrorChain, type Logger } from "@keelson/types";
import { checkKeyPair } from "./key-pair.ts";
import { issue } from "./x509/issue.ts";

export interface SelfSigned {
  /** PEM. */
  readonly cert: string;
  readonly key: string;
}

const YEAR_MS = 365 * 24 * 3_600_000;

/** Creates a self-signed certificate on P-521 for names and IP addresses (RFC 5280). */
export function makeSelfSigned(hosts: readonly string[], notBefore: Date, notAfter: Date): SelfSigned {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-521" });
  const key = privateKey.export({ type: "sec1", format: "pem" }).toString();
  // Clients may use it as their CA file.
  const statement = { organization: "etcd", isCa: true, purposes: ["server", "client"], hosts } as const;
  return { cert: issue({ own: key }, publicKey, { ...statement, from: notBefore, until: notAfter }), key };
}

/** Returns the first and last moment of a certificate that is valid from now on. */
export function validity(years: number, now = Date.now()): [notBefore: Date, notAfter: Date] {
  return [new Date(now - 60_000), new Date(now + years * YEAR_MS)];
}

/**
 * Returns the member's self-signed certificate in `dir` (upstream: transport.SelfCert). Creates it if there is none, or if it has expired or
 * is incomplete after a crash.
 */
export function selfSignedFiles(
  dir: string,
  hosts: readonly string[],
  years: number,
  logger: Logger,
): { certFile: string; keyFile: string } {
  const files = { certFile: join(dir, "cert.pem"), keyFile: join(dir, "key.pem") };
  const now = Date.now();
  if (existsSync(files.certFile) && existsSync(files.keyFile)) {
    const problem = problemOf(readFileSync(files.certFile), readFileSync(files.keyFile), now);
    if (problem === undefined) return files;
    logger.warn("cannot use the generated certificate; generating another", { path: files.certFile, problem });
  }
  const [notBefore, notAfter] = validity(years, now);
  const made = makeSelfSigned(hosts, notBefore, notAfter);
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  writeFileSync(files.keyFile, made.key, { mode: 0o600 });
  writeFileSync(files.certFile, made.cert);
  logger.warn("automatically generate certificates", {
    "certificate-validity-bound-not-after": notAfter.toISOString(),
  });
  return files;
}

function problemOf(cert: Buffer, key: Buffer, nowMs: number): string | undefined {
  try {
    checkKeyPair(cert, key);
  } catch (error) {
    return formatErrorChain(error);
  }
  return Date.parse(new X509Certificate(cert).validTo) > nowMs ? undefined : "certificate has expired";
}
