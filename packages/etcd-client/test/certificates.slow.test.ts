import { readFileSync } from "node:fs";
import { get } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { createServer } from "node:tls";
import { Etcd, EtcdCluster } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import {
  type EtcdVersion,
  eventually,
  freePort,
  runEtcdctl,
  scaled,
  startProcess,
  type TempDir,
  tempDir,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Kit, makeKits } from "./pki.ts";

// The same files for upstream's programs and ours. Upstream's verdict is the right one.

let dir: TempDir;
let kits: Kit[];
let caFile: string;

beforeAll(async () => {
  dir = await tempDir("certificates");
  const made = await makeKits(dir.join("pki"));
  ({ kits, caFile } = made);
  for (const reason of made.missing) process.stdout.write(`not compared: ${reason}\n`);
}, scaled(120_000));
afterAll(() => dir[Symbol.asyncDispose]());

type Verdicts = Readonly<Record<string, boolean>>;

async function verdictsOf(accepts: (kit: Kit) => Promise<boolean>): Promise<Verdicts> {
  // In parallel, because upstream's etcdctl tries a refused server again until its timeout.
  return Object.fromEntries(await Promise.all(kits.map(async (kit) => [kit.title, await accepts(kit)] as const)));
}

/** Whether a server answers a client with this certificate. */
function accepts(url: string, { certFile, keyFile }: Kit): Promise<boolean> {
  const options = { cert: readFileSync(certFile), key: readFileSync(keyFile), rejectUnauthorized: false, agent: false };
  return new Promise((resolve) => {
    get(`${url}/version`, { ...options, timeout: 10_000 }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    }).on("error", () => resolve(false));
  });
}

/** Starts a server with this certificate that forwards to an etcd without TLS. */
async function frontOf({ certFile, keyFile }: Kit, target: string): Promise<{ readonly url: string } & Disposable> {
  const options = { cert: readFileSync(certFile), key: readFileSync(keyFile), ALPNProtocols: ["h2"] };
  const server = createServer(options, (socket) => {
    const back = connect(Number(new URL(target).port), "127.0.0.1");
    socket.pipe(back).pipe(socket);
    for (const stream of [socket, back]) stream.on("error", () => undefined);
    socket.on("close", () => back.destroy());
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, [Symbol.dispose]: () => void server.close() };
}

it("members accept each other with certificates that upstream's members accept", async () => {
  const unusual = kits.filter(({ isForClients, isForServers }) => isForClients && isForServers).slice(0, 9);
  for (const { title, certFile, keyFile } of unusual) {
    const peerTls = { certFile, keyFile, trustedCaFile: caFile, clientCertAuth: true };
    await using cluster = await EtcdCluster.start(3, { peerTls });
    await using client = new EtcdClient({ endpoints: cluster.endpoints });
    await client.put("made by", title);
    expect((await client.get("made by"))?.text).toBe(title);
  }
  expect(unusual).toHaveLength(9);
});

describe.each<EtcdVersion>(["3.4", "3.5"])("as Debian's etcd %s", (version) => {
  it("accepts and rejects certificates of clients", async ({ skip }) => {
    const upstream = await upstreamEtcdServer(version);
    if (!upstream.ok) return skip(upstream.reason);
    const { certFile, keyFile } = kits[0] as Kit;
    const [url, peer] = [`https://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
    const flags = {
      "data-dir": dir.join(`debian-${version}`),
      "listen-client-urls": url,
      "advertise-client-urls": url,
      "listen-peer-urls": peer,
      "initial-advertise-peer-urls": peer,
      "initial-cluster": `default=${peer}`,
      "cert-file": certFile,
      "key-file": keyFile,
      "trusted-ca-file": caFile,
      "client-cert-auth": "true",
    };
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    await using theirs = startProcess(upstream.binary("etcd"), args, { env: upstream.env });
    const isReady = () => accepts(url, kits[0] as Kit);
    await eventually(isReady, { timeoutMs: 60_000, what: `Debian's etcd: ${theirs.output()}` });
    const clientTls = { certFile, keyFile, trustedCaFile: caFile, clientCertAuth: true };
    await using ours = await Etcd.start({ inMemory: true, clientTls });
    const want = await verdictsOf((kit) => accepts(url, kit));
    expect(await verdictsOf((kit) => accepts(ours.clientUrls[0] as string, kit))).toEqual(want);
    expect(want).toEqual(Object.fromEntries(kits.map((kit) => [kit.title, kit.isForClients])));
  });

  it("accepts and rejects certificates of servers", async ({ skip }) => {
    const upstream = await upstreamEtcdctl(version);
    if (!upstream.ok) return skip(upstream.reason);
    await using etcd = await Etcd.start({ inMemory: true });
    const target = etcd.clientUrls[0] as string;
    const want = await verdictsOf(async (kit) => {
      using front = await frontOf(kit, target);
      return (await runEtcdctl(version, [front.url], [`--cacert=${caFile}`, "get", "k"])).code === 0;
    });
    const found = await verdictsOf(async (kit) => {
      using front = await frontOf(kit, target);
      await using client = new EtcdClient({ endpoints: front.url, tls: { caFile } });
      return await client.get("k").then(
        () => true,
        () => false,
      );
    });
    expect(found).toEqual(want);
    expect(want).toEqual(Object.fromEntries(kits.map((kit) => [kit.title, kit.isForServers])));
  });
});
