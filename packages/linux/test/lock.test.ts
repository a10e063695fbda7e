import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type * as FileSystem from "node:fs";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { lockDirectory } from "../src/embedded/lock.ts";
import { readProcessStat } from "../src/proc.ts";

/** `afterRead` runs once, when the file `lock` has been read and before its reader decides about the owner. */
const hooks = vi.hoisted(() => ({ afterRead: undefined as (() => void) | undefined }));
vi.mock("node:fs", async (original) => {
  const fs = await original<typeof FileSystem>();
  const read = (...args: Parameters<typeof fs.readFileSync>) => {
    const content = fs.readFileSync(...args);
    if (String(args[0]).endsWith("/lock")) {
      const { afterRead } = hooks;
      hooks.afterRead = undefined;
      afterRead?.();
    }
    return content;
  };
  return { ...fs, readFileSync: read };
});

/** A lock of 0.1.0 whose owner has ended: its pid and its start time. */
const STALE = "999999999 1";

/** Timeout for the start of a process on a busy machine. */
const START_MS = 60_000;

/** Locks a directory in another process, which keeps the lock until it is killed. Writes the outcome to the file `outcome` there. */
function lockElsewhere(directory: string): ChildProcess {
  const script = `
    import { renameSync, writeFileSync } from "node:fs";
    const { lockDirectory } = await import(${JSON.stringify(join(import.meta.dirname, "../src/embedded/lock.ts"))});
    const directory = ${JSON.stringify(directory)};
    let outcome = "locked";
    try { lockDirectory(directory); } catch (error) { outcome = error.code ?? String(error); }
    writeFileSync(directory + "/new", outcome);
    renameSync(directory + "/new", directory + "/outcome");
    setInterval(() => {}, 1000);`;
  return spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: ["ignore", "ignore", "inherit"] });
}

async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined) return;
  child.kill("SIGKILL");
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
}

const outcomeOf = (directory: string) => join(directory, "outcome");

it("lets one of two processes take over a stale lock, also when both have seen it", async () => {
  await using dir = await tempDir("lock");
  writeFileSync(join(dir.path, "lock"), STALE);
  let other: ChildProcess | undefined;
  hooks.afterRead = () => {
    other = lockElsewhere(dir.path);
    // Blocks this process until the other one has tried.
    const deadlineMs = performance.now() + START_MS;
    while (!existsSync(outcomeOf(dir.path)) && performance.now() < deadlineMs)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  };
  try {
    let mine = "locked";
    try {
      lockDirectory(dir.path);
    } catch (error) {
      mine = (error as { code: string }).code;
    }
    const outcomes = [mine, readFileSync(outcomeOf(dir.path), "utf8")];
    expect(outcomes.sort()).toEqual(["ERR_DIRECTORY_LOCKED", "locked"]);
  } finally {
    await kill(other);
  }
});

it("names the process that has the lock, and takes over the lock of a killed one", async () => {
  await using dir = await tempDir("lock");
  const other = lockElsewhere(dir.path);
  try {
    await eventually(() => existsSync(outcomeOf(dir.path)), { timeoutMs: START_MS });
    expect(() => lockDirectory(dir.path)).toThrow(`is managed by process ${other.pid}; stop it first`);
  } finally {
    await kill(other);
  }
  using _lock = lockDirectory(dir.path);
  expect(() => lockDirectory(dir.path)).toThrow("is already managed by this process");
});

it("respects a running manager of 0.1.0, which has only the file", async () => {
  await using dir = await tempDir("lock");
  const start = process.platform === "linux" ? readProcessStat(process.ppid)?.startTicks : 0;
  writeFileSync(join(dir.path, "lock"), `${process.ppid} ${start}`);
  expect(() => lockDirectory(dir.path)).toThrow(`is managed by process ${process.ppid}; stop it first`);
  writeFileSync(join(dir.path, "lock"), STALE);
  using _lock = lockDirectory(dir.path);
});
