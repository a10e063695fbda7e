import { create } from "@bufbuild/protobuf";
import { CompactionRequestSchema, PutRequestSchema, RangeRequestSchema } from "@keelson/proto";
import type { WriteOp } from "@keelson/storage";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { alone } from "../test/lone-server.ts";
import { ITSELF } from "./auth/caller.ts";
import { DEFAULT_CONFIG, type ServerConfig } from "./config.ts";
import type { MemberFailedError } from "./core/errors.ts";
import { META } from "./core/keys.ts";
import { EtcdServer } from "./server.ts";
import { MemoryStore } from "./start/memory-store.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const put = (key: string, value = "v") => create(PutRequestSchema, { key: bytes(key), value: bytes(value) });
const get = (key: string, serializable = false) => create(RangeRequestSchema, { key: bytes(key), serializable });

const THREE = new Map(["a", "b", "c"].map((name, i) => [name, [`http://h:${i + 1}`]]));

class Harness {
  readonly clock = new SimClock();
  /** The clock of the member's machine, which can be suspended. */
  readonly machine = this.clock.view();
  readonly log: string[] = [];
  readonly failures: MemberFailedError[] = [];
  readonly server: EtcdServer;

  constructor(store: MemoryStore, config: Partial<ServerConfig> = {}) {
    const keep = (line: string) => void this.log.push(line);
    this.server = new EtcdServer({
      config: { ...DEFAULT_CONFIG, ...config },
      clock: this.machine,
      random: new Prng(1),
      store,
      transport: alone,
      logger: { ...silentLogger, info: keep, warn: keep },
      events: { onFailure: (error) => void this.failures.push(error) },
    });
  }

  /** Lets `ms` of virtual time pass, and everything that happens in it. */
  run(ms = 1_000): Promise<void> {
    return this.clock.runAsync(this.clock.monotonicMs() + ms);
  }

  async settled<T>(promise: Promise<T>, ms = 1_000): Promise<T | string> {
    const result = promise.catch((error: unknown) => String(error));
    await this.run(ms);
    return result;
  }
}

async function started(store = new MemoryStore(), config: Partial<ServerConfig> = {}): Promise<Harness> {
  const h = new Harness(store, config);
  await h.server.start();
  await h.run();
  return h;
}

it("a single member elects itself at once and keeps its data over a restart", async () => {
  const store = new MemoryStore();
  const first = await started(store);
  expect(first.server.member.isLeader).toBe(true);
  expect(await first.settled(first.server.kv.put(put("a"), ITSELF))).toMatchObject({ header: { revision: 2n } });
  await first.server.stop();
  const second = await started(store);
  expect(await second.settled(second.server.kv.range(get("a"), ITSELF))).toMatchObject({ count: 1n });
  expect(second.server.member.state.members.list()).toMatchObject([{ name: "default" }]);
});

it("a failed write to the store stops the member, which acknowledges nothing more", async () => {
  class BrokenStore extends MemoryStore {
    broken = false;
    override write(ops: readonly WriteOp[]): Promise<void> {
      return this.broken ? Promise.reject(new Error("EIO")) : super.write(ops);
    }
  }
  const store = new BrokenStore();
  const h = await started(store);
  store.broken = true;
  expect(await h.settled(h.server.kv.put(put("a"), ITSELF))).toBe("EtcdError: etcdserver: server stopped");
  expect(h.failures).toHaveLength(1);
  expect(String(h.failures[0]?.cause)).toBe("Error: EIO");
  expect(await h.settled(h.server.kv.put(put("b"), ITSELF))).toBe("EtcdError: etcdserver: server stopped");
  expect(await h.settled(h.server.kv.range(get("a"), ITSELF))).toBe("EtcdError: etcdserver: server stopped");
});

it("a snapshot contains a put whose batch is not in the store yet", async () => {
  class SlowStore extends MemoryStore {
    gate = Promise.resolve();
    override async write(ops: readonly WriteOp[]): Promise<void> {
      await this.gate;
      await super.write(ops);
    }
  }
  const store = new SlowStore();
  const h = await started(store);
  await h.settled(h.server.kv.put(put("a", "acknowledged"), ITSELF), 0);
  const { promise, resolve } = Promise.withResolvers<void>();
  store.gate = promise;
  // The batch with this entry also has the state after the first put.
  const second = h.server.kv.put(put("b"), ITSELF);
  await h.run(0);
  const opening = h.server.member.upstreamSnapshot();
  await h.run(0);
  resolve();
  await using snapshot = await opening;
  expect(Buffer.concat(await Array.fromAsync(snapshot.blobs())).includes("acknowledged")).toBe(true);
  await h.settled(second);
});

it("without a quorum no write is acknowledged, and every request times out", async () => {
  const h = await started(new MemoryStore(), { name: "a", initialCluster: THREE });
  expect(h.server.member.leader).toBe(0n);
  expect(await h.settled(h.server.kv.put(put("a"), ITSELF), 8_000)).toBe("EtcdError: etcdserver: request timed out");
  expect(await h.settled(h.server.kv.range(get("a"), ITSELF), 8_000)).toBe("EtcdError: etcdserver: request timed out");
  expect(await h.settled(h.server.kv.range(get("a", true), ITSELF))).toMatchObject({ count: 0n });
});

it("rejects a request that is too large before proposing it", async () => {
  const h = await started(new MemoryStore(), { maxRequestBytes: 1_000 });
  const large = h.server.kv.put(put("a", "x".repeat(1_001)), ITSELF);
  expect(await h.settled(large)).toBe("EtcdError: etcdserver: request is too large");
  expect(h.server.member.state.mvcc.revision).toBe(1);
});

it("a physical compaction responds when the records are deleted", async () => {
  const h = await started();
  for (let i = 0; i < 50; i++) await h.settled(h.server.kv.put(put("a", String(i)), ITSELF), 10);
  const done = h.server.kv.compact(create(CompactionRequestSchema, { revision: 40n, physical: true }), ITSELF);
  expect(await h.settled(done)).toMatchObject({ header: { revision: 51n } });
  expect(h.server.member.state.mvcc.scrubbing).toBe(false);
});

it("all members of a new cluster compute the same cluster id and different member ids", async () => {
  const members = await Promise.all(
    ["a", "b", "c"].map((name) => started(new MemoryStore(), { name, initialCluster: THREE })),
  );
  expect(new Set(members.map((m) => m.server.clusterId)).size).toBe(1);
  expect(new Set(members.map((m) => m.server.id)).size).toBe(3);
});

it.each<[string, (store: MemoryStore) => Promise<void>, RegExp]>([
  ["no identity", (s) => s.write([{ type: "del", key: META.identity }]), /no identity \(key midentity\)/],
  [
    "a damaged identity",
    (s) => s.write([{ type: "put", key: META.identity, value: bytes("{") }]),
    /identity \(key midentity\) cannot be read/,
  ],
  ["no hard state", (s) => s.write([{ type: "del", key: META.hardState }]), /record mhardstate is missing/],
  [
    "a hole in the log",
    (s) => s.write([{ type: "del", key: Buffer.from("6c0000000000000003", "hex") }]),
    /raft log entry 3 is missing/,
  ],
  [
    "no log at all",
    (s) => s.write([{ type: "delRange", gte: bytes("l"), lt: bytes("m") }]),
    /do not fit together: remove this member/,
  ],
  [
    "a record of an unknown kind",
    (s) => s.write([{ type: "put", key: Buffer.from("6100000001ff", "hex"), value: bytes("") }]),
    /a record of an unknown kind/,
  ],
])("rejects data with %s and names the remedy", async (_title, damage, want) => {
  const store = new MemoryStore();
  const h = await started(store);
  await h.settled(h.server.kv.put(put("a"), ITSELF));
  await h.server.stop();
  await damage(store);
  await expect(started(store)).rejects.toThrow(want);
});

it("ignores name, token and initial cluster if there is data", async () => {
  const store = new MemoryStore();
  const first = await started(store);
  await first.settled(first.server.kv.put(put("a"), ITSELF));
  await first.server.stop();
  const outdated = { name: "x", initialClusterToken: "t", initialCluster: new Map([["y", ["http://h:1"]]]) };
  const again = await started(store, outdated);
  expect(again.server.id).toBe(first.server.id);
  await again.server.stop();
});

it("accepts peer URLs with blanks around them", async () => {
  const h = await started();
  const added = h.server.cluster.add([" http://b:2380", "http://a:2380 "], true, ITSELF);
  expect(await h.settled(added)).toMatchObject({ member: { peerUrls: ["http://a:2380", "http://b:2380"] } });
  await h.server.stop();
});

it("two simultaneous membership changes succeed, and extend no lease", async () => {
  const h = await started(new MemoryStore(), { maxLearners: 2 });
  await h.settled(h.server.member.propose({ leaseGrant: { ID: 1n, TTL: 100n } }, ITSELF));
  await h.run(50_000);
  const urls = ["http://a:2380", "http://b:2380"];
  const add = (url: string) => h.settled(h.server.cluster.add([url], true, ITSELF), 8_000);
  const outcomes = await Promise.all(urls.map(add));
  expect(outcomes).toMatchObject(urls.map((url) => ({ member: { peerUrls: [url] } })));
  expect(h.server.member.view.lessor.remainingS(1n, h.server.member.leaseNowMs())).toBeLessThanOrEqual(50);
  await h.server.stop();
});

it("a lease with a negative id expires after a restart, with its keys", async () => {
  const store = new MemoryStore();
  const first = await started(store);
  const lease = -(2n ** 63n);
  await first.settled(first.server.member.propose({ leaseGrant: { ID: lease, TTL: 10n } }, ITSELF));
  await first.settled(first.server.kv.put(create(PutRequestSchema, { key: bytes("a"), lease }), ITSELF));
  await first.server.stop();
  const second = await started(store);
  expect(second.server.member.view.lessor.ids()).toEqual([lease]);
  await second.run(15_000);
  expect(await second.settled(second.server.kv.range(get("a"), ITSELF))).toMatchObject({ count: 0n });
  await second.server.stop();
});

it.each([true, false])("does not remove the only member, with strictReconfigCheck %s", async (strictReconfigCheck) => {
  const h = await started(new MemoryStore(), { strictReconfigCheck });
  expect(await h.settled(h.server.cluster.remove(h.server.id, ITSELF))).toMatch(/not enough started members/);
  expect(await h.settled(h.server.kv.put(put("a"), ITSELF))).toMatchObject({ header: { revision: 2n } });
  await h.server.stop();
});

it("logs leaders, slow disks and late heartbeats in upstream's words, for which operators search", async () => {
  const store = new MemoryStore();
  const h = await started(store);
  const self = h.server.member.id.toString(16);
  expect(h.log).toContain(`raft.node: ${self} elected leader ${self} at term 2`);

  h.machine.pause();
  await h.run(500);
  h.machine.resume();
  await h.run();
  expect(h.log.filter((line) => line.startsWith("leader failed to send out heartbeat on time"))).toHaveLength(1);

  const write = store.write.bind(store);
  store.write = async (...args) => {
    await h.clock.sleep(1_200);
    return write(...args);
  };
  await h.settled(h.server.kv.put(put("k"), ITSELF), 5_000);
  expect(h.log).toContain("slow fdatasync");
  await h.server.stop();
});
