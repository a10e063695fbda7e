// What fleetd leaves to the proxy while replicas are healthy, and how it takes over when one fails.
import type { FailedCheck } from "@keelson/proxy";
import { expect, it } from "vitest";
import { SimProxyChecks } from "../../src/testing/sim-proxy-checks.ts";
import { type SimService, SimServices } from "../../src/testing/sim-services.ts";

const UNIT = "web@1.service";

/** Starts one machine, whose proxy checks the replicas. */
async function start(...services: Partial<SimService>[]) {
  const sim = new SimServices(1);
  sim.proxyChecks = new SimProxyChecks();
  await sim.fleet.until("the machine is registered", () => sim.view.fleet.machines().length === 1);
  await sim.complete(...services.map((service) => ({ version: 1, replicas: 1, ...service })));
  await sim.fleet.run(130_000);
  const probes: number[] = [];
  const state: { problem?: string } = {};
  sim.onProbe = () => {
    probes.push(sim.fleet.clock.monotonicMs());
    return state.problem;
  };
  const readHealth = () => sim.view.fleet.states(UNIT).get("m1")?.health;
  return {
    sim,
    checks: sim.proxyChecks,
    probes,
    state,
    readHealth,
    [Symbol.asyncDispose]: () => sim[Symbol.asyncDispose](),
  };
}

it("makes no check, writes nothing and wakes up rarely during an idle minute with ten services", async () => {
  await using world = await start(...Array.from({ length: 10 }, (_, i) => ({ name: `web${i}` })));
  const { clock, etcd } = world.sim.fleet;
  const [{ revision }, endMs, wakeUps] = [etcd, clock.monotonicMs() + 60_000, new Set<number>()];
  while (clock.monotonicMs() < endMs && clock.step()) {
    await clock.settle();
    // The simulated requests of a renewal take a few milliseconds, and are one wake-up in a real process.
    wakeUps.add(Math.floor(clock.monotonicMs() / 100));
  }
  expect([world.probes, etcd.revision]).toEqual([[], revision]);
  // The lease needs 45 of these.
  expect(wakeUps.size).toBeLessThan(100);
});

it.for<[FailedCheck, string, number]>([
  ["error", "GET / answers 500", 3],
  ["refused", "nothing listens", 3],
  ["timeout", "no response", 2],
])(
  "continues at once after the proxy's check has failed (%s), and leaves a recovered replica to it again",
  async ([kind, problem, count]) => {
    await using world = await start({});
    const { sim, checks, probes, state, readHealth } = world;
    const failedMs = sim.fleet.clock.monotonicMs();
    state.problem = problem;
    checks.fail("web", 1, kind);
    await sim.fleet.until("the replica is unhealthy", () => readHealth() === "unhealthy");
    expect(probes.map((atMs) => Math.round((atMs - failedMs) / 1_000))).toEqual([0, 1, 2].slice(0, count));
    state.problem = undefined;
    checks.recover();
    await sim.fleet.run(10_000);
    probes.length = 0;
    await sim.fleet.run(60_000);
    expect([readHealth(), probes]).toEqual(["healthy", []]);
  },
);

it("checks the replicas itself while the proxy is stopped", async () => {
  await using world = await start({});
  world.checks.stop();
  world.state.problem = "GET / answers 500";
  const tookMs = await world.sim.fleet.until("the replica is unhealthy", () => world.readHealth() === "unhealthy");
  expect(tookMs).toBeLessThan(6_000);
});
