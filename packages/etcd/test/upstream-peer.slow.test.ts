import { inspect } from "node:util";
import { Etcd } from "@keelson/etcd";
import { eventually, startUpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { type Logger, silentLogger } from "@keelson/types";
import { expect, it } from "vitest";

const upstream = await upstreamEtcdServer("3.5");
if (!upstream.ok) process.stderr.write(`skipped: a peer that runs upstream's etcd: ${upstream.reason}\n`);

it.skipIf(!upstream.ok)("names the remedy when another member still runs upstream's etcd", async () => {
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1 });
  const warnings: string[] = [];
  const warn: Logger["warn"] = (message, details) => void warnings.push(`${message} ${inspect(details)}`);
  const logger: Logger = { ...silentLogger, child: () => logger, warn };
  const initialCluster = { ours: "http://127.0.0.1:2380", theirs: theirs.members[0]?.peerUrl as string };
  await using _ours = await Etcd.start({ name: "ours", initialCluster, inMemory: true, logger });
  await eventually(() => warnings.length > 0, { what: "a warning" });
  expect(warnings[0]).toMatch(/^peer connection lost/);
  expect(warnings[0]).toContain("runs upstream's etcd, which cannot be in one cluster with this one");
});

it.skipIf(!upstream.ok)("does not join a cluster of upstream's etcd, and names the member to remove", async () => {
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1 });
  const initialCluster = { ours: "http://127.0.0.1:2380", theirs: theirs.members[0]?.peerUrl as string };
  const joining = Etcd.start({ name: "ours", initialCluster, initialClusterState: "existing", inMemory: true });
  await expect(joining).rejects.toThrow(/ runs upstream's etcd, .* Run "etcdctl member remove" for the member/);
});
