import { Maintenance } from "@keelson/proto";
import { eventually, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { EtcdCluster, type EtcdEvent } from "../src/index.ts";
import { TestClient } from "./support.ts";

it("three members keep their data over a restart of one, and of all", async () => {
  await using dir = await tempDir("cluster");
  const dataDir = dir.join("data");
  {
    await using cluster = await EtcdCluster.start(3, { dataDir });
    using client = new TestClient(cluster.member("m1").clientUrls[0] ?? "");
    await client.put("k", "1");
    await cluster.stop("m3");
    await client.put("k", "2");
    expect(cluster.endpoints).toHaveLength(2);
    const back = await cluster.restart("m3");
    using other = new TestClient(back.clientUrls[0] ?? "");
    expect(await other.value("k")).toBe("2");
  }
  await expect(EtcdCluster.start(1, { dataDir })).rejects.toThrow("belongs to a cluster of 3 members, not 1");
  await using again = await EtcdCluster.start(3, { dataDir });
  using client = new TestClient(again.endpoints[2] ?? "");
  expect(await client.value("k")).toBe("2");
});

it("reports leaders and alarms, and rejects impossible options", async () => {
  const events: EtcdEvent[] = [];
  await using cluster = await EtcdCluster.start(1, { onEvent: (event) => events.push(event) });
  const [member] = cluster.members;
  const memberID = member?.server.id ?? 0n;
  expect(events).toContainEqual({ type: "leader", leader: memberID, term: expect.any(Number), isSelf: true });
  using client = new TestClient(cluster.endpoints[0] ?? "");
  for (const action of [1, 2] as const) {
    await client.channel.unary(Maintenance.method.alarm, { action, memberID, alarm: 2 }, { timeoutMs: 10_000 });
  }
  await eventually(() => events.filter((e) => e.type === "alarms").length === 2, { what: "two changes" });
  expect(events.slice(-2)).toEqual([
    { type: "alarms", alarms: [{ memberId: memberID, alarm: "CORRUPT" }] },
    { type: "alarms", alarms: [] },
  ]);
  await cluster.stop("m1");
  await expect(cluster.restart("m1")).rejects.toThrow("m1 had its data in memory");
  expect(() => cluster.member("m1")).toThrow("no member m1 runs here: there are none");
  await expect(EtcdCluster.start(0)).rejects.toThrow("1 to 9 members, not 0");
});
