import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { Engine } from "../engine/engine.ts";
import { Keys } from "../registry/keys.ts";
import { Registry } from "../registry/registry.ts";
import { Leases } from "./leases.ts";
import { StatePublisher } from "./publisher.ts";
import { Registration } from "./registration.ts";

const keys = new Keys();
const STATE = keys.state("web@1.service", "m1");
const pass = (clock: SimClock, ms: number) => clock.runAsync(clock.monotonicMs() + ms);

/** Starts the parts of a machine that hold leases. */
function startMachine(etcd: MemoryEtcd, clock: SimClock, instance = "first", publisherLatencyMs = 1) {
  const stop = new AbortController();
  const store = new MemoryStore(etcd, { latencyMs: 1 });
  const shared = { store, keys, clock, random: new Prng(1), logger: silentLogger, leases: new Leases(clock) };
  const registration = new Registration({
    ...shared,
    machine: { id: "m1", publicIp: "", metadata: {}, version: "", instance },
    onMembership: (membership) => publisher.setMembership(membership),
    untilPublished: (signal) => publisher.untilPublished(signal),
  });
  const publisher: StatePublisher = new StatePublisher({
    ...shared,
    store: new MemoryStore(etcd, { latencyMs: publisherLatencyMs, timeoutMs: 10_000 }),
    renew: () => registration.renew(),
  });
  publisher.setKey(STATE, "ready");
  const registry = new Registry(shared);
  const engine = new Engine({ ...shared, registry, machineId: "m1" });
  for (const part of [registry, registration, publisher, engine]) void part.run(stop.signal);
  return {
    store,
    leases: shared.leases,
    registration,
    engine,
    /** Cuts the machine off for a while, and reports whether the cluster has lost it. */
    async stall(ms: number): Promise<boolean> {
      store.setConnected(false);
      await pass(clock, ms);
      const isLost = etcd.read([{ key: keys.machine("m1") }]).entries.length === 0;
      store.setConnected(true);
      await pass(clock, 15_000);
      return isLost;
    },
    [Symbol.dispose]: () => stop.abort(),
  };
}

async function setUp(publisherLatencyMs?: number) {
  const clock = new SimClock();
  const etcd = new MemoryEtcd(clock);
  const machine = startMachine(etcd, clock, "first", publisherLatencyMs);
  await pass(clock, 1_000);
  return { clock, etcd, machine, [Symbol.dispose]: machine[Symbol.dispose] };
}

it("stops losing a machine that stalls repeatedly, but still notices when it dies", async () => {
  using world = await setUp();
  const losses: boolean[] = [];
  for (const ms of [6_000, 6_000, 6_000, 10_000, 22_000]) losses.push(await world.machine.stall(ms));
  expect(losses).toEqual([true, true, false, false, true]);
});

it("keeps the configured lease when stalls are rare", async () => {
  using world = await setUp();
  for (let i = 0; i < 4; i++) {
    expect(await world.machine.stall(6_000)).toBe(true);
    await pass(world.clock, 180_000);
  }
});

it("keeps the configured lease after outages of etcd", async () => {
  using world = await setUp();
  const { clock, etcd, machine } = world;
  for (let i = 0; i < 3; i++) {
    etcd.down();
    await pass(clock, 10_000);
    etcd.up();
    await pass(clock, 15_000);
  }
  expect(await machine.stall(6_000)).toBe(true);
});

it.for([1, 7_000])(
  "shortens all leases after ten calm minutes, and keeps states that take %i ms to write",
  async (ms) => {
    using world = await setUp(ms);
    const { clock, etcd, machine } = world;
    for (let i = 0; i < 2; i++) await machine.stall(6_000);
    const counts = new Set<number>();
    {
      using _ = etcd.onChange(() =>
        counts.add(etcd.read([{ key: keys.machine("m1") }, { key: STATE }]).entries.length),
      );
      await pass(clock, 630_000);
    }
    expect([[...counts], machine.engine.isLeader]).toEqual([[2], true]);
    machine.store.setConnected(false);
    await pass(clock, 6_000);
    expect(etcd.read([{ prefix: keys.prefix }]).entries.filter(({ lease }) => lease !== 0n)).toEqual([]);
  },
);

it("extends the leases after one loss, and for twice as long, if the machine is still slow", async () => {
  using world = await setUp();
  const { clock, machine } = world;
  for (let i = 0; i < 2; i++) await machine.stall(6_000);
  const losses: boolean[] = [];
  for (const calmMs of [630_000, 900_000, 400_000]) {
    await pass(clock, calmMs);
    losses.push(await machine.stall(6_000));
  }
  expect(losses).toEqual([true, false, true]);
});

it("does not take its own extended lease for another machine after a power cut", async () => {
  using world = await setUp();
  const { clock, etcd, machine } = world;
  for (let i = 0; i < 2; i++) await machine.stall(6_000);
  machine.store.setConnected(false);
  using next = startMachine(etcd, clock, "second");
  await pass(clock, 12_000);
  expect(next.registration.problem).toMatch(/^waiting for the lease of an earlier run/);
  await pass(clock, 10_000);
  expect(next.registration.problem).toBeUndefined();
});

const listLeases = (etcd: MemoryEtcd) =>
  etcd.read([{ prefix: keys.prefix }]).entries.flatMap(({ lease }) => (lease === 0n ? [] : lease));

it("keeps the registration, the states and the election with one lease", async () => {
  using world = await setUp();
  const leases = listLeases(world.etcd);
  expect([leases.length, new Set(leases).size]).toEqual([3, 1]);
});

it("extends the lease of a slow machine before it is lost, and keeps it for as long as the machine is slow", async () => {
  using world = await setUp();
  const { clock, etcd, machine } = world;
  const counts = new Set<number>();
  using _ = etcd.onChange(() => counts.add(etcd.read([{ key: keys.machine("m1") }, { key: STATE }]).entries.length));
  for (let i = 0; i < 4; i++) {
    machine.leases.noteSlowness();
    await pass(clock, 400_000);
    await machine.stall(6_000);
  }
  expect([[...counts], machine.engine.isLeader, new Set(listLeases(etcd)).size]).toEqual([[2], true, 1]);
});

it("gives up a place in an election although etcd is briefly away, and keeps the lease", async () => {
  using world = await setUp();
  const { clock, etcd, machine } = world;
  const { store, leases } = machine;
  const session = await leases.open(store);
  void store.campaign(session, "election", "m1", new AbortController().signal);
  await pass(clock, 100);
  expect(etcd.read([{ prefix: "election/" }]).entries).toHaveLength(1);
  store.setConnected(false);
  void leases.resign(store, "election", session, AbortSignal.abort());
  await pass(clock, 1_000);
  store.setConnected(true);
  await pass(clock, 10_000);
  expect([etcd.read([{ prefix: "election/" }]).entries, session.lost.aborted]).toEqual([[], false]);
});
