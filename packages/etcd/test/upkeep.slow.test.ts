import { randomBytes } from "node:crypto";
import { Etcd } from "@keelson/etcd";
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Cluster,
  DowngradeRequest_DowngradeAction,
  KV,
  Maintenance,
} from "@keelson/proto";
import { eventually, scaled, tempDir } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { bytes, type TestClient, TestCluster } from "./support.ts";

const CALL = { timeoutMs: 20_000 };
/** A figure without labels. */
async function metric(url: string, name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1]);
}

const EVERYTHING = { key: bytes("\0"), rangeEnd: bytes("\0") };

const statusOf = (client: TestClient) => client.channel.unary(Maintenance.method.status, {}, CALL);
const alarmsOf = async (client: TestClient) =>
  (await client.channel.unary(Maintenance.method.alarm, { action: 0 }, CALL)).alarms.map((a) => a.alarm);

it("a full store rejects writes, allows deletes, and accepts writes again automatically", async () => {
  const quota = 24 * 1024 * 1024;
  await using cluster = await TestCluster.start(3, {
    quotaBackendBytes: quota,
    heartbeatMs: 100,
    electionMs: 1_000,
    snapshotCount: 20,
    snapshotCatchUpEntries: 20,
  });
  const client = cluster.client(0);
  const value = randomBytes(250_000); // cannot be compressed
  const put = (i: number) => client.channel.unary(KV.method.put, { key: bytes(`k${i}`), value }, CALL);
  let written = 0;
  const fill = async () => {
    for (;;) await put(written++);
  };
  await expect(fill()).rejects.toThrow("etcdserver: mvcc: database space exceeded");
  expect(written).toBeGreaterThan(90);
  await eventually(async () => (await alarmsOf(client)).length > 0);
  // For everybody, and also what is small; but not reads.
  await expect(cluster.client(1).put("small", "1")).rejects.toThrow("etcdserver: mvcc: database space exceeded");
  expect((await cluster.client(2).get("k1")).kvs).toHaveLength(1);
  const full = await statusOf(client);
  expect(full).toMatchObject({ dbSizeQuota: BigInt(quota), errors: [expect.stringContaining("alarm:NOSPACE")] });

  const { header } = await client.channel.unary(KV.method.deleteRange, EVERYTHING, CALL);
  await client.channel.unary(KV.method.compact, { revision: header?.revision ?? 0n, physical: true }, CALL);
  await eventually(async () => (await alarmsOf(client)).length === 0);
  const url = cluster.members[0]?.clientUrls[0] as string;
  const filesShrink = async () => {
    // Also moves the log on, whose old entries hold the values, too.
    for (let i = 0; i < 45; i++) await client.put("small", String(i));
    return (await metric(url, "keelson_etcd_files_size_bytes")) < quota / 4;
  };
  await eventually(filesShrink, { timeoutMs: 60_000, what: "the files shrink" });
  expect((await statusOf(client)).dbSize).toBeLessThan(full.dbSize / 4n);
});

describe.each([
  ["well", () => Buffer.alloc(1_000_000, "kind: ConfigMap, metadata: {namespace: default}\n")],
  ["not at all", () => randomBytes(1_000_000)],
])("with values that compress %s", (_title, value) => {
  it("an alert on the quota fires before writes are refused, and upstream's recipe ends it", async () => {
    const quota = 16 * 1024 * 1024;
    await using cluster = await TestCluster.start(1, { quotaBackendBytes: quota });
    const client = cluster.client(0);
    const url = cluster.members[0]?.clientUrls[0] as string;
    const share = async () =>
      (await metric(url, "etcd_mvcc_db_total_size_in_bytes")) / (await metric(url, "etcd_server_quota_backend_bytes"));
    const put = (key: string) => client.channel.unary(KV.method.put, { key: bytes(key), value: value() }, CALL);
    const shares: number[] = [];
    const fill = async () => {
      for (;;) {
        await put("same key");
        shares.push(await share());
      }
    };
    await expect(fill()).rejects.toThrow("etcdserver: mvcc: database space exceeded");
    // The write that was refused has 6 % of the quota.
    expect(shares.findIndex((s) => s > 0.8)).toBeLessThan(shares.length - 1);
    expect(shares.at(-1)).toBeGreaterThan(0.9);
    await eventually(async () => (await fetch(`${url}/health`)).status === 503);
    const { dbSize, dbSizeInUse, dbSizeQuota, header } = await statusOf(client);
    expect(Number(dbSize) / quota).toBeCloseTo(await share(), 5);
    expect([dbSizeInUse, dbSizeQuota]).toEqual([dbSize, BigInt(quota)]);

    await client.channel.unary(KV.method.compact, { revision: header?.revision ?? 0n }, CALL);
    await client.channel.unary(Maintenance.method.defragment, {}, CALL);
    expect(await share()).toBeLessThan(0.1);
    const { alarms } = await client.channel.unary(Maintenance.method.alarm, { action: 0 }, CALL);
    for (const { memberID, alarm } of alarms) {
      await client.channel.unary(
        Maintenance.method.alarm,
        { action: AlarmRequest_AlarmAction.DEACTIVATE, memberID, alarm },
        CALL,
      );
    }
    await put("again");
    expect((await fetch(`${url}/health`)).status).toBe(200);
  });
});

it("a write larger than the free space raises the alarm, which lasts until it is disarmed", async () => {
  await using cluster = await TestCluster.start(1, { quotaBackendBytes: 100_000 });
  const client = cluster.client(0);
  const url = cluster.members[0]?.clientUrls[0] as string;
  await expect(client.put("large", "x".repeat(200_000))).rejects.toThrow("database space exceeded");
  const [alarm] = await eventually(async () => {
    const active = await alarmsOf(client);
    return active.length > 0 ? active : undefined;
  });
  expect(alarm).toBe(1);
  const health = await fetch(`${url}/health`);
  expect([health.status, await health.text()]).toEqual([503, '{"health":"false","reason":"ALARM NOSPACE"}\n']);
  const { server } = cluster.members[0] as Etcd;
  const disarm = { action: AlarmRequest_AlarmAction.DEACTIVATE, memberID: server.id, alarm: AlarmType.NOSPACE };
  await client.channel.unary(Maintenance.method.alarm, disarm, CALL);
  await client.put("small", "1");
  expect((await fetch(`${url}/health`)).status).toBe(200);
});

it("reports an unlimited quota as upstream does, which fires no alert", async () => {
  await using etcd = await Etcd.start({ inMemory: true, quotaBackendBytes: -1 });
  expect(await metric(etcd.clientUrls[0] as string, "etcd_server_quota_backend_bytes")).toBe(-1);
});

it("compacts automatically, on one schedule for the cluster", async () => {
  await using cluster = await TestCluster.start(3, { autoCompaction: { periodMs: 1_000 } });
  const client = cluster.client(0);
  for (let i = 0; i < 10; i++) await client.put("a", String(i));
  await eventually(() => cluster.running.every((m) => m.server.member.state.mvcc.compactRevision >= 11));
  await expect(client.get("a", { revision: 5n })).rejects.toThrow("required revision has been compacted");
  expect(await client.value("a")).toBe("9");
});

it("a downgrade is validated, enabled, shown and cancelled", async () => {
  await using cluster = await TestCluster.start(1);
  const client = cluster.client(0);
  const { VALIDATE: validate, ENABLE: enable, CANCEL: cancel } = DowngradeRequest_DowngradeAction;
  const downgrade = (action: DowngradeRequest_DowngradeAction, version = "") =>
    client.channel.unary(Maintenance.method.downgrade, { action, version }, CALL);
  await expect(downgrade(validate, "3.5")).rejects.toThrow("etcdserver: invalid downgrade target version");
  await expect(downgrade(cancel)).rejects.toThrow("etcdserver: no inflight downgrade job");
  expect((await downgrade(validate, "3.6")).version).toBe("3.7");
  expect((await downgrade(enable, "3.6.0")).version).toBe("3.7");
  await expect(downgrade(enable, "3.6.0")).rejects.toThrow("etcdserver: cluster has a downgrade job in progress");
  await eventually(async () => (await statusOf(client)).storageVersion === "3.6.0");
  // It outlives the process.
  await cluster.stopMember(0);
  await cluster.startMember(0);
  using again = cluster.client(0);
  expect((await statusOf(again)).downgradeInfo).toMatchObject({ enabled: true, targetVersion: "3.6.0" });
  await again.channel.unary(Maintenance.method.downgrade, { action: cancel }, CALL);
  await eventually(async () => (await statusOf(again)).storageVersion === "3.7.0");
});

it("accepts the configured number of learners", async () => {
  await using cluster = await TestCluster.start(1, { maxLearners: 2 });
  const client = cluster.client(0);
  const add = (port: number) =>
    client.channel.unary(Cluster.method.memberAdd, { peerURLs: [`http://127.0.0.1:${port}`], isLearner: true }, CALL);
  await add(1);
  await add(2);
  await expect(add(3)).rejects.toThrow("etcdserver: too many learner members in cluster");
});

it(
  "a store that is full of history accepts writes again after a restart with adaptive compaction",
  async () => {
    await using directory = await tempDir("full");
    const options = { dataDir: directory.path, quotaBackendBytes: 2 ** 22 };
    const value = randomBytes(250_000).toString("base64");
    const call = async ({ clientUrls }: Etcd, path: string, body: object) =>
      await (await fetch(`${clientUrls[0]}/v3/kv/${path}`, { method: "POST", body: JSON.stringify(body) })).text();
    {
      await using before = await Etcd.start(options);
      for (let i = 0; i < 20; i++) await call(before, "put", { key: btoa("old"), value });
      await eventually(async () => (await call(before, "put", { key: btoa("new") })).includes("space exceeded"));
    }
    await using after = await Etcd.start({ ...options, autoCompaction: { historyBytes: 2 ** 26 } });
    await expect
      .poll(() => call(after, "put", { key: btoa("new"), value }), { timeout: scaled(50_000), interval: 500 })
      .toContain("revision");
    expect(await call(after, "range", { key: btoa("old") })).toContain(value);
  },
  scaled(90_000),
);
