import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { importDataDir, openDataDir } from "@keelson/etcd";
import { UpstreamDatabase } from "@keelson/etcd-stock";
import { InternalRaftRequestSchema } from "@keelson/proto";
import type { Entry } from "@keelson/raft";
import { openLevelStore } from "@keelson/storage";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { CLUSTER, writeDatabase } from "./upstream-database.ts";

async function restore(keys: number, rounds: number, compacted: number) {
  await using dir = await tempDir("import");
  await writeDatabase(dir.join("db"), keys, rounds, compacted);
  using db = new UpstreamDatabase(dir.join("db"));
  const imported = await importDataDir(dir.join("data"), CLUSTER, { db, entries: [], bumpRevision: 0 });
  const storeDir = join(dir.join("data"), "member", "db");
  let [logBytes, earlierBytes, laterBytes] = [0, 0, 0];
  for (const name of await readdir(storeDir)) {
    const { size } = await stat(join(storeDir, name));
    if (name.endsWith(".log")) logBytes += size;
    else if (name.endsWith(".ldb") && Number.parseInt(name, 10) < 1_000_000) earlierBytes += size;
    else if (name.endsWith(".ldb")) laterBytes += size;
  }
  let records = 0;
  await using store = await openLevelStore(storeDir);
  for await (const chunk of store.scan()) records += chunk.length;
  return { ...imported, logBytes, earlierBytes, laterBytes, records };
}

it("writes keys as tables: the log of the new store does not grow with them", async () => {
  const [few, many] = [await restore(100, 1, 0), await restore(20_000, 1, 0)];
  expect([few.keys, many.keys, many.records - few.records]).toEqual([100, 20_000, 19_900]);
  expect(many.logBytes).toBeLessThan(few.logBytes + 100);
});

it("omits records that an unfinished compaction of the source has made unreadable", async () => {
  const [all, compacted] = [await restore(5_000, 4, 0), await restore(5_000, 4, 17_501)];
  expect([all.keys, compacted.keys, compacted.compactRevision]).toEqual([5_000, 5_000, 17_501]);
  // One more record says how far the compaction is. At its revision, 5,000 keys have one change each, and 2,500 come after it.
  expect(all.records - compacted.records + 1).toBe(20_000 - 5_000 - 2_500);
});

it("imports half of a large database in another thread", async () => {
  const [small, large] = [await restore(10_000, 1, 0), await restore(50_000, 3, 0)];
  expect([small.laterBytes, large.keys, large.records - small.records]).toEqual([0, 50_000, 140_000]);
  expect(Math.abs(large.earlierBytes / large.laterBytes - 1)).toBeLessThan(0.2);
});

it("imports a large delete from the end of the source's log, and the writes after it", async () => {
  await using dir = await tempDir("import");
  await writeDatabase(dir.join("db"), 5_000, 1, 0);
  using db = new UpstreamDatabase(dir.join("db"));
  const entry = (index: number, request: MessageInitShape<typeof InternalRaftRequestSchema>): Entry => {
    const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, request));
    return { term: 2, index, type: "EntryNormal", data };
  };
  const entries = [
    entry(5, { deleteRange: { key: Buffer.from("key/"), rangeEnd: Buffer.from("key0") } }),
    entry(6, { put: { key: Buffer.from("key/1"), value: Buffer.from("new") } }),
  ];
  const imported = await importDataDir(dir.join("data"), CLUSTER, { db, entries, bumpRevision: 0 });
  expect([imported.keys, imported.revision]).toEqual([1, 5_003]);
  await using member = await openDataDir(dir.join("data"));
  expect([member.state.mvcc.keys, member.state.mvcc.revision]).toEqual([1, 5_003]);
});
