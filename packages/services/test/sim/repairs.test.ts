import type { SimMachine } from "@keelson/fleet/sim";
import { NO_OUTCOMES } from "@keelson/proxy/core";
import { assert } from "@keelson/types";
import { describe, expect, it } from "vitest";
import { listRepairFacts } from "../../src/monitoring/repair-facts.ts";
import { hasSettled } from "../../src/testing/chaos.ts";
import { type SimService, SimServices } from "../../src/testing/sim-services.ts";
import { delayStarts } from "../../src/testing/stalls.ts";

const UNIT = "web@1.service";
const MINUTE_MS = 60_000;
const VOLUME = { text: "StateDirectory=web" };

async function start(service: Partial<SimService> = {}, machines = 3): Promise<SimServices> {
  const sim = new SimServices(machines);
  await sim.fleet.until("all machines are registered", () => sim.view.fleet.machines().length === machines);
  await sim.complete({ version: 1, replicas: 1, ...service });
  return sim;
}

function findHome({ fleet, view }: SimServices): SimMachine {
  const home = fleet.machines.find(({ id }) => id === view.fleet.unit(UNIT)?.target);
  assert(home !== undefined, "the replica is scheduled");
  return home;
}

const listRepairs = ({ view }: SimServices): string[] =>
  [...listRepairFacts(view)].flatMap(({ reason }) => (reason === "StartingCopy" ? [] : reason));

const countFallbacks = (sim: SimServices): number =>
  sim.fleet.machines
    .flatMap((one) => sim.tableOf(one)?.services[0]?.slots ?? [])
    .filter(({ fallback }) => fallback?.local).length;

/** Lets a replica have served one request, and have some more open. */
const setOpen = (sim: SimServices, index: number, open: number) =>
  sim.outcomes.set(index, { ...NO_OUTCOMES, requests: 1, open });

/** Makes the running processes hang. New ones work. */
function hang(sim: SimServices): void {
  for (const index of [1, 2, 3]) setOpen(sim, index, 0);
  const restarted = new Set<string>();
  sim.onStart = (_machine, unit) => restarted.add(unit);
  sim.onProbe = (unit) => (restarted.has(unit) ? undefined : "no response");
}

/** Crashes the replicas on some machines at an interval, and restarts them as systemd would. */
function crashOn(sim: SimServices, machines: readonly SimMachine[], intervalMs = 2_000): Disposable {
  sim.onProbe = (_unit, _timeoutMs, machine) => (machines.includes(machine) ? "nothing listens" : undefined);
  return sim.fleet.clock.every(intervalMs, () => {
    for (const { manager } of machines)
      for (const unit of manager.running()) {
        manager.crash(unit);
        void manager.start(unit);
      }
  });
}

describe("a machine that misses its heartbeats", () => {
  it.each([{}, { surge: false }, { isGlobal: true }, { text: "[X-Fleet]\nMachineID=m2" }])(
    "keeps its replica if it returns first: %j",
    async (service) => {
      await using sim = await start(service);
      const home = findHome(sim);
      const pid = home.manager.pid(UNIT);
      delayStarts(sim, () => 40_000);
      home.stallFleetd(15_000);
      await sim.fleet.until("the replica is displaced", () => sim.view.fleet.unit(UNIT)?.target !== home.id);
      await sim.fleet.run(20_000);
      expect([sim.fleet.hosts(UNIT), home.manager.pid(UNIT)]).toEqual([[home.id], pid]);
      expect(sim.view.fleet.unit(UNIT)?.displacedFrom).toBeUndefined();
    },
  );

  it("stops its replica if the replacement is ready first", async () => {
    await using sim = await start();
    const home = findHome(sim);
    home.stallFleetd(15_000);
    await sim.fleet.run(20_000);
    expect([hasSettled(sim), home.manager.running()]).toEqual([true, []]);
  });

  it("serves until the replacement is ready if it has been cordoned meanwhile", async () => {
    await using sim = await start();
    const home = findHome(sim);
    delayStarts(sim, () => 40_000);
    await sim.fleet.drive(sim.fleet.writer.setCordon(home.id, "operator", "cordon"));
    home.stallFleetd(15_000);
    await sim.fleet.run(30_000);
    expect(sim.serving()).toEqual([`web@1 on ${home.id}`]);
    await sim.fleet.until("the replacement has taken over", () => hasSettled(sim));
    expect(home.manager.running()).toEqual([]);
  });

  it("gets its replica back if the replacement fails on every other machine", async () => {
    await using sim = await start();
    const home = findHome(sim);
    const pid = home.manager.pid(UNIT);
    using _ = crashOn(
      sim,
      sim.fleet.machines.filter((machine) => machine !== home),
    );
    home.stallFleetd(MINUTE_MS);
    await sim.fleet.run(70_000);
    expect([hasSettled(sim), home.manager.pid(UNIT), listRepairs(sim)]).toEqual([true, pid, ["Rescheduled"]]);
  });

  it("does not cancel the replacement if it has rebooted", async () => {
    await using sim = await start();
    const home = findHome(sim);
    delayStarts(sim, () => 40_000);
    home.kill();
    await sim.fleet.run(15_000);
    home.startFleetd();
    await sim.fleet.until("the replacement is ready", () => hasSettled(sim));
    expect(home.manager.calls).toEqual([]);
  });

  it("restarts nothing if it is the only machine", async () => {
    await using sim = await start({ replicas: 2 }, 1);
    const home = findHome(sim);
    const calls = [...home.manager.calls];
    home.stallFleetd(MINUTE_MS);
    await sim.fleet.run(80_000);
    expect([hasSettled(sim), home.manager.calls]).toEqual([true, calls]);
  });

  it("keeps no stand-in of a service with AtMostOnce=", async () => {
    await using sim = await start({ fenceMs: 6_000 });
    const home = findHome(sim);
    home.stallFleetd(15_000);
    await sim.fleet.until("the replica has moved", () => sim.view.fleet.unit(UNIT)?.target !== home.id);
    expect(sim.view.fleet.unit(UNIT)?.displacedFrom).toBeUndefined();
  });
});

describe("a replica that does not respond", () => {
  it("is restarted after a minute, one replica at a time, next to a ready copy", async () => {
    await using sim = await start({ replicas: 3 });
    hang(sim);
    await sim.fleet.run(MINUTE_MS);
    expect(listRepairs(sim)).toEqual([]);
    for (const count of [1, 2, 3]) {
      await sim.fleet.until("the next restart", () => listRepairs(sim).length === count);
      expect(sim.view.fleet.allStates().filter(({ state }) => state.health === "healthy")).toHaveLength(count);
    }
    await sim.fleet.until("all are ready", () => hasSettled(sim));
  });

  it("finishes a long request, while a copy serves the others and finishes its own", async () => {
    await using sim = await start({}, 1);
    const { manager } = findHome(sim);
    const pid = manager.pid(UNIT);
    hang(sim);
    setOpen(sim, 1, 1);
    await sim.fleet.run(10 * MINUTE_MS);
    expect([listRepairs(sim), sim.serving()]).toEqual([[], ["web@0 on m1"]]);
    expect([...listRepairFacts(sim.view)]).toMatchObject([{ name: UNIT, reason: "StartingCopy" }]);
    sim.onProbe = () => undefined;
    setOpen(sim, 0, 1);
    await sim.fleet.run(10 * MINUTE_MS);
    expect([sim.serving(), manager.running().length]).toEqual([["web@1 on m1"], 2]);
    setOpen(sim, 0, 0);
    await sim.fleet.run(5_000);
    expect([manager.running(), manager.pid(UNIT)]).toEqual([[UNIT], pid]);
  });

  it("is restarted once its last client has given up", async () => {
    await using sim = await start();
    hang(sim);
    setOpen(sim, 1, 1);
    await sim.fleet.run(3 * MINUTE_MS);
    setOpen(sim, 1, 0);
    await sim.fleet.run(30_000);
    expect([listRepairs(sim), hasSettled(sim)]).toEqual([["Restarting"], true]);
  });

  it("does not hold up a deploy, although its copy has a long request", async () => {
    await using sim = await start();
    hang(sim);
    for (const index of [0, 1]) setOpen(sim, index, 1);
    await sim.fleet.run(2 * MINUTE_MS);
    expect((await sim.complete({ version: 2, replicas: 1 }))?.phase).toBe("deployed");
  });

  it("is left alone if its copy does not become ready either", async () => {
    await using sim = await start({ replicas: 3 });
    hang(sim);
    sim.onProbe = () => "no response";
    await sim.fleet.run(8 * MINUTE_MS);
    expect([listRepairs(sim), countFallbacks(sim)]).toEqual([[], 3]);
  });

  it.each([
    [VOLUME, []],
    [{ ...VOLUME, healthRestartMs: 30_000 }, ["Restarting"]],
    [{ healthRestartMs: 0 }, []],
  ])("with %j leads to %j", async (service, repairs) => {
    await using sim = await start(service);
    hang(sim);
    await sim.fleet.run(2 * MINUTE_MS);
    expect(listRepairs(sim)).toEqual(repairs);
  });

  it("keeps failing open after a restart that has not helped, and the others are left alone", async () => {
    await using sim = await start({ replicas: 3, surge: false, healthRestartMs: MINUTE_MS });
    sim.onProbe = () => "no response";
    await sim.fleet.run(8 * MINUTE_MS);
    expect([listRepairs(sim), countFallbacks(sim)]).toEqual([["Restarting"], 3]);
  });

  it("is left alone while it answers some requests", async () => {
    await using sim = await start();
    hang(sim);
    let answered = 1;
    using _ = sim.fleet.clock.every(20_000, () =>
      sim.outcomes.set(1, { ...NO_OUTCOMES, requests: ++answered, answered }),
    );
    await sim.fleet.run(5 * MINUTE_MS);
    expect(listRepairs(sim)).toEqual([]);
  });

  it("is neither restarted nor moved while it starts slowly after a crash", async () => {
    await using sim = await start({ timeoutMs: 5 * MINUTE_MS });
    const { manager } = findHome(sim);
    delayStarts(sim, () => 3 * MINUTE_MS);
    manager.crash(UNIT);
    await sim.fleet.drive(manager.start(UNIT));
    await sim.fleet.run(200_000);
    expect([hasSettled(sim), listRepairs(sim)]).toEqual([true, []]);
  });

  it("is left alone if its check gets an error status", async () => {
    await using sim = await start();
    sim.onProbe = () => "GET /up answers 503";
    await sim.fleet.run(2 * MINUTE_MS);
    expect(listRepairs(sim)).toEqual([]);
  });
});

describe("a replica that keeps exiting", () => {
  it("moves, and neither the spread nor a deploy brings it back", async () => {
    await using sim = await start({ replicas: 3 });
    const home = findHome(sim);
    using _ = crashOn(sim, [home]);
    await sim.fleet.run(8 * MINUTE_MS);
    expect((await sim.complete({ version: 2 }))?.phase).toBe("deployed");
    expect([hasSettled(sim), home.manager.loaded(), listRepairs(sim)]).toEqual([true, [], ["Rescheduled"]]);
  });

  it("moves if it works for a while each time, and serves until its replacement is ready", async () => {
    await using sim = await start();
    const home = findHome(sim);
    using _ = crashOn(sim, [home], 25_000);
    sim.onProbe = (_unit, _timeoutMs, machine) => (machine === home ? undefined : "nothing listens");
    await sim.fleet.run(140_000);
    expect([listRepairs(sim), sim.serving()]).toEqual([["Rescheduled"], [`web@1 on ${home.id}`]]);
    sim.onProbe = () => undefined;
    await sim.fleet.until("the replacement has taken over", () => hasSettled(sim));
    expect(home.manager.running()).toEqual([]);
  });

  it.each([VOLUME, { replicas: 3 }])("stays if it has data, or if all replicas fail: %j", async (service) => {
    await using sim = await start(service);
    using _ = crashOn(sim, sim.fleet.machines);
    await sim.fleet.run(2 * MINUTE_MS);
    expect(listRepairs(sim)).toEqual([]);
  });
});

it("a drain waits for the surge replica if the only replica is failing open", async () => {
  await using sim = await start();
  sim.onProbe = () => "GET /up answers 503";
  await sim.fleet.run(10_000);
  await sim.fleet.drive(sim.fleet.writer.setCordon(findHome(sim).id, "update", "drain"));
  await sim.fleet.run(30_000);
  expect(countFallbacks(sim)).toBe(1);
  sim.onProbe = () => undefined;
  await sim.fleet.until("the replica has moved", () => hasSettled(sim));
});
