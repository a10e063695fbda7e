// The copy of a takeover, with the real rsync.
import { spawnSync } from "node:child_process";
import { mkdir, readdir, readFile, stat, truncate, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { eventually, startProcess, tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { Computer, THIS_MACHINE } from "../src/takeover/computer.ts";
import { Transfer } from "../src/takeover/transfer.ts";

const isSupported = process.platform === "linux" && spawnSync("rsync", ["--version"]).status === 0;
if (!isSupported) process.stdout.write("skipped: the copy of a takeover: it needs rsync on Linux\n");

const findSource = (name: string) => new URL(`../src/takeover/${name}`, import.meta.url).href;

/** Copies from a computer that never answers. Its remote shell saves the process id of rsync, and ends when rsync does. */
const PROGRAM = `
import { Computer, THIS_MACHINE } from "${findSource("computer.ts")}";
import { Transfer } from "${findSource("transfer.ts")}";
const rsyncFlags = ["--rsh=sh -c 'echo $PPID >rsync.pid; while read -r line; do :; done'"];
const silent = new Computer("silent", { wrap: (argv) => argv, rsyncFlags, nowMs: Date.now });
const copy = { name: "data", from: process.cwd() + "/old", to: process.cwd() + "/new", isFile: false };
const transfer = new Transfer(silent, THIS_MACHINE, [copy]);
const { signal } = new AbortController();
await transfer.measure(signal);
await transfer.begin(signal, () => {});
`;

/** Reports whether a process runs. A zombie does not, even if nobody has collected it yet. */
const isRunning = async (pid: number) => /^State:\s+[^ZX\s]/m.test((await readOptional(`/proc/${pid}/status`)) ?? "");

it.skipIf(!isSupported)(
  "ends rsync when fleetctl is killed, so that it cannot disturb a repeated command",
  async () => {
    await using directory = await tempDir();
    await mkdir(join(directory.path, "old"));
    await writeFile(join(directory.path, "copy.mjs"), PROGRAM);
    await using program = startProcess(process.execPath, ["copy.mjs"], { cwd: directory.path });
    const readPid = async () => Number(await readOptional(join(directory.path, "rsync.pid")));
    await eventually(async () => expect(await readPid()).toBeGreaterThan(0), { timeoutMs: 60_000 });
    const pid = await readPid();
    expect(await isRunning(pid)).toBe(true);

    program.kill("SIGKILL");
    try {
      await eventually(async () => expect(await isRunning(pid)).toBe(false), { timeoutMs: 30_000 });
    } catch (error) {
      process.kill(-pid, "SIGKILL");
      throw error;
    }
  },
);

it.skipIf(!isSupported)("makes a directory that holds the project equal to the copy, without renaming it", async () => {
  await using home = await tempDir();
  const write = async (path: string, text: string, seconds: number) => {
    await mkdir(dirname(home.join(path)), { recursive: true });
    await writeFile(home.join(path), text);
    await utimes(home.join(path), seconds, seconds);
  };
  for (const name of ["rows", "done.job", "compose.yaml"]) await write(`shop/${name}`, "Docker", 1);
  for (const name of ["rows", "app.js", "compose.yaml"]) await write(`copy/${name}`, "cluster", 2);
  await write("shop/app.js", "user", 60);
  const { ino } = await stat(home.join("shop"));
  const copy = { name: "shop", from: home.join("copy"), to: home.join("shop"), isFile: false };
  const transfer = new Transfer(THIS_MACHINE, THIS_MACHINE, [{ ...copy, projectFiles: ["compose.yaml"] }]);
  const { signal } = new AbortController();
  await transfer.measure(signal);
  await transfer.begin(signal, () => {});
  await transfer.complete(signal);
  const [kept = ""] = await transfer.install();

  const names = await readdir(copy.to);
  const texts = await Promise.all(names.map(async (name) => `${name} ${await readFile(join(copy.to, name), "utf8")}`));
  expect(texts).toEqual(["app.js cluster", "compose.yaml Docker", "rows cluster"]);
  expect((await stat(copy.to)).ino).toBe(ino);
  expect(await readdir(kept)).toEqual(["app.js", "done.job", "rows"]);
});

it.skipIf(!isSupported)("needs room only for the changed files when it reuses the others", async () => {
  await using home = await tempDir();
  const names = ["same", "early", "late"];
  for (const directory of ["docker", "cluster"]) {
    await mkdir(home.join(directory));
    for (const name of names) {
      await writeFile(home.join(directory, name), directory === "cluster" && name === "early" ? "new" : "old");
      await utimes(home.join(directory, name), 1, 1);
    }
  }
  const { ino } = await stat(home.join("docker/same"));
  const copy = { name: "data", from: home.join("cluster"), to: home.join("docker"), isFile: false };
  const transfer = new Transfer(THIS_MACHINE, THIS_MACHINE, [copy], { reusesFiles: true });
  // A file that has only just changed is always copied again.
  using _ = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 60_000);
  const { signal } = new AbortController();
  await transfer.measure(signal);
  await transfer.begin(signal, () => {});
  await writeFile(home.join("cluster/late"), "new");
  await transfer.complete(signal);
  const [kept = ""] = await transfer.install();

  const readAll = (directory: string) => Promise.all(names.map((name) => readFile(join(directory, name), "utf8")));
  expect(await readAll(copy.to)).toEqual(["old", "new", "new"]);
  expect(await readAll(kept)).toEqual(["old", "old", "old"]);
  expect((await stat(home.join("docker/same"))).ino).toBe(ino);
});

it.skipIf(!isSupported)("does not send the holes of a sparse file to another computer", async () => {
  await using home = await tempDir();
  const sizeBytes = 16 * 2 ** 20;
  await mkdir(home.join("old"));
  await writeFile(home.join("old/disk"), "");
  await truncate(home.join("old/disk"), sizeBytes);
  // This remote shell keeps everything that the other computer sends.
  const rsyncFlags = [`--rsh=sh -c '"$@" | tee -a ${home.join("traffic")}'`, "--blocking-io"];
  const other = new Computer("other", {
    wrap: (argv) => ["env", ...argv],
    rsyncFlags,
    nowMs: Date.now,
  });
  const copy = { name: "data", from: home.join("old"), to: home.join("new"), isFile: false };
  const transfer = new Transfer(other, THIS_MACHINE, [copy]);
  const { signal } = new AbortController();
  await transfer.measure(signal);
  await transfer.begin(signal, () => {});
  await transfer.complete(signal);
  await transfer.install();

  expect((await stat(home.join("new/disk"))).size).toBe(sizeBytes);
  expect((await stat(home.join("traffic"))).size).toBeLessThan(sizeBytes / 10);
});
