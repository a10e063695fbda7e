import { readdir, symlink } from "node:fs/promises";
import {
  eventually,
  startProcess,
  startUpstreamEtcd,
  type TempDir,
  tempDir,
  type UpstreamEtcd,
} from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { bundleEtcdctl } from "./bundle.ts";
import { upstreamMissing } from "./upstream.ts";

const MAIN = await bundleEtcdctl();

describe.skipIf(upstreamMissing !== undefined)("a snapshot that cannot be saved leaves no file", () => {
  let etcd: UpstreamEtcd;
  let dir: TempDir;
  beforeAll(async () => {
    etcd = await startUpstreamEtcd({ version: "3.5", members: 1 });
  });
  beforeEach(async () => {
    dir = await tempDir("snapshot");
  });
  afterEach(() => dir[Symbol.asyncDispose]());
  afterAll(() => etcd?.[Symbol.asyncDispose]());

  const save = (...flags: string[]) =>
    startProcess(process.execPath, [
      MAIN,
      `--endpoints=${etcd.endpoints.join()}`,
      ...flags,
      "snapshot",
      "save",
      dir.join("s.db"),
    ]);
  const pause = (signal: "SIGSTOP" | "SIGCONT") => etcd.members[0]?.process.kill(signal);

  it("on a full disk", async () => {
    await symlink("/dev/full", dir.join("s.db.part"));
    await using run = save();
    expect((await run.waitForExit()).code).toBe(5);
    expect(run.output("stderr")).toContain("could not write snapshot: ENOSPC");
    expect(await readdir(dir.path)).toEqual([]);
  });

  it.each([
    ["SIGINT", 130],
    ["SIGTERM", 143],
  ] as const)("after %s", async (signal, code) => {
    pause("SIGSTOP");
    try {
      await using run = save();
      await eventually(async () => (await readdir(dir.path)).includes("s.db.part"), { what: "a partial file" });
      run.kill(signal);
      expect((await run.waitForExit()).code).toBe(code);
      expect(await readdir(dir.path)).toEqual([]);
    } finally {
      pause("SIGCONT");
    }
  });

  it("after --command-timeout", async () => {
    pause("SIGSTOP");
    try {
      await using run = save("--command-timeout=.1s");
      expect((await run.waitForExit()).code).toBe(5);
      expect(run.output("stderr")).toBe("Error: context deadline exceeded\n");
      expect(await readdir(dir.path)).toEqual([]);
    } finally {
      pause("SIGCONT");
    }
  });
});
