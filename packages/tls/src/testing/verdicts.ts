import { Certificate } from "../x509/certificate.ts";
import { TrustStore } from "../x509/trust-store.ts";
import { verify } from "../x509/verify.ts";

/** A line that testdata/verdicts.go has written. Certificates are DER in base64. */
export interface Verdict {
  readonly sent: readonly string[];
  readonly roots: readonly string[];
  readonly host: string;
  readonly now: number;
  /** Empty if Go accepts the certificate. */
  readonly error: string;
}

export function parseVerdicts(text: string): Verdict[] {
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Verdict);
}

/** Returns the error with which we reject the certificates of a case. */
export function findRejection({ sent, roots, host, now }: Verdict): Error | undefined {
  const parse = (list: readonly string[]) => list.map((der) => new Certificate(Buffer.from(der, "base64")));
  try {
    const options = { roots: new TrustStore(parse(roots)), host: host || undefined, nowMs: now };
    verify(parse(sent) as [Certificate], { ...options, purpose: host === "" ? "client" : "server" });
    return undefined;
  } catch (error) {
    return error as Error;
  }
}
