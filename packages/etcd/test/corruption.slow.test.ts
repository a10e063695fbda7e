import { open, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Etcd } from "@keelson/etcd";
import { Cluster, Maintenance } from "@keelson/proto";
import { eventually, Prng, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { bytes, TestClient, TestCluster } from "./support.ts";

const ALARMS = { action: 0 } as const;

/** Makes a member apply another value than the one in the log, as a flipped bit in memory or a defect would. */
function garble(member: Etcd | undefined): void {
  const state = member?.server.member.state;
  if (state === undefined) throw new Error("the member does not run");
  const apply = state.apply.bind(state);
  state.apply = (request, at, nowMs) => {
    if (request.put !== undefined) request.put.value = bytes("wrong");
    return apply(request, at, nowMs);
  };
}

it("detects a member with a different state within seconds; it serves no data while the others continue", async () => {
  await using cluster = await TestCluster.start(3);
  const leader = await cluster.leaderIndex();
  const bad = (leader + 1) % 3;
  const [good, wrong] = [cluster.client(leader), cluster.client(bad)];
  await good.put("a", "1");
  await cluster.converged();
  const member = cluster.members[bad]?.server.member;
  garble(cluster.members[bad]);
  const startMs = performance.now();
  await good.put("b", "1");
  await eventually(
    async () => {
      const { alarms } = await good.channel.unary(Maintenance.method.alarm, ALARMS);
      return alarms.some((a) => a.alarm === 2 && a.memberID === member?.id);
    },
    { what: "an alarm that names the member" },
  );
  process.stderr.write(`a member that differed was named after ${Math.round(performance.now() - startMs)} ms\n`);
  await eventually(() => member?.isCorrupt);
  for (const serializable of [true, false]) {
    await expect(wrong.get("a", { serializable })).rejects.toThrow("etcdserver: corrupt cluster");
  }
  await expect(wrong.put("a", "2")).rejects.toThrow("etcdserver: corrupt cluster");
  await good.put("a", "2");
  expect(await cluster.client((bad + 1) % 3).value("a")).toBe("2");

  // To repair it, the member is removed; its alarm would keep the others unhealthy.
  const health = `${cluster.members[leader]?.clientUrls[0]}/health`;
  expect((await fetch(health)).status).toBe(503);
  await good.channel.unary(Cluster.method.memberRemove, { ID: member?.id ?? 0n });
  await eventually(async () => (await fetch(health)).ok, { what: "a healthy cluster" });
});

it("a leader with a different state transfers the leadership", async () => {
  await using cluster = await TestCluster.start(3);
  const bad = await cluster.leaderIndex();
  await cluster.client(bad).put("a", "1");
  await cluster.converged();
  garble(cluster.members[bad]);
  await cluster.client(bad).put("b", "1");
  await eventually(() => cluster.members.some((m, i) => i !== bad && m?.server.member.isLeader === true) || undefined, {
    what: "another leader",
  });
  const other = cluster.client((bad + 1) % 3);
  await eventually(async () => (await other.put("a", "2")) !== undefined);
  expect(await other.value("a")).toBe("2");
});

it("a read detects a bit that flipped while the member was running", async () => {
  await using dir = await tempDir("rot");
  const dataDir = dir.join("data");
  const db = join(dataDir, "member", "db");
  const rng = new Prng("rot");
  const marks = Array.from({ length: 40 }, () =>
    rng
      .below(2 ** 32)
      .toString(16)
      .padStart(8, "0"),
  );
  {
    await using etcd = await Etcd.start({ dataDir });
    using client = new TestClient(etcd.clientUrls[0] as string);
    // More than fits into the cache, so that the read uses the file.
    for (const [i, mark] of marks.entries()) await client.put(`k${i}`, mark + "x".repeat(1_000_000));
    await etcd.server.member.reclaimRoom(0); // puts all into tables
  }
  await using etcd = await Etcd.start({ dataDir, logger: silentLogger });
  using client = new TestClient(etcd.clientUrls[0] as string);
  const flipped = marks[7] as string;
  expect(await flip(db, flipped)).toBeGreaterThan(0);
  await expect(client.get("k7", { serializable: true })).rejects.toThrow("etcdserver: corrupt cluster");
  await expect(client.get("k8", { serializable: true })).rejects.toThrow("etcdserver: corrupt cluster");
  expect(etcd.server.member.damage).toMatchObject({ code: "ERR_STORE_CORRUPT" });
});

/** Flips a bit in a running member's tables wherever `mark` stands; returns how often. */
async function flip(db: string, mark: string): Promise<number> {
  let count = 0;
  for (const name of await readdir(db)) {
    if (!name.endsWith(".ldb")) continue;
    await using file = await open(join(db, name), "r+");
    const content = await file.readFile();
    for (let at = content.indexOf(mark); at >= 0; at = content.indexOf(mark, at + 1), count++) {
      await file.write(Uint8Array.of((content[at] as number) ^ 1), 0, 1, at);
    }
  }
  return count;
}

it("the next start detects a flipped bit in any kind of file, and names the file", async () => {
  await using dir = await tempDir("flip");
  const dataDir = dir.join("data");
  const db = join(dataDir, "member", "db");
  // Several starts: tables, a manifest with history, and a log.
  for (let round = 0; round < 3; round++) {
    await using etcd = await Etcd.start({ dataDir });
    using client = new TestClient(etcd.clientUrls[0] as string);
    await Promise.all(Array.from({ length: 200 }, (_, i) => client.put(`k${i}`, `${round} ${"x".repeat(200)}`)));
  }
  const rng = new Prng("flip");
  const kinds = new Set<string>();
  for (const name of await readdir(db)) {
    const good = await readFile(join(db, name));
    // LevelDB's info log and its empty lock file: it never reads them.
    if (good.length === 0 || /^(LOG|LOCK)/.test(name)) continue;
    kinds.add(name.replace(/\d+/, "N"));
    const damaged = Buffer.from(good);
    const at = rng.below(good.length);
    damaged[at] = (damaged[at] as number) ^ (1 << rng.below(8));
    await writeFile(join(db, name), damaged);
    const outcome = await Etcd.start({ dataDir }).catch((error: unknown) => error);
    expect({ name, at, outcome }).toMatchObject({ name, at, outcome: { code: "ERR_ETCD_DATA_DIR" } });
    expect(String((outcome as Error).message)).toContain(db);
    await writeFile(join(db, name), good);
  }
  expect([...kinds].toSorted()).toEqual(["CURRENT", "KEELSON-STORE", "MANIFEST-N", "N.ldb", "N.log"]);
  await using etcd = await Etcd.start({ dataDir });
  using client = new TestClient(etcd.clientUrls[0] as string);
  expect(await client.value("k7")).toMatch(/^2 x/);
});
