import { runEtcdctl, startUpstreamEtcd, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { etcdutl, upstream } from "./support.ts";

if (!upstream.ok) process.stderr.write(`skipped: restore of several members: ${upstream.reason}\n`);

it.skipIf(!upstream.ok)(
  "snapshot restore warns when one member of several is restored as a cluster of its own",
  async () => {
    await using dir = await tempDir("restore-alone");
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 3 });
    const saved = await runEtcdctl("3.5", etcd.endpoints.slice(0, 1), ["snapshot", "save", dir.join("backup.db")]);
    expect(saved).toMatchObject({ code: 0 });
    const restore = (to: string, ...flags: string[]) =>
      etcdutl("snapshot", "restore", dir.join("backup.db"), "--data-dir", dir.join(to), ...flags);
    const alone = await restore("alone");
    expect(alone).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("Warning: the snapshot is of a cluster of 3"),
    });
    const whole = await restore("whole", "--initial-cluster=default=http://localhost:2380,b=http://127.0.0.1:1");
    expect(whole).toMatchObject({ code: 0, stderr: expect.not.stringContaining("Warning") });
  },
);
