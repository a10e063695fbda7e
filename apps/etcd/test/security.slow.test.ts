import { readFile, writeFile } from "node:fs/promises";
import { EtcdClient } from "@keelson/etcd-client";
import {
  eventually,
  freePort,
  type ProcessHandle,
  runEtcdctl,
  type TempDir,
  TestCa,
  tempDir,
  upstreamEtcdctl,
} from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startEtcd } from "./support.ts";

let dir: TempDir;
beforeAll(async () => {
  dir = await tempDir("etcd-security");
});
afterAll(() => dir[Symbol.asyncDispose]());

const READY = /ready to serve client requests/;

it("starts with kubeadm's flags, and its probes answer", async () => {
  const ca = new TestCa(dir.path);
  const server = ca.issue("server", { hosts: ["127.0.0.1", "localhost"] });
  const health = ca.issue("kube-etcd-healthcheck-client", { usage: "clientAuth" });
  const [client, peer, metrics] = [await freePort(), await freePort(), await freePort()];
  await using etcd = startEtcd([
    "--name=n1",
    "--feature-gates=InitialCorruptCheck=true",
    `--listen-client-urls=https://127.0.0.1:${client}`,
    `--advertise-client-urls=https://127.0.0.1:${client}`,
    `--listen-peer-urls=https://127.0.0.1:${peer}`,
    `--initial-advertise-peer-urls=https://127.0.0.1:${peer}`,
    `--data-dir=${dir.join("kubeadm")}`,
    `--cert-file=${server.certFile}`,
    `--key-file=${server.keyFile}`,
    `--trusted-ca-file=${ca.caFile}`,
    "--client-cert-auth=true",
    `--peer-cert-file=${server.certFile}`,
    `--peer-key-file=${server.keyFile}`,
    `--peer-trusted-ca-file=${ca.caFile}`,
    "--peer-client-cert-auth=true",
    "--snapshot-count=10000",
    `--listen-metrics-urls=http://127.0.0.1:${metrics}`,
    "--watch-progress-notify-interval=5s",
    `--initial-cluster=n1=https://127.0.0.1:${peer}`,
  ]);
  await etcd.waitForLine(READY, 60_000);
  for (const probe of ["livez", "readyz"]) {
    const answer = await fetch(`http://127.0.0.1:${metrics}/${probe}`);
    expect([answer.status, await answer.text()]).toEqual([200, "ok\n"]);
  }
  const tls = {
    ca: await readFile(ca.caFile),
    cert: await readFile(health.certFile),
    key: await readFile(health.keyFile),
  };
  await using known = new EtcdClient({ endpoints: [`https://127.0.0.1:${client}`], tls });
  await known.put("a", "1");
  // Other programs parse zap's keys in the log.
  const line = etcd.lines().find(({ text }) => READY.test(text))?.text ?? "{}";
  const zap = {
    level: "info",
    ts: expect.stringMatching(/^2.*Z$/),
    caller: expect.stringMatching(/^etcd\/main\.ts:\d+$/),
  };
  expect(JSON.parse(line)).toMatchObject({ ...zap, msg: "ready to serve client requests" });
});

it("starts with upstream's sample configuration file, with --auto-tls certificates and a log file", async () => {
  const [client, http, peer] = [await freePort(), await freePort(), await freePort()];
  const log = dir.join("etcd.log");
  // The keys of etcd.conf.yml.sample; only the addresses and the two files are ours.
  const file = `
name: 'default'
data-dir: ${dir.join("sample")}
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: https://localhost:${peer}
listen-client-urls: https://localhost:${client}
listen-client-http-urls: http://localhost:${http}
max-wals: 5
cors:
initial-advertise-peer-urls: https://localhost:${peer}
advertise-client-urls: https://localhost:${client}
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: true
peer-transport-security:
  cert-file:
  allowed-cn:
  auto-tls: true
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [${log}]
log-format: console
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`;
  await writeFile(dir.join("etcd.yml"), file);
  await using etcd = startEtcd([`--config-file=${dir.join("etcd.yml")}`]);
  const lines = async () => (etcd.exit === undefined ? readFile(log, "utf8").catch(() => "") : etcd.output());
  await eventually(async () => READY.test(await lines()) || etcd.exit !== undefined, { timeoutMs: 60_000 });
  expect(await lines()).toMatch(
    /^\S+Z\tinfo\tetcd\/main\.ts:\d+\tready to serve client requests\t\{"address":"https:/m,
  );
  expect(await (await fetch(`http://127.0.0.1:${http}/health`)).text()).toBe('{"health":"true","reason":""}');
  const tls = { ca: await readFile(dir.join("sample", "fixtures", "client", "cert.pem")) };
  await using known = new EtcdClient({ endpoints: [`https://127.0.0.1:${client}`], tls });
  await known.put("a", "1");
});

it("serves TLS on a Unix socket, and writes to the journal with priorities", async () => {
  const ca = new TestCa(dir.path);
  const { certFile, keyFile } = ca.issue("socket", { hosts: ["localhost"] });
  const url = `unixs://${dir.join("etcd.sock")}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  const flags = [
    `--data-dir=${dir.join("socket")}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
    `--cert-file=${certFile}`,
    `--key-file=${keyFile}`,
    "--log-outputs=systemd/journal",
  ];
  // As systemd does for a service whose standard error is the journal (systemd.exec(5)).
  const within = ["sh", "-c", 'JOURNAL_STREAM=$(stat -L -c %d:%i /dev/fd/2) exec "$@"', "sh"];
  await using etcd = startEtcd(flags, {}, undefined, within);
  const [line] = await etcd.waitForLine(/^<6>\{"level":"info".*ready to serve client requests.*/, 60_000);
  expect(line).toContain(url);
  await using client = new EtcdClient({ endpoints: [url], tls: { ca: await readFile(ca.caFile) } });
  await client.put("a", "1");
  expect((await client.get("a"))?.text).toBe("1");
});

it("forms a cluster through a discovery cluster, and rejects a member beyond its size", async ({ skip }) => {
  const found = await upstreamEtcdctl("3.5");
  if (!found.ok) skip(found.reason);
  const start = async (name: string, ...more: string[]): Promise<{ handle: ProcessHandle; url: string }> => {
    const [url, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
    const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
    const peers = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`];
    return { handle: startEtcd([`--name=${name}`, `--data-dir=${dir.join(name)}`, ...urls, ...peers, ...more]), url };
  };
  const registry = await start("registry");
  await using _registry = registry.handle;
  await registry.handle.waitForLine(READY, 60_000);
  await runEtcdctl("3.5", [registry.url], ["put", "/_etcd/registry/t0ken/_config/size", "2"]);
  const flags = ["--discovery-token=t0ken", `--discovery-endpoints=${registry.url}`];
  const [a, b] = await Promise.all([start("a", ...flags), start("b", ...flags)]);
  await using _a = a.handle;
  await using _b = b.handle;
  await Promise.all([a, b].map(({ handle }) => handle.waitForLine(READY, 60_000)));
  const members = (await runEtcdctl("3.5", [a.url], ["member", "list"])).stdout.trim().split("\n");
  expect(members.map((line) => line.split(", ")[2] ?? "").toSorted()).toEqual(["a", "b"]);

  const late = await start("late", ...flags);
  await using _late = late.handle;
  expect((await late.handle.waitForExit(60_000)).code).toBe(1);
  expect(late.handle.output()).toMatch(/discovery: cluster is full: token t0ken has its 2 members/);

  const port = await freePort();
  const endpoints = `--endpoints=127.0.0.1:${await freePort()},${new URL(b.url).host}`;
  await using gateway = startEtcd(["gateway", "start", `--listen-addr=127.0.0.1:${port}`, endpoints]);
  await gateway.waitForLine(/ready to proxy client requests/, 60_000);
  for (const value of ["1", "2"]) {
    expect((await runEtcdctl("3.5", [`127.0.0.1:${port}`], ["put", "through", value])).stdout).toBe("OK\n");
  }
});
