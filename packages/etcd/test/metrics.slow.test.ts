import { Etcd } from "@keelson/etcd";
import { KV, Lease, Watch } from "@keelson/proto";
import {
  eventually,
  runEtcdctl,
  runProcess,
  startUpstreamEtcd,
  upstreamEtcdctl,
  upstreamEtcdServer,
  upstreamPackage,
} from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { MISSING } from "../src/services/metrics/absent.ts";
import { bytes, TestClient, TestCluster } from "./support.ts";

/** What the rules and dashboards of upstream's mixin (contrib/mixin) look at, by alert. */
const MIXIN: Readonly<Record<string, readonly string[]>> = {
  etcdMembersDown: ["etcd_network_peer_sent_failures_total"],
  etcdNoLeader: ["etcd_server_has_leader"],
  etcdHighNumberOfLeaderChanges: ["etcd_server_leader_changes_seen_total"],
  etcdHighNumberOfFailedGRPCRequests: ["grpc_server_handled_total"],
  etcdGRPCRequestsSlow: ["grpc_server_handling_seconds"],
  etcdMemberCommunicationSlow: ["etcd_network_peer_round_trip_time_seconds"],
  etcdHighNumberOfFailedProposals: ["etcd_server_proposals_failed_total"],
  etcdHighFsyncDurations: ["etcd_disk_wal_fsync_duration_seconds"],
  etcdHighCommitDurations: ["etcd_disk_backend_commit_duration_seconds"],
  etcdDatabaseQuotaLowSpace: ["etcd_mvcc_db_total_size_in_bytes", "etcd_server_quota_backend_bytes"],
  etcdDatabaseHighFragmentationRatio: ["etcd_mvcc_db_total_size_in_use_in_bytes"],
  dashboard: [
    "etcd_network_client_grpc_received_bytes_total",
    "etcd_network_client_grpc_sent_bytes_total",
    "etcd_network_peer_received_bytes_total",
    "etcd_network_peer_sent_bytes_total",
    "etcd_server_proposals_applied_total",
    "etcd_server_proposals_committed_total",
    "etcd_server_proposals_pending",
    "grpc_server_started_total",
    "process_resident_memory_bytes",
  ],
};

/** What public dashboards and monitoring templates read beside that, by what they show. */
const DASHBOARDS: Readonly<Record<string, readonly string[]>> = {
  members: ["etcd_server_id", "etcd_server_is_leader", "etcd_cluster_version", "etcd_network_active_peers"],
  "keys and requests": [
    "etcd_debugging_mvcc_keys_total",
    "etcd_debugging_mvcc_db_compaction_keys_total",
    "etcd_debugging_mvcc_pending_events_total",
    "etcd_debugging_mvcc_range_total",
    "etcd_mvcc_put_total",
    "etcd_mvcc_delete_total",
    "etcd_mvcc_txn_total",
    "grpc_server_msg_received_total",
    "grpc_server_msg_sent_total",
  ],
  "the v2 store": [
    "etcd_debugging_store_reads_total",
    "etcd_debugging_store_writes_total",
    "etcd_debugging_store_expires_total",
    "etcd_debugging_store_watch_requests_total",
    "etcd_debugging_store_watchers",
  ],
  "slow watches": [
    "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
    "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
    "etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
    "etcd_debugging_server_watch_send_loop_progress_duration_seconds",
  ],
  process: [
    "process_cpu_seconds_total",
    "process_max_fds",
    "process_open_fds",
    "process_start_time_seconds",
    "process_virtual_memory_bytes",
  ],
};

interface Family {
  readonly type: string;
  readonly labels: Set<string>;
  readonly bounds: Set<number>;
}

/** Types, label names and bounds of all metrics. */
function families(text: string): Map<string, Family> {
  const out = new Map<string, Family>();
  let current: Family | undefined;
  for (const line of text.split("\n")) {
    const [, name, type] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== undefined && type !== undefined) {
      current = { type, labels: new Set(), bounds: new Set() };
      out.set(name, current);
    }
    if (line.startsWith("#")) continue;
    for (const [, label = "", value = ""] of line.matchAll(/[{,]([A-Za-z_]+)="([^"]*)"/g)) {
      if (label === "le") current?.bounds.add(Number(value));
      else current?.labels.add(label);
    }
  }
  return out;
}

const read = async (url: string) => await (await fetch(`${url}/metrics`)).text();

let cluster: TestCluster;
let ours: string;
let member: Etcd;

beforeAll(async () => {
  cluster = await TestCluster.start(3, { metrics: "extensive" });
  const leader = await cluster.leaderIndex();
  member = cluster.members[leader] as Etcd;
  ours = member.clientUrls[0] as string;
  const { channel } = cluster.client(leader);
  const { ID } = await channel.unary(Lease.method.leaseGrant, { TTL: 60n });
  await channel.unary(KV.method.put, { key: bytes("a"), value: bytes("12345"), lease: ID });
  await channel.unary(KV.method.put, { key: bytes("b"), value: bytes("1") });
  await channel.unary(KV.method.deleteRange, { key: bytes("b") });
  await channel.unary(KV.method.range, { key: bytes("a") });
  await channel.unary(KV.method.put, {}).catch(() => undefined); // refused
  await fetch(`${ours}/health`);
  await fetch(`${ours}/readyz`);
});
afterAll(() => cluster[Symbol.asyncDispose]());

it("has every metric that upstream's alerts and dashboards use", async () => {
  // Peers are pinged twice a second, and one must be missed to be known as such.
  const follower = cluster.members.findIndex((m) => m !== undefined && m.clientUrls[0] !== ours);
  await eventually(async () => (await read(ours)).includes("etcd_network_peer_round_trip_time_seconds"));
  await cluster.stopMember(follower);
  await eventually(async () => (await read(ours)).includes("etcd_network_peer_sent_failures_total"));
  const text = await read(ours);
  await cluster.startMember(follower);
  const known = families(text);
  for (const [use, names] of [...Object.entries(MIXIN), ...Object.entries(DASHBOARDS)]) {
    for (const name of names) expect(known.has(name), `${name} for ${use}`).toBe(true);
  }
});

it("compresses the metrics for clients that accept it, and knows itself as a peer", async () => {
  const { headers } = await fetch(`${ours}/metrics`);
  expect(headers.get("content-encoding")).toBe("gzip");
  const plain = await fetch(`${ours}/metrics`, { headers: { "accept-encoding": "identity" } });
  expect(plain.headers.get("content-encoding")).toBeNull();
  expect((await plain.text()).match(/^etcd_network_known_peers\{.*\} 1$/gm)).toHaveLength(3);
});

it("counts each event exactly once", async () => {
  const text = await read(ours);
  const value = (series: string) =>
    Number(
      text
        .split("\n")
        .find((line) => line.startsWith(`${series} `))
        ?.split(" ")[1],
    );
  expect(value("etcd_mvcc_put_total")).toBe(2);
  expect(value("etcd_mvcc_delete_total")).toBe(1);
  expect(value("etcd_debugging_mvcc_keys_total")).toBe(1);
  expect(value("etcd_debugging_mvcc_total_put_size_in_bytes")).toBe(8);
  expect(value("etcd_debugging_lease_granted_total")).toBe(1);
  expect(value("etcd_server_has_leader")).toBe(1);
  expect(value("etcd_server_is_leader")).toBe(Number(member.isLeader));
  // A request that was refused is no failed proposal.
  expect(value("etcd_server_proposals_failed_total")).toBe(0);
  expect(value("etcd_server_health_success")).toBe(1);
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  expect(value(`grpc_server_handled_total{grpc_code="OK",${labels}}`)).toBe(2);
  expect(value(`grpc_server_handled_total{grpc_code="InvalidArgument",${labels}}`)).toBe(1);
  expect(value(`grpc_server_msg_received_total{${labels}}`)).toBe(3);
});

it("has the names, types, labels and buckets of Debian's etcd 3.5", async (context) => {
  const [server, ctl] = await Promise.all([upstreamEtcdServer("3.5"), upstreamEtcdctl("3.5")]);
  if (!server.ok) return context.skip(server.reason);
  if (!ctl.ok) return context.skip(ctl.reason);
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--metrics=extensive"] });
  for (const args of [
    ["put", "a", "b"],
    ["get", "a"],
    ["del", "a"],
    ["lease", "grant", "60"],
  ]) {
    await runEtcdctl("3.5", theirs.endpoints, args);
  }
  await fetch(`${theirs.endpoints[0]}/readyz`);
  const [wanted, actual] = [families(await read(theirs.endpoints[0] as string)), families(await read(ours))];
  const names = [...wanted.keys()].filter((name) => !Object.keys(MISSING).some((start) => name.startsWith(start)));
  expect(names.map((name) => ({ name, ...actual.get(name) }))).toEqual(
    names.map((name) => ({ name, ...wanted.get(name) })),
  );
});

it("passes promtool, but for names that are upstream's", async (context) => {
  const prometheus = await upstreamPackage("prometheus", "bookworm");
  if (!prometheus.ok) return context.skip(prometheus.reason);
  const { stdout, stderr, code } = await runProcess(prometheus.binary("promtool"), ["check", "metrics"], {
    input: await read(ours),
    env: prometheus.env,
  });
  expect([0, 3]).toContain(code); // 3: only questions of style
  const complaints = `${stdout}${stderr}`.trim().split("\n");
  expect(complaints.filter((line) => !/^etcd_\S+ (non-counter|counter|use base unit)/.test(line))).toEqual([]);
});

it("has every series of gRPC calls that Debian's etcd 3.5 has before the first call, at 0", async ({ skip }) => {
  const server = await upstreamEtcdServer("3.5");
  if (!server.ok) return skip(server.reason);
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1 });
  await using fresh = await Etcd.start({ inMemory: true });
  const seriesOf = async (url: string) =>
    (await read(url)).split("\n").filter((line) => /^grpc_server_\w+\{/.test(line));
  const wanted = await seriesOf(theirs.endpoints[0] as string);
  const known = new Set(await seriesOf(fresh.clientUrls[0] as string));
  expect(wanted.length).toBeGreaterThan(800);
  expect(wanted.filter((line) => line.endsWith(" 0") && !known.has(line))).toEqual([]);
});

it("counts what the v2 API and watches do", async () => {
  await using etcd = await Etcd.start({ inMemory: true, enableV2: true });
  const url = etcd.clientUrls[0] as string;
  using client = new TestClient(url);
  const keys = (path: string, method = "GET") => fetch(`${url}/v2/keys${path}`, { method });
  await keys("/a?value=1", "PUT");
  await keys("/missing");
  await keys("/?recursive=true");
  await keys("/?wait=true&waitIndex=1&recursive=true");
  await keys("/a", "DELETE");
  const watch = client.channel.bidi(Watch.method.watch);
  await watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("k") } } });
  await watch.next();
  await client.put("k", "v");
  await watch.next();
  const count = (name: string, labels = "") => `etcd_debugging_${name}${labels} 1`;
  const loop = "server_watch_send_loop";
  await eventually(async () => (await read(url)).includes(count(`${loop}_watch_stream_duration_seconds_count`)));
  const lines = (await read(url)).split("\n");
  for (const line of [
    count("store_reads_total", '{action="get"}'),
    count("store_reads_total", '{action="getRecursive"}'),
    count("store_writes_total", '{action="set"}'),
    count("store_writes_total", '{action="delete"}'),
    count("store_watch_requests_total"),
    count(`${loop}_control_stream_duration_seconds_count`),
    count(`${loop}_watch_stream_duration_per_event_seconds_count`),
  ]) {
    expect(lines).toContain(line);
  }
  watch.cancel();
});

it("counts each key of a large delete", async () => {
  const deleted = async () => Number(/^etcd_mvcc_delete_total (\d+)$/m.exec(await read(ours))?.[1]);
  const before = await deleted();
  const { channel } = cluster.client(cluster.members.indexOf(member));
  const put = (i: number) => ({ request: { case: "requestPut" as const, value: { key: bytes(`many/${i}`) } } });
  for (let i = 0; i < 1_200; i += 100) {
    await channel.unary(KV.method.txn, { success: Array.from({ length: 100 }, (_, n) => put(i + n)) });
  }
  await channel.unary(KV.method.deleteRange, { key: bytes("many/"), rangeEnd: bytes("many0") });
  expect((await deleted()) - before).toBe(1_200);
});
