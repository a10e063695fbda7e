import { create } from "@bufbuild/protobuf";
import {
  LeaseGrantRequestSchema,
  LeaseTimeToLiveRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
} from "@keelson/proto";
import { expect, it } from "vitest";
import { ITSELF } from "../../src/auth/caller.ts";
import { CalmCluster, serverOf } from "./calm-cluster.ts";
import type { SimMember } from "./sim-member.ts";

const SEEDS = [1, 2, 3, 4, 5];
const key = new Uint8Array([1]);
const ID = 7n;

/** Starts three members, and grants a lease with one key through a follower. */
async function withLease(seed: number, ttlS: number) {
  const cluster = new CalmCluster(seed);
  const { leader, followers } = await cluster.elected();
  const [follower] = followers as [SimMember];
  const { lease, kv } = serverOf(follower);
  const startMs = cluster.clock.monotonicMs();
  await cluster.settled(lease.grant(create(LeaseGrantRequestSchema, { TTL: BigInt(ttlS), ID }), ITSELF));
  await cluster.settled(kv.put(create(PutRequestSchema, { key, lease: ID }), ITSELF));
  const hasKey = async () =>
    (await cluster.settled(kv.range(create(RangeRequestSchema, { key }), ITSELF))).count === 1n;
  const leftS = async () => {
    const request = create(LeaseTimeToLiveRequestSchema, { ID });
    return Number((await cluster.settled(lease.timeToLive(request, ITSELF))).TTL);
  };
  /** Waits for the end of the lease, and returns how long it has lived. */
  const livedMs = async () => {
    const { mvcc } = serverOf(follower).member.state;
    await cluster.until("the end of the lease", () => mvcc.keys === 0, 60_000);
    return cluster.clock.monotonicMs() - startMs;
  };
  return { cluster, leader, lease, hasKey, leftS, livedMs };
}

it.each(SEEDS)("a lease without renewals expires after its TTL, with its keys (seed %i)", async (seed) => {
  const { livedMs, leftS } = await withLease(seed, 10);
  const lived = await livedMs();
  expect(lived).toBeGreaterThanOrEqual(9_990); // the clocks of the machines differ
  expect(lived).toBeLessThan(10_300);
  expect(await leftS()).toBe(-1);
});

it.each(SEEDS)("a lease is renewed through a follower, also when the leader changes (seed %i)", async (seed) => {
  const { cluster, leader, lease, hasKey, livedMs } = await withLease(seed, 4);
  for (let renewals = 0; renewals < 30; renewals++) {
    if (renewals === 10) leader.killProcess();
    expect(await cluster.settled(lease.renew(ID, ITSELF))).toBe(4);
    await cluster.pass(1_000);
  }
  expect(await hasKey()).toBe(true);
  const lived = await livedMs();
  expect(lived).toBeGreaterThan(30_000 + 2_900);
  expect(lived).toBeLessThan(60_000);
});

it.each(SEEDS)("a new leader neither extends a long lease nor expires it early (seed %i)", async (seed) => {
  const { cluster, leader, leftS, livedMs } = await withLease(seed, 60);
  await cluster.pass(50_000);
  leader.killProcess();
  // The last checkpoint was at 12 s, and the duration of an election is added.
  expect(await leftS()).toBeLessThanOrEqual(13);
  const lived = await livedMs();
  expect(lived).toBeGreaterThanOrEqual(59_980);
  expect(lived).toBeLessThan(68_000);
});
