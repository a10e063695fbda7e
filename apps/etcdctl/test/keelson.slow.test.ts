import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Etcd } from "@keelson/etcd";
import { EtcdClient, op } from "@keelson/etcd-client";
import { eventually, freePort, startProcess, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { run } from "../src/cli.ts";
import { captureIo } from "./capture-io.ts";

// Features that Debian's etcd 3.5 lacks, against our own server.

const MAIN = join(import.meta.dirname, "../src/main.ts");

let etcd: Etcd;
let client: EtcdClient;
beforeAll(async () => {
  etcd = await Etcd.start({ inMemory: true });
  client = new EtcdClient({ endpoints: etcd.clientUrls });
});
afterAll(async () => {
  client?.close();
  await etcd?.close();
});

const ctl = async (...args: string[]) => {
  const captured = captureIo("");
  const code = await run([`--endpoints=${etcd.clientUrls.join(",")}`, ...args], captured.io);
  return { code, ...captured.result() };
};

it.each([["simple"], ["json"], ["fields"], ["protobuf"]])(
  "prints the same with and without --stream, -w %s",
  async (format) => {
    const puts = Array.from({ length: 60 }, (_, i) => op.put(`s/${i}`, "x".repeat(20_000)));
    await client
      .txn()
      .then(...puts)
      .commit();
    const args = ["get", "s/", "--prefix", "--limit=50", "-w", format];
    const streamed = await ctl(...args, "--stream");
    expect(streamed.stdout.length).toBeGreaterThan(1_000_000);
    expect(streamed).toEqual(await ctl(...args));
  },
);

it("rejects options that --stream does not support, with the server's text", async () => {
  const { code, stderr } = await ctl("get", "s/", "--prefix", "--order=DESCEND", "--stream");
  expect([code, stderr]).toEqual([1, "Error: RangeStream does not support custom sort orders\n"]);
});

it("prints the version of the server that saved a snapshot", async () => {
  await using dir = await tempDir("saved");
  const { stdout } = await ctl("snapshot", "save", dir.join("s.db"));
  expect(stdout).toBe(`Snapshot saved at ${dir.join("s.db")}\nServer version 3.7.0\n`);
});

it("reports a timeout with upstream's text while there is no leader", async () => {
  const peers = { a: `http://127.0.0.1:${await freePort()}`, b: `http://127.0.0.1:${await freePort()}` };
  await using alone = await Etcd.start({
    inMemory: true,
    name: "a",
    listenPeerUrls: [peers.a],
    initialCluster: peers,
  });
  const captured = captureIo("");
  const flags = [`--endpoints=${alone.clientUrls.join(",")}`, "--command-timeout=500ms"];
  const code = await run([...flags, "get", "k"], captured.io);
  expect([code, captured.result().stderr]).toEqual([1, "Error: context deadline exceeded\n"]);
});

it("prints the state of a member with the columns of 3.7", async () => {
  const { stdout } = await ctl("endpoint", "status");
  expect(stdout.trim().split(", ")).toHaveLength(16);
  const table = (await ctl("endpoint", "status", "-w", "table")).stdout;
  expect(table).toMatch(/\| PERCENTAGE NOT IN USE \| +QUOTA +\|/);
  expect((await ctl("endpoint", "hashkv")).stdout).toMatch(/^http:\S+, \d+, \d+\n$/);
});

it("validates, starts and cancels a downgrade", async () => {
  const done = (action: string, version = "3\\.7") => [
    0,
    expect.stringMatching(`^Downgrade ${action} success, cluster version ${version}`),
    "",
  ];
  const show = async (...args: string[]) => Object.values(await ctl("downgrade", ...args));
  expect(await show("validate", "3.6")).toEqual(done("validate"));
  expect(await show("enable", "3.6")).toEqual(done("enable"));
  expect(await show("enable", "3.6")).toEqual([1, "", "Error: etcdserver: cluster has a downgrade job in progress\n"]);
  expect((await ctl("endpoint", "status")).stdout.trim()).toMatch(/, 3\.6(\.0)?, true$/);
  // The leader may have lowered the version already.
  expect(await show("cancel")).toEqual(done("cancel", "3\\.[67]"));
  expect(await show("validate", "3.1")).toEqual([1, "", "Error: etcdserver: invalid downgrade target version\n"]);
  expect(await show("validate")).toEqual([128, "", "Error: TARGET_VERSION not provided\n"]);
});

it("rejects an unknown consistency, as get does", async () => {
  const { code, stderr } = await ctl("member", "list", "--consistency=x");
  expect([code, stderr]).toEqual([4, 'Error: unknown consistency flag "x"\n']);
});

it("lists the global flags, and warns before it deletes a range", async () => {
  expect((await ctl("options")).stdout).toMatch(/any command:\n\n[\s\S]* {2}--command-timeout <duration>/);
  await client.put("r/1", "v");
  const { stdout, stderr } = await ctl("del", "r/1", "r/2");
  expect([stdout, stderr]).toEqual(["1\n", expect.stringMatching(/^Warning: Keys between "r\/1" and "r\/2" will be/)]);
});

it("keeps a lease alive when the server restarts", async () => {
  await using dir = await tempDir("keep-alive");
  const url = `http://127.0.0.1:${await freePort()}`;
  const options = { dataDir: dir.path, listenClientUrls: [url] };
  const before = await Etcd.start(options);
  await using other = new EtcdClient({ endpoints: url });
  const { id } = await other.lease.grant(15, { keepAlive: false });
  const args = [MAIN, `--endpoints=${url}`, "lease", "keep-alive", id.toString(16)];
  await using renewal = startProcess(process.execPath, args, { name: "keep-alive" });
  await renewal.waitForLine(/keepalived with TTL\(15\)/);
  await before.close();
  await using _after = await Etcd.start(options);
  const again = async () => renewal.output().split("keepalived").length > 2 || renewal.exit !== undefined;
  await eventually(again, { what: "another renewal" });
  expect(renewal.exit).toBeUndefined();
});

it("check deletes all of its keys when it is interrupted, below any prefix", async () => {
  const interrupt = new AbortController();
  const captured = captureIo("");
  const io = { ...captured.io, interrupted: () => interrupt.signal };
  const checked = run([`--endpoints=${etcd.clientUrls[0]}`, "check", "perf", "--prefix=größe/"], io);
  const count = async () => (await client.range({ prefix: "gr" }, { countOnly: true })).count;
  await eventually(async () => (await count()) > 0, { what: "the first keys" });
  interrupt.abort();
  expect(await checked).toBe(5);
  expect(await count()).toBe(0);
});

it("mirrors the existing keys of a prefix and later changes to another cluster", async () => {
  await using other = await Etcd.start({ inMemory: true });
  await using copy = new EtcdClient({ endpoints: other.clientUrls });
  const puts = Array.from({ length: 300 }, (_, i) => op.put(`from/${i}`, String(i)));
  for (let i = 0; i < 300; i += 100) {
    await client
      .txn()
      .then(...puts.slice(i, i + 100))
      .commit();
  }
  const flags = ["--prefix=from/", "--dest-prefix=to/", "--max-txn-ops=50"];
  const args = [`--endpoints=${etcd.clientUrls[0]}`, "make-mirror", ...flags, other.clientUrls[0] ?? ""];
  await using mirror = startProcess(process.execPath, [MAIN, ...args], { name: "make-mirror" });
  const count = (want: number) =>
    eventually(async () => (await copy.range({ prefix: "to/" })).count === want, {
      timeoutMs: 60_000,
      what: `${want} keys`,
    });
  await count(300);
  await client.delete({ from: "from/1", to: "from/2" });
  await client.put("from/new", "1");
  await count(300 - 111 + 1);
  expect((await copy.get("to/new"))?.text).toBe("1");
  expect(mirror.exit).toBeUndefined();
});

it("exits with the code of the command under a lock when the lock cannot be released", async () => {
  await using dir = await tempDir("lock");
  await using member = await Etcd.start({ inMemory: true });
  await using direct = new EtcdClient({ endpoints: member.clientUrls });
  const { io } = captureIo("");
  const wait = 'until [ -e "$0" ]; do sleep 0.05; done; exit 3';
  const command = ["lock", "job", "--", "/bin/sh", "-c", wait, dir.join("over")];
  const code = run([`--endpoints=${member.clientUrls.join(",")}`, ...command], io);
  await eventually(async () => (await direct.range({ prefix: "job/" })).count === 1, { what: "the lock is held" });
  await member.close();
  await writeFile(dir.join("over"), "");
  expect(await code).toBe(3);
});
