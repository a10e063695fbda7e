import { silentLogger } from "@keelson/types";
import { expect, it, onTestFinished } from "vitest";
import { EventRecorder } from "../../src/events/recorder.ts";
import { readBatches } from "../../src/events/store.ts";
import { Loops } from "../../src/loops.ts";
import { SimFleet } from "../../src/testing/sim-fleet.ts";

async function start(ids = ["m1", "m2", "m3"]) {
  const fleet = new SimFleet();
  const stop = new AbortController();
  onTestFinished(async () => {
    stop.abort();
    await fleet[Symbol.asyncDispose]();
  });
  const machines = ids.map((id) => fleet.add(id));
  await fleet.run(1_000);
  const shared = { clock: fleet.clock, logger: silentLogger, loops: new Loops(fleet.clock, silentLogger) };
  for (const { registry, engine } of machines)
    void new EventRecorder({ ...shared, registry, engine, services: undefined }).run(stop.signal);
  const events = async () => {
    await fleet.run(20_000);
    return (await fleet.drive(readBatches(fleet.registry))).flatMap((batch) =>
      batch.events.map(({ name, message }) => `${name} ${message}`),
    );
  };
  return { fleet, events };
}

it("records the loss of the leader, each event once, and nothing at rest", async () => {
  const { fleet, events } = await start();
  await fleet.submit("a.service");
  const before = await events();
  expect([before.length, fleet.machines[0]?.engine.isLeader]).toEqual([3, true]);
  fleet.machines[0]?.kill();
  expect(await events()).toEqual([
    ...before,
    "m1 is lost",
    "a.service is scheduled to m2",
    "a.service on m2 is active",
  ]);
  const { revision } = fleet.etcd;
  await fleet.run(200_000);
  expect(fleet.etcd.revision).toBe(revision);
});

it("keeps about 1,000 events, and five of a unit that keeps failing", async () => {
  const { fleet, events } = await start();
  for (let i = 0; i < 1_300; i++) await fleet.submit(`u${i}.service`, "", "inactive");
  await fleet.submit("a.service");
  for (let i = 0; i < 20; i++) {
    await fleet.run(1_000);
    if (i % 2 === 0) fleet.machines[0]?.manager.crash("a.service");
    else void fleet.machines[0]?.manager.start("a.service");
  }
  const all = await events();
  expect(all.length).toSatisfy((count: number) => count >= 1_000 && count <= 1_200);
  expect(all.filter((text) => text.endsWith("failed"))).toHaveLength(5);
});

it("leaves no key in the etcd of a lone server without units", async () => {
  const { fleet, events } = await start(["m1"]);
  await fleet.submit("a.service");
  expect(await events()).toHaveLength(3);
  await fleet.destroy("a.service");
  expect(await events()).toEqual([]);
});
