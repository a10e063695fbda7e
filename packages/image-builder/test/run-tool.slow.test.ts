import { spawnSync } from "node:child_process";
import { mkdtemp, readFile, rmdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listProcesses } from "@keelson/linux";
import { expect, it } from "vitest";
import { runTool } from "../src/run-tool.ts";

it("kills the processes that an aborted build tool has started", async () => {
  const stop = new AbortController();
  let started = 0;
  const onStderrLine = (line: string) => {
    started = Number(line);
    stop.abort(new Error("interrupted"));
  };
  const running = runTool(["sh", "-c", "sleep 600 & echo $! >&2; wait"], { signal: stop.signal, onStderrLine });
  await expect(running).rejects.toThrow("interrupted");
  await expect.poll(() => listProcesses().some(({ pid, state }) => pid === started && state !== "Z")).toBe(false);
});

const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;
if (!canMount) process.stderr.write("skipped: mounts of an aborted build tool: needs root and mount namespaces\n");

it.skipIf(!canMount)("leaves no mounts of an aborted build tool on the host", async () => {
  const directory = await mkdtemp(join(tmpdir(), "keelson-mounts-"));
  const stop = new AbortController();
  const onStderrLine = () => stop.abort(new Error("interrupted"));
  const script = 'mount -t tmpfs none "$1" && echo mounted >&2 && sleep 600';
  const running = runTool(["sh", "-c", script, "sh", directory], {
    signal: stop.signal,
    onStderrLine,
    ownMounts: true,
  });
  await expect(running).rejects.toThrow("interrupted");
  const mounts = await readFile("/proc/self/mountinfo", "utf8");
  if (mounts.includes(directory)) spawnSync("umount", [directory]);
  expect(mounts).not.toContain(directory);
  await rmdir(directory);
});
