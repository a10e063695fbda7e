import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { Etcd } from "@keelson/etcd";
import { Cluster } from "@keelson/proto";
import { eventually, freePort, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { TestClient, TestCluster } from "./support.ts";

it("a learner receives the state and is promoted, and a removed member stops", async () => {
  await using cluster = await TestCluster.start(3, { snapshotCount: 50, snapshotCatchUpEntries: 10 });
  const client = cluster.client(0);
  for (let i = 0; i < 100; i++) await client.put(`k${i}`, "v");
  const peer = `http://127.0.0.1:${await freePort()}`;
  const call = { timeoutMs: 10_000 };
  const added = await client.channel.unary(Cluster.method.memberAdd, { peerURLs: [peer], isLearner: true }, call);
  expect(added.members).toHaveLength(4);
  await expect(
    client.channel.unary(Cluster.method.memberPromote, { ID: added.member?.ID ?? 0n }, call),
  ).rejects.toThrow("etcdserver: can only promote a learner member which is in sync with leader");

  await using dir = await tempDir("joiner");
  const initialCluster = Object.fromEntries(cluster.running.map((m) => [m.server.config.name, m.peerUrls]));
  await using joiner = await Etcd.start({
    name: "m4",
    dataDir: dir.path,
    listenPeerUrls: [peer],
    initialCluster: { ...initialCluster, m4: peer },
    initialClusterState: "existing",
    heartbeatMs: 50,
    electionMs: 500,
    logger: silentLogger,
  });
  await joiner.ready;
  using own = new TestClient(joiner.clientUrls[0] as string);
  expect((await own.get("k99", { serializable: true })).kvs).toHaveLength(1);
  await expect(own.get("k99")).rejects.toThrow("etcdserver: rpc not supported for learner");
  await expect(own.put("a", "1")).rejects.toThrow("etcdserver: rpc not supported for learner");

  await eventually(async () => {
    const reply = await client.channel.unary(Cluster.method.memberPromote, { ID: joiner.server.id }, call);
    return reply.members.every((m) => !m.isLearner);
  });
  await eventually(async () => {
    await own.put("from the new one", "1");
    return true;
  });
  expect(await client.value("from the new one")).toBe("1");

  await client.channel.unary(Cluster.method.memberRemove, { ID: joiner.server.id }, call);
  await joiner.failed;
  await client.put("after", "1");
  const { members } = await client.channel.unary(Cluster.method.memberList, { linearizable: true }, call);
  expect(members.map((m) => m.name)).not.toContain("m4");
});

it("the replacement of a dead member can be added first, as a learner or a voter", async () => {
  await using cluster = await TestCluster.start(5);
  await cluster.stopMember(4);
  const { channel } = cluster.client(0);
  const add = async (isLearner: boolean) => {
    const peerURLs = [`http://127.0.0.1:${await freePort()}`];
    return channel.unary(Cluster.method.memberAdd, { peerURLs, isLearner }, { timeoutMs: 10_000 });
  };
  expect((await add(true)).members).toHaveLength(6);
  expect((await add(false)).members).toHaveLength(7);
  // The four members that run are a quorum of seven voters, but not of eight.
  expect((await add(false)).members).toHaveLength(8);
  await expect(add(false)).rejects.toThrow("etcdserver: unhealthy cluster");
});

it("changes of the membership that arrive together all take effect", async () => {
  await using cluster = await TestCluster.start(3, { strictReconfigCheck: false });
  const add = async (client: number) => {
    const peerURLs = [`http://127.0.0.1:${await freePort()}`];
    return cluster.client(client).channel.unary(Cluster.method.memberAdd, { peerURLs }, { timeoutMs: 10_000 });
  };
  const replies = await Promise.all([add(0), add(1)]);
  expect(new Set(replies.map(({ members }) => members.length))).toEqual(new Set([4, 5]));
});

it("a change of the membership that is lost with its leader is proposed again", async () => {
  await using cluster = await TestCluster.start(3, { strictReconfigCheck: false });
  const leader = await cluster.leaderIndex();
  await cluster.stopMember(leader);
  const { channel } = cluster.client((leader + 1) % 3);
  const peerURLs = [`http://127.0.0.1:${await freePort()}`];
  const { members } = await channel.unary(
    Cluster.method.memberAdd,
    { peerURLs, isLearner: true },
    { timeoutMs: 10_000 },
  );
  expect(members).toHaveLength(4);
});

it("a follower that loses its leader asks the next one to promote a learner", async () => {
  await using cluster = await TestCluster.start(3);
  const leader = await cluster.leaderIndex();
  const { channel } = cluster.client((leader + 1) % 3);
  // The learner has not started.
  const host = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(host, "listening");
  const peerURLs = [`http://127.0.0.1:${(host.address() as AddressInfo).port}`];
  const call = { timeoutMs: 10_000 };
  const { member } = await channel.unary(Cluster.method.memberAdd, { peerURLs, isLearner: true }, call);
  const stopped = cluster.stopMember(leader);
  await expect(channel.unary(Cluster.method.memberPromote, { ID: member?.ID ?? 0n }, call)).rejects.toThrow(
    "etcdserver: can only promote a learner member which is in sync with leader",
  );
  await stopped;
  host.close();
});

it("a learner starts while the only voter is down", async () => {
  await using cluster = await TestCluster.start(1);
  const voter = cluster.running[0] as Etcd;
  const peer = `http://127.0.0.1:${await freePort()}`;
  await cluster.client(0).channel.unary(Cluster.method.memberAdd, { peerURLs: [peer], isLearner: true });
  const options = {
    name: "m2",
    dataDir: `${cluster.dataDir(0)}-learner`,
    listenPeerUrls: [peer],
    initialCluster: { m1: voter.peerUrls, m2: peer },
    initialClusterState: "existing",
    heartbeatMs: 50,
    electionMs: 500,
  } as const;
  {
    await using learner = await Etcd.start(options);
    await learner.ready;
  }
  await cluster.stopMember(0);

  await using learner = await Etcd.start(options);
  using client = new TestClient(learner.clientUrls[0] as string);
  expect((await client.get("a", { serializable: true })).kvs).toEqual([]);
});

it("rejects a peer of another cluster", async () => {
  await using cluster = await TestCluster.start(1);
  const url = cluster.running[0]?.peerUrls[0] as string;
  const response = await fetch(`${url}/members`);
  expect(await response.json()).toMatchObject({ members: [{ name: "m1" }] });
  const { request } = await import("node:http");
  const status = await new Promise((resolve, reject) => {
    const headers = {
      Connection: "Upgrade",
      Upgrade: "keelson-raft/1",
      "X-Etcd-Cluster-ID": "bad",
      "X-Raft-To": "1",
      "X-Server-From": "1",
    };
    const req = request(`${url}/raft/stream`, { headers }, (res) => resolve([res.statusCode, res.headers["x-reason"]]));
    req.on("upgrade", () => reject(new Error("was let in")));
    req.on("error", reject);
    req.end();
  });
  expect(status).toEqual([412, expect.stringContaining("cluster ID mismatch")]);
});

it("a change of the membership waits for the next leader", async () => {
  await using cluster = await TestCluster.start(3);
  await cluster.client(0).put("a", "1");
  const { id: ID, member } = (cluster.members[0] as Etcd).server;
  const peerURLs = [...(member.view.members.get(ID)?.peerUrls ?? [])];
  const client = cluster.client(0);
  await Promise.all([cluster.stopMember(1), cluster.stopMember(2)]);
  await eventually(() => member.leader === 0n);
  const update = client.channel.unary(Cluster.method.memberUpdate, { ID, peerURLs }, { timeoutMs: 30_000 });
  await Promise.all([cluster.startMember(1), update]);
  expect((await update).members).toHaveLength(3);
});
