import { expect, it, onTestFinished } from "vitest";
import { type SimService, SimServices } from "../../src/testing/sim-services.ts";

async function start(service: Omit<SimService, "version">) {
  const sim = new SimServices();
  onTestFinished(() => sim[Symbol.asyncDispose]());
  await sim.fleet.run(1_000);
  await sim.complete({ version: 1, ...service });
  const seen = { fewest: Number.POSITIVE_INFINITY, starts: 0 };
  sim.onEffect = () => {
    seen.fewest = Math.min(seen.fewest, sim.serving().length);
    return false;
  };
  sim.onStart = () => {
    seen.starts++;
  };
  return { sim, fleet: sim.fleet, seen };
}

it("replaces as many replicas at a time as Parallelism= allows", async () => {
  const { sim, fleet, seen } = await start({ replicas: 6 });
  const service = { version: 2, replicas: 6, parallelism: 3 };
  // Only the surge replica becomes ready, so the first batch stays out of traffic.
  const replaced = new Set<string>();
  sim.onStart = (_, unit) => {
    if (unit !== "web@0.service") replaced.add(unit);
  };
  sim.onProbe = (unit) => (replaced.has(unit) ? "starting" : undefined);
  await fleet.drive(sim.deploy([{ ...service, timeoutMs: 60_000 }]));
  await fleet.run(20_000);
  expect(replaced.size).toBe(3);
  sim.onProbe = () => undefined;
  expect([(await sim.complete(service))?.phase, seen.fewest]).toEqual(["deployed", 4]);
});

it("watches the first replica for a MinReadySec= that exceeds the timeout", async () => {
  const { sim, fleet, seen } = await start({});
  await fleet.drive(sim.deploy([{ version: 2, minReadyMs: 60_000 }]));
  await fleet.run(59_000);
  expect(seen.starts).toBe(1);
  await fleet.run(20_000);
  expect(sim.view.get("service", "web")?.phase).toBe("deployed");
});

it("reverts a revision whose HealthTimeoutSec= is too short, while the old replicas keep their traffic", async () => {
  const { sim, seen } = await start({});
  sim.onProbe = (_, timeoutMs) => (timeoutMs < 2_000 ? "too slow" : undefined);
  const record = await sim.complete({ version: 2, healthTimeoutMs: 1_000, healthRetries: 1, minReadyMs: 0 });
  expect([record?.phase, seen]).toEqual(["reverted", { fewest: 3, starts: 1 }]);
});

it("brings slow replicas back without a restart when HealthTimeoutSec= is raised", async () => {
  const { sim, fleet, seen } = await start({});
  sim.onProbe = (_, timeoutMs) => (timeoutMs < 7_000 ? "too slow" : undefined);
  await fleet.until("no replica serves", () => sim.serving().length === 0);
  const record = await sim.complete({ version: 1, healthTimeoutMs: 10_000 });
  expect([record?.phase, sim.serving().length, seen.starts]).toEqual(["deployed", 3, 0]);
});

it("checks every HealthIntervalSec=, gives up after HealthRetries=, and notices a recovery at once", async () => {
  const { sim, fleet } = await start({ replicas: 1, healthIntervalMs: 30_000, healthRetries: 5 });
  const timesMs: number[] = [];
  sim.onProbe = () => {
    if (sim.serving().length > 0) timesMs.push(fleet.clock.monotonicMs());
    return "broken";
  };
  await fleet.run(160_000);
  expect(timesMs.map((atMs) => atMs - Math.min(...timesMs))).toEqual([0, 30_000, 60_000, 90_000, 120_000]);
  sim.onProbe = () => undefined;
  await fleet.run(2_000);
  expect(sim.serving()).toHaveLength(1);
});

it("applies a shorter interval before the long one has passed", async () => {
  const { sim } = await start({ healthIntervalMs: 300_000 });
  sim.onProbe = () => "broken";
  await sim.complete({ version: 1, healthIntervalMs: 100 });
  expect(sim.serving()).toEqual([]);
});

it("keeps an unhealthy replica in every table, through restarts of fleetd and its recovery", async () => {
  const { sim, fleet, seen } = await start({ replicas: 1 });
  const gaps: string[] = [];
  sim.onTable = ({ id }, _, { services }) => {
    if (!services[0]?.slots.some(({ peer, fallback }) => peer ?? fallback?.peer)) gaps.push(id);
  };
  sim.onProbe = () => "GET /up answers 503";
  await fleet.until("the replica is unhealthy", () => sim.serving().length === 0);
  for (const machine of fleet.machines) {
    machine.killFleetd();
    machine.startFleetd();
    await fleet.run(6_000);
  }
  sim.onProbe = () => undefined;
  await fleet.run(3_000);
  expect([gaps, seen.starts, sim.serving().length]).toEqual([[], 0, 1]);
});
