import { StoreUnavailableError } from "@keelson/coordination";
import { Prng } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { SimFleet } from "../../src/testing/sim-fleet.ts";

it.each([
  [30_000, [1, 1, 1]],
  [90_000, [3, 0, 0]],
])("after a power cut of all machines, with two of them %i ms late, they run %j units", async (lateMs, counts) => {
  await using fleet = new SimFleet(new Prng(1));
  const [first, ...others] = ["m1", "m2", "m3"].map((id) => fleet.add(id));
  await fleet.run(1_000);
  for (const name of ["a", "b", "c"]) await fleet.submit(`${name}.service`);
  await fleet.run(1_000);
  for (const machine of fleet.machines) machine.kill();
  await fleet.run(20_000);
  first?.startFleetd();
  await fleet.run(lateMs);
  for (const machine of others) machine.startFleetd();
  await fleet.run(10_000);
  expect(fleet.machines.map(({ manager }) => manager.running().length)).toEqual(counts);
});

it("starts the units of a machine that boots while etcd is full", async () => {
  await using fleet = new SimFleet();
  const machine = fleet.add("m1");
  await fleet.submit("web.service");
  await fleet.until("the unit runs", () => fleet.hosts("web.service").length === 1);
  machine.kill();
  vi.spyOn(fleet.etcd, "grant").mockImplementation(() => {
    throw new StoreUnavailableError("etcdserver: mvcc: database space exceeded");
  });
  await fleet.run(10_000);
  machine.startFleetd();
  await fleet.run(1_000);
  expect([machine.agent.wasRegistered, fleet.hosts("web.service")]).toEqual([false, ["m1"]]);
});
