import { create } from "@bufbuild/protobuf";
import { PutRequestSchema, RangeRequestSchema } from "@keelson/proto";
import { expect, it } from "vitest";
import { ITSELF } from "../../src/auth/caller.ts";
import { CalmCluster, serverOf } from "./calm-cluster.ts";
import type { SimMember } from "./sim-member.ts";

const SEEDS = [1, 2, 3];
const key = new Uint8Array([1]);
const put = (member: SimMember | undefined, value: number) =>
  serverOf(member).kv.put(create(PutRequestSchema, { key, value: new Uint8Array([value]) }), ITSELF);

it.each(SEEDS)("a leader that stops transfers the leadership before an election is due (seed %i)", async (seed) => {
  const cluster = new CalmCluster(seed);
  const { leader } = await cluster.elected();
  const startMs = cluster.clock.monotonicMs();
  await cluster.settled(serverOf(leader).handOver());
  expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(200);
  leader.killProcess();
  const next = await cluster.elected();
  expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(200);
  await cluster.settled(put(next.leader, 1));
});

it.each(SEEDS)("a member that restarts with a different state serves no data (seed %i)", async (seed) => {
  const cluster = new CalmCluster(seed);
  const { leader, followers } = await cluster.elected();
  const [bad] = followers as [SimMember];
  await cluster.settled(put(leader, 0));
  const { state } = serverOf(bad).member;
  const apply = state.apply.bind(state);
  state.apply = (request, ...at) => {
    if (request.put !== undefined) request.put.value = new Uint8Array([9]);
    return apply(request, ...at);
  };
  await cluster.settled(put(leader, 1));
  await cluster.until("the write on the other member", () => state.mvcc.revision === 3);
  await cluster.settled(serverOf(bad).stop());
  bad.killProcess();
  await cluster.settled(bad.start());
  const { member, kv } = serverOf(bad);
  expect(String(member.damage)).toContain("is not the quorum's: remove it");
  const read = kv.range(create(RangeRequestSchema, { key, serializable: true }), ITSELF);
  await expect(cluster.settled(read)).rejects.toThrow("etcdserver: corrupt cluster");
});
