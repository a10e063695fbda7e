import { eventually } from "@keelson/testkit";
import { expect, it } from "vitest";
import type { EtcdOptions } from "../../src/index.ts";
import { TestCluster } from "../support.ts";
import { parseRequest } from "./answers.ts";
import { type CurlResponse, curl } from "./curl.ts";

const OPTIONS: Partial<EtcdOptions> = { enableV2: true };

function send(cluster: TestCluster, member: number, requests: readonly string[]): Promise<CurlResponse[]> {
  return curl(cluster.members[member]?.clientUrls[0] as string, requests.map(parseRequest));
}

/** Waits until all members hold the same, and returns it with the index. */
async function agreed(cluster: TestCluster): Promise<string> {
  return eventually(
    () => {
      const states = cluster.running.map(({ server }) => {
        const { v2 } = server.member.state;
        const [index, event] = [v2.index, v2.get("/", true, 0)];
        const history = v2.history.since(index, { path: "/", recursive: true }, 1_000);
        // What remains of a TTL depends on when one asks.
        return JSON.stringify([index, event, history], (name, value) => (name === "ttlS" ? undefined : value));
      });
      return new Set(states).size === 1 ? states[0] : undefined;
    },
    { what: "all members have the same v2 keys" },
  );
}

it("each of three members accepts writes, and all have them, over a change of the leader and restarts", async () => {
  await using cluster = await TestCluster.start(3, OPTIONS);
  for (let i = 0; i < 3; i++) {
    const [put, get] = await send(cluster, i, [`PUT /k${i} value=${i}&ttl=1000`, `GET /k${i}?quorum=true`]);
    expect([put?.status, get?.status]).toEqual([201, 200]);
  }
  const [soon] = await send(cluster, 0, ["PUT /short value=x&ttl=3"]);
  expect(soon?.status).toBe(201);
  const leader = await cluster.leaderIndex();
  await cluster.stopMember(leader, true);
  const other = (leader + 1) % 3;
  const [swapped, missed] = await send(cluster, other, [
    "PUT /k0?prevValue=0 value=swapped",
    "PUT /k0?prevValue=0 value=twice",
  ]);
  expect([swapped?.status, missed?.status]).toEqual([200, 412]);
  await cluster.startMember(leader);
  // The new leader ends what was begun under the old one.
  const next = Number(soon?.headers["x-etcd-index"]) + 1;
  const [ended] = await send(cluster, other, [`GET /short?wait=true&waitIndex=${next}`]);
  expect(ended?.body).toContain('"action":"expire"');
  const before = await agreed(cluster);
  for (let i = 0; i < 3; i++) await cluster.stopMember(i);
  await Promise.all([0, 1, 2].map((i) => cluster.startMember(i)));
  await Promise.all(cluster.running.map((member) => member.ready));
  expect(await agreed(cluster)).toBe(before);
  const watches = await send(cluster, 2, ["GET /k1?wait=true&waitIndex=1"]);
  expect(watches[0]?.body).toContain('"value":"1"');
});

it("a slow member receives the v2 keys and their history by snapshot, and its watches continue", async () => {
  await using cluster = await TestCluster.start(3, { ...OPTIONS, snapshotCount: 50, snapshotCatchUpEntries: 10 });
  const late = ((await cluster.leaderIndex()) + 1) % 3;
  await send(cluster, late, ["PUT /first value=1"]);
  await agreed(cluster);
  await cluster.stopMember(late);
  const writes = Array.from({ length: 150 }, (_, i) => `PUT /k${i % 40} value=${i}`);
  await send(cluster, (late + 1) % 3, writes);
  const member = await cluster.startMember(late);
  await member.ready;
  await agreed(cluster);
  const [past] = await send(cluster, late, ["GET /k7?wait=true&waitIndex=10"]);
  expect(past?.body).toContain('"value":"7"');
});
