// etcd loses its quorum while an engine writes a plan of several transactions.

import { type CommitResult, type Condition, EtcdStore, type Write } from "@keelson/coordination";
import { EtcdClient } from "@keelson/etcd-client";
import { SystemClock } from "@keelson/log";
import { eventually, memoryDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { formatOptions, hashOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import { MemoryAgentMemory } from "../src/agent/record.ts";
import { Fleetd } from "../src/fleetd.ts";
import { formatJobObject, formatUnitBlob } from "../src/registry/records.ts";
import type { FleetStore } from "../src/store.ts";
import { FakeUnitManager } from "../src/testing/fake-unit-manager.ts";
import { startTrio } from "./trio.ts";

const UNITS = 600;
const ROOT = "/_coreos.com/fleet/";
const clock = new SystemClock();
/** Longer than a busy machine may stand still: otherwise the units of a machine that is alive move. */
const TTL_MS = 8_000;

/** Calls `cut` before the third of the 15 transactions of the first plan. */
class CutStore extends EtcdStore {
  cut: (() => Promise<void>) | undefined;
  #count = 0;

  override async commit(conditions: readonly Condition[], writes: readonly Write[]): Promise<CommitResult> {
    const isPlacement = writes.some((write) => write.type === "put" && write.key.endsWith("/target"));
    if (isPlacement && ++this.#count === 3) await this.cut?.();
    return await super.commit(conditions, writes);
  }
}

/** Submits all units, and then launches them in a few transactions, so that one plan places them. */
async function submitAll(store: FleetStore): Promise<void> {
  const launches: Write[] = [];
  for (let i = 0; i < UNITS; i++) {
    const [name, options] = [`u${i}.service`, [{ section: "Service", name: "ExecStart", value: `run ${i}` }]];
    const hash = hashOptions(options);
    launches.push({ type: "put", key: `${ROOT}job/${name}/target-state`, value: "launched" });
    await store.commit(
      [],
      [
        { type: "put", key: `${ROOT}unit/${hash}`, value: formatUnitBlob(formatOptions(options)) },
        { type: "put", key: `${ROOT}job/${name}/object`, value: formatJobObject({ name, hash }) },
      ],
    );
  }
  const parts = Array.from({ length: UNITS / 100 }, (_, i) => launches.slice(i * 100, (i + 1) * 100));
  await Promise.all(parts.map((part) => store.commit([], part)));
}

it("completes a plan that a loss of quorum interrupted, and no unit moves or runs twice", async () => {
  await using dir = await memoryDir("fleet-cut");
  await using trio = await startTrio("ours", dir);
  const machines = await Promise.all(
    [0, 1, 2].map(async (i) => {
      const endpoints = [0, 1, 2].map((k) => trio.endpoints[(i + k) % 3] ?? "");
      const client = new EtcdClient({ endpoints });
      const store = new CutStore(client);
      const manager = new FakeUnitManager(clock);
      const memory = new MemoryAgentMemory(`i${i}`);
      const shared = { clock, logger: silentLogger, machine: { id: `m${i}` }, ttlMs: TTL_MS, listen: [] };
      const fleetd = await Fleetd.start({ ...shared, store, manager, memory });
      return { client, store, manager, fleetd };
    }),
  );
  const running = () => machines.flatMap(({ manager }) => manager.running());
  const registered = () => machines.every(({ fleetd }) => fleetd.agent.problem === undefined);
  try {
    await eventually(registered, { timeoutMs: 30_000, what: "all are registered" });
    const [submitted, cut] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    for (const { store } of machines) {
      store.cut = async () => {
        await submitted.promise;
        await Promise.all([trio.stop(1), trio.stop(2)]);
        cut.resolve();
      };
    }
    const [store] = machines.map((machine) => machine.store);
    if (store === undefined) throw new Error("no machine");
    await submitAll(store);
    submitted.resolve();
    await cut.promise;
    await eventually(() => machines.every(({ fleetd }) => fleetd.agent.problem !== undefined), { timeoutMs: 60_000 });
    expect(running().length, "units placed before the cut").toBeLessThan(UNITS);
    for (const { store } of machines) store.cut = undefined;
    await Promise.all([trio.start(1), trio.start(2)]);
    await eventually(() => running().length === UNITS, { timeoutMs: 60_000, what: "all run" });
    expect(new Set(running()).size).toBe(UNITS);
    const targets = (await store.read([{ prefix: `${ROOT}job/` }])).entries.filter(({ key }) =>
      key.endsWith("/target"),
    );
    expect(targets).toHaveLength(UNITS);
    expect(targets.filter((entry) => entry.createRevision !== entry.modRevision)).toEqual([]);
    expect(machines.flatMap(({ manager }) => manager.calls).filter((call) => call.startsWith("stop"))).toEqual([]);
  } finally {
    for (const { fleetd, client } of machines) {
      await fleetd.stop({ drain: true });
      client.close();
    }
  }
});
