import { readFileSync } from "node:fs";
import { Etcd, EtcdCluster } from "@keelson/etcd";
import { CompactedError, EtcdClient, type WatchBatch } from "@keelson/etcd-client";
import { CheckedLoad } from "@keelson/etcd-client/testing";
import { Channel, Metadata, Status } from "@keelson/grpc";
import { SystemClock } from "@keelson/log/system";
import { KV, Lease as LeaseService, v3lockpb, type WatchResponse, Watch as WatchService } from "@keelson/proto";
import { eventually, freePort, startUpstreamEtcd, TestCa, tempDir, upstreamEtcdServer } from "@keelson/testkit";
import { expect, it } from "vitest";
import { EtcdProxy, type EtcdProxyOptions } from "../src/index.ts";

interface Behind extends AsyncDisposable {
  readonly etcd: Etcd;
  readonly direct: EtcdClient;
  readonly proxy: EtcdProxy;
  /** A client of the proxy. */
  readonly client: EtcdClient;
}

/** Starts a member, a proxy in front of it, and a client of each. */
async function behind(options: Partial<EtcdProxyOptions> = {}, clock = new SystemClock()): Promise<Behind> {
  const stack = new AsyncDisposableStack();
  const etcd = stack.use(await Etcd.start({ inMemory: true }));
  const cluster = { endpoints: etcd.clientUrls };
  const proxy = stack.use(await EtcdProxy.start({ cluster: { ...cluster, clock }, ...options }));
  const direct = stack.use(new EtcdClient(cluster));
  const client = stack.use(new EtcdClient({ endpoints: [proxy.url] }));
  return { etcd, direct, proxy, client, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

it("gives clients linearizable reads and complete watches", async () => {
  await using b = await behind();
  const load = new CheckedLoad([b.proxy.url]);
  await load.more(200);
  await load.check();
});

it("never answers a late write with DEADLINE_EXCEEDED, after which upstream's clients may repeat it", async () => {
  await using cluster = await EtcdCluster.start(3);
  await using proxy = await EtcdProxy.start({ cluster: { endpoints: cluster.endpoints } });
  using channel = new Channel(new URL(proxy.url).host);
  const metadata = Metadata.of({ "grpc-timeout": "1S" });
  const key = new Uint8Array([1]);
  await channel.unary(KV.method.put, { key }, { metadata });
  await Promise.all([cluster.stop("m2"), cluster.stop("m3")]);
  const late = { status: Status.UNAVAILABLE, message: "etcdserver: request timed out" };
  await Promise.all([
    expect(channel.unary(KV.method.put, { key }, { metadata })).rejects.toMatchObject(late),
    expect(channel.unary(LeaseService.method.leaseGrant, { TTL: 9n }, { metadata })).rejects.toMatchObject(late),
    expect(channel.unary(v3lockpb.Lock.method.lock, { name: key }, { metadata })).rejects.toMatchObject(late),
    expect(channel.unary(KV.method.range, { key }, { metadata })).rejects.toMatchObject({
      status: Status.DEADLINE_EXCEEDED,
    }),
  ]);
});

it("runs one watch in the cluster for many clients with the same watch, whatever their first revisions", async () => {
  await using b = await behind();
  const CLIENTS = 20;
  for (let i = 0; i < 10; i++) await b.direct.put("jobs/a", `${i}`);
  const { revision } = await b.direct.range("jobs/a");
  const clients = Array.from({ length: CLIENTS }, () => new EtcdClient({ endpoints: [b.proxy.url] }));
  const seen = clients.map((): string[] => []);
  const over = new AbortController();
  const read = async (client: EtcdClient, i: number) => {
    // The first half starts in the past, each at another revision; the others start now.
    const start = i < CLIENTS / 2 ? { startRevision: revision - i } : {};
    const watch = client.watch({ prefix: "jobs/", signal: over.signal, ...start });
    await watch.created;
    void (async () => {
      for await (const { events } of watch) seen[i]?.push(...events.map(({ kv }) => kv.text));
    })();
  };
  await Promise.all(clients.map(read));
  for (let i = 10; i < 20; i++) await b.direct.put("jobs/a", `${i}`);
  await eventually(() => seen.every((texts) => texts.at(-1) === "19"), { what: "all have seen the last" });
  for (const [i, texts] of seen.entries()) {
    const first = i < CLIENTS / 2 ? 9 - i : 10;
    expect(texts).toEqual(Array.from({ length: 20 - first }, (_, n) => `${first + n}`));
  }
  await eventually(() => b.proxy.clusterWatches === 1, { what: "all clients share one watch" });
  over.abort();
  await eventually(() => b.proxy.clusterWatches === 0, { what: "the cluster's watch ends with the last client's" });
  for (const client of clients) client.close();
});

it("delivers all events to a client that reads late, without delaying others", async () => {
  await using b = await behind();
  const EVENTS = 10_000;
  await using slow = new EtcdClient({ endpoints: [b.proxy.url] });
  const parked = slow.watch({ key: "k", maxBufferedEvents: 1 });
  await parked.created;
  const quick = b.client.watch({ key: "k" });
  await quick.created;
  const all = async (watch: AsyncIterable<WatchBatch>) => {
    const texts: string[] = [];
    for await (const { events } of watch) {
      texts.push(...events.map(({ kv }) => kv.text));
      if (texts.length >= EVENTS) break;
    }
    return texts;
  };
  const seen = all(quick);
  for (let i = 0; i < EVENTS; i += 100) {
    await Promise.all(Array.from({ length: 100 }, (_, n) => b.direct.put("k", `${i + n}`)));
  }
  const expected = await seen;
  expect(new Set(expected).size).toBe(EVENTS);
  expect(await all(parked)).toEqual(expected);
});

it("limits keys, transactions, watches, leases and locks to the namespace", async () => {
  await using b = await behind({ namespace: "app/" });
  const { client, direct } = b;
  await direct.put("other", "1");
  const watch = client.watch({ prefix: "" });
  await watch.created;
  const lease = await client.lease.grant(60, { keepAlive: false });
  await client.put("a", "1", { lease });
  await direct.put("outside", "1", { lease });
  expect((await direct.range("app/a")).kvs[0]?.text).toBe("1");
  expect((await client.range({ prefix: "" })).kvs.map((kv) => kv.keyText)).toEqual(["a"]);
  expect((await watch.next()).value?.events[0]?.kv.keyText).toBe("a");
  const { keys } = await client.lease.timeToLive(lease.id, { keys: true });
  expect(keys.map((key: Uint8Array) => Buffer.from(key).toString())).toEqual(["a"]); // not "outside", which has the lease, too
  const name = new TextEncoder().encode("lock");
  const lock = await client.call("write", v3lockpb.Lock.method.lock, { name, lease: lease.id });
  expect(Buffer.from(lock.key).toString()).toMatch(/^lock\/[0-9a-f]+$/);
  expect((await direct.range({ prefix: "app/lock/" })).count).toBe(1);
  await client.call("write", v3lockpb.Lock.method.unlock, { key: lock.key });
  expect((await client.delete({ prefix: "" })).deleted).toBe(1);
  expect((await direct.range({ prefix: "" })).kvs.map((kv) => kv.keyText)).toEqual(["other", "outside"]);
});

it("returns a user's data to no other user", async () => {
  await using b = await behind();
  const { client, direct, proxy } = b;
  await direct.put("secret", "1");
  await direct.auth.userAdd("root", "r");
  await direct.auth.userAdd("eve", "e");
  await direct.auth.userGrantRole("root", "root");
  await direct.auth.enable();
  const as = (user: string, password: string) =>
    new EtcdClient({ endpoints: [proxy.url], credentials: { user, password } });
  await using root = as("root", "r");
  await using eve = as("eve", "e");
  expect((await root.range("secret", { serializable: true })).kvs[0]?.text).toBe("1");
  const shared = root.watch({ key: "secret" });
  await shared.created;
  await expect(eve.range("secret", { serializable: true })).rejects.toThrow("etcdserver: permission denied");
  await expect(eve.watch({ key: "secret" }).next()).rejects.toThrow("permission denied");
  await expect(client.range("secret")).rejects.toThrow("etcdserver: user name is empty");
  await root.put("secret", "2");
  expect((await shared.next()).value?.events[0]?.kv.text).toBe("2");
});

it("ends a watch with CompactedError when the cluster restarts without its history", async () => {
  await using b = await behind();
  const [url = ""] = b.etcd.clientUrls;
  const watch = b.client.watch({ key: "k" });
  await watch.created;
  for (let i = 0; i < 5; i++) await b.direct.put("k", `${i}`);
  for (let i = 0; i < 5; i++) expect((await watch.next()).value?.events[0]?.kv.text).toBe(`${i}`);
  const ended = watch.next().catch((error: unknown) => error);
  await b.etcd.close();
  await using _second = await Etcd.start({ inMemory: true, listenClientUrls: [url] });
  expect(await ended).toBeInstanceOf(CompactedError);
});

it("checks the rights of everyone who joins a shared watch", async () => {
  await using b = await behind();
  const { client, direct, proxy } = b;
  const { revision } = await direct.put("secret", "1");
  // The shared watch, accepted before authentication is on.
  const early = client.watch({ key: "secret" });
  await early.created;
  await direct.auth.userAdd("root", "r");
  await direct.auth.userGrantRole("root", "root");
  await direct.auth.userAdd("eve", "e");
  await direct.auth.roleAdd("reader");
  await direct.auth.roleGrantPermission("reader", "read", { key: "secret" });
  await direct.auth.userGrantRole("eve", "reader");
  await direct.auth.enable();
  await using late = new EtcdClient({ endpoints: [proxy.url] });
  await expect(late.watch({ key: "secret" }).next()).rejects.toThrow("user name is empty");

  await using root = new EtcdClient({ endpoints: [proxy.url], credentials: { user: "root", password: "r" } });
  await using eve = new EtcdClient({ endpoints: [proxy.url], credentials: { user: "eve", password: "e" } });
  const allowed = eve.watch({ key: "secret" });
  await allowed.created;
  await root.auth.roleRevokePermission("reader", { key: "secret" });
  const refused = async () => {
    const watch = eve.watch({ key: "secret", startRevision: revision + 1 });
    const answer = await watch.created.then(
      () => "accepted",
      (error: Error) => error.message,
    );
    watch.cancel();
    return answer.includes("permission denied");
  };
  await eventually(refused, { what: "the revoked permission applies to new watches" });
});

it("answers create requests in order, also when some of the watches exist already", async () => {
  await using b = await behind();
  await using other = new EtcdClient({ endpoints: [b.proxy.url] });
  const shared = other.watch({ key: "shared" });
  await shared.created;
  const keys = ["new1", "shared", "new2", "shared", "new3"];
  const watches = keys.map((key) => b.client.watch({ key }));
  await Promise.all(watches.map((watch) => watch.created));
  for (const key of new Set(keys)) await b.direct.put(key, key);
  const seen = await Promise.all(watches.map(async (watch) => (await watch.next()).value?.events[0]?.kv.keyText));
  expect(seen).toEqual(keys);
});

it("refuses rights of its own, unless `lendsOwnRights` is set", async () => {
  await using dir = await tempDir("proxy");
  const ca = new TestCa(dir.path);
  const tls = (name: string) => {
    const { certFile, keyFile } = ca.issue(name, {}, `client-${name}`);
    return { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  };
  const start = async (options: EtcdProxyOptions) => {
    await using proxy = await EtcdProxy.start(options);
    return proxy.url;
  };
  const endpoints = [`https://127.0.0.1:${await freePort()}`];
  const root = { cluster: { endpoints, tls: tls("root") } };
  await expect(start(root)).rejects.toThrow("cert has non empty Common Name (root)");
  expect(await start({ ...root, lendsOwnRights: true })).toMatch(/^http:/);
  expect(await start({ cluster: { endpoints, tls: tls("") } })).toMatch(/^http:/);
  const withUser = { endpoints, credentials: { user: "root", password: "r" } };
  await expect(start({ cluster: withUser })).rejects.toThrow("the proxy has credentials");
});

/** A clock that stands still until the test moves it. Its timers are real. */
class StoppedClock extends SystemClock {
  nowMs = 0;
  override monotonicMs(): number {
    return this.nowMs;
  }
}

it("caches serializable reads for a second, or until a client writes the key", async () => {
  const clock = new StoppedClock();
  await using b = await behind({}, clock);
  const { client, direct } = b;
  const read = async () => (await client.range("a", { serializable: true })).kvs[0]?.text;
  await client.put("a", "1");
  expect(await read()).toBe("1");
  await direct.put("a", "2");
  clock.nowMs += 999;
  expect(await read()).toBe("1");
  await client.put("a", "3");
  expect(await read()).toBe("3");
  await direct.put("a", "4");
  clock.nowMs += 1_000;
  expect(await read()).toBe("4");
});

it("lists the proxies as members, without those that stopped", async () => {
  await using b = await behind({ advertiseClientUrl: "http://10.0.0.1:23790", resolverPrefix: "proxies" });
  const members = async () => (await b.client.cluster.memberList()).flatMap((m) => m.clientUrls);
  const other = await EtcdProxy.start({
    cluster: { endpoints: [b.proxy.url] },
    advertiseClientUrl: "http://10.0.0.2:23790",
    resolverPrefix: "proxies",
  });
  await eventually(async () => (await members()).join() === "http://10.0.0.1:23790,http://10.0.0.2:23790");
  await other[Symbol.asyncDispose]();
  expect(await members()).toEqual(["http://10.0.0.1:23790"]);
});

it("serves the cluster's health and a member's metrics", async () => {
  await using b = await behind();
  const get = async (path: string) => (await fetch(`${b.proxy.url}${path}`)).text();
  expect(JSON.parse(await get("/health"))).toEqual({ health: "true", reason: "" });
  expect(await get("/metrics")).toContain("etcd_server_has_leader 1");
  expect(await get("/proxy/metrics")).toContain("etcd_grpc_proxy_watchers_coalescing_total 0");
});

it("reports a cluster with authentication as healthy, and one without members as unhealthy", async () => {
  await using b = await behind();
  const health = async () => {
    const reply = await fetch(`${b.proxy.url}/health`);
    return { status: reply.status, ...((await reply.json()) as { health: string; reason: string }) };
  };
  await b.direct.auth.userAdd("root", "r");
  await b.direct.auth.userGrantRole("root", "root");
  await b.direct.auth.enable();
  expect(await health()).toEqual({ status: 200, health: "true", reason: "" });
  await b.etcd[Symbol.asyncDispose]();
  expect(await health()).toMatchObject({
    status: 503,
    health: "false",
    reason: expect.stringContaining("ECONNREFUSED"),
  });
});

const old = await upstreamEtcdServer("3.4");
if (!old.ok) process.stdout.write(`skipped: progress requests through a proxy before etcd 3.4: ${old.reason}\n`);

it.skipIf(!old.ok)("loses no event to progress requests, even if the member answers them out of order", async () => {
  await using etcd = await startUpstreamEtcd({ version: "3.4", members: 1 });
  await using proxy = await EtcdProxy.start({ cluster: { endpoints: etcd.endpoints } });
  await using client = new EtcdClient({ endpoints: [proxy.url] });
  const EVENTS = 3_000;
  for (let i = 0; i < EVENTS; i += 100) {
    await Promise.all(Array.from({ length: 100 }, (_, n) => client.put(`k${i + n}`, "")));
  }
  const future = client.watch({ prefix: "k", startRevision: EVENTS + 100 });
  const watch = client.watch({ prefix: "k", startRevision: 2, progressNotify: "requested" });
  await Promise.all([future.created, watch.created]);
  await client.requestProgress();
  const revisions: number[] = [];
  for await (const { events, revision } of watch) {
    for (const { kv } of events) revisions.push(kv.modRevision);
    expect(revisions.length).toBe(revision - 1);
    if (events.length === 0 && revisions.length === EVENTS) break; // the answer
    await client.requestProgress();
  }
  expect(revisions).toEqual(Array.from({ length: EVENTS }, (_, i) => i + 2));
  future.cancel();
});

it("answers new and canceled watches with the cluster's revision, whatever their first revisions", async () => {
  await using b = await behind();
  for (let i = 0; i < 5; i++) await b.direct.put("k", `${i}`);
  const { revision } = await b.direct.range("k");
  const own = b.client.watch({ key: "shared" }); // the watch that the later ones join
  await own.created;
  for (const name of ["k", "shared"]) {
    for (const startRevision of [0n, 2n, 100n]) {
      const key = new TextEncoder().encode(name);
      const headers = await Promise.all(
        [b.direct, b.client].map(async (client) => {
          const call = await client.duplex(WatchService.method.watch);
          await call.send({ requestUnion: { case: "createRequest", value: { key, startRevision } } });
          const created = await nextWhere(call, (response) => response.created);
          await call.send({ requestUnion: { case: "cancelRequest", value: { watchId: created.watchId } } });
          const canceled = await nextWhere(call, (response) => response.canceled);
          call.cancel();
          return [created.header, canceled.header];
        }),
      );
      expect(headers[1]).toEqual(headers[0]);
      expect(headers[1]?.map((header) => Number(header?.revision))).toEqual([revision, revision]);
    }
  }
});

async function nextWhere(
  call: AsyncIterator<WatchResponse>,
  is: (r: WatchResponse) => boolean,
): Promise<WatchResponse> {
  for (;;) {
    const { value } = await call.next();
    if (is(value)) return value;
  }
}
