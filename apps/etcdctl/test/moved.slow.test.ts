import { chmod, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runEtcdctl, runProcess, startUpstreamEtcd, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { upstreamMissing } from "./upstream.ts";

const APPS = join(import.meta.dirname, "../..");

describe.skipIf(upstreamMissing !== undefined)("commands that moved to etcdutl", () => {
  let dir: TempDir;
  /** Runs a link without a program beside it, so that etcdutl is looked for on the PATH. */
  const etcdctl = (path: string, args: readonly string[], program = dir.join("link")) =>
    runProcess(process.execPath, [program, ...args], { env: { ...process.env, PATH: path } });
  const withEtcdutl = (args: readonly string[]) => etcdctl(`${dir.join("bin")}:${process.env["PATH"]}`, args);

  beforeAll(async () => {
    dir = await tempDir("moved");
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 1 });
    await runEtcdctl("3.5", etcd.endpoints, ["put", "k", "v"]);
    await runEtcdctl("3.5", etcd.endpoints, ["snapshot", "save", dir.join("backup.db")]);
    await symlink(join(APPS, "etcdctl/src/main.ts"), dir.join("link"));
    await runProcess("mkdir", [dir.join("bin")]);
    const program = dir.join("bin/etcdutl");
    await writeFile(program, `#!/bin/sh\nexec ${process.execPath} ${join(APPS, "etcdutl/src/main.ts")} "$@"\n`);
    await chmod(program, 0o755);
  });
  afterAll(() => dir?.[Symbol.asyncDispose]());

  it("snapshot status finds the same hash and revision as Debian's etcdctl 3.5", async () => {
    const args = ["-w=json", "snapshot", "status", dir.join("backup.db")];
    const [ours, theirs] = [await withEtcdutl(args), await runEtcdctl("3.5", [], args)];
    const { hash, revision } = JSON.parse(theirs.stdout) as Record<string, number>;
    expect(JSON.parse(ours.stdout)).toMatchObject({ hash, revision });
    expect(ours.stderr).toMatch(/^Deprecated: Use `etcdutl snapshot status` instead\.\n/);
  });

  it("snapshot restore takes the flags of old scripts, and fails with etcdutl's exit code", async () => {
    const peer = "http://127.0.0.1:2380";
    const flags = ["--name", "m1", `--initial-cluster=m1=${peer}`, "--initial-advertise-peer-urls", peer];
    const args = ["snapshot", "restore", dir.join("backup.db"), "--data-dir", dir.join("new"), ...flags];
    expect(await withEtcdutl(args)).toMatchObject({ code: 0, stderr: expect.stringContaining("restored 1 keys") });
    const again = await withEtcdutl(args);
    expect(again.code).not.toBe(0);
    expect(again.stderr).toContain("not empty");
  });

  it("snapshot restore raises the revision, and defrag takes a data directory", async () => {
    const raise = ["--bump-revision=1000", "--mark-compacted", "--initial-memory-map-size=0"];
    const args = ["snapshot", "restore", dir.join("backup.db"), "--data-dir", dir.join("raised"), ...raise];
    expect(await withEtcdutl(args)).toMatchObject({ code: 0, stderr: expect.stringContaining("at revision 1002") });
    const defrag = await withEtcdutl(["defrag", "--data-dir", dir.join("raised")]);
    expect(defrag).toMatchObject({ code: 0, stderr: expect.stringContaining("nothing to do") });
  });

  it("finds the etcdutl of its installation when the PATH lacks it, as in a cron job", async () => {
    const args = ["snapshot", "status", dir.join("backup.db")];
    const { code, stdout } = await etcdctl("/nowhere", args, join(APPS, "etcdctl/src/main.ts"));
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^[0-9a-f]+, 2, /)]);
  });

  it("names etcdutl in the error when it is not installed", async () => {
    const { code, stderr } = await etcdctl("/nowhere", ["snapshot", "status", dir.join("backup.db")]);
    expect([code, stderr]).toEqual([1, 'Error: etcdctl has no "snapshot status": use etcdutl snapshot status\n']);
  });
});
