import type { X509Certificate } from "node:crypto";
import { lookup, reverse } from "node:dns/promises";
import type { TLSSocket } from "node:tls";
import { formatErrorChain } from "@keelson/types";
import type { TlsMaterial } from "./material.ts";
import { verifyPeer } from "./peer.ts";
import { keyHashOf, parseSerial } from "./revocation.ts";
import type { TlsSettings } from "./settings.ts";
import { addressText } from "./x509/address-text.ts";
import type { Certificate } from "./x509/certificate.ts";
import { hostNameProblem } from "./x509/host-name.ts";

/**
 * Returns the reason why a client's certificate is refused, or undefined if it is valid: signed by a trusted CA, neither expired nor
 * revoked, with an allowed name, and (for peers) with the address that the connection comes from.
 */
export async function refusalOf(
  socket: TLSSocket,
  settings: TlsSettings,
  material: Pick<TlsMaterial, "trust" | keyof Revoked>,
  checkAddress: boolean,
  nowMs?: number,
): Promise<string | undefined> {
  let sent: readonly [Certificate, ...Certificate[]] | undefined;
  try {
    sent = verifyPeer(socket, material.trust, undefined, nowMs);
  } catch (error) {
    return `tls: failed to verify certificate: ${formatErrorChain(error)}`;
  }
  if (sent === undefined) return "tls: client didn't provide a certificate";
  const [certificate] = sent;
  const { allowedNames = [], allowedHostnames = [] } = settings;
  const isAllowed =
    (allowedNames.length === 0 || allowedNames.includes(commonName(certificate.x509))) &&
    (allowedHostnames.length === 0 ||
      allowedHostnames.some((host) => hostNameProblem(certificate, host) === undefined));
  if (!isAllowed) return "client certificate authentication failed";
  const wrongAddress = checkAddress ? await wrongAddressOf(certificate, socket.remoteAddress ?? "") : undefined;
  return (
    wrongAddress ?? revocationOf(sent, material) ?? wrongOrganizationOf(certificate, settings.allowedOrganizations)
  );
}

/** Returns the reason why a certificate is refused if organizations are listed, and it has another one. */
export function wrongOrganizationOf({ x509 }: Certificate, allowed: readonly string[] = []): string | undefined {
  if (allowed.length === 0 || allowed.includes(subjectField(x509, "O"))) return undefined;
  return `tls: the certificate of ${commonName(x509)} does not have the organization ${allowed.join(" or ")}`;
}

type Revoked = Pick<TlsMaterial, "revoked" | "revokedKeys">;

/** Returns the reason why certificates are refused if one of them was revoked. */
export function revocationOf(sent: readonly Certificate[], { revoked, revokedKeys }: Revoked): string | undefined {
  const [own] = sent;
  if (own !== undefined && revokedKeys?.size && revokedKeys.has(keyHashOf(own.x509.publicKey))) {
    return `transport: the key of ${commonName(own.x509)} is revoked`;
  }
  const found = sent.find(({ x509 }) => revoked.has(parseSerial(x509.serialNumber)));
  return found && `transport: certificate serial ${found.x509.serialNumber.toLowerCase()} revoked`;
}

/** Returns the addresses and names of a certificate, as text. */
export function alternativeNames({ extensions }: Certificate): { addresses: string[]; names: readonly string[] } {
  const { ips = [], dns = [] } = extensions.names ?? {};
  return { addresses: ips.map(addressText), names: dns };
}

/** Returns the common name, or "" without one. `certificate.subject` has it with escapes: `Acme\\, Inc.`. */
export function commonName(certificate: X509Certificate): string {
  return subjectField(certificate, "CN");
}

/** Returns the common name, the organization or its unit, or "" without one. */
export function subjectField(certificate: X509Certificate, field: "CN" | "O" | "OU"): string {
  // Node 26.10: if this is the first use of TLS in a process, tls.createSecureContext is missing afterwards.
  process.getBuiltinModule("node:tls");
  const name: string | string[] | undefined = certificate.toLegacyObject().subject?.[field];
  // Of several, Go takes the last.
  return (Array.isArray(name) ? name.at(-1) : name) ?? "";
}

/** Checks that the certificate has the address of the client, directly or by a name that resolves to it (upstream: listener_tls.go checkCertSAN). */
async function wrongAddressOf(certificate: Certificate, remoteAddress: string): Promise<string | undefined> {
  const { addresses, names } = alternativeNames(certificate);
  // A link-local address ends with its interface, as in "fe80::1%eth0".
  const remote = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "").replace(/%.*/, "");
  // A Unix socket has no address to compare.
  if (remote === "" || (addresses.length === 0 && names.length === 0)) return undefined;
  const problem = hostNameProblem(certificate, remote);
  if (problem === undefined || names.length === 0) return problem;
  if (await resolvesTo(names, remote)) return undefined;
  return `tls: ${JSON.stringify(remote)} does not match any of DNSNames [${names.map((n) => JSON.stringify(n)).join(" ")}]`;
}

async function resolvesTo(names: readonly string[], address: string): Promise<boolean> {
  const matches = (found: string) =>
    names.some((name) => (name.startsWith("*.") ? found.endsWith(name.slice(1)) : found === name));
  const back = await reverse(address).catch(() => []);
  if (back.some((name) => matches(name.replace(/\.$/, "")))) return true;
  for (const name of names.filter((n) => !n.startsWith("*."))) {
    const found = await lookup(name, { all: true }).catch(() => []);
    if (found.some((entry) => entry.address === address)) return true;
  }
  return false;
}
