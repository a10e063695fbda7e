import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { Keys } from "../registry/keys.ts";
import { Leases } from "./leases.ts";
import { Registration } from "./registration.ts";

const MACHINES = 50;

it("machines that lost the store at the same moment do not retry at the same moment", async () => {
  const clock = new SimClock();
  const etcd = new MemoryEtcd(clock);
  const stop = new AbortController();
  const attempts = new Map<number, number>();
  const problems = Array.from({ length: MACHINES }, (_, i) => {
    const store = new MemoryStore(etcd, { latencyMs: 1 });
    const read = store.read.bind(store);
    store.read = (ranges) => {
      const ms = clock.monotonicMs();
      attempts.set(ms, (attempts.get(ms) ?? 0) + 1);
      return read(ranges);
    };
    const registration = new Registration({
      store,
      keys: new Keys(),
      clock,
      random: new Prng(i),
      logger: silentLogger,
      machine: { id: `m${i}`, publicIp: "", metadata: {}, version: "", instance: `i${i}` },
      leases: new Leases(clock),
      onMembership: () => {},
      untilPublished: async () => {},
    });
    void registration.run(stop.signal);
    return () => registration.problem;
  });
  await clock.runAsync(1_000);
  expect(problems.filter((problem) => problem() !== undefined)).toEqual([]);
  etcd.down();
  await clock.runAsync(20_000);
  attempts.clear();
  await clock.runAsync(30_000);
  expect([...attempts.values()].reduce((sum, n) => sum + n)).toBeGreaterThan(5 * MACHINES);
  expect(Math.max(...attempts.values())).toBeLessThan(MACHINES / 5);
  etcd.up();
  await clock.runAsync(40_000);
  expect(problems.filter((problem) => problem() !== undefined)).toEqual([]);
  stop.abort();
});
