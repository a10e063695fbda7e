import { cp } from "node:fs/promises";
import { Etcd } from "@keelson/etcd";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { TestClient, TestCluster } from "./support.ts";

it("the last member of three continues alone with its data, also after a second start with the flag", async () => {
  await using cluster = await TestCluster.start(3);
  using before = new TestClient(cluster.members[0]?.clientUrls[0] as string);
  await before.put("a", "1");
  await cluster.converged();
  const dataDir = cluster.dataDir(0);
  for (const i of [0, 1, 2]) await cluster.stopMember(i);
  for (const value of ["2", "3"]) {
    await using alone = await Etcd.start({
      name: "m1",
      dataDir,
      forceNewCluster: true,
      electionMs: 500,
      heartbeatMs: 50,
    });
    await alone.ready;
    using client = new TestClient(alone.clientUrls[0] as string);
    expect(await client.value("a")).toBe(value === "2" ? "1" : "2");
    await client.put("a", value);
    expect(alone.server.member.state.members.list().map((m) => m.name)).toEqual(["m1"]);
  }
  await using normal = await Etcd.start({ name: "m1", dataDir, electionMs: 500, heartbeatMs: 50 });
  using client = new TestClient(normal.clientUrls[0] as string);
  expect(await client.value("a")).toBe("3");
});

it("keeps acknowledged writes of a killed member that was alone already", async () => {
  await using dir = await tempDir("alone");
  // The commit index is written with the next heartbeat, which is not due before the copy.
  const options = { heartbeatMs: 9_000, electionMs: 45_000 };
  {
    await using etcd = await Etcd.start({ ...options, dataDir: dir.join("data") });
    using client = new TestClient(etcd.clientUrls[0] as string);
    for (const key of ["a", "b", "c"]) await client.put(key, "1");
    await cp(dir.join("data"), dir.join("killed"), { recursive: true });
  }
  await using etcd = await Etcd.start({ ...options, dataDir: dir.join("killed"), forceNewCluster: true });
  using client = new TestClient(etcd.clientUrls[0] as string);
  expect([await client.value("a"), await client.value("b"), await client.value("c")]).toEqual(["1", "1", "1"]);
});
