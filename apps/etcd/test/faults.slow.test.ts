import { mkdir } from "node:fs/promises";
import { EtcdClient } from "@keelson/etcd-client";
import { CheckedLoad } from "@keelson/etcd-client/testing";
import { Cluster } from "@keelson/proto";
import { eventually, freePort, Prng, type ProcessHandle, scaled, startProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { canMount, FaultyCluster, SIZE } from "./faulty-cluster.ts";
import { MAIN, startEtcd } from "./support.ts";

const TIMEOUT = { timeout: scaled(600_000) };
/** Number of random faults after one of each kind: `KEELSON_FAULTS=50 SEED=7`. */
const ROUNDS = Number(process.env["KEELSON_FAULTS"] ?? 0);
const SEED = Number(process.env["SEED"] ?? 1);

/** Faults. Each one waits until the other members acknowledge writes without the victim, then ends. */
const FAULTS: Readonly<Record<string, (c: FaultyCluster, load: CheckedLoad, leader: number) => Promise<void>>> = {
  "kill -9 of the leader": (c, _load, leader) => c.killAndRestart(leader),
  "the leader stops and goes on": async (c, load, leader) => {
    c.signal(leader, "SIGSTOP");
    await load.more(20);
    c.signal(leader, "SIGCONT");
  },
  "the leader is cut off": async (c, load, leader) => {
    c.network.isolate(leader, SIZE);
    await load.more(20);
  },
  "a follower is cut off": async (c, load, leader) => {
    c.network.isolate((leader + 1) % SIZE, SIZE);
    await load.more(20);
  },
  "the leader is heard by one follower only": async (c, load, leader) => {
    c.network.set(leader, (leader + 1) % SIZE, { open: false });
    await load.more(20);
  },
  "packets are late and lost": async (c, load) => {
    for (let from = 0; from < SIZE; from++)
      for (let to = 0; to < SIZE; to++) c.network.set(from, to, { delayMs: 20, loss: 0.05 });
    await load.more(20);
  },
  "the leader's disk is full": (c, load, leader) => c.withFullDisk(leader, () => load.more(20)),
  "the leader's clock jumps": async (c, load, leader) => {
    c.signal(leader, "SIGUSR2");
    await load.more(20);
  },
};

it("keeps histories linearizable and watches complete under faults of real processes", TIMEOUT, async () => {
  await using cluster = await FaultyCluster.start();
  const load = new CheckedLoad(cluster.endpoints);
  const rng = new Prng(SEED);
  const names = Object.keys(FAULTS);
  const plan = [...names, ...Array.from({ length: ROUNDS }, () => rng.pick(names))];
  await load.more(20);
  for (const name of plan) {
    await FAULTS[name]?.(cluster, load, await cluster.leader());
    cluster.network.heal();
    await load.more(20);
  }
  await load.check();
  process.stderr.write(
    `SEED=${SEED}: ${plan.length} faults, ${load.history.operations().length} operations, ${load.acknowledged} writes acknowledged\n`,
  );
});

it("loses nothing when all three members are replaced one by one under load, the leader first", TIMEOUT, async () => {
  await using cluster = await FaultyCluster.start();
  await using dir = await tempDir("replace");
  const call = { timeoutMs: 10_000 };
  const fresh: ProcessHandle[] = [];
  const endpoints = [...cluster.endpoints];
  const newEndpoints = await Promise.all(endpoints.map(async () => `http://127.0.0.1:${await freePort()}`));
  const load = new CheckedLoad([...endpoints, ...newEndpoints]);
  try {
    for (const [i, url] of newEndpoints.entries()) {
      const old = i === 0 ? await cluster.leader() : endpoints.findIndex((e) => e !== "");
      const peer = `http://127.0.0.1:${await freePort()}`;
      await using admin = new EtcdClient({
        endpoints: [...endpoints.filter((e) => e !== ""), ...newEndpoints.slice(0, i)],
      });
      const { member, members } = await admin.call(
        "write",
        Cluster.method.memberAdd,
        { peerURLs: [peer], isLearner: true },
        call,
      );
      const initial = members.map((m) => `${m.ID === member?.ID ? `n${i}` : m.name}=${m.peerURLs[0]}`).join(",");
      const handle = startEtcd([
        `--name=n${i}`,
        `--data-dir=${dir.join(`n${i}`)}`,
        `--listen-client-urls=${url}`,
        `--advertise-client-urls=${url}`,
        `--listen-peer-urls=${peer}`,
        `--initial-advertise-peer-urls=${peer}`,
        `--initial-cluster=${initial}`,
        "--initial-cluster-state=existing",
      ]);
      fresh.push(handle);
      await handle.waitForLine(/ready to serve client requests/, 60_000);
      const promote = () => admin.call("write", Cluster.method.memberPromote, { ID: member?.ID ?? 0n }, call);
      await eventually(promote, { timeoutMs: 30_000, what: "the learner has caught up" });
      const gone = members.find((m) => m.name === `m${old}`);
      await admin.call("write", Cluster.method.memberRemove, { ID: gone?.ID ?? 0n }, call);
      endpoints[old] = "";
      await load.more(20);
    }
    await load.check(newEndpoints);
  } finally {
    for (const handle of fresh) await handle[Symbol.asyncDispose]();
  }
});

it.skipIf(!canMount)(
  "stops a member whose disk is full, with the reason, before it acknowledges a write that it cannot store",
  async () => {
    await using dir = await tempDir("full");
    await mkdir(dir.join("disk"));
    const client = `http://127.0.0.1:${await freePort()}`;
    const peer = `http://127.0.0.1:${await freePort()}`;
    const flags = [
      `--data-dir=${dir.join("disk", "data")}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
    ];
    const script = 'mount -t tmpfs -o size=16m tmpfs "$0" && exec "$@"';
    await using etcd = startProcess("unshare", [
      "-m",
      "sh",
      "-c",
      script,
      dir.join("disk"),
      process.execPath,
      MAIN,
      ...flags,
    ]);
    await etcd.waitForLine(/ready to serve client requests/, 60_000);
    await using writer = new EtcdClient({ endpoints: [client] });
    const value = "x".repeat(100) + Buffer.from(crypto.getRandomValues(new Uint8Array(60_000))).toString("latin1");
    const fill = async () => {
      for (let i = 0; i < 1_000; i++) await writer.put(`k${i}`, value, { timeoutMs: 60_000 });
    };
    await expect(fill()).rejects.toThrow();
    expect((await etcd.waitForExit(30_000)).code).toBe(1);
    expect(etcd.output()).toMatch(/no space left/i);
  },
);
