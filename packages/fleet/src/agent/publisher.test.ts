import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Keys } from "../registry/keys.ts";
import { parseState } from "../registry/records.ts";
import { Leases } from "./leases.ts";
import { StatePublisher } from "./publisher.ts";
import { Registration } from "./registration.ts";

const UNIT = "a.service";
const machine = { id: "m1", publicIp: "", metadata: {}, version: "", instance: "one" };
const keys = new Keys();

describe("a write that times out", () => {
  let clock: SimClock;
  let etcd: MemoryEtcd;
  let publisher: StatePublisher;
  let stop: AbortController;
  /** One-way delays of the next messages to and from the store, in order; then 1 ms. */
  let latencies: number[];

  beforeEach(async () => {
    clock = new SimClock();
    etcd = new MemoryEtcd(clock);
    latencies = [];
    stop = new AbortController();
    const store = new MemoryStore(etcd, { latencyMs: () => latencies.shift() ?? 1, timeoutMs: 1_000 });
    const shared = { store, keys, clock, random: new Prng(1), logger: silentLogger };
    const registration = new Registration({
      ...shared,
      machine,
      leases: new Leases(clock, 60_000),
      onMembership: (membership) => publisher.setMembership(membership),
      untilPublished: (signal) => publisher.untilPublished(signal),
    });
    publisher = new StatePublisher({ ...shared, renew: () => registration.renew() });
    void registration.run(stop.signal);
    void publisher.run(stop.signal);
    await clock.runAsync(1_000);
  });
  afterEach(() => stop.abort());

  const set = (activeState: string) =>
    publisher.set(UNIT, "m1", {
      loadState: "loaded",
      activeState,
      subState: "",
      machineId: "m1",
      hash: "0".repeat(40),
      isLaunched: true,
    });
  const shown = () =>
    etcd.read([{ key: keys.state(UNIT, "m1") }]).entries.map(({ value }) => parseState(value)?.activeState);
  const run = (ms: number) => clock.runAsync(clock.monotonicMs() + ms);

  it("does not replace the state that was written after it", async () => {
    latencies = [5_000];
    set("inactive");
    await run(100);
    set("active");
    await run(3_000);
    expect(shown()).toEqual(["active"]);
    await run(10_000);
    expect(shown()).toEqual(["active"]);
  });

  it("does not restore the state of a unit that is gone", async () => {
    latencies = [5_000];
    set("active");
    await run(100);
    publisher.set(UNIT, "m1", undefined);
    await run(10_000);
    expect(shown()).toEqual([]);
  });

  it("is followed by the old state when the unit returns to it", async () => {
    set("active");
    await run(100);
    // The request arrives at once, its answer never does.
    latencies = [1, 1_000_000];
    set("failed");
    await run(100);
    expect(shown()).toEqual(["failed"]);
    set("active");
    await run(10_000);
    expect(shown()).toEqual(["active"]);
  });

  it("causes one additional write, and none while no state changes", async () => {
    latencies = [5_000];
    set("active");
    await run(10_000);
    const { writes } = etcd;
    await run(10_000);
    expect(etcd.writes).toBe(writes);
    set("failed");
    await run(1_000);
    expect(etcd.writes).toBe(writes + 1);
  });
});
