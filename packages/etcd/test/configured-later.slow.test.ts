import { Etcd, type EtcdOptions } from "@keelson/etcd";
import { Auth, Cluster, KV, Lease } from "@keelson/proto";
import { freePort, type TempDir, tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, expect, it } from "vitest";
import { bytes, TestClient, text } from "./support.ts";

const NAMES = ["m1", "m2", "m3"] as const;
type Name = (typeof NAMES)[number];

let dir: TempDir;
let peers: Record<Name, string>;
beforeEach(async () => {
  dir = await tempDir("configured-later");
  const urls = await Promise.all(NAMES.map(async (name) => [name, `http://127.0.0.1:${await freePort()}`]));
  peers = Object.fromEntries(urls) as typeof peers;
});
afterEach(async () => await dir[Symbol.asyncDispose]());

/** Starts a member as a service does that has no settings yet: alone. */
const startAlone = (name: Name) => Etcd.start({ name, dataDir: dir.join(name) });

const startTogether = (name: Name, options: EtcdOptions = {}) =>
  Etcd.start({ name, dataDir: dir.join(name), listenPeerUrls: [peers[name]], initialCluster: peers, ...options });

const membersOf = async (etcd: Etcd) => {
  using client = new TestClient(etcd.clientUrls[0] ?? "");
  return (await client.channel.unary(Cluster.method.memberList, {}, {})).members.length;
};

it("members that ran alone before they were configured become one cluster", async () => {
  for (const name of NAMES) {
    await using etcd = await startAlone(name);
    using client = new TestClient(etcd.clientUrls[0] ?? "");
    // As fleetd does, which may be started at the same time.
    const { ID: lease } = await client.channel.unary(Lease.method.leaseGrant, { TTL: 30n }, {});
    await client.channel.unary(KV.method.put, { key: bytes("machine"), value: bytes(name), lease }, {});
  }
  const started = await Promise.all(NAMES.map((name) => startTogether(name)));
  try {
    await Promise.all(started.map((etcd) => etcd.ready));
    using first = new TestClient(started[0]?.clientUrls[0] ?? "");
    using last = new TestClient(started[2]?.clientUrls[0] ?? "");
    await first.put("written", "to m1");
    expect(text((await last.get("written")).kvs[0]?.value)).toBe("to m1");
    expect(await membersOf(started[1] as Etcd)).toBe(3);
  } finally {
    await Promise.all(started.map((etcd) => etcd.close()));
  }
});

it.each(["key", "lease", "user"] as const)("a member that ran alone keeps its store if it has a %s", async (kind) => {
  {
    await using etcd = await startAlone("m1");
    using client = new TestClient(etcd.clientUrls[0] ?? "");
    if (kind === "key") await client.put("kept", "yes");
    if (kind === "lease") await client.channel.unary(Lease.method.leaseGrant, { TTL: 3600n }, {});
    if (kind === "user") await client.channel.unary(Auth.method.userAdd, { name: "root", password: "secret" }, {});
  }
  await using etcd = await startTogether("m1");
  expect(await membersOf(etcd)).toBe(1);
});

it("a member that ran alone keeps its store if the cluster to join does not answer", async () => {
  await (await startAlone("m1")).close();
  await using etcd = await startTogether("m1", { initialClusterState: "existing" });
  expect(await membersOf(etcd)).toBe(1);
});
