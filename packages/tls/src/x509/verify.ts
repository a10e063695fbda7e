import { isDeepStrictEqual } from "node:util";
import { CoreError } from "@keelson/types";
import type { Certificate } from "./certificate.ts";
import { hostNameProblem } from "./host-name.ts";
import { type NameConstraints, violation } from "./name-constraints.ts";
import { keyProblem, signatureProblem } from "./signature.ts";
import { TrustStore } from "./trust-store.ts";
import { PURPOSES } from "./write-extensions.ts";

/** A certificate is not trusted. The texts are those of Go's crypto/x509, since operators search logs for them. */
export class CertificateError extends CoreError<"ERR_CERTIFICATE"> {
  readonly code = "ERR_CERTIFICATE";
}

export interface VerifyOptions {
  /** Every certificate in it is a trust anchor, whether it signed itself or not. */
  readonly roots: TrustStore;
  /** What the certificate is used for. */
  readonly purpose: "client" | "server";
  /** Host that a server's certificate must name. */
  readonly host?: string | undefined;
  readonly nowMs: number;
}

const ANY_PURPOSE = "2.5.29.37.0";
/** Limits the work for certificates that were made to have many possible chains, as in Go. */
const SIGNATURE_CHECKS_MAX = 100;

interface Search {
  readonly options: VerifyOptions;
  readonly intermediates: TrustStore;
  checks: number;
  /** Why the first CA with the right name has not signed the certificate before it. */
  hint: string | undefined;
  /** Why the last CA that has signed is not valid. */
  invalid: string | undefined;
  /** A chain leads to a trust anchor, but does not permit the purpose. */
  isForOthers: boolean;
}

/**
 * Verifies a certificate as Go's crypto/x509 does (Certificate.Verify): tries each chain to a trust anchor, through each CA whose name fits.
 * OpenSSL, and so Node, would take the first CA only, want a self-signed end of the chain, and apply rules for the key usage that Go
 * does not have.
 * @param sent the certificate, and those that the other side sent with it
 * @throws {CertificateError}
 */
export function verify(sent: readonly [Certificate, ...Certificate[]], options: VerifyOptions): void {
  const [leaf, ...others] = sent;
  const problem =
    ownProblem(leaf, options.nowMs) ??
    keyProblem(leaf) ??
    (options.host === undefined ? undefined : hostNameProblem(leaf, options.host));
  if (problem !== undefined) throw new CertificateError(problem);
  const intermediates = new TrustStore(others);
  const search: Search = { options, intermediates, checks: 0, hint: undefined, invalid: undefined, isForOthers: false };
  if (options.roots.has(leaf) ? isPermitted([leaf], search) : hasChain([leaf], search)) return;
  if (search.isForOthers) throw new CertificateError("x509: certificate specifies an incompatible key usage");
  if (search.invalid !== undefined) throw new CertificateError(search.invalid);
  const hint = search.hint === undefined ? "" : ` (possibly because of ${JSON.stringify(search.hint)})`;
  throw new CertificateError(`x509: certificate signed by unknown authority${hint}`);
}

/** Reports whether a chain, which begins with the leaf, can be continued to a trust anchor. */
function hasChain(chain: readonly Certificate[], search: Search): boolean {
  const last = chain.at(-1) as Certificate;
  const accepts = (issuer: Certificate, isRoot: boolean): boolean => {
    if (chain.some((known) => isSame(known, issuer)) || search.checks >= SIGNATURE_CHECKS_MAX) return false;
    search.checks++;
    const wrongSignature = signatureProblem(last, issuer);
    search.hint ??= wrongSignature;
    if (wrongSignature !== undefined) return false;
    search.invalid = issuerProblem(issuer, chain, search.options.nowMs, isRoot);
    return search.invalid === undefined;
  };
  return (
    search.options.roots.issuersOf(last).some((root) => accepts(root, true) && isPermitted([...chain, root], search)) ||
    search.intermediates.issuersOf(last).some((next) => accepts(next, false) && hasChain([...chain, next], search))
  );
}

/** Reports whether all certificates of a chain permit the purpose. */
function isPermitted(chain: readonly Certificate[], search: Search): boolean {
  const wanted = PURPOSES[search.options.purpose];
  const isFor = ({ extensions: { purposes = [] } }: Certificate) =>
    purposes.length === 0 || purposes.includes(wanted) || purposes.includes(ANY_PURPOSE);
  if (chain.every(isFor)) return true;
  search.isForOthers = true;
  return false;
}

/** Returns why a certificate cannot be the issuer of the last one in a chain, apart from the signature. */
function issuerProblem(
  issuer: Certificate,
  chain: readonly Certificate[],
  nowMs: number,
  isRoot: boolean,
): string | undefined {
  const { basicConstraints, constraints } = issuer.extensions;
  const own = ownProblem(issuer, nowMs);
  if (own !== undefined) return own;
  for (const { extensions } of constraints === undefined ? [] : chain) {
    const forbidden =
      extensions.names === undefined ? undefined : violation(constraints as NameConstraints, extensions.names);
    if (forbidden !== undefined)
      return `x509: a root or intermediate certificate is not authorized to sign for this name: ${forbidden}`;
  }
  if (!isRoot && basicConstraints?.isCa !== true) {
    return "x509: certificate is not authorized to sign other certificates";
  }
  return chain.length - 1 > (basicConstraints?.maxPathLength ?? Number.POSITIVE_INFINITY)
    ? "x509: too many intermediates for path length constraint"
    : undefined;
}

/** Returns the problem that a certificate has in any chain: its dates, or extensions that must not be ignored. */
function ownProblem({ extensions, x509 }: Certificate, nowMs: number): string | undefined {
  if (extensions.unknownCritical.length > 0) {
    return `x509: unhandled critical extension ${extensions.unknownCritical.join(", ")}`;
  }
  const { validFromDate: from, validToDate: to } = x509;
  if (Number.isNaN(from.getTime() + to.getTime())) return "x509: malformed validity";
  const text = (date: Date) => date.toISOString().replace(/\.\d+/, "");
  const isEarly = nowMs < from.getTime();
  if (!isEarly && nowMs <= to.getTime()) return undefined;
  const detail = `current time ${text(new Date(nowMs))} is ${isEarly ? `before ${text(from)}` : `after ${text(to)}`}`;
  return `x509: certificate has expired or is not yet valid: ${detail}`;
}

/** Reports whether two certificates are for the same key and names, such as those of CAs that signed each other. */
function isSame(a: Certificate, b: Certificate): boolean {
  return (
    a.subject.equals(b.subject) &&
    isDeepStrictEqual(a.extensions.names, b.extensions.names) &&
    a.x509.publicKey.equals(b.x509.publicKey)
  );
}
