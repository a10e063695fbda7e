import { chmod, mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { freePort, type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { startEtcd } from "./support.ts";

const WAL = "member/wal/0000000000000000-0000000000000000.wal";
const DB = "member/snap/db";
const STORE = "member/db/KEELSON-STORE";

async function flagsFor(dataDir: string): Promise<string[]> {
  const peer = `http://127.0.0.1:${await freePort()}`;
  return [
    `--data-dir=${dataDir}`,
    "--listen-client-urls=http://127.0.0.1:0",
    "--advertise-client-urls=http://127.0.0.1:0",
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ];
}

async function withFiles(dir: TempDir, names: readonly string[]): Promise<string> {
  const dataDir = dir.join("data");
  await mkdir(dataDir);
  for (const name of names) {
    await mkdir(dirname(join(dataDir, name)), { recursive: true });
    await writeFile(join(dataDir, name), "some bytes");
  }
  return dataDir;
}

/** Starts etcd, which must exit with code 1, and returns its output. */
async function refusal(args: readonly string[], within: readonly string[] = []): Promise<string> {
  await using process = startEtcd(args, {}, undefined, within);
  expect(await process.waitForExit(60_000)).toMatchObject({ code: 1 });
  return process.output();
}

it.each<[string, string[], string]>([
  ["upstream's data", [WAL, DB], ": etcdutl migrate-from @ --data-dir @\n"],
  [
    "upstream's data beside a store of its own",
    [WAL, DB, STORE],
    "use the other: mkdir @/member/upstream && mv @/member/snap @/member/wal @/member/upstream",
  ],
  ["upstream's database without its log", [DB], "etcdutl migrate-from @ --data-dir @ --wal-dir WAL-DIR\n"],
  [
    "upstream's log without its database",
    [WAL],
    "restore it first, then convert it: etcdutl migrate-from @ --data-dir @\n",
  ],
  [
    "data of etcd 2",
    [WAL, "member/snap/0000000000000002-0000000000002711.snap"],
    "ETCDCTL_API=3 etcdctl migrate --data-dir @",
  ],
  [
    "an unfinished restore",
    ["member/db.part-1/CURRENT"],
    "run it again, or remove what it left\n  remove: rm -r @/member/db.part-1",
  ],
])("refuses a directory with %s, names the command, and changes nothing", async (_what, files, expected) => {
  await using dir = await tempDir("etcd-found");
  const dataDir = await withFiles(dir, files);
  const before = await readdir(dataDir, { recursive: true });
  expect(await refusal(await flagsFor(dataDir))).toContain(expected.replaceAll("@", dataDir));
  expect(await readdir(dataDir, { recursive: true })).toEqual(before);
  for (const name of files) expect(await readFile(join(dataDir, name), "utf8")).toBe("some bytes");
});

it("explains why a path cannot be a data directory", async () => {
  await using dir = await tempDir("etcd-path");
  await writeFile(dir.join("file"), "");
  await symlink("volume", dir.join("link"));
  expect(await refusal(await flagsFor(dir.join("file")))).toContain("it is a file");
  expect(await refusal(await flagsFor(dir.join("link")))).toContain("a symbolic link to volume, which does not exist");
});

it.runIf(process.platform === "linux")("writes the reason of a failed start to its log file, too", async () => {
  await using dir = await tempDir("etcd-log");
  const log = dir.join("etcd.log");
  // Node's recursive mkdir never returns there.
  const reason = "cannot use the data directory /proc/etcd/data: /proc accepts no new directories";
  expect(await refusal([...(await flagsFor("/proc/etcd/data")), `--log-outputs=${log}`])).toContain(reason);
  expect(await readFile(log, "utf8")).toContain(reason);
});

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stderr.write("skipped: a data directory of another user: needs root\n");
it.skipIf(!isRoot)("explains how to fix a data directory that belongs to another user", async () => {
  await using dir = await tempDir("etcd-owner");
  await chmod(dir.path, 0o755);
  await mkdir(dir.join("root"), { mode: 0o700 });
  const nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
  expect(await refusal(await flagsFor(dir.join("root")), nobody)).toContain(`chown -R 65534 ${dir.join("root")}`);
  expect(await refusal(await flagsFor(dir.join("new")), nobody)).toContain(
    `install -d -m 700 -o 65534 ${dir.join("new")}`,
  );
});

it("starts in a directory with lost+found and a backup, and leaves a file that stops upstream etcd", async () => {
  await using dir = await tempDir("etcd-volume");
  const dataDir = await withFiles(dir, ["lost+found/x", "backup.db"]);
  await using etcd = startEtcd(await flagsFor(dataDir));
  await etcd.waitForLine(/ready to serve client requests/);
  // The first directory that upstream creates.
  expect(await readFile(join(dataDir, "member", "snap"), "utf8")).toContain("To go back to upstream etcd");
});

it("starts in a directory that is relative to the current one", async () => {
  await using dir = await tempDir("etcd-relative");
  await using etcd = startEtcd(await flagsFor("d"), {}, dir.path);
  await etcd.waitForLine(/ready to serve client requests/);
  expect(await readdir(dir.path)).toEqual(["d"]);
});

it("ignores the name and the flags for new clusters when it has data", async () => {
  await using dir = await tempDir("etcd-flags");
  const flags = await flagsFor(dir.join("data"));
  {
    await using first = startEtcd(flags);
    await first.waitForLine(/ready to serve client requests/);
    first.kill("SIGTERM");
    await first.waitForExit();
  }
  const outdated = [
    "--name=other",
    "--initial-cluster-token=prod",
    "--initial-cluster=gone=http://192.0.2.1:2380,gone-too=http://192.0.2.1:2380",
    "--initial-advertise-peer-urls=http://192.0.2.2:2380",
  ];
  await using again = startEtcd([...flags.filter((flag) => !flag.startsWith("--initial")), ...outdated]);
  await again.waitForLine(/ready to serve client requests/);
  const url = /"address":"(http:[^"]+)"/.exec(again.output())?.[1];
  const answer = await fetch(`${url}/v3/cluster/member/list`, { method: "POST", body: "{}" });
  expect(await answer.json()).toMatchObject({ members: [{ name: "other" }] });
});
