import { KV, Lease, v3electionpb, v3lockpb } from "@keelson/proto";
import { eventually, startProcess, upstreamEtcdctl } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { bytes, type TestClient, TestCluster, text } from "./support.ts";

const { Lock } = v3lockpb;
const { Election } = v3electionpb;
const LONG = { timeoutMs: 20_000 };

async function grant(client: TestClient, TTL = 60n): Promise<bigint> {
  return (await client.channel.unary(Lease.method.leaseGrant, { TTL }, LONG)).ID;
}

const lock = (client: TestClient, lease = 0n, signal?: AbortSignal) =>
  client.channel.unary(Lock.method.lock, { name: bytes("l"), lease }, { ...LONG, ...(signal && { signal }) });

/** The keys below a name: who holds it and who waits. */
async function queue(client: TestClient, name: string): Promise<number> {
  const range = { key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`), countOnly: true };
  return Number((await client.channel.unary(KV.method.range, range, LONG)).count);
}

const queued = (client: TestClient, name: string, length: number) =>
  eventually(async () => (await queue(client, name)) === length, { what: `${length} keys below ${name}` });

describe("v3lockpb.Lock", () => {
  it("grants a lock in the order of the requests", async () => {
    await using cluster = await TestCluster.start(1);
    const client = cluster.client(0);
    const [a, b, c] = [await grant(client), await grant(client), await grant(client)];
    const first = await lock(client, a);
    expect(text(first.key)).toBe(`l/${a.toString(16)}`);
    expect((await lock(client, a)).key).toEqual(first.key); // it has it already
    const order: string[] = [];
    const waiting = lock(client, b).then((got) => [order.push("b"), got] as const);
    await queued(client, "l", 2);
    const last = lock(client, c).then(() => order.push("c"));
    await queued(client, "l", 3);
    await client.channel.unary(Lock.method.unlock, { key: first.key });
    const [, second] = await waiting;
    expect(order).toEqual(["b"]);
    // A lease that ends gives the lock on as well.
    await client.channel.unary(Lease.method.leaseRevoke, { ID: b });
    await last;
    expect(text(second.key)).toBe(`l/${b.toString(16)}`);
  });

  it("removes disconnected clients and expired leases from the queue", async () => {
    await using cluster = await TestCluster.start(1);
    const client = cluster.client(0);
    await lock(client);
    const gone = new AbortController();
    const waiting = lock(client, 0n, gone.signal);
    await queued(client, "l", 2);
    gone.abort();
    await expect(waiting).rejects.toThrow();
    await queued(client, "l", 1);
    const lease = await grant(client);
    const late = lock(client, lease);
    await queued(client, "l", 2);
    await Promise.all([
      expect(late).rejects.toThrow("mutex: session is expired"),
      client.channel.unary(Lease.method.leaseRevoke, { ID: lease }),
    ]);
  });

  it("shares its queue with etcdctl lock, over the gateway too", async (context) => {
    const ctl = await upstreamEtcdctl("3.5");
    if (!ctl.ok) return context.skip(ctl.reason);
    await using cluster = await TestCluster.start(1);
    const client = cluster.client(0);
    const url = `http://${cluster.endpoints[0]}`;
    const post = async (path: string, body: object) => {
      const response = await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
      return (await response.json()) as { key?: string; message?: string };
    };
    const name = Buffer.from("l").toString("base64");
    const { key } = await post("lock/lock", { name });
    await using other = startProcess(ctl.binary("etcdctl"), [`--endpoints=${url}`, "lock", "l"], { env: ctl.env });
    await queued(client, "l", 2);
    expect(other.output("stdout")).toBe("");
    await post("lock/unlock", { key });
    await other.waitForLine(/^l\/[0-9a-f]+$/);
    const next = post("lock/lock", { name });
    await queued(client, "l", 2);
    other.killTree("SIGINT");
    expect(Buffer.from((await next).key ?? "", "base64").toString()).toMatch(/^l\/[0-9a-f]+$/);
  });
});

describe("v3electionpb.Election", () => {
  const name = bytes("e");

  it("elects, proclaims, notifies observers, and elects the next leader", async () => {
    await using cluster = await TestCluster.start(1);
    const client = cluster.client(0);
    const call = client.channel;
    await expect(call.unary(Election.method.leader, { name }, LONG)).rejects.toThrow("election: no leader");
    const stop = new AbortController();
    const seen: string[] = [];
    const observing = (async () => {
      const all = call.serverStream(Election.method.observe, { name }, { signal: stop.signal });
      for await (const { kv } of all) seen.push(text(kv?.value));
    })();
    const { leader } = await call.unary(Election.method.campaign, { name, value: bytes("one") }, LONG);
    await eventually(() => seen.length === 1);
    const next = call.unary(Election.method.campaign, { name, value: bytes("two") }, LONG);
    await queued(client, "e", 2);
    await call.unary(Election.method.proclaim, { ...(leader && { leader }), value: bytes("uno") }, LONG);
    expect(text((await call.unary(Election.method.leader, { name }, LONG)).kv?.value)).toBe("uno");
    await call.unary(Election.method.resign, { ...(leader && { leader }) }, LONG);
    await next;
    await eventually(() => seen.length === 3);
    expect(seen).toEqual(["one", "uno", "two"]);
    await expect(call.unary(Election.method.proclaim, { ...(leader && { leader }) }, LONG)).rejects.toThrow(
      "election: not leader",
    );
    await expect(call.unary(Election.method.resign, {}, LONG)).rejects.toThrow('"leader" field must be provided');
    stop.abort();
    await expect(observing).rejects.toThrow();
  });

  it("shares its queue with etcdctl elect", async (context) => {
    const ctl = await upstreamEtcdctl("3.5");
    if (!ctl.ok) return context.skip(ctl.reason);
    await using cluster = await TestCluster.start(1);
    const client = cluster.client(0);
    const args = [`--endpoints=${cluster.endpoints[0]}`, "elect", "e"];
    await using other = startProcess(ctl.binary("etcdctl"), [...args, "theirs"], { env: ctl.env });
    await other.waitForLine(/^theirs$/);
    const ours = client.channel.unary(Election.method.campaign, { name, value: bytes("ours") }, LONG);
    await queued(client, "e", 2);
    await using observer = startProcess(ctl.binary("etcdctl"), [...args, "--listen"], { env: ctl.env });
    await observer.waitForLine(/^theirs$/);
    other.killTree("SIGINT");
    await ours;
    await observer.waitForLine(/^ours$/);
  });
});
