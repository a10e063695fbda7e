import { SimClock } from "@keelson/testkit";
import { expect, it } from "vitest";
import { describeCoordinationStore } from "../contract.ts";
import { MemoryEtcd } from "./memory-etcd.ts";
import { MemoryStore } from "./memory-store.ts";

for (const latencyMs of [0, 1]) {
  describeCoordinationStore(`MemoryStore with a latency of ${latencyMs} ms`, 2, async () => {
    const clock = new SimClock();
    const etcd = new MemoryEtcd(clock);
    // Simulated time passes as fast as the event loop allows.
    let turn = setImmediate(function next() {
      clock.step();
      turn = setImmediate(next);
    });
    return {
      client: () => new MemoryStore(etcd, { latencyMs }),
      compact: async () => etcd.compact(),
      async [Symbol.asyncDispose]() {
        clearImmediate(turn);
      },
    };
  });
}

it("a request that is slower than the timeout has an unknown outcome and is applied later", async () => {
  const clock = new SimClock();
  const etcd = new MemoryEtcd(clock);
  const latencies = [3_000, 1];
  const store = new MemoryStore(etcd, { latencyMs: () => latencies.shift() ?? 1, timeoutMs: 1_000 });
  const late = store.commit([], [{ type: "put", key: "a", value: "late" }]).catch((error: unknown) => error);
  await clock.runAsync(1_500);
  expect(await late).toMatchObject({ code: "ERR_STORE_UNAVAILABLE", isOutcomeUnknown: true });
  expect(etcd.read([{ key: "a" }]).entries).toEqual([]);
  await clock.runAsync(4_000);
  expect(etcd.read([{ key: "a" }]).entries[0]?.value).toBe("late");
});

it("without a quorum clients get no answer and no lease expires", async () => {
  const clock = new SimClock();
  const etcd = new MemoryEtcd(clock);
  const store = new MemoryStore(etcd);
  const { id } = await store.grant(2);
  await store.commit([], [{ type: "put", key: "a", value: "1", lease: id }]);
  etcd.down();
  await clock.runAsync(10_000);
  await expect(store.read([{ key: "a" }])).rejects.toMatchObject({ isOutcomeUnknown: false });
  etcd.up();
  expect((await store.read([{ key: "a" }])).entries).toHaveLength(1);
  await clock.runAsync(13_000);
  expect((await store.read([{ key: "a" }])).entries).toEqual([]);
});
