import { readdir } from "node:fs/promises";
import { Etcd } from "@keelson/etcd";
import { KV, Lease } from "@keelson/proto";
import { runEtcdctl, scaled, tempDir } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { bytes, etcdutl, startUpstream, TestClient, upstream, upstreamEtcdutl } from "./support.ts";

/** A million shows how it does with a real store; CI has no time for that. */
const KEYS = Number(process.env["KEELSON_MIGRATE_KEYS"] ?? 20_000);
const COMPACTED = 6n;

/** Revisions 2 to about `KEYS / 1000 * 2`: puts, overwrites, deletes, leases, a compaction. */
async function fill(client: TestClient): Promise<void> {
  await client.fill(KEYS, "first");
  await client.fill(KEYS / 4, "second");
  await client.channel.unary(KV.method.deleteRange, { key: bytes("key/00000100"), rangeEnd: bytes("key/00000200") });
  for (const ID of [7n, 0x7fff_ffff_ffff_fff0n]) {
    await client.channel.unary(Lease.method.leaseGrant, { ID, TTL: 3_600n });
    await client.put(`leased/${ID}`, "until then", ID);
  }
  await client.channel.unary(KV.method.compact, { revision: COMPACTED, physical: true });
  await client.put("last", "written just before the power went");
}

function took(what: string, sinceMs: number): void {
  if (KEYS > 20_000) process.stderr.write(`${what}: ${Math.round(performance.now() - sinceMs)} ms\n`);
}

if (!upstream.ok) process.stderr.write(`skipped: migration: ${upstream.reason}\n`);
describe.skipIf(!upstream.ok)("data of upstream's etcd and ours", () => {
  it("goes there and back with history, leases and equal hashes", { timeout: scaled(3_600_000) }, async () => {
    await using dir = await tempDir("migrate");
    const upstreamDir = dir.join("upstream");
    const ourDir = dir.join("ours");
    {
      await using upstreamEtcd = await startUpstream(upstreamDir);
      await fill(upstreamEtcd.client);
      // kill -9 by its disposal: the database lacks what the log has.
    }
    let startMs = performance.now();
    const migrated = await etcdutl("migrate-from", upstreamDir, "--data-dir", ourDir);
    took("migrate-from", startMs);
    expect(migrated).toMatchObject({ code: 0, stdout: "", stderr: expect.stringMatching(/^migrated /) });
    expect(migrated.stderr).toMatch(/^migrated \d+ keys at revision \d+ \(history since 6\) to /);
    await using upstreamEtcd = await startUpstream(upstreamDir);
    const original = await upstreamEtcd.client.content(COMPACTED);

    const snapshot = dir.join("snapshot.db");
    startMs = performance.now();
    {
      await using etcd = await Etcd.start({ dataDir: ourDir, initialCluster: "default=http://localhost:2380" });
      took("start of ours", startMs);
      using client = new TestClient(etcd.clientUrls[0] as string);
      expect(await client.content(COMPACTED)).toEqual(original);
      startMs = performance.now();
      const saved = await runEtcdctl(
        "3.5",
        [new URL(etcd.clientUrls[0] as string).host],
        ["snapshot", "save", snapshot],
      );
      took("etcdctl snapshot save", startMs);
      expect(saved).toMatchObject({ code: 0 });
    }
    const exported = dir.join("exported.db");
    expect(await etcdutl("export", exported, "--data-dir", ourDir)).toMatchObject({ code: 0 });

    for (const [i, file] of [snapshot, exported].entries()) {
      // Upstream's status checks every page, too.
      const [theirs, ours] = await Promise.all(
        [upstreamEtcdutl, etcdutl].map((tool) => tool("snapshot", "status", file, "-w", "json")),
      );
      const { hash, revision, totalSize } = JSON.parse(theirs?.stdout ?? "");
      expect(JSON.parse(ours?.stdout ?? "")).toMatchObject({ hash, revision, totalSize });
      const restored = dir.join(`restored${i}`);
      expect(await upstreamEtcdutl("snapshot", "restore", file, "--data-dir", restored)).toMatchObject({ code: 0 });
      await using again = await startUpstream(restored);
      expect(await again.client.content(COMPACTED)).toEqual(original);
    }
    expect((await readdir(dir.path, { recursive: true })).filter((name) => name.includes(".part"))).toEqual([]);
  });

  it("keeps users, roles and passwords, with authentication on", async () => {
    await using dir = await tempDir("migrate-auth");
    const ctl = (client: TestClient, line: string) => runEtcdctl("3.5", [client.channel.target], line.split(" "));
    {
      await using upstreamEtcd = await startUpstream(dir.join("upstream"));
      const setUp = [
        "put open/a 1",
        "role add reader",
        "role grant-permission reader --prefix=true read open/",
        "user add ann:secret",
        "user grant-role ann reader",
        "user add root:top",
        "user grant-role root root",
        "auth enable",
      ];
      for (const line of setUp) expect(await ctl(upstreamEtcd.client, line)).toMatchObject({ code: 0 });
    }
    const asked = [
      "get open/a",
      "--user=ann:secret get open/a",
      "--user=ann:secret put open/a 2",
      "--user=ann:no get open/a",
    ];
    const listed = ["--user=root:top user list", "--user=root:top role get reader", "--user=root:top user get ann"];
    const answers = async (client: TestClient) => {
      const out: unknown[] = [];
      for (const line of [...asked, ...listed]) {
        const { code, stdout, stderr } = await ctl(client, line);
        out.push([line, code, stdout, /(?:etcdserver|Error): .*/.exec(stderr)?.[0]]);
      }
      return out;
    };
    expect(await etcdutl("migrate-from", dir.join("upstream"), "--data-dir", dir.join("ours"))).toMatchObject({
      code: 0,
    });
    let ours: unknown;
    {
      await using etcd = await Etcd.start({
        dataDir: dir.join("ours"),
        initialCluster: "default=http://localhost:2380",
      });
      using client = new TestClient(etcd.clientUrls[0] as string);
      ours = await answers(client);
    }
    expect(await etcdutl("export", dir.join("back.db"), "--data-dir", dir.join("ours"))).toMatchObject({ code: 0 });
    const restored = ["snapshot", "restore", dir.join("back.db"), "--data-dir", dir.join("back")];
    expect(await upstreamEtcdutl(...restored)).toMatchObject({ code: 0 });
    for (const name of ["upstream", "back"]) {
      await using upstreamEtcd = await startUpstream(dir.join(name), true);
      expect(await answers(upstreamEtcd.client)).toEqual(ours);
    }
  });
});
