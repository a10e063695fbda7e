// The certificates of the ingress change without a reload, because HAProxy closes connections that have outlived 50 reloads.
// Source: HAProxy's management guide, "set ssl cert" and "add ssl crt-list".
import type { ProxyKeys } from "./table.ts";

export const CERTIFICATE_LIST = "certificates.list";
/** A command must fit into HAProxy's buffer of 16 KiB. */
export const COMMAND_BYTES_MAX = 15_000;

/** Certificates by the names of their files. */
export type CertificateFiles = ReadonlyMap<string, { readonly host: string; readonly pem: string }>;

/** A command of the runtime API, and the text by which HAProxy confirms it. */
export type ConfirmedCommand = readonly [command: string, confirmation: string];

/** Assigns a file to each certificate. The first entry serves clients that send no known server name; it is a copy, since HAProxy cannot remove it. */
export function listCertificates({ certificates }: ProxyKeys): CertificateFiles {
  const entries = Object.entries(certificates).map(([host, pem], i) => {
    // A host name can be too long for a file name.
    const name = host.length > 200 ? `~${i}` : host.replace("*", "+");
    return [`host-${name}.pem`, { host, pem }] as const;
  });
  const pem = entries[0]?.[1].pem;
  return new Map(pem === undefined ? [] : [["default.pem", { host: "default.invalid", pem }], ...entries]);
}

/** Returns the names and contents of the files that HAProxy reads at its start. */
export function formatCertificates(files: CertificateFiles, directory: string): (readonly [string, string])[] {
  return [
    ...[...files].map(([name, { pem }]) => [name, pem] as const),
    [CERTIFICATE_LIST, [...files].map(([name, { host }]) => `${directory}/${name} ${host}\n`).join("")],
  ];
}

/** Returns the commands that turn one set of certificates into another. They contain private keys. */
export function diffCertificates(
  before: CertificateFiles,
  after: CertificateFiles,
  directory: string,
): ConfirmedCommand[] {
  const list = `${directory}/${CERTIFICATE_LIST}`;
  const commands: ConfirmedCommand[] = [];
  for (const [name, { host }] of before) {
    if (after.get(name)?.host === host) continue;
    const path = `${directory}/${name}`;
    commands.push([`del ssl crt-list ${list} ${path}`, "deleted in crtlist"], [`del ssl cert ${path}`, "deleted!"]);
  }
  for (const [name, { host, pem }] of after) {
    const [path, old] = [`${directory}/${name}`, before.get(name)];
    const isNew = old?.host !== host;
    if (!isNew && old.pem === pem) continue;
    if (isNew) commands.push([`new ssl cert ${path}`, "New empty certificate store"]);
    // An empty line ends the payload.
    const payload = pem.trim().replaceAll(/\s*\n/g, "\n");
    commands.push(
      [`set ssl cert ${path} <<\n${payload}\n`, "Transaction created"],
      [`commit ssl cert ${path}`, "Success!"],
    );
    if (isNew) commands.push([`add ssl crt-list ${list} <<\n${path} ${host}\n`, "Success!"]);
  }
  return commands;
}
