import { cp, rm } from "node:fs/promises";
import { EtcdClient } from "@keelson/etcd-client";
import { Cluster } from "@keelson/proto";
import { eventually, type ProcessHandle, scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { ProcessCluster, startEtcd } from "./support.ts";

const TIMEOUT = { timeout: scaled(600_000) };
const [A, B, C] = [0, 1, 2];
const REFUSAL = /member [0-9a-f]+ has already been bootstrapped, but the data directory is/;

async function stop(cluster: ProcessCluster, ...members: number[]): Promise<void> {
  for (const i of members) {
    cluster.process(i).kill("SIGTERM");
    expect((await cluster.process(i).waitForExit(30_000)).code).toBe(0);
  }
}

/** Expects a member to stop because its disk is not the one that the cluster has recorded. */
async function expectRefusal(member: ProcessHandle): Promise<void> {
  const { code } = await member.waitForExit(60_000);
  expect(member.output()).toMatch(REFUSAL);
  expect(member.output()).not.toContain("out of range");
  expect(code).toBe(1);
}

const clientOf = (cluster: ProcessCluster, ...members: number[]) =>
  new EtcdClient({ endpoints: members.map((i) => cluster.endpoints[i] as string) });

/** Members a and b acknowledge a write while c is down. Then a and b stop, and b loses its disk. */
async function loseDisk(cluster: ProcessCluster): Promise<void> {
  await stop(cluster, C);
  await using client = clientOf(cluster, A, B);
  await eventually(() => client.put("paid", "yes", { timeoutMs: 5_000 }), { timeoutMs: 30_000 });
  await stop(cluster, B, A);
  await rm(cluster.dir.join("m2"), { recursive: true });
}

it("does not let a member without its data vote, whatever the flags and the order of starts", TIMEOUT, async () => {
  await using cluster = await ProcessCluster.start(3);
  await loseDisk(cluster);

  // No other member runs that could report that b has run before. b learns it when c connects.
  await using early = startEtcd(cluster.flags(B));
  await early.waitForLine(/started etcd member/, 60_000);
  await using c = startEtcd(cluster.flags(C));
  await expectRefusal(early);

  await c.waitForLine(/started etcd member/, 60_000);
  for (const state of ["new", "existing"]) {
    await rm(cluster.dir.join("m2"), { recursive: true, force: true });
    await using late = startEtcd([...cluster.flags(B), `--initial-cluster-state=${state}`]);
    await expectRefusal(late);
  }
  expect(c.exit).toBeUndefined();

  await using a = startEtcd(cluster.flags(A));
  await a.waitForLine(/ready to serve client requests/, 60_000);
  await using client = clientOf(cluster, A, C);
  expect((await client.get("paid"))?.text).toBe("yes");

  // Follows the instructions in the message.
  const call = { timeoutMs: 20_000 };
  const { members } = await client.call("read", Cluster.method.memberList, {}, call);
  const lost = members.find((m) => m.name === "m2");
  await client.call("write", Cluster.method.memberRemove, { ID: lost?.ID ?? 0n }, call);
  await client.call("write", Cluster.method.memberAdd, { peerURLs: lost?.peerURLs ?? [] }, call);
  await rm(cluster.dir.join("m2"), { recursive: true, force: true });
  await using replaced = startEtcd([...cluster.flags(B), "--initial-cluster-state=existing"]);
  await replaced.waitForLine(/ready to serve client requests/, 60_000);
  await using own = clientOf(cluster, B);
  expect((await own.get("paid"))?.text).toBe("yes");
});

it("stops a member on an older copy of its data directory, and the others keep serving", TIMEOUT, async () => {
  await using cluster = await ProcessCluster.start(3);
  await stop(cluster, B);
  await cp(cluster.dir.join("m2"), cluster.dir.join("copy"), { recursive: true });
  await cluster.startMember(B);
  await using client = clientOf(cluster, A, C);
  await client.put("paid", "yes");
  await using own = clientOf(cluster, B);
  expect((await own.get("paid"))?.text).toBe("yes"); // b has acknowledged the entry
  await stop(cluster, B);
  await cp(cluster.dir.join("m2"), cluster.dir.join("right"), { recursive: true });
  await rm(cluster.dir.join("m2"), { recursive: true });
  await cp(cluster.dir.join("copy"), cluster.dir.join("m2"), { recursive: true });

  await using stale = startEtcd(cluster.flags(B));
  await expectRefusal(stale);
  expect([cluster.process(A).exit, cluster.process(C).exit]).toEqual([undefined, undefined]);
  await client.put("paid", "twice");

  await rm(cluster.dir.join("m2"), { recursive: true });
  await cp(cluster.dir.join("right"), cluster.dir.join("m2"), { recursive: true });
  await cluster.startMember(B);
  expect((await own.get("paid"))?.text).toBe("twice");
});

it("exits with code 0 when the member was removed, and serves nothing after a restart", TIMEOUT, async () => {
  await using cluster = await ProcessCluster.start(3);
  await using client = clientOf(cluster, A, C);
  await client.put("old", "data");
  const call = { timeoutMs: 20_000 };
  const { members } = await client.call("read", Cluster.method.memberList, {}, call);
  const idOf = (name: string) => ({ ID: members.find((m) => m.name === name)?.ID ?? 0n });
  const gone = /the member has been permanently removed from the cluster/;

  // c does not run when it is removed, so it learns that from the others.
  await stop(cluster, C);
  await eventually(() => client.call("write", Cluster.method.memberRemove, idOf("m3"), call), { timeoutMs: 30_000 });
  await using late = startEtcd(cluster.flags(C));
  expect((await late.waitForExit(60_000)).code).toBe(0);
  expect(late.output()).toMatch(gone);
  expect(late.output()).not.toContain("ready to serve client requests");

  await client.call("write", Cluster.method.memberRemove, idOf("m2"), call);
  expect((await cluster.process(B).waitForExit(60_000)).code).toBe(0);
  expect(cluster.process(B).output()).toMatch(gone);
  await using again = startEtcd(cluster.flags(B));
  expect((await again.waitForExit(60_000)).code).toBe(0);
  expect(again.output()).toMatch(gone);
});
