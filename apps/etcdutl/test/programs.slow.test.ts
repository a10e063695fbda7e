import { randomBytes } from "node:crypto";
import { cp, open, readdir, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { Etcd, isDataDir } from "@keelson/etcd";
import { KV, Maintenance } from "@keelson/proto";
import { eventually, runEtcdctl, type TempDir, tempDir } from "@keelson/testkit";
import { type Logger, silentLogger } from "@keelson/types";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bytes, etcdutl, startEtcdutl, startUpstream, TestClient, upstream, upstreamEtcdutl } from "./support.ts";

const KEYS = 5_000;
const CLUSTER = "default=http://localhost:2380";

if (!upstream.ok) process.stderr.write(`skipped: etcdutl beside upstream's: ${upstream.reason}\n`);
describe.skipIf(!upstream.ok)("etcdutl beside upstream's", () => {
  let dir: TempDir;
  let snapshot: string;
  let upstreamDir: string;

  beforeAll(async () => {
    dir = await tempDir("etcdutl");
    snapshot = dir.join("snapshot.db");
    upstreamDir = dir.join("upstream");
    await using upstreamEtcd = await startUpstream(upstreamDir);
    await upstreamEtcd.client.fill(KEYS, "value");
    const saved = await runEtcdctl("3.5", [upstreamEtcd.client.channel.target], ["snapshot", "save", snapshot]);
    expect(saved).toMatchObject({ code: 0 });
  });

  afterAll(() => dir[Symbol.asyncDispose]());

  it.each([
    ["snapshot status SNAPSHOT"],
    ["snapshot status SNAPSHOT -w json"],
    ["snapshot status"],
    ["snapshot status a b"],
    ["snapshot restore a b --data-dir DIR/none"],
    ["snapshot restore SNAPSHOT --data-dir STOCK"],
    ["snapshot restore STOCK/member/snap/db --data-dir DIR/none"],
    ["snapshot status SNAPSHOT -w protobuf"],
    ["snapshot status SNAPSHOT -w yaml"],
  ])("answers `%s` like it", async (line) => {
    const args = line.replace("SNAPSHOT", snapshot).replace("STOCK", upstreamDir).replace("DIR", dir.path).split(" ");
    const [theirs, ours] = await Promise.all([upstreamEtcdutl(...args), etcdutl(...args)]);
    const plain = (text: string) =>
      text
        .replace(/^\d{4}-.*\n/gm, "") // log lines
        // 3.7 counts only current keys, and prints a version.
        .replace(/, \d+, (\d+ [kM]B)(, 3\.5\.0)?$/m, ", KEYS, $1")
        .replace(/"totalKey":\d+/, '"totalKey":N')
        .replace(/,"version":"3\.5\.0"/, "");
    expect({ code: ours.code, out: plain(ours.stdout), err: plain(ours.stderr) }).toEqual({
      code: theirs.code,
      out: plain(theirs.stdout),
      err: plain(theirs.stderr),
    });
  });

  it("raises the revision and forgets the history before it", async () => {
    const restored = dir.join("bumped");
    const flags = ["--data-dir", restored, "--bump-revision", "1000000", "--mark-compacted"];
    expect(await etcdutl("snapshot", "restore", snapshot, ...flags)).toMatchObject({ code: 0 });
    await using etcd = await Etcd.start({ dataDir: restored, initialCluster: CLUSTER });
    using client = new TestClient(etcd.clientUrls[0] as string);
    expect(await client.revision()).toBe(1_000_006n);
    const old = client.channel.unary(KV.method.range, { key: bytes("a"), revision: 1_000_005n });
    await expect(old).rejects.toThrow("mvcc: required revision has been compacted");
    const { count } = await client.channel.unary(KV.method.range, { key: bytes("\0"), rangeEnd: bytes("\0") });
    expect(count).toBe(BigInt(KEYS));
    await client.put("key/00000000", "next");
    await client.channel.unary(KV.method.compact, { revision: 1_000_007n });
  });

  it("takes empty flags for flags that are not set, as scripts pass them", async () => {
    const name = dir.join("m1");
    const flags = ["--data-dir=", "--wal-dir=", `--name=${name}`, `--initial-cluster=${name}=http://localhost:2380`];
    expect(await etcdutl("snapshot", "restore", snapshot, ...flags)).toMatchObject({ code: 0 });
    expect(await isDataDir(`${name}.etcd`)).toBe(true);
  });

  it("leaves a whole data directory or none when it is killed, and starts afresh", async () => {
    const target = dir.join("killed");
    /** What each kill left of the data directory. */
    const left: string[] = [];
    for (let delayMs = 400; !(await isDataDir(target)); delayMs *= 2) {
      const run = startEtcdutl("migrate-from", upstreamDir, "--data-dir", target);
      await Promise.race([run.exited, new Promise((resolve) => setTimeout(resolve, delayMs))]);
      run.killTree("SIGKILL");
      await run.exited;
      if (await isDataDir(target)) left.push("whole");
      else {
        const parts = await readdir(dir.join("killed", "member")).catch(() => []);
        left.push(parts.every((name) => name.startsWith("db.part-")) ? "none" : String(parts));
      }
    }
    expect(left).toEqual([...left.slice(1).map(() => "none"), "whole"]);
    expect((await readdir(dir.join("killed", "member"))).toSorted()).toEqual(["db", "snap"]);
    await using etcd = await Etcd.start({ dataDir: target, initialCluster: CLUSTER });
    using client = new TestClient(etcd.clientUrls[0] as string);
    expect(await client.revision()).toBe(BigInt(KEYS / 1000 + 1));
  });

  it("names the damaged place of a source, and creates nothing", async () => {
    const flipped = dir.join("flipped.db");
    await writeFile(flipped, await readFile(snapshot));
    await flip(flipped, 20_000);
    const target = dir.join("never");
    expect(await etcdutl("snapshot", "restore", flipped, "--data-dir", target)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^Error: expected sha256 \[/),
    });
    const copy = dir.join("copy");
    await cp(upstreamDir, copy, { recursive: true });
    const wal = `${copy}/member/wal/${(await readdir(`${copy}/member/wal`)).find((name) => name.endsWith(".wal"))}`;
    await flip(wal, 200);
    const migrated = await etcdutl("migrate-from", copy, "--data-dir", target);
    expect(migrated).toMatchObject({ code: 1, stderr: expect.stringMatching(/\.wal is damaged at byte \d+: /) });
    expect(await readdir(dir.path)).not.toContainEqual(expect.stringContaining("never"));
    await rm(copy, { recursive: true });
  });

  it("takes a log whose last record was cut off", async () => {
    const copy = dir.join("torn");
    await cp(upstreamDir, copy, { recursive: true });
    const wal = `${copy}/member/wal/${(await readdir(`${copy}/member/wal`)).find((name) => name.endsWith(".wal"))}`;
    const log = await readFile(wal);
    let end = 0;
    for (let at = 0, size = -1; size !== 0; at += 8 + size) {
      const length = log.readBigInt64LE(at);
      size = Number(BigInt.asUintN(56, length)) + (length < 0n ? Number((BigInt.asUintN(64, length) >> 56n) & 7n) : 0);
      if (size !== 0) end = at + 8 + size;
    }
    await truncate(wal, end - 4);
    expect(await etcdutl("migrate-from", copy, "--data-dir", dir.join("from-torn"))).toMatchObject({ code: 0 });
  });

  it("streams a snapshot of one moment while writes go on", async () => {
    await using etcd = await Etcd.start({ inMemory: true });
    using client = new TestClient(etcd.clientUrls[0] as string);
    for (let i = 0; i < 500; i++) await client.put(`k${i}`, "x".repeat(2_000));
    let writing = true;
    const writes = (async () => {
      for (let i = 0; writing; i++) await client.put(`k${i % 500}`, `${i}`.repeat(500));
    })();
    const file = await open(dir.join("live.db"), "w");
    let last = -1n;
    const sizes: number[] = [];
    for await (const { blob, remainingBytes } of client.channel.serverStream(Maintenance.method.snapshot, {})) {
      sizes.push(blob.length);
      await file.writeFile(blob);
      last = remainingBytes;
    }
    writing = false;
    await writes;
    await file.close();
    expect(last).toBe(0n);
    // Each message has its price: full ones, then the rest and the checksum.
    expect(sizes.length).toBeGreaterThan(3);
    expect(sizes.slice(0, -2).every((bytes) => bytes === 256 * 1024)).toBe(true);
    expect(sizes.at(-1)).toBe(32);
    expect(await upstreamEtcdutl("snapshot", "status", dir.join("live.db"))).toMatchObject({ code: 0 });
    const restored = ["snapshot", "restore", dir.join("live.db"), "--data-dir", dir.join("live")];
    expect(await etcdutl(...restored)).toMatchObject({ code: 0, stderr: expect.stringMatching(/^restored 500 keys/) });
  });

  it("restores a snapshot of a large store that was written to meanwhile, with the hash that the member reports", async () => {
    const warnings: string[] = [];
    const logger: Logger = { ...silentLogger, child: () => logger, warn: (message) => void warnings.push(message) };
    const dataDir = dir.join("large");
    await using etcd = await Etcd.start({ dataDir, logger });
    using client = new TestClient(etcd.clientUrls[0] as string);
    const put = (i: number) =>
      client.channel.unary(KV.method.put, { key: bytes(`k${i % 1_500}`), value: randomBytes(10_000) });
    await Promise.all(Array.from({ length: 1_500 }, (_, i) => put(i)));
    // Enough to be read in another thread.
    const isLarge = async () => {
      const tables = (await readdir(`${dataDir}/member/db`)).filter((name) => name.endsWith(".ldb"));
      const sizes = await Promise.all(tables.map(async (name) => (await stat(`${dataDir}/member/db/${name}`)).size));
      return sizes.reduce((sum, size) => sum + size, 0) > 12_000_000;
    };
    await eventually(isLarge, { what: "12 MB in tables" });
    let writing = true;
    const writes = (async () => {
      for (let i = 0; writing; i++) await put(i);
    })();
    const saved = dir.join("large.db");
    expect(await runEtcdctl("3.5", [client.channel.target], ["snapshot", "save", saved])).toMatchObject({ code: 0 });
    writing = false;
    await writes;
    expect(warnings).not.toContainEqual(expect.stringContaining("scanning the store"));

    const hashOf = async (path: string) => JSON.parse((await etcdutl("hashkv", path, "-w", "json")).stdout);
    const { hash, hashRevision } = await hashOf(saved);
    const revision = BigInt(hashRevision);
    expect(revision).toBeGreaterThan(1_500n);
    expect(await client.channel.unary(Maintenance.method.hashKV, { revision })).toMatchObject({ hash });
    const restore = (to: string) => ["snapshot", "restore", saved, "--data-dir", dir.join(to)];
    expect(await upstreamEtcdutl(...restore("large-upstream"))).toMatchObject({ code: 0 });
    expect(await etcdutl(...restore("large-ours"))).toMatchObject({ code: 0 });
    expect(await hashOf(dir.join("large-upstream", "member", "snap", "db"))).toMatchObject({ hash, hashRevision });
    expect(await hashOf(dir.join("large-ours"))).toMatchObject({ hash, hashRevision });
  });
});

/** Changes one bit of a byte. */
async function flip(path: string, at: number): Promise<void> {
  await using file = await open(path, "r+");
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, at);
  await file.write(Buffer.of(buffer.readUInt8(0) ^ 1), 0, 1, at);
}
