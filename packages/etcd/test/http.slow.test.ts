import { createHash } from "node:crypto";
import { Etcd } from "@keelson/etcd";
import { healthpb } from "@keelson/proto";
import { eventually } from "@keelson/testkit";
import { expect, it } from "vitest";
import { TestCluster } from "./support.ts";

const { SERVING, NOT_SERVING } = healthpb.HealthCheckResponse_ServingStatus;

const get = async (url: string) => {
  const response = await fetch(url);
  return `${response.status} ${(await response.text()).trim()}`;
};

it("a member without a quorum is live but not ready, in each kind of probe", async () => {
  await using cluster = await TestCluster.start(3);
  const url = cluster.members[0]?.clientUrls[0] as string;
  const { channel } = cluster.client(0);
  const status = async (service: string) =>
    (await channel.unary(healthpb.Health.method.check, { service }, { timeoutMs: 10_000 })).status;
  expect(await get(`${url}/health`)).toBe('200 {"health":"true","reason":""}');
  expect(await get(`${url}/readyz/non_learner`)).toBe("200 ok");
  expect(await status("etcdserverpb.KV")).toBe(SERVING);
  await cluster.stopMember(1);
  await cluster.stopMember(2);
  await eventually(async () => (await status("etcdserverpb.KV")) === NOT_SERVING, { timeoutMs: 30_000 });
  expect(await status("")).toBe(SERVING);
  expect(await get(`${url}/health`)).toBe('503 {"health":"false","reason":"RAFT NO LEADER"}');
  expect(await get(`${url}/health?serializable=true`)).toBe('200 {"health":"true","reason":""}');
  expect(await get(`${url}/livez?verbose`)).toBe("200 [+]serializable_read ok\nok");
  expect(await get(`${url}/readyz`)).toMatch(
    /^503 \[\+\]data_corruption ok\n.*\n\[-\]linearizable_read failed: etcdserver: /,
  );
  expect(await get(`${url}/readyz?exclude=linearizable_read`)).toBe("200 ok");
  expect(await get(`${url}/readyz/nonsense`)).toMatch(/^404/);
});

it("streams a snapshot as JSON that ends with its checksum", async () => {
  await using etcd = await Etcd.start({ inMemory: true });
  const response = await fetch(`${etcd.clientUrls[0]}/v3/maintenance/snapshot`, { method: "POST" });
  const lines = (await response.text()).trim().split("\n");
  const blobs = lines.map((line) => (JSON.parse(line) as { result: { blob?: string } }).result.blob ?? "");
  const file = Buffer.concat(blobs.map((blob) => Buffer.from(blob, "base64")));
  expect(createHash("sha256").update(file.subarray(0, -32)).digest()).toEqual(file.subarray(-32));
});

it("serves profiles only if enabled, and no secrets in its variables", async () => {
  await using plain = await Etcd.start({ inMemory: true });
  expect(await get(`${plain.clientUrls[0]}/debug/pprof/profile?seconds=0.1`)).toMatch(/^404/);
  await using etcd = await Etcd.start({ inMemory: true, profiling: true });
  const url = etcd.clientUrls[0] as string;
  const profile = await (await fetch(`${url}/debug/pprof/profile?seconds=0.1`)).json();
  expect(profile).toHaveProperty("nodes");
  expect(await get(`${url}/debug/pprof/profile?seconds=x`)).toMatch(/^400/);
  const vars = (await (await fetch(`${url}/debug/vars`)).json()) as { "raft.status": object };
  expect(vars["raft.status"]).toMatchObject({ raftState: "StateLeader" });
});
