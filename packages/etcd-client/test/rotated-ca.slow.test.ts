import { readFileSync, writeFileSync } from "node:fs";
import { EtcdCluster } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import { eventually, replaceCertificate, startProcess, TestCa, tempDir, upstreamEtcdctl } from "@keelson/testkit";
import { type LogFields, type Logger, silentLogger } from "@keelson/types";
import { expect, it } from "vitest";

const CLOSED = "closed a connection whose certificate is no longer allowed";
const WAIT = { timeoutMs: 60_000 };

/** Counts log lines by their message. */
function counting(): { logger: Logger; count: (message: string) => number } {
  const messages: string[] = [];
  const note = (message: string, _fields?: LogFields) => void messages.push(message);
  const logger: Logger = { ...silentLogger, info: note, warn: note, child: () => logger };
  return { logger, count: (message) => messages.filter((m) => m === message).length };
}

it("members and a client replace their CA without a restart", async () => {
  await using dir = await tempDir("ca");
  const [old, next] = [new TestCa(dir.path, "old"), new TestCa(dir.path, "next")];
  const hosts = { hosts: ["127.0.0.1"] };
  const [server, own] = [old.issue("server", hosts), old.issue("client")];
  const caFile = dir.join("trusted.crt");
  const trust = (...cas: TestCa[]) => writeFileSync(caFile, cas.map((a) => readFileSync(a.caFile, "utf8")).join(""));
  trust(old);
  const { logger, count } = counting();
  const tls = { ...server, trustedCaFile: caFile, clientCertAuth: true };
  await using cluster = await EtcdCluster.start(3, { clientTls: tls, peerTls: tls, logger });
  await using client = new EtcdClient({ endpoints: cluster.endpoints, tls: { caFile, ...own } });
  const seen: string[] = [];
  const watch = client.watch({ prefix: "k" });
  const watching = (async () => {
    for await (const { events } of watch) seen.push(...events.map(({ kv }) => kv.keyText));
  })();
  await client.put("k1", "");

  trust(old, next);
  // Listeners, links to other members and clients each report the new files.
  await eventually(() => count("reloaded TLS files") >= 3, WAIT);
  replaceCertificate(server, next.issue("server", hosts, "server-2"));
  replaceCertificate(own, next.issue("client", {}, "client-2"));
  await client.put("k2", "");
  trust(next);
  // Two other members connect to each member.
  await eventually(() => count(CLOSED) >= 6, WAIT);
  await eventually(() => client.put("k3", "").then(() => true), WAIT);
  await eventually(() => seen.includes("k3"), WAIT);
  expect(new Set(seen)).toEqual(new Set(["k1", "k2", "k3"]));
  watch.cancel();
  await watching;
});

it("Debian's etcdctl loses its watch when its certificate is revoked", async ({ skip }) => {
  const found = await upstreamEtcdctl("3.5");
  if (!found.ok) return skip(found.reason);
  await using dir = await tempDir("revoked");
  const ca = new TestCa(dir.path);
  const crlFile = ca.writeRevocationList();
  const { logger, count } = counting();
  const clientTls = { ...ca.issue("server", { hosts: ["127.0.0.1"] }), trustedCaFile: ca.caFile, crlFile };
  await using cluster = await EtcdCluster.start(1, { clientTls, logger });
  await using admin = new EtcdClient({ endpoints: cluster.endpoints, tls: { caFile: ca.caFile, ...ca.issue("ann") } });
  const bob = ca.issue("bob");
  const files = [`--cacert=${ca.caFile}`, `--cert=${bob.certFile}`, `--key=${bob.keyFile}`];
  const args = [`--endpoints=${cluster.endpoints.join()}`, ...files, "watch", "k"];
  await using watch = startProcess(found.binary("etcdctl"), args, { env: { ...found.env, ETCDCTL_API: "3" } });
  await eventually(async () => {
    await admin.put("k", "before");
    return watch.output().includes("before");
  }, WAIT);
  ca.revoke(bob);
  ca.writeRevocationList();
  await eventually(() => count(CLOSED) === 1, WAIT);
  await admin.put("k", "after");
  // It tries again, and is refused.
  await eventually(() => count("rejected connection on client endpoint") === 1, WAIT);
  expect(watch.output()).not.toContain("after");
});
