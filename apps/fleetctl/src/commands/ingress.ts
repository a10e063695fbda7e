import { spacedTable } from "@keelson/cli";
import type { CertificateEntity } from "@keelson/services/client";
import { CommandError, type Context } from "../io.ts";
import { findMachine } from "./machines.ts";

export type IngressFlags = {
  readonly [flag in "machines" | "trust" | "acme" | "email" | "acmeCa"]: string | undefined;
} & { readonly isJson: boolean };

const timeOf = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, "");

export function describeCertificate({ host, untilMs, error, retryMs }: CertificateEntity): string {
  const state =
    untilMs === undefined
      ? "no certificate yet"
      : `certificate ${untilMs < Date.now() ? "expired at" : "valid until"} ${timeOf(untilMs)}`;
  const retry = retryMs === undefined ? "" : `, next attempt at ${timeOf(retryMs)}`;
  return `${host}: ${state}${error === undefined ? "" : `; ${untilMs === undefined ? "order" : "renewal"} fails${retry}: ${error}`}`;
}

/** Runs `fleetctl ingress`. */
export async function ingress({ io, client, services }: Context, flags: IngressFlags): Promise<number> {
  const { acme: directory, email, acmeCa } = flags;
  if (directory === undefined && (email ?? acmeCa) !== undefined)
    throw new CommandError("--email and --acme-ca need --acme");
  if (directory !== undefined && !/^(?:off$|https:\/\/)/.test(directory))
    throw new CommandError("--acme is the https URL of an ACME directory, or off");
  const ca = acmeCa === undefined ? undefined : await io.readFile(acmeCa);
  if (acmeCa !== undefined && ca?.includes("-----BEGIN CERTIFICATE-----") !== true)
    throw new CommandError(`${acmeCa} is no file with a certificate in PEM`);
  const words = (text: string | undefined) => text?.split(/[\s,]+/).filter((word) => word !== "");
  if ((flags.machines ?? flags.trust ?? directory) !== undefined) {
    const known = await client.machines();
    await services.setIngress({
      machines: words(flags.machines)?.map((name) => findMachine(known, name).id),
      trusted: words(flags.trust),
      acme: directory === "off" ? null : directory === undefined ? undefined : { directory, email, ca },
    });
  }
  const found = await services.ingress();
  const rows = found.machines.map(({ name, address = "-", port, problem = "-" }) => [
    name,
    port === undefined ? address : `${address}:${port}`,
    problem,
  ]);
  const lines = [
    `trusted load balancers: ${found.trusted.join(", ") || "none"}`,
    `ACME: ${found.acme ?? "off"}`,
    ...found.certificates.map(describeCertificate),
  ];
  io.out(
    flags.isJson
      ? `${JSON.stringify(found, null, 2)}\n`
      : `${spacedTable([["MACHINE", "ADDRESS", "PROBLEM"], ...rows])}\n${lines.join("\n")}\n`,
  );
  return 0;
}
