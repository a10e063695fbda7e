// The copy of a takeover, with the real rsync.
import { spawnSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { eventually, startProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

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
