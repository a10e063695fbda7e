import { appendFileSync, copyFileSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { type TempDir, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { ContainerLog } from "./container-log.ts";

async function container(): Promise<TempDir> {
  const directory = await tempDir("log");
  for (const name of ["stdout", "stderr"]) writeFileSync(directory.join(name), "");
  return directory;
}

function follow(directory: TempDir): ContainerLog {
  const log = new ContainerLog(directory.path, directory.join("0.log"), silentLogger);
  log.open();
  return log;
}

const linesOf = (path: string) => readFileSync(path, "utf8").replaceAll(/^\S+ stdout F /gm, "");

it("writes no line twice after a kill between the log and the cursor", async () => {
  await using directory = await container();
  appendFileSync(directory.join("stdout"), "1\n");
  await follow(directory).close();
  copyFileSync(directory.join("cursor"), directory.join("saved"));
  appendFileSync(directory.join("stdout"), "2\n");
  await follow(directory).close();
  renameSync(directory.join("saved"), directory.join("cursor"));
  appendFileSync(directory.join("stdout"), "3\n");
  await follow(directory).close();
  expect(linesOf(directory.join("0.log"))).toBe("1\n2\n3\n");
});

it("can be rotated while it writes the last lines", async () => {
  await using directory = await container();
  const log = follow(directory);
  const lines = "a line\n".repeat(50_000);
  appendFileSync(directory.join("stdout"), lines);
  const closed = log.close();
  renameSync(directory.join("0.log"), directory.join("old.log"));
  log.open();
  await closed;
  const [old = "", current = ""] = ["old.log", "0.log"].map((name) => linesOf(directory.join(name)));
  expect([current.length > old.length, old + current === lines]).toEqual([true, true]);
});

it("goes on in a new file after a rotation, and gives a follower all output from its start", async () => {
  await using directory = await container();
  const log = follow(directory);
  appendFileSync(directory.join("stdout"), "1\n");
  log.changed();
  await expect.poll(() => linesOf(directory.join("0.log"))).toBe("1\n");
  renameSync(directory.join("0.log"), directory.join("old.log"));
  log.open();
  const followed = Array.fromAsync(log.spools.stdout.follow(new AbortController().signal));
  const more = "a line\n".repeat(200_000);
  appendFileSync(directory.join("stdout"), more);
  await log.close();
  expect(linesOf(directory.join("0.log")) === more).toBe(true);
  expect(Buffer.concat(await followed).toString() === more).toBe(true);
});
