import type { DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import { Channel, Metadata, RpcError } from "@keelson/grpc";
import { Auth, Cluster, KV, Lease, Maintenance, v3electionpb, v3lockpb } from "@keelson/proto";
import { eventually, startUpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { expect, it } from "vitest";
import { bytes, TestCluster, target } from "./support.ts";

/** Calls a method with a deadline that only the server knows, and returns the status and text of its answer. */
type LateCall = (channel: Channel) => Promise<string>;

function late<M extends DescMethodUnary>(method: M, request: MessageInitShape<M["input"]>): [string, LateCall] {
  const metadata = Metadata.of({ "grpc-timeout": "1S" });
  const call = (channel: Channel) =>
    channel.unary(method, request, { metadata }).then(
      () => "OK",
      (error: unknown) => (error instanceof RpcError ? `${error.status} ${error.message}` : String(error)),
    );
  return [`${method.parent.name}.${method.name}`, call];
}

const key = bytes("k");
const put = late(KV.method.put, { key });

/** Calls that change something. `ID` is that of a member. */
const writes = (ID: bigint) => [
  put,
  late(KV.method.txn, { success: [{ request: { case: "requestPut", value: { key } } }] }),
  late(KV.method.deleteRange, { key }),
  late(KV.method.compact, { revision: 1n }),
  late(Lease.method.leaseGrant, { TTL: 60n }),
  late(Lease.method.leaseRevoke, { ID: 7n }),
  late(Cluster.method.memberAdd, { peerURLs: ["http://127.0.0.1:1"], isLearner: true }),
  late(Cluster.method.memberUpdate, { ID, peerURLs: ["http://127.0.0.1:1"] }),
  late(Cluster.method.memberRemove, { ID }),
  late(Maintenance.method.alarm, { action: 1, alarm: 1 }),
  late(Auth.method.userAdd, { name: "u", options: { noPassword: true } }),
  late(Auth.method.userDelete, { name: "u" }),
  late(Auth.method.userGrantRole, { user: "u", role: "r" }),
  late(Auth.method.roleAdd, { name: "r" }),
  late(Auth.method.roleDelete, { role: "r" }),
  late(Auth.method.authEnable, {}),
  late(Auth.method.authDisable, {}),
];

const leader = { name: key, key: bytes("k/1"), rev: 1n, lease: 7n };

/** Locks and elections answer all errors with the status UNKNOWN. */
const CONTENTION = [
  late(v3lockpb.Lock.method.lock, { name: key, lease: 7n }),
  late(v3lockpb.Lock.method.unlock, { key }),
  late(v3electionpb.Election.method.campaign, { name: key, lease: 7n }),
  late(v3electionpb.Election.method.proclaim, { leader }),
  late(v3electionpb.Election.method.resign, { leader }),
];

const READS = [
  late(KV.method.range, { key }),
  late(KV.method.txn, { success: [{ request: { case: "requestRange", value: { key } } }] }),
  late(Cluster.method.memberList, { linearizable: true }),
];

/** Makes all calls at a leader whose followers `stop` stops, and expects answers that do not make upstream's client repeat a write. */
async function expectSafeAnswers(url: string, stop: () => Promise<void>): Promise<void> {
  using channel = new Channel(target(url));
  const { members } = await channel.unary(Cluster.method.memberList, {});
  await stop();
  const answers = (calls: readonly [string, LateCall][]) =>
    Promise.all(calls.map(async ([name, call]) => [name, await call(channel)]));
  const all = (calls: readonly [string, LateCall][], answer: string) => calls.map(([name]) => [name, answer]);
  const changes = writes(members[0]?.ID ?? 0n);
  const [changed, contended, read] = await Promise.all([answers(changes), answers(CONTENTION), answers(READS)]);
  expect(changed).toEqual(all(changes, "14 etcdserver: request timed out"));
  expect(contended).toEqual(all(CONTENTION, "2 etcdserver: request timed out"));
  expect(read).toEqual(all(READS, "4 context deadline exceeded"));
}

const server = await upstreamEtcdServer("3.5");

it("upstream answers a write that it has proposed with `request timed out`, never with DEADLINE_EXCEEDED", async (context) => {
  if (!server.ok) return context.skip(server.reason);
  const flags = ["--heartbeat-interval=1000", "--election-timeout=10000", "--strict-reconfig-check=false"];
  await using etcd = await startUpstreamEtcd({ version: "3.5", members: 3, flags });
  const leads = async (url: string) => /^etcd_server_is_leader 1$/m.test(await (await fetch(`${url}/metrics`)).text());
  const { at } = await eventually(async () => {
    const at = (await Promise.all(etcd.endpoints.map(leads))).indexOf(true);
    return at < 0 ? undefined : { at };
  });
  const followers = etcd.members.filter((_, i) => i !== at);
  await expectSafeAnswers(etcd.endpoints[at] as string, async () => {
    for (const { process } of followers) process.killTree("SIGSTOP");
  });
});

it("so does this server, also through the JSON gateway", async () => {
  await using cluster = await TestCluster.start(3, { heartbeatMs: 500, electionMs: 5_000, strictReconfigCheck: false });
  const at = await cluster.leaderIndex();
  const url = cluster.members[at]?.clientUrls[0] as string;
  const post = async (path: string) => {
    const headers = { "grpc-timeout": "1S" };
    const response = await fetch(`${url}${path}`, { method: "POST", headers, body: '{"key":"aw=="}' });
    return [response.status, await response.json()];
  };
  await expectSafeAnswers(url, async () => {
    await Promise.all([0, 1, 2].filter((i) => i !== at).map((i) => cluster.stopMember(i)));
    const answers = await Promise.all([post("/v3/kv/put"), post("/v3/kv/range")]);
    expect(answers).toEqual([
      [503, { code: 14, message: "etcdserver: request timed out" }],
      [504, { code: 4, message: "context deadline exceeded" }],
    ]);
  });
});

it("does not propose a write whose client has received DEADLINE_EXCEEDED", async () => {
  await using cluster = await TestCluster.start(3);
  const url = cluster.members[0]?.clientUrls[0] as string;
  using channel = new Channel(target(url));
  await Promise.all([cluster.stopMember(1), cluster.stopMember(2)]);
  await eventually(() => cluster.members[0]?.server.member.leader === 0n);
  // Without a leader it was never proposed, so the client may send it to another member.
  expect(await put[1](channel)).toBe("4 context deadline exceeded");
  await cluster.startMember(1);
  const later = cluster.client(1);
  await later.put("later", "");
  expect((await later.get("k")).kvs).toEqual([]);
});
