import { create } from "@bufbuild/protobuf";
import { LeaseGrantRequestSchema, PutRequestSchema } from "@keelson/proto";
import type { KvStore } from "@keelson/storage";
import { Prng, SimClock } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { ITSELF } from "../../src/auth/caller.ts";
import { CalmCluster, serverOf } from "./calm-cluster.ts";
import { ADAPTIVE_TIMING, type SimMember, type Timing } from "./sim-member.ts";

const ID = 7n;

async function start(seed: number, timing: Timing = ADAPTIVE_TIMING) {
  const cluster = new CalmCluster(seed, {}, new SimClock(), timing);
  const { leader, followers } = await cluster.elected();
  await cluster.pass(3_000);
  const { member, lease } = serverOf(leader);
  const grant = (TTL: bigint) => cluster.settled(lease.grant(create(LeaseGrantRequestSchema, { TTL, ID }), ITSELF));
  return { cluster, leader, followers: followers as [SimMember, SimMember], member, lease, grant };
}

/** Kills the leader, and returns the time per term until the others have elected a new one. A split vote takes another term. */
async function failoverMs(cluster: CalmCluster): Promise<number> {
  const startMs = cluster.clock.monotonicMs();
  const { term } = serverOf(cluster.leader).member;
  cluster.leader?.cutPower();
  const next = await cluster.until("a new leader", () => cluster.leader, 60_000);
  return (cluster.clock.monotonicMs() - startMs) / (serverOf(next).member.term - term);
}

describe.each([1, 2])("seed %i", (seed) => {
  it("a healthy cluster replaces a dead leader within two base timeouts, and a restart extends no timeout", async () => {
    expect(await failoverMs((await start(seed)).cluster)).toBeLessThan(2_500);
    const { cluster, followers } = await start(seed);
    followers[0].cutPower();
    await cluster.pass(20_000);
    await cluster.settled(followers[0].start());
    await cluster.pass(5_000);
    expect(cluster.members.map((m) => serverOf(m).member.electionMs)).toEqual([1_250, 1_250, 1_250]);
  });

  it("members that pause for seconds stop causing elections, and fail over fast again when they are calm", async () => {
    const elections = async (timing: Timing) => {
      const { cluster, member } = await start(seed, timing);
      const rng = new Prng(seed);
      const pauseEach = async () => {
        await cluster.pause([(await cluster.elected()).leader], rng.between(2_500, 4_000));
        await cluster.pause((await cluster.elected()).followers, rng.between(2_500, 4_000));
        await cluster.pass(5_000);
      };
      await pauseEach();
      const { term } = member;
      for (let i = 0; i < 8; i++) await pauseEach();
      return { cluster, count: member.term - term };
    };
    expect((await elections({ ...ADAPTIVE_TIMING, maxElectionMs: undefined })).count).toBeGreaterThan(7);
    const { cluster, count } = await elections(ADAPTIVE_TIMING);
    expect(count).toBe(0);
    await cluster.pass(600_000);
    expect(await failoverMs(cluster)).toBeLessThan(2_500);
  });

  it.each(["leader", "followers"] as const)("a lease does not age during a pause of the %s", async (who) => {
    const { cluster, leader, followers, member, lease, grant } = await start(seed);
    await cluster.pause(cluster.members, 4_000);
    await cluster.pass(2_000);
    const { term } = member;
    expect((await grant(4n)).TTL).toBe(4n);
    await cluster.pass(1_300);
    await cluster.pause(who === "leader" ? [leader] : followers, 6_000);
    await cluster.pass(500);
    const startMs = cluster.clock.monotonicMs();
    expect(await cluster.settled(lease.renew(ID, ITSELF))).toBe(4);
    expect(member.term).toBe(term);
    await cluster.until("the end of the lease", () => !member.state.lessor.has(ID));
    expect(cluster.clock.monotonicMs() - startMs).toBeGreaterThan(3_990);
    expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(4_700);
  });

  it("a leader with an extended timeout confirms no renewal when it is cut off", async () => {
    const { cluster, leader, followers, member, lease, grant } = await start(seed);
    await cluster.pause(cluster.members, 4_000);
    await cluster.pass(2_000);
    await grant(4n);
    cluster.network.partition([leader.id], [followers[0].id, followers[1].id]);
    await cluster.pass(1_300);
    expect(member.isLeader).toBe(true);
    await expect(cluster.settled(lease.renew(ID, ITSELF))).rejects.toThrow("request timed out");
  });

  it("late renewals of a short lease write nothing", async () => {
    const { cluster, member, lease, grant } = await start(seed, {});
    await grant(9n);
    const { commit } = member.status();
    for (let i = 0; i < 8; i++) {
      await cluster.pass(7_000);
      expect(await cluster.settled(lease.renew(ID, ITSELF))).toBe(9);
    }
    expect(member.status().commit).toBe(commit);
  });

  it("a follower sends a renewal to a paused leader once", async () => {
    const { cluster, leader, followers, member, grant } = await start(seed);
    await cluster.pause(cluster.members, 4_000);
    await grant(4n);
    const paused = cluster.pause([leader], 5_000);
    const renewed = serverOf(followers[0]).lease.renew(ID, ITSELF);
    await paused;
    expect(await cluster.settled(renewed)).toBe(4);
    expect(member.view.lessor.renewed).toBe(1);
  });
});

it("a leader that waits for the CPU during its fsyncs does not blame its disk", async () => {
  const throttled = new Map<string, SimMember>();
  const clock = new SimClock();
  const store = (inner: KvStore, name: string): KvStore => ({
    get: (key) => inner.get(key),
    scan: (options) => inner.scan(options),
    close: () => inner.close(),
    [Symbol.asyncDispose]: () => inner[Symbol.asyncDispose](),
    write: async (ops, options) => {
      const view = throttled.get(name)?.view;
      if (options.sync && view !== undefined) {
        view.pause();
        await clock.sleep(400);
        view.resume();
      }
      await inner.write(ops, options);
    },
  });
  const cluster = new CalmCluster(1, { store }, clock);
  const { leader } = await cluster.elected();
  throttled.set(leader.name, leader);
  const { kv, member } = serverOf(leader);
  for (let i = 0; i < 30; i++) {
    await cluster.settled(kv.put(create(PutRequestSchema, { key: new Uint8Array([1]) }), ITSELF));
    await cluster.pass(300);
    expect(member.isLeader).toBe(true);
  }
});

it("an idle cluster handles at most 32 timers and messages a second", async () => {
  const { cluster } = await start(1);
  const before = cluster.clock.eventsRun;
  await cluster.pass(60_000);
  // Three members tick four times a second, and the leader exchanges two messages with each follower.
  expect((cluster.clock.eventsRun - before) / 60).toBeLessThanOrEqual(32);
});
