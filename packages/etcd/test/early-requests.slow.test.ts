import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { fileURLToPath } from "node:url";
import { Etcd, type EtcdOptions } from "@keelson/etcd";
import { Channel, Metadata, Status } from "@keelson/grpc";
import { KV, Lease, Maintenance, Watch } from "@keelson/proto";
import { freePort, memoryDir, type ProcessHandle, scaled, startProcess, type TempDir } from "@keelson/testkit";
import { Etcd3 } from "etcd3";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bytes, target } from "./support.ts";

const STARTS = Number(process.env["KEELSON_STARTS"] ?? 4);
const PROGRAM = fileURLToPath(new URL("./member-process.ts", import.meta.url));

let dir: TempDir;
beforeAll(async () => {
  dir = await memoryDir("early");
});
afterAll(() => dir[Symbol.asyncDispose]());

function startMember(options: EtcdOptions): ProcessHandle {
  return startProcess(process.execPath, [PROGRAM, JSON.stringify(options)], { name: "etcd" });
}

/** Resolves as soon as the port accepts a connection. */
async function portOpens(port: number): Promise<void> {
  for (let isOpen = false; !isOpen; ) {
    isOpen = await new Promise<boolean>((resolve) => {
      const socket = connect(port, "127.0.0.1", () => resolve(true)).on("error", () => resolve(false));
      socket.on("connect", () => socket.destroy());
    });
  }
}

/** Requests of every kind at once; returns what was answered. */
async function askEverything(port: number): Promise<unknown[]> {
  const url = `http://127.0.0.1:${port}`;
  using channel = new Channel(`127.0.0.1:${port}`);
  const other = new Etcd3({ hosts: url });
  const page = async (path: string, init?: RequestInit) => (await fetch(url + path, init)).status;
  const watch = async () => {
    const call = channel.bidi(Watch.method.watch);
    await call.send({ requestUnion: { case: "createRequest", value: { key: bytes("k") } } });
    for await (const response of call) return response.created;
    return undefined;
  };
  const value = Buffer.from("v").toString("base64");
  try {
    return await Promise.all([
      channel.unary(KV.method.put, { key: bytes("k"), value: bytes("v") }).then(({ header }) => header !== undefined),
      channel.unary(Lease.method.leaseGrant, { TTL: 60n }).then((lease) => lease.TTL),
      channel.unary(Maintenance.method.status, {}).then((status) => status.version !== ""),
      watch(),
      other
        .put("npm")
        .value("v")
        .then((reply) => reply.header !== undefined),
      page("/v3/kv/put", { method: "POST", body: JSON.stringify({ key: value, value }) }),
      page("/v2/keys/k", { method: "PUT", body: new URLSearchParams({ value: "v" }) }),
      page("/health"),
      page("/readyz"),
      page("/version"),
      page("/metrics"),
    ]);
  } finally {
    other.close();
  }
}

describe("requests that arrive as soon as the port is open", () => {
  it.each(["one data directory", "new ones"])(
    `are answered, ${STARTS} times on %s`,
    async (directories) => {
      for (let i = 0; i < STARTS; i++) {
        const port = await freePort();
        const dataDir = dir.join(directories === "new ones" ? `new${i}` : "same");
        const options = { dataDir, listenClientUrls: [`http://127.0.0.1:${port}`], enableV2: true };
        await using member = startMember(options);
        await portOpens(port);
        const answers = await askEverything(port).catch((error: unknown) => error);
        const created = i === 0 || directories === "new ones" ? 201 : 200;
        expect([i, answers]).toEqual([i, [true, 60n, true, true, true, 200, created, 200, 200, 200, 200]]);
        member.kill();
        await member.waitForExit();
      }
    },
    scaled(60_000 + STARTS * 30_000),
  );
});

/** A cluster that answers a joining member when the test says so. */
async function slowCluster() {
  const asked = Promise.withResolvers<ServerResponse>();
  const server = createServer((_, response) => asked.resolve(response)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const close = () => server.close().closeAllConnections();
  return { url, asked: asked.promise, [Symbol.dispose]: close };
}

it("a request that waits for the start of a member keeps its deadline, and fails if the start fails", async () => {
  using cluster = await slowCluster();
  const [client, peer] = [await freePort(), await freePort()];
  const starting = Etcd.start({
    inMemory: true,
    name: "joiner",
    initialClusterState: "existing",
    initialCluster: { joiner: `http://127.0.0.1:${peer}`, other: cluster.url },
    listenPeerUrls: [`http://127.0.0.1:${peer}`],
    listenClientUrls: [`http://127.0.0.1:${client}`],
  });
  starting.catch(() => undefined);
  const asked = await cluster.asked;
  using channel = new Channel(`127.0.0.1:${client}`);
  const put = (timeoutMs: number) => channel.unary(KV.method.put, { key: bytes("k") }, { timeoutMs });
  const post = (headers: Record<string, string>) =>
    fetch(`http://127.0.0.1:${client}/v3/kv/put`, { method: "POST", headers, body: `{"key":"aw=="}` });
  const page = fetch(`http://127.0.0.1:${client}/metrics`).then((response) => response.status);
  const results = Promise.allSettled([put(60_000), post({}).then((response) => response.status), page]);
  await expect(put(200)).rejects.toMatchObject({ status: Status.DEADLINE_EXCEEDED });
  expect((await post({ "grpc-timeout": "200m" })).status).toBe(504);
  asked.writeHead(200).end("this is no cluster");
  expect(await results).toMatchObject([
    { status: "rejected", reason: { status: Status.UNAVAILABLE } },
    { status: "fulfilled", value: 503 },
    { status: "fulfilled", value: 503 },
  ]);
  await expect(starting).rejects.toThrow();
});

it("requests before the first election wait for it, including those that require a leader", async () => {
  const names = ["m1", "m2", "m3"];
  const peers = await Promise.all(names.map(async () => `http://127.0.0.1:${await freePort()}`));
  const initialCluster = Object.fromEntries(names.map((name, i) => [name, peers[i] as string]));
  const start = (i: number) =>
    Etcd.start({ inMemory: true, name: names[i] as string, listenPeerUrls: [peers[i] as string], initialCluster });
  await using first = await start(0);
  const url = first.clientUrls[0] as string;
  using channel = new Channel(target(url));
  const metadata = Metadata.of({ hasleader: "true" });
  const answers = Promise.all([
    channel.unary(KV.method.put, { key: bytes("a") }).then(() => "put"),
    channel.unary(KV.method.put, { key: bytes("b") }, { metadata }).then(() => "put with a leader"),
    fetch(`${url}/health`).then((response) => response.status),
  ]);
  await using _second = await start(1);
  expect(await answers).toEqual(["put", "put with a leader", 200]);
});

it("a member without a leader reports that after a timeout, so that clients try another member", async () => {
  const peers = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const initialCluster = { alone: peers[0] as string, gone: peers[1] as string };
  const options = { inMemory: true, name: "alone", listenPeerUrls: [peers[0] as string], initialCluster };
  await using member = await Etcd.start(options);
  const url = member.clientUrls[0] as string;
  using channel = new Channel(target(url));
  const metadata = Metadata.of({ hasleader: "true" });
  await expect(channel.unary(KV.method.put, { key: bytes("a") }, { metadata })).rejects.toThrow("no leader");
  expect(await (await fetch(`${url}/health`)).text()).toContain("RAFT NO LEADER");
});
