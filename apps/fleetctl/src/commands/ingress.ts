import { isIPv4 } from "node:net";
import { spacedTable } from "@keelson/cli";
import type { CertificateEntity } from "@keelson/services/client";
import { CommandError, type Context } from "../io.ts";
import { findMachine } from "./machines.ts";

type AcmeFlag = "acme" | "email" | "acmeCa" | "acmeProfile" | "eabKid" | "eabSecret";
export type IngressFlags = {
  readonly [flag in "machines" | "trust" | "proxyProtocol" | "renew" | "accessLog" | "floatingAddress" | AcmeFlag]:
    | string
    | undefined;
} & { readonly isJson: boolean };

const timeOf = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, "");

export function describeCertificate({ host, untilMs, error, retryMs, isOrdering }: CertificateEntity): string {
  const state =
    untilMs === undefined
      ? "no certificate yet"
      : `certificate ${untilMs < Date.now() ? "expired at" : "valid until"} ${timeOf(untilMs)}`;
  const retry = retryMs === undefined ? "" : `, next attempt at ${timeOf(retryMs)}`;
  const work = untilMs === undefined ? "order" : "renewal";
  if (error !== undefined) return `${host}: ${state}; ${work} fails${retry}: ${error}`;
  return `${host}: ${state}${isOrdering === true ? `; ${work} in progress` : ""}`;
}

/** Returns the settings for ACME: null to turn it off, and undefined to leave it as it is. */
async function readAcmeFlags({ io }: Context, flags: IngressFlags) {
  const { acme: directory, email, acmeCa, acmeProfile: profile, eabKid: keyId, eabSecret: secret } = flags;
  if (directory === undefined) {
    if ((email ?? acmeCa ?? profile ?? keyId ?? secret) === undefined) return undefined;
    throw new CommandError("--email, --acme-ca, --acme-profile, --eab-kid and --eab-secret need --acme");
  }
  if (directory === "off") return null;
  if (!directory.startsWith("https://"))
    throw new CommandError("--acme must be the https URL of an ACME directory, or 'off'");
  if ((keyId === undefined) !== (secret === undefined))
    throw new CommandError("--eab-kid and --eab-secret must be given together");
  const ca = acmeCa === undefined ? undefined : await io.readFile(acmeCa);
  if (acmeCa !== undefined && ca?.includes("-----BEGIN CERTIFICATE-----") !== true)
    throw new CommandError(`${acmeCa} does not exist or does not contain a PEM certificate`);
  return {
    directory,
    email,
    ca,
    profile,
    eab: keyId === undefined || secret === undefined ? undefined : { keyId, secret },
  };
}

async function applyFlags(context: Context, flags: IngressFlags): Promise<void> {
  const { client, services } = context;
  const acme = await readAcmeFlags(context, flags);
  const { accessLog, floatingAddress } = flags;
  if (accessLog !== undefined && accessLog !== "on" && accessLog !== "off")
    throw new CommandError("--access-log must be on or off");
  if (floatingAddress !== undefined && floatingAddress !== "off" && !isIPv4(floatingAddress))
    throw new CommandError("--floating-address must be an IPv4 address without a prefix length, or 'off'");
  const hasNewFlag =
    (accessLog ?? floatingAddress ?? flags.proxyProtocol ?? flags.renew ?? flags.acmeProfile ?? flags.eabKid) !==
    undefined;
  if (!hasNewFlag && (flags.machines ?? flags.trust ?? flags.acme) === undefined) return;
  // Release 0.4.0 would silently ignore these flags.
  if (hasNewFlag && (await services.ingress()).proxyProtocol === undefined)
    throw new CommandError(`these flags need Keelson 0.5.0 or later: upgrade the server at ${client.endpoint}`);
  const words = (text: string | undefined) => text?.split(/[\s,]+/).filter((word) => word !== "");
  const known = await client.machines();
  await services.setIngress({
    machines: words(flags.machines)?.map((name) => findMachine(known, name).id),
    trusted: words(flags.trust),
    proxyProtocol: words(flags.proxyProtocol),
    hasAccessLog: accessLog === undefined ? undefined : accessLog === "on",
    floatingAddress: floatingAddress === "off" ? "" : floatingAddress,
    renew: words(flags.renew?.toLowerCase()),
    acme,
  });
}

/** Runs `fleetctl ingress`. */
export async function ingress(context: Context, flags: IngressFlags): Promise<number> {
  const { io, services } = context;
  await applyFlags(context, flags);
  const found = await services.ingress();
  const rows = found.machines.map(({ name, address = "-", port, problem = "-" }) => [
    name,
    port === undefined ? address : `${address}:${port}`,
    problem,
  ]);
  const lines = [
    `trusted load balancers: ${found.trusted.join(", ") || "none"}`,
    ...(found.proxyProtocol?.length ? [`PROXY protocol from: ${found.proxyProtocol.join(", ")}`] : []),
    ...(found.floatingAddress === undefined ? [] : [`floating address: ${found.floatingAddress}`]),
    ...(found.hasAccessLog === true ? ["access log: on (see: osctl logs fleet-proxy --grep access:)"] : []),
    `ACME: ${found.acme ?? "off"}${found.acmeProfile === undefined ? "" : `, profile ${found.acmeProfile}`}`,
    ...found.certificates.map(describeCertificate),
  ];
  io.out(
    flags.isJson
      ? `${JSON.stringify(found, null, 2)}\n`
      : `${spacedTable([["MACHINE", "ADDRESS", "PROBLEM"], ...rows])}\n${lines.join("\n")}\n`,
  );
  return 0;
}
