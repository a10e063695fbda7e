import { EtcdClient } from "@keelson/etcd-client";
import { eventually, runEtcdctl, scaled, upstreamEtcdctl } from "@keelson/testkit";
import { expect, it } from "vitest";
import { FaultyCluster, SIZE } from "./faulty-cluster.ts";

/** Number of writes that have to time out: `KEELSON_LATE_WRITES=10000`. */
const LATE_WRITES = Number(process.env["KEELSON_LATE_WRITES"] ?? 100);
/** Writes during one fault. */
const BATCH = Math.min(250, Math.ceil(LATE_WRITES / 4));
const CONCURRENT = 25;
/** A leader goes on proposing for this time after it has lost its followers. */
const FLAGS = ["--heartbeat-interval=200", "--election-timeout=4000"];

/** Begins a fault after which writes at the leader time out and may still be applied, and returns what ends it. */
type Fault = (cluster: FaultyCluster, leader: number, followers: readonly number[]) => () => unknown;

const FAULTS: readonly Fault[] = [
  function followersStop(cluster, _leader, followers) {
    for (const i of followers) cluster.signal(i, "SIGSTOP");
    return () => followers.forEach((i) => cluster.signal(i, "SIGCONT"));
  },
  function leaderHearsNothing(cluster, leader, followers) {
    for (const i of followers) cluster.network.set(i, leader, { open: false });
    return () => cluster.network.heal();
  },
  function followersAreKilled(cluster, _leader, followers) {
    for (const i of followers) cluster.signal(i, "SIGKILL");
    return () => Promise.all(followers.map((i) => cluster.killAndRestart(i)));
  },
  function leaderIsCutOff(cluster, leader) {
    cluster.network.isolate(leader, SIZE);
    return () => cluster.network.heal();
  },
];

const etcdctl = await upstreamEtcdctl("3.5");

/**
 * Every write has a key of its own, so the key's version is the number of times that it was applied. Upstream's client sends a write to the next
 * endpoint when it takes a server's answer for its own timeout.
 */
it(`applies none of ${LATE_WRITES} timed-out writes of upstream's client twice`, {
  timeout: scaled(7_200_000),
}, async (context) => {
  if (!etcdctl.ok) return context.skip(etcdctl.reason);
  await using cluster = await FaultyCluster.start(FLAGS);
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  const late = new Set<string>();
  let written = 0;
  const writeMany = async (end: number) => {
    while (written < end) {
      const key = `once/${written++}`;
      const { code } = await runEtcdctl("3.5", cluster.endpoints, ["--command-timeout=500ms", "put", key, ""]);
      if (code !== 0) late.add(key);
    }
  };
  for (let round = 0; late.size < LATE_WRITES; round++) {
    const leader = await cluster.leader();
    const followers = [0, 1, 2].filter((i) => i !== leader);
    const end = FAULTS[round % FAULTS.length]?.(cluster, leader, followers);
    const last = written + BATCH;
    await Promise.all(Array.from({ length: CONCURRENT }, () => writeMany(last)));
    await end?.();
    await eventually(() => client.put("healed", `${round}`), { timeoutMs: 120_000, what: "the cluster is healthy" });
  }
  const { kvs } = await client.range({ prefix: "once/" });
  const applied = kvs.filter((kv) => late.has(kv.keyText)).length;
  process.stderr.write(`${late.size} of ${written} writes timed out, ${applied} of them were applied\n`);
  expect(applied).toBeGreaterThan(0);
  expect(kvs.filter((kv) => kv.version !== 1).map((kv) => `${kv.keyText} was applied ${kv.version} times`)).toEqual([]);
});
