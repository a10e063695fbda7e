import { silentLogger } from "@keelson/types";
import { expect, it, onTestFinished, vi } from "vitest";
import { ConditionMonitor } from "../../src/conditions/monitor.ts";
import { formatConditionMetrics } from "../../src/conditions/monitoring.ts";
import type { Probe } from "../../src/conditions/probe.ts";
import type { MachineFinding } from "../../src/core/conditions.ts";
import { EventRecorder } from "../../src/events/recorder.ts";
import { readBatches } from "../../src/events/store.ts";
import { Loops } from "../../src/loops.ts";
import { Keys } from "../../src/registry/keys.ts";
import { SimFleet, type SimMachine } from "../../src/testing/sim-fleet.ts";

const FULL: MachineFinding = { type: "DiskPressure", severity: "problem", message: "full" };
const summarize = (monitor: ConditionMonitor) =>
  monitor.list().map(({ name, type, severity }) => `${name} ${type} ${severity}`);

/** Starts m1, which observes, and m2, which has the faults. */
async function start({ hasMtls = true, probes = [] as Probe[] } = {}) {
  const fleet = new SimFleet();
  const stop = new AbortController();
  onTestFinished(async () => {
    stop.abort();
    await fleet[Symbol.asyncDispose]();
  });
  const [m1, m2] = [fleet.add("m1"), fleet.add("m2")];
  const members = ["m1", "m2"].map((name) => ({ name, machineId: name, sinceMs: -1e9 }));
  const faults: MachineFinding[] = [];
  const watch = ({ id, registry, agent, engine }: SimMachine, own: Probe[] = []) => {
    const shared = { registry, clock: fleet.clock, logger: silentLogger, loops: new Loops(fleet.clock, silentLogger) };
    const conditions = new ConditionMonitor({
      ...shared,
      agent,
      machine: { id },
      probes: own,
      listMembers: hasMtls ? () => members : undefined,
    });
    void conditions.run(stop.signal);
    void new EventRecorder({ ...shared, engine, conditions, services: undefined }).run(stop.signal);
    return conditions;
  };
  const [observer, subject] = [watch(m1), watch(m2, [...probes, { name: "faults", look: () => [...faults] }])];
  await fleet.submit("first.service", "[X-Fleet]\nMachineID=m1");
  const listAfter = async (seconds: number, monitor = observer) => {
    await fleet.run(1_000 * seconds);
    return summarize(monitor);
  };
  expect(await listAfter(10)).toEqual([]);
  return { fleet, m1, m2, members, faults, observer, subject, watch, listAfter };
}

it("spreads a fault and its repair, records both, and writes nothing in between", async () => {
  const { fleet, faults, observer, listAfter } = await start();
  faults.push(FULL, { ...FULL, type: "AgentDown", detail: "etcd" });
  expect(await listAfter(15)).toEqual(["m2 DiskPressure problem", "m2 AgentDown notice"]);
  expect(formatConditionMetrics(observer.list())).toContain('type="DiskPressure",detail=""} 1');
  const { revision } = fleet.etcd;
  await fleet.run(200_000);
  expect([fleet.etcd.revision, fleet.registry.view.hasServices]).toEqual([revision, false]);
  expect(await listAfter(120)).toContain("m2 AgentDown problem");
  faults.length = 0;
  expect(await listAfter(15)).toEqual([]);
  const events = (await fleet.drive(readBatches(fleet.registry))).flatMap((batch) => batch.events);
  expect(events.slice(-4).map(({ reason }) => reason)).toEqual(["DiskPressure", "AgentDown", "Resolved", "Resolved"]);
});

it("uses a machine under pressure only as a last resort, and evicts nothing", async () => {
  const { fleet, m1, m2, faults } = await start();
  await fleet.submit("old.service");
  faults.push(FULL);
  await fleet.run(10_000);
  for (const name of ["a", "b"]) await fleet.submit(`${name}.service`);
  await fleet.submit("bound.service", "[X-Fleet]\nMachineID=m2");
  await fleet.run(5_000);
  expect(m2.manager.running()).toEqual(["bound.service", "old.service"]);
  m1.kill();
  await fleet.run(20_000);
  expect(m2.manager.running()).toHaveLength(4);
});

it.each([true, false])("reports a lost machine, even after a restart of fleetd (mTLS: %s)", async (hasMtls) => {
  const { fleet, m1, m2, watch, listAfter } = await start({ hasMtls });
  m2.kill();
  expect(await listAfter(30)).toEqual(["m2 MachineLost problem"]);
  await fleet.drive(m1.stopFleetd());
  m1.startFleetd();
  const restarted = watch(m1);
  expect(await listAfter(30, restarted)).toEqual(["m2 MachineLost problem"]);
  m2.startFleetd();
  expect(await listAfter(1, restarted)).toEqual([]);
});

it("reports a stopped fleetd until its machine is removed", async () => {
  const { fleet, m2, members, listAfter } = await start();
  await fleet.drive(m2.stopFleetd());
  expect([await listAfter(20), await listAfter(20)]).toEqual([[], ["m2 MachineLost problem"]]);
  members.pop();
  expect(await listAfter(0)).toEqual([]);
});

it("reports a planned reboot only when it is overdue", async () => {
  const { fleet, m2, subject, listAfter } = await start();
  subject.announceShutdown();
  await fleet.drive(m2.stopFleetd());
  expect([await listAfter(800), await listAfter(200)]).toEqual([["m2 MachineLost notice"], ["m2 MachineLost problem"]]);
});

it("reports a missing quorum on the machine that is cut off", async () => {
  const { m2, subject, listAfter } = await start();
  m2.store.setConnected(false);
  expect(await listAfter(30, subject)).toEqual(["m2 NoQuorum problem"]);
  m2.store.setConnected(true);
  expect([await listAfter(10), summarize(subject)]).toEqual([[], []]);
});

it("reports a probe that hangs, starts it only once, and keeps running the others", async () => {
  let runs = 0;
  const { faults, listAfter } = await start({
    probes: [{ name: "a disk", look: () => new Promise(() => (runs += 1)) }],
  });
  faults.push(FULL);
  expect([(await listAfter(60)).sort(), runs]).toEqual([["m2 CheckFailing problem", "m2 DiskPressure problem"], 1]);
});

it.each([
  ["a server", { hasEngine: true, count: 300, faults: [] }, 12],
  ["a worker in a small cluster", { hasEngine: false, count: 40, faults: [] }, 12],
  ["a worker with a fault", { hasEngine: false, count: 300, faults: [FULL] }, 12],
  ["a healthy worker in a large cluster", { hasEngine: false, count: 300, faults: [] }, 2],
])("%s assesses the services at its own interval, and for each request", async (_, setup, perMinute) => {
  await using fleet = new SimFleet();
  const { id, registry, agent } = fleet.add("m1");
  await fleet.run(10_000);
  for (let i = 0; i < setup.count; i++) {
    const key = `${new Keys().prefix}services/service/s${i}`;
    registry.view.apply(key, { key, value: "{}", createRevision: 1, modRevision: 1, lease: 0n });
  }
  const listClusterConditions = vi.fn<() => never[]>(() => []);
  const monitor = new ConditionMonitor({
    registry,
    agent,
    clock: fleet.clock,
    logger: silentLogger,
    loops: new Loops(fleet.clock, silentLogger),
    machine: { id },
    hasEngine: setup.hasEngine,
    services: { opened: { listClusterConditions, listMachineConditions: () => setup.faults } },
  });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void monitor.run(stop.signal);
  await fleet.run(59_000);
  expect(listClusterConditions).toHaveBeenCalledTimes(perMinute);
  monitor.list();
  expect(listClusterConditions).toHaveBeenCalledTimes(perMinute + 1);
});
