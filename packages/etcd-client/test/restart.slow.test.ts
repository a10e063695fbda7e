import { join } from "node:path";
import { eventually, scaled, startProcess } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { EtcdClient } from "../src/index.ts";
import { startOurs } from "./ours.ts";
import { checkRollingRestart, PATIENCE_MS, startRole } from "./rolling-restart.ts";
import type { StartCluster } from "./suite.ts";
import { startUpstream, upstream } from "./upstream.ts";

const PROGRAM = join(import.meta.dirname, "waiting-program.ts");
const ETCD3_PROGRAM = join(import.meta.dirname, "etcd3-program.mjs");
const ETCDCTL = join(import.meta.dirname, "../../../apps/etcdctl/src/main.ts");

function rollingRestart(server: string, start: StartCluster): void {
  describe(`programs that only wait for three members of ${server}`, () => {
    it("continue through a restart of every member", { timeout: scaled(300_000) }, async () => {
      await using cluster = await start(3);
      await using client = new EtcdClient({ endpoints: cluster.endpoints });
      const endpoints = cluster.endpoints.join(",");
      await using etcdctl = startProcess(process.execPath, [
        ETCDCTL,
        `--endpoints=${endpoints}`,
        "watch",
        "--prefix",
        "seq/",
      ]);
      // etcdctl does not print when its watch begins.
      await eventually(
        async () => {
          await client.put("seq/", "0");
          return etcdctl.output("stdout").includes("seq/");
        },
        { timeoutMs: PATIENCE_MS, what: "the first event of etcdctl watch" },
      );
      await using etcd3 = startProcess(process.execPath, [ETCD3_PROGRAM, endpoints, "seq/"]);
      await etcd3.waitForLine(/^ready/, PATIENCE_MS);

      const written = await checkRollingRestart(cluster, PROGRAM, [etcd3]);
      await etcdctl.waitForLine(new RegExp(`^${written}$`), PATIENCE_MS);
      const printed = [...etcdctl.output("stdout").matchAll(/^([1-9]\d*)$/gm)].map((match) => Number(match[1]));
      expect(printed).toEqual(Array.from({ length: written }, (_, i) => i + 1));
      expect(etcdctl.exit, `etcdctl: ${etcdctl.output()}`).toBeUndefined();
    });
  });
}

if (upstream.ok) rollingRestart("upstream", startUpstream);
rollingRestart("keelson", startOurs);

it("keeps a program alive only while it waits for something", { timeout: scaled(300_000) }, async () => {
  await using cluster = await startOurs(1);
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  await using watcher = startRole(PROGRAM, "watch", cluster.endpoints, "k");
  await using holder = startRole(PROGRAM, "lease", cluster.endpoints, "5");
  await using idle = startRole(PROGRAM, "idle", cluster.endpoints, "end");
  await Promise.all([watcher, idle].map((program) => program.waitForLine(/^ready/, PATIENCE_MS)));
  await holder.waitForLine(/^lease/, PATIENCE_MS);
  await client.put("end", "");
  // It has an open client but waits for nothing.
  expect(await idle.waitForExit(PATIENCE_MS)).toEqual({ code: 0, signal: null });

  await cluster.stop(0);
  await using reader = startRole(PROGRAM, "get", cluster.endpoints, "k");
  expect((await reader.waitForExit(PATIENCE_MS)).code).toBe(1);
  expect(reader.output("stderr")).toMatch(/none of the etcd endpoints can be reached: .*ECONNREFUSED/);
  // The lease expires during the outage, so its program has nothing left to wait for.
  await holder.waitForLine(/^lost$/, PATIENCE_MS);
  expect(await holder.waitForExit(PATIENCE_MS)).toEqual({ code: 0, signal: null });
  expect(watcher.exit).toBeUndefined();
  await cluster.start(0);
  await client.put("k", "7");
  await watcher.waitForLine(/^event 7$/, PATIENCE_MS);
});
