import type { X509Certificate } from "node:crypto";
import { Certificate, certificatesOf, TrustStore, verify } from "@keelson/tls/internal";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { hashOf, keyIdOf } from "./certificates/keys.ts";
import type { CertificateRequest } from "./core/admit.ts";
import type { Answer } from "./core/answer.ts";
import { isMachineId, isName } from "./core/ids.ts";
import type { State } from "./core/machine/model.ts";
import { formatReleased } from "./core/released.ts";
import type { Caller } from "./core/roles.ts";
import { identityOf } from "./identity.ts";
import { answerRequest, type IssuerDeps } from "./issuer.ts";

/** Maximum size of a request. */
export const REQUEST_BYTES_MAX = 4_096;
const HOUR_MS = 3_600_000;
const STATUS = { certificate: 200, refused: 403, unavailable: 503 } as const;

/** A request as the HTTP server has received it. */
export interface CertificateCall {
  /** The client's certificate from the TLS handshake, which proves that it has the key. It may be self-signed or expired. */
  readonly certificate: X509Certificate | undefined;
  /** The address that the connection comes from. */
  readonly remoteAddress: string;
  readonly body: string;
}

/** Handles `POST /trust/v1/certificate`. The response is JSON. */
export async function handleCertificate(
  deps: IssuerDeps,
  state: State,
  { certificate, remoteAddress, body }: CertificateCall,
): Promise<{ readonly status: number; readonly body: string }> {
  const fields = body.length > REQUEST_BYTES_MAX ? undefined : parseJsonObject(body);
  if (certificate === undefined || certificate.publicKey.asymmetricKeyDetails?.namedCurve !== "prime256v1") {
    return refuse(401, "show a certificate with a P-256 key; it may be self-signed");
  }
  if (fields === undefined) return refuse(400, "the request is not a JSON object of at most 4 KiB");
  const { name, token, machineId } = fields;
  const isToken = isJsonObject(token) && typeof token["id"] === "string" && typeof token["secret"] === "string";
  const introduced = introductionOf(certificate, state, deps.clock.wallMs());
  const request: CertificateRequest = {
    key: keyIdOf(certificate.publicKey),
    isMachine: fields["isMachine"] === true,
    ...(isName(name) ? { name } : {}),
    ...(isMachineId(machineId) ? { machineId } : {}),
    ...(isToken ? { token: { id: String(token["id"]), hash: hashOf(String(token["secret"])) } } : {}),
    introduced,
  };
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "").replace(/%.*/, "");
  const answer: Answer = await answerRequest(deps, state, request, { publicKey: certificate.publicKey, address });
  return { status: STATUS[answer.kind], body: formatReleased(answer) };
}

function refuse(status: number, message: string): { status: number; body: string } {
  return { status, body: JSON.stringify({ error: { code: status, message } }) };
}

/**
 * Returns who a certificate of a trusted CA belongs to, also after it has expired, unless its key is revoked. For calls that must work without a quorum,
 * when nobody can renew a certificate.
 */
export function identityAtIssue(certificate: X509Certificate, state: State): Caller | undefined {
  if (state.revoked.includes(keyIdOf(certificate.publicKey))) return undefined;
  return introductionOf(certificate, state, certificate.validFromDate.getTime() + HOUR_MS);
}

/** Returns what a valid certificate of a trusted CA says about the caller. */
function introductionOf(certificate: X509Certificate, { caBundle }: State, nowMs: number): Caller | undefined {
  const roots = new TrustStore((caBundle?.trusted ?? []).flatMap((one) => certificatesOf(one.certificate)));
  try {
    verify([new Certificate(certificate.raw, certificate)], { roots, purpose: "client", nowMs });
  } catch {
    return undefined;
  }
  const who = identityOf(certificate);
  return who && { name: who.name, role: who.role };
}
