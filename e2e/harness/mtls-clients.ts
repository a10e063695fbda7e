import { readFile } from "node:fs/promises";
import * as http from "node:http";
import * as https from "node:https";
import * as trust from "@keelson/trust";
import type { MtlsSite } from "./mtls-site.ts";

const ANSWER_MS = 60_000;
const DAY_MS = 86_400_000;

/** What a client shows: no TLS, TLS without a certificate, or a certificate with its key. */
export type Credentials = "plain" | { readonly cert?: string; readonly key?: string };

/** A request to a port of a machine. */
export interface Probe {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly method?: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns the status of the answer, or `-` if the connection ends without one. */
export function statusOf({ body, headers, ...probe }: Probe, client: Credentials): Promise<number | "-"> {
  const all = { "Content-Type": "application/json", ...headers };
  const options = { ...probe, headers: all, agent: false, signal: AbortSignal.timeout(ANSWER_MS) };
  const request =
    client === "plain" ? http.request(options) : https.request({ ...options, ...client, rejectUnauthorized: false });
  return new Promise((resolve, reject) => {
    request.on("response", (response) => {
      resolve(response.statusCode ?? 0);
      request.destroy();
    });
    request.on("error", (error) => (error.name === "AbortError" ? reject(error) : resolve("-")));
    request.end(body);
  });
}

/** Returns the certificate and the key of a person who has logged in. */
export async function credentialsOf(site: MtlsSite, user?: string): Promise<{ cert: string; key: string }> {
  const { certFile, keyFile } = site.filesOf(user);
  return { cert: await readFile(certFile, "utf8"), key: await readFile(keyFile, "utf8") };
}

/** Admits a person, who then has a computer with a profile. */
export async function addUser(site: MtlsSite, name: string, role: string): Promise<void> {
  await site.sh(`osctl user add ${name} --role ${role} > ${name}.token`);
  await site.sh(`osctl login ${name}.token`, name);
}

/** Returns the cluster's CA from the operator's recovery file. */
export async function caOf(site: MtlsSite): Promise<trust.KeyPair> {
  const read = (path: string) => readFile(site.work.join(path), "utf8");
  return trust.decodeRecovery(
    await read("prod/secrets/prod.recovery"),
    await read("home/operator/prod/recovery.passphrase"),
  );
}

/** Returns a client of each kind, by its name. Adds the users `reader` and `runner`. */
export async function allClients(site: MtlsSite): Promise<Record<string, Credentials>> {
  for (const [name, role] of Object.entries({ reader: "read", runner: "operate", former: "admin" }))
    await addUser(site, name, role);
  await site.sh("osctl user remove former");
  const signed = (issuer: trust.KeyPair, role: trust.Role, nowMs = Date.now()) => {
    const key = trust.newPrivateKey();
    const options = { name: `a-${role}`, role, hosts: [], nowMs };
    return {
      key,
      cert: new trust.CertificateSigner().issue({ id: trust.keyIdOf(issuer.key), ...issuer }, key, options).certificate,
    };
  };
  const [own, otherKey] = [await caOf(site), trust.newPrivateKey()];
  const other = { key: otherKey, certificate: trust.caCertificate("prod", otherKey, Date.now()) };
  const reader = await credentialsOf(site, "reader");
  const byLeaf = signed({ key: reader.key, certificate: reader.cert }, "admin");
  return {
    plain: "plain",
    none: {},
    foreign: signed(other, "admin"),
    "by-leaf": { key: byLeaf.key, cert: byLeaf.cert + reader.cert },
    expired: signed(own, "admin", Date.now() - 30 * DAY_MS),
    revoked: await credentialsOf(site, "former"),
    read: reader,
    operate: await credentialsOf(site, "runner"),
    admin: await credentialsOf(site),
    worker: signed(own, "worker"),
    server: signed(own, "server"),
  };
}

export type Row = readonly (string | number)[];

/** Formats rows as columns. */
export function tableOf(rows: readonly Row[]): string {
  const widthOf = (column: number) => Math.max(...rows.map((row) => String(row[column] ?? "").length));
  const lineOf = (row: Row) => row.map((cell, i) => String(cell).padEnd(widthOf(i))).join("  ");
  return `${rows.map((row) => lineOf(row).trimEnd()).join("\n")}\n`;
}
