import { expect, it } from "vitest";
import { SimFleet } from "../../src/testing/sim-fleet.ts";

const WEBS = [1, 2, 3, 4, 5, 6].map((n) => `web@${n}.service`);

it.each([undefined, 10, 3_000, 3_100, 6_100])(
  "machines are drained in turn within a budget, with the engine killed after %s ms",
  async (killMs) => {
    await using fleet = new SimFleet();
    const machines = ["m1", "m2", "m3"].map((id) => fleet.add(id));
    await fleet.until("all are registered", () => machines.every(({ agent }) => agent.problem === undefined));
    for (const name of WEBS) await fleet.submit(name, "[X-Fleet]\nMinAvailable=5");
    const running = () => new Set(machines.flatMap(({ manager }) => manager.running())).size;
    const isUp = () => machines.every(({ registry }) => registry.view.cluster().jobs.every((job) => job.isUp));
    await fleet.until("all are active", () => running() === 6 && isUp());
    for (const { manager } of machines) manager.queueMs = 3_000;
    let fewest = 6;
    const until = (what: string, check: () => boolean) =>
      fleet.until(what, () => {
        fewest = Math.min(fewest, running());
        return check();
      });
    for (const machine of machines) {
      await fleet.drive(fleet.writer.setCordon(machine.id, "update", "drain"));
      if (killMs !== undefined) {
        fleet.clock.after(killMs, () => {
          const leader = machines.find(({ engine }) => engine.isLeader);
          leader?.killFleetd();
          leader?.startFleetd();
        });
      }
      await until(`${machine.id} is empty`, () => machine.manager.loaded().length === 0 && running() === 6);
      await fleet.drive(fleet.writer.setCordon(machine.id, "update", undefined));
      const endMs = fleet.clock.monotonicMs() + 20_000;
      await until("a pause", () => fleet.clock.monotonicMs() >= endMs);
    }
    expect(fewest).toBe(5);
    expect(fleet.keys().filter((key) => key.includes("/cordon/"))).toEqual([]);
  },
);
