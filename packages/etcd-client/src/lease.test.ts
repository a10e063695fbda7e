import { PassThrough } from "node:stream";
import { create, type DescMessage } from "@bufbuild/protobuf";
import { type Channel, RpcError, Status } from "@keelson/grpc";
import { SimClock } from "@keelson/testkit";
import type { Clock } from "@keelson/types";
import { expect, it } from "vitest";
import { EtcdClient } from "./client.ts";

const TTL = 2n;

type Call = (method: { readonly output: DescMessage }) => Promise<unknown>;

/** Grants every lease, always with the same id. */
const granting: Call = async ({ output }) => create(output, { ID: 7n, TTL });

/** Returns a stream on which a server renews every lease. */
function renewing() {
  let wake = Promise.withResolvers<bigint>();
  const next = async () => {
    const ID = await wake.promise;
    wake = Promise.withResolvers();
    return { done: false, value: { ID, TTL } };
  };
  const send = ({ ID }: { ID: bigint }) => wake.resolve(ID);
  return { [Symbol.asyncIterator]: () => ({ next }), send, cancel: () => undefined };
}

/** Returns a client of two members, of which it asks m1 first, and which answer requests with `unary`. */
function clientOf(clock: SimClock, unary: (target: string) => Call, isUp = () => true): EtcdClient {
  const connect = (target: string) => {
    const state = () => (isUp() ? "ready" : "failing");
    const dial = async () => isUp();
    return { state, connect: dial, close: () => undefined, unary: unary(target), bidi: renewing } as unknown as Channel;
  };
  const random = { below: () => 0, u64: () => 0n };
  return new EtcdClient({ endpoints: "m1:2379,m2:2379", connect, random, clock });
}

it("counts the TTL of a lease from the attempt that granted it", async () => {
  const clock = new SimClock();
  await using client = clientOf(clock, (target) => async ({ output }) => {
    if (target === "m2:2379") return create(output, { ID: 7n, TTL });
    clock.run(clock.monotonicMs() + 3_000);
    throw new RpcError(Status.UNAVAILABLE, "connect ECONNREFUSED", { notSent: true });
  });
  const lease = await client.lease.grant(Number(TTL));
  expect(lease.remainingMs()).toBe(2_000);
  expect(lease.lost.aborted).toBe(false);
});

it("renews a lease whose id belonged to an earlier lease of the client", async () => {
  const clock = new SimClock();
  await using client = clientOf(clock, () => granting);
  const before = await client.lease.grant(Number(TTL), { id: 7n });
  const lease = await client.lease.grant(Number(TTL), { id: 7n });
  expect(before.lost.reason).toMatchObject({ code: "ERR_LEASE_LOST" });
  await clock.runAsync(20_000);
  expect(lease.lost.aborted).toBe(false);
});

it("renews a lease soon after an outage, before it expires", async () => {
  const clock = new SimClock();
  let isUp = true;
  const unary =
    (): Call =>
    async ({ output }) => {
      if (!isUp) throw new RpcError(Status.UNAVAILABLE, "connect ECONNREFUSED", { notSent: true });
      isUp = false;
      return create(output, { ID: 7n, TTL: 10n });
    };
  await using client = clientOf(clock, unary, () => isUp);
  const lease = await client.lease.grant(10);
  await clock.runAsync(9_600);
  isUp = true;
  await clock.runAsync(9_999);
  expect(lease.remainingMs()).toBeGreaterThan(1_000);
});

it("holds no lease that is not renewed in memory, unless the program uses its signal", async () => {
  const clock = new SimClock();
  await using client = clientOf(clock, () => granting);
  const lease = await client.lease.grant(Number(TTL), { keepAlive: false });
  expect(clock.nextAtMs()).toBeUndefined();
  const { lost } = lease;
  await clock.runAsync(2_000);
  expect(lost.reason).toMatchObject({ code: "ERR_LEASE_LOST" });
});

/** Returns a client whose members grant leases of 30 s and answer each renewal after a delay. */
function slowClientOf(clock: Clock, delayMs: number, endpoints = "m1:2379,m2:2379") {
  const counts = { streams: 0, renewals: 0 };
  const bidi = () => {
    counts.streams++;
    const answers = new PassThrough({ objectMode: true });
    const send = ({ ID }: { ID: bigint }) => {
      counts.renewals++;
      clock.after(delayMs, () => answers.destroyed || answers.write({ ID, TTL: 30n }));
    };
    const cancel = () => answers.destroy(new RpcError(Status.CANCELLED, "cancelled"));
    return { [Symbol.asyncIterator]: () => answers[Symbol.asyncIterator](), send, cancel };
  };
  const unary: Call = async ({ output }) => create(output, { ID: 7n, TTL: 30n });
  const channel = { state: () => "ready", connect: async () => true, close() {}, unary, bidi } as unknown as Channel;
  const random = { below: () => 0, u64: () => 0n };
  return { counts, client: new EtcdClient({ endpoints, connect: () => channel, random, clock }) };
}

it("keeps a long lease on a server that takes three seconds for each renewal", async () => {
  const clock = new SimClock();
  const { client, counts } = slowClientOf(clock, 3_000);
  await using _ = client;
  const lease = await client.lease.grant(30);
  await clock.runAsync(120_000);
  expect([lease.lost.aborted, counts.streams]).toEqual([false, 2]);
});

it("waits for the answers of its only server instead of opening another stream", async () => {
  const clock = new SimClock();
  const { client, counts } = slowClientOf(clock, 12_000, "m1:2379");
  await using _ = client;
  const lease = await client.lease.grant(30);
  await clock.runAsync(28_000);
  expect([lease.remainingMs(), counts.streams]).toEqual([12_000, 1]);
});

it("does not blame the server for a pause of its own process", async () => {
  const clock = new SimClock();
  const view = clock.view({});
  const { client, counts } = slowClientOf(view, 2_050);
  await using _ = client;
  await client.lease.grant(30);
  await clock.runAsync(10_001);
  view.pause();
  await clock.runAsync(5_000);
  view.resume();
  await clock.runAsync(1_000);
  expect(counts).toEqual({ streams: 1, renewals: 1 });
});

it("sleeps until the next renewal is due", async () => {
  const clock = new SimClock();
  const { client, counts } = slowClientOf(clock, 1);
  await using _ = client;
  await client.lease.grant(30);
  await clock.runAsync(15_000);
  expect([counts.renewals, clock.nextAtMs()]).toEqual([1, 20_000]);
});
