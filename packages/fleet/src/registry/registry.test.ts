import { StoreCompactedError, StoreUnavailableError } from "@keelson/coordination";
import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Prng, SimClock } from "@keelson/testkit";
import { type Logger, silentLogger } from "@keelson/types";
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
