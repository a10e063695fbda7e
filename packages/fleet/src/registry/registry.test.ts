import { StoreCompactedError, StoreUnavailableError } from "@keelson/coordination";
import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Prng, SimClock } from "@keelson/testkit";
import { type Logger, silentLogger, sleep } from "@keelson/types";
import { parseOptions } from "@keelson/unit";
import { expect, it, vi } from "vitest";
import type { FleetStore } from "../store.ts";
import { Registry } from "./registry.ts";
import { RegistryWriter } from "./writer.ts";

/** A registry with the units a, b and c, whose cluster can be replaced by one with a shorter history. */
async function followed() {
  const clock = new SimClock();
  const run = () => clock.runAsync(clock.monotonicMs() + 10_000);
  const open = () => ({ etcd: new MemoryEtcd(clock), end: new AbortController() });
  let cluster = open();
  const store = () => new MemoryStore(cluster.etcd);
  const restorable: FleetStore = {
    read: (...args) => store().read(...args),
    commit: (...args) => store().commit(...args),
    openSession: (ttlMs) => store().openSession(ttlMs),
    campaign: (...args) => store().campaign(...args),
    async *watch(prefix, afterRevision, signal) {
      yield* store().watch(prefix, afterRevision, AbortSignal.any([signal, cluster.end.signal]));
      if (!signal.aborted) throw new StoreCompactedError("the cluster's revision is older than that of the watch");
    },
  };
  const registry = new Registry({ store: restorable, clock, random: new Prng(1), logger: silentLogger });
  const stop = new AbortController();
  const running = registry.run(stop.signal);
  const writer = new RegistryWriter(registry);
  const put = (name: string) => writer.putUnit(name, parseOptions("[Service]\nExecStart=run\n"), "launched");
  await run();
  for (const name of ["a.service", "b.service", "c.service"]) await put(name);
  return {
    put,
    units: () => registry.view.units().map(({ name }) => name),
    /** Replaces the cluster by one that has only the given unit. */
    async restore(unit: string) {
      const { entries } = cluster.etcd.read([
        { prefix: `/_coreos.com/fleet/job/${unit}/` },
        { prefix: "/_coreos.com/fleet/unit/" },
      ]);
      const { end } = cluster;
      cluster = open();
      cluster.etcd.commit(
        [],
        entries.map(({ key, value }) => ({ type: "put", key, value })),
      );
      end.abort();
      await run();
    },
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}

it("follows a cluster that was restored from an older backup", async () => {
  await using registry = await followed();
  await registry.restore("a.service");
  expect(registry.units()).toEqual(["a.service"]);
  await registry.put("d.service");
  expect(registry.units()).toEqual(["a.service", "d.service"]);
});

it("keeps the units when the cluster has lost all data", async () => {
  await using registry = await followed();
  await registry.restore("none.service");
  expect(registry.units()).toEqual(["a.service", "b.service", "c.service"]);
});

it("logs once that it cannot reach the store", async () => {
  const clock = new SimClock();
  const read = vi.fn<FleetStore["read"]>(() => Promise.reject(new StoreUnavailableError("no connection")));
  const warn = vi.fn<Logger["warn"]>();
  const store = Object.assign(new MemoryStore(new MemoryEtcd(clock)), { read });
  const stop = new AbortController();
  const running = new Registry({ store, clock, random: new Prng(1), logger: { ...silentLogger, warn } }).run(
    stop.signal,
  );
  await clock.runAsync(60_000);
  stop.abort();
  await running;
  expect(read.mock.calls.length).toBeGreaterThan(10);
  expect(warn).toHaveBeenCalledTimes(1);
});

/** A registry whose requests and watch take some time. */
async function delayed({ requestMs, watchMs }: { requestMs: number; watchMs: number }) {
  const [clock, stop] = [new SimClock(), new AbortController()];
  const etcd = new MemoryEtcd(clock);
  const store = new MemoryStore(etcd, { latencyMs: requestMs / 2, timeoutMs: 60_000 });
  store.watch = async function* (...args) {
    for await (const batch of new MemoryStore(etcd).watch(...args)) yield await sleep(clock, watchMs).then(() => batch);
  };
  const registry = new Registry({ store, clock, random: new Prng(1), logger: silentLogger });
  void registry.run(stop.signal);
  const pass = (ms: number) => clock.runAsync(clock.monotonicMs() + ms);
  await pass(60_000);
  const reads = vi.spyOn(store, "read");
  const write = (name: string) =>
    registry.commit([], [{ type: "put", key: registry.keys.machineMetadata("m1", name), value: "" }]);
  return { etcd, registry, reads, write, pass, [Symbol.dispose]: () => stop.abort() };
}

it("waits for a watch that is as slow as the requests, instead of reading all keys", async () => {
  using world = await delayed({ requestMs: 1_000, watchMs: 5_000 });
  const writing = world.write("a");
  await world.pass(60_000);
  expect([(await writing).revision, world.reads.mock.calls.length]).toEqual([world.registry.revision, 0]);
});

it("reads all keys soon when only the watch hangs, and shares the read among all who wait", async () => {
  using world = await delayed({ requestMs: 10, watchMs: 3_600_000 });
  const writing = Promise.all(["a", "b", "c", "d", "e", "f", "g", "h"].map(world.write));
  await world.pass(1_500);
  await writing;
  expect(world.registry.revision).toBe(world.etcd.revision);
  expect(world.reads.mock.calls.length).toBeLessThanOrEqual(2);
});
