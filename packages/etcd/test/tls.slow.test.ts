import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect } from "node:net";
import { connect as connectSecurely } from "node:tls";
import { Etcd, type EtcdOptions, type TlsSettings } from "@keelson/etcd";
import {
  type EtcdVersion,
  eventually,
  freePort,
  replaceCertificate,
  runEtcdctl,
  startProcess,
  type TempDir,
  TestCa,
  type TestCertificate,
  tempDir,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "@keelson/testkit";
import type { LogFields, Logger } from "@keelson/types";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { TestCluster } from "./support.ts";

let dir: TempDir;
let ca: TestCa;
let server: TestCertificate;
let alice: TestCertificate;

beforeAll(async () => {
  dir = await tempDir("tls");
  ca = new TestCa(dir.path);
  server = ca.issue("server", { hosts: ["127.0.0.1", "localhost"] });
  alice = ca.issue("alice", { usage: "clientAuth" });
});
afterAll(() => dir[Symbol.asyncDispose]());

/** Keeps the reasons of refused connections. */
function reasons(): { logger: Logger; lines: string[] } {
  const lines: string[] = [];
  const note = (msg: string, fields?: LogFields) => void lines.push(`${msg}: ${String(fields?.["error"])}`);
  const logger: Logger = { debug: () => undefined, info: note, warn: note, error: note, child: () => logger };
  return { logger, lines };
}

/** Whether a client with this certificate gets an answer. */
function reaches(url: string, client: TestCertificate | undefined, trusted = ca.caFile): Promise<boolean> {
  const pair = client === undefined ? {} : { cert: readFileSync(client.certFile), key: readFileSync(client.keyFile) };
  return new Promise((resolve) => {
    get(`${url}/version`, { ca: readFileSync(trusted), agent: false, timeout: 10_000, ...pair }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    }).on("error", () => resolve(false));
  });
}

const tls = (more: Partial<TlsSettings> = {}): TlsSettings => ({
  ...server,
  trustedCaFile: ca.caFile,
  clientCertAuth: true,
  ...more,
});

const single = (options: EtcdOptions) =>
  Etcd.start({ inMemory: true, listenClientUrls: ["https://127.0.0.1:0"], clientTls: tls(), ...options });

describe.each<EtcdVersion>(["3.4", "3.5"])("Debian's etcdctl %s", (version) => {
  it.for([1, 3])("works over TLS with client certificates on %i members", async (size, { skip }) => {
    const found = await upstreamEtcdctl(version);
    if (!found.ok) skip(found.reason);
    const options = { listenClientUrls: ["https://127.0.0.1:0"], clientTls: tls(), peerTls: tls() };
    await using cluster = await TestCluster.start(size, options, undefined, "https");
    const endpoints = cluster.endpoints.map((endpoint) => `https://${endpoint}`);
    const files = [`--cacert=${ca.caFile}`, `--cert=${alice.certFile}`, `--key=${alice.keyFile}`];
    const run = async (...args: string[]) => (await runEtcdctl(version, endpoints, [...files, ...args])).stdout;
    expect(await run("put", "a", "1")).toBe("OK\n");
    expect(await run("get", "a")).toBe("a\n1\n");
    expect((await run("member", "list")).match(/, https:\S+, https:\S+, false/g)).toHaveLength(size);
    const without = await runEtcdctl(version, endpoints, [files[0] as string, "--command-timeout=1s", "get", "a"]);
    expect(without.code).not.toBe(0);
  });
});

describe("a client is rejected, and the reason is logged", () => {
  it.each<[string, () => { client: TestCertificate | undefined; settings?: Partial<TlsSettings> }, RegExp]>([
    ["without a certificate", () => ({ client: undefined }), /client didn't provide a certificate/],
    ["of another CA", () => ({ client: new TestCa(dir.path, "other").issue("eve") }), /unknown authority/],
    ["with one that has expired", () => ({ client: ca.issue("old", { expired: true }) }), /has expired/],
    ["with one for servers", () => ({ client: ca.issue("srv", { usage: "serverAuth" }) }), /incompatible key usage/],
    [
      "with a name that is not allowed",
      () => ({ client: alice, settings: { allowedNames: ["bob", "carol"] } }),
      /client certificate authentication failed/,
    ],
    [
      "with one for a host that is not allowed",
      () => ({ client: alice, settings: { allowedHostnames: ["ops.example"] } }),
      /client certificate authentication failed/,
    ],
    [
      "with one for an address that is not allowed",
      () => ({ client: alice, settings: { allowedHostnames: ["fe80::1%eth0"] } }),
      /client certificate authentication failed/,
    ],
  ])("%s", async (_title, make, reason) => {
    const { client, settings } = make();
    const { logger, lines } = reasons();
    await using etcd = await single({ logger, clientTls: tls(settings) });
    expect(await reaches(etcd.clientUrls[0] as string, client)).toBe(false);
    await eventually(() =>
      lines.some((line) => /rejected connection on client endpoint/.test(line) && reason.test(line)),
    );
  });

  it("in plain text, by HTTP/1.1 and HTTP/2", async () => {
    const { logger, lines } = reasons();
    await using etcd = await single({ logger });
    const port = Number(new URL(etcd.clientUrls[0] as string).port);
    for (const greeting of ["GET /version HTTP/1.1\r\nHost: x\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]) {
      const socket = connect(port, "127.0.0.1").on("error", () => undefined);
      socket.write(greeting);
      await new Promise((resolve) => socket.resume().on("close", resolve));
    }
    const refusals = lines.filter((line) => line.includes("first record does not look like a TLS handshake"));
    // The same refusal of the same host is logged once a minute.
    expect(refusals).toHaveLength(1);
  });
});

it.each([
  ["TLSv1.2", /ALERT_HANDSHAKE_FAILURE/],
  ["TLSv1.3", /ALERT_CERTIFICATE_REQUIRED/],
] as const)("a client without a certificate receives an alert by %s", async (version, code) => {
  await using etcd = await single({});
  const port = Number(new URL(etcd.clientUrls[0] as string).port);
  const options = { host: "127.0.0.1", port, ca: readFileSync(ca.caFile), minVersion: version, maxVersion: version };
  const socket = connectSecurely(options);
  const error = await new Promise((resolve) => socket.on("error", resolve));
  expect(error).toMatchObject({ code: expect.stringMatching(code) });
});

it("accepts and rejects the same clients as Debian's etcd 3.5", async ({ skip }) => {
  const found = await upstreamEtcdServer("3.5");
  if (!found.ok) return skip(found.reason);
  const [good, revoked] = [ca.issue("good", { hosts: ["192.0.2.1"] }), ca.issue("revoked")];
  ca.revoke(revoked);
  // Upstream reads revocation lists only as DER.
  const pem = readFileSync(ca.writeRevocationList(), "utf8");
  const crlFile = dir.join("der.crl");
  writeFileSync(crlFile, Buffer.from(pem.replace(/-----[^-]+-----/g, ""), "base64"));
  const clients = [
    undefined,
    alice,
    good,
    revoked,
    server,
    ca.issue("late", { expired: true }),
    ca.issue("no client", { usage: "serverAuth" }, "no-client"),
    new TestCa(dir.path, "stranger").issue("mallory"),
  ];
  const verdicts = async (url: string) => {
    const out: boolean[] = [];
    for (const client of clients) out.push(await reaches(url, client));
    return out;
  };
  const [url, peer] = [`https://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const flags = {
    "data-dir": dir.join("debian"),
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": `default=${peer}`,
    "cert-file": server.certFile,
    "key-file": server.keyFile,
    "trusted-ca-file": ca.caFile,
    "client-crl-file": crlFile,
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  await using theirs = startProcess(found.binary("etcd"), args, { env: found.env });
  await eventually(() => reaches(url, alice), { timeoutMs: 60_000, what: `Debian's etcd: ${theirs.output()}` });
  await using ours = await single({ clientTls: tls({ crlFile, clientCertAuth: false }) });
  const want = await verdicts(url);
  expect(await verdicts(ours.clientUrls[0] as string)).toEqual(want);
  expect(want).toEqual([false, true, true, false, true, false, false, false]);
});

it("a replaced certificate, CA or revocation list is effective for the next connection", async () => {
  const { logger, lines } = reasons();
  const files = { certFile: dir.join("live.crt"), keyFile: dir.join("live.key") };
  const [trustedCaFile, crlFile] = [dir.join("live-ca.crt"), dir.join("live.crl")];
  replaceCertificate(files, server);
  writeFileSync(trustedCaFile, readFileSync(ca.caFile));
  ca.writeRevocationList(crlFile);
  await using etcd = await single({ logger, clientTls: { ...files, trustedCaFile, crlFile } });
  const url = etcd.clientUrls[0] as string;
  const bob = ca.issue("bob");
  expect([await reaches(url, alice), await reaches(url, bob)]).toEqual([true, true]);

  ca.revoke(bob);
  ca.writeRevocationList(crlFile);
  expect([await reaches(url, alice), await reaches(url, bob)]).toEqual([true, false]);
  expect(lines.join("\n")).toMatch(/transport: certificate serial 10\d\d revoked/);

  const next = new TestCa(dir.path, "next");
  const dave = next.issue("dave");
  const renewed = next.issue("server", { hosts: ["127.0.0.1"] }, "renewed");
  // The certificate comes before its key: until both are there the old ones are served.
  writeFileSync(files.certFile, readFileSync(renewed.certFile));
  expect(await reaches(url, alice)).toBe(true);
  expect(lines.join("\n")).toMatch(/the last good ones stay in force: .*private key does not match public key/);
  replaceCertificate(files, renewed);
  expect([await reaches(url, alice, ca.caFile), await reaches(url, alice, next.caFile)]).toEqual([false, true]);

  expect(await reaches(url, dave, next.caFile)).toBe(false);
  writeFileSync(trustedCaFile, readFileSync(next.caFile));
  expect([await reaches(url, dave, next.caFile), await reaches(url, alice, next.caFile)]).toEqual([true, false]);
});

it("rejects a peer whose certificate does not name its address, unless that check is off", async () => {
  const elsewhere = ca.issue("elsewhere", { hosts: ["192.0.2.1"] });
  const start = async (settings: Partial<TlsSettings>) => {
    const { logger, lines } = reasons();
    const peerUrl = `https://127.0.0.1:${await freePort()}`;
    const etcd = await Etcd.start({ inMemory: true, logger, listenPeerUrls: [peerUrl], peerTls: tls(settings) });
    return { etcd, lines, url: peerUrl };
  };
  const strict = await start({});
  await using _strict = strict.etcd;
  expect([await reaches(strict.url, server), await reaches(strict.url, elsewhere)]).toEqual([true, false]);
  expect(strict.lines.join("\n")).toMatch(/on peer endpoint: x509: certificate is valid for 192\.0\.2\.1, not 127/);
  const lax = await start({ skipClientSanVerification: true });
  await using _lax = lax.etcd;
  expect(await reaches(lax.url, elsewhere)).toBe(true);
});

it("auto: members use self-signed certificates, and keep them", async () => {
  const options = { listenClientUrls: ["https://127.0.0.1:0"], clientTls: "auto", peerTls: "auto" } as const;
  await using cluster = await TestCluster.start(3, options, undefined, "https");
  const made = `${cluster.dataDir(0)}/fixtures/client/cert.pem`;
  const before = readFileSync(made, "utf8");
  expect(await reaches(cluster.members[0]?.clientUrls[0] as string, undefined, made)).toBe(true);
  await cluster.stopMember(0);
  await (await cluster.startMember(0)).ready;
  expect(readFileSync(made, "utf8")).toBe(before);
});
