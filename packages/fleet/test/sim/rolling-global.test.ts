import { Prng } from "@keelson/testkit";
import { parseOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import { SimFleet } from "../../src/testing/sim-fleet.ts";

it("replaces a global unit on one machine at a time, and stops at a failure", async () => {
  await using fleet = new SimFleet(new Prng(1));
  for (const id of ["m1", "m2", "m3"]) fleet.add(id);
  const replace = async (command: string) => {
    const options = parseOptions(`[Service]\nExecStart=${command}\n[X-Fleet]\nGlobal=true\n`);
    await fleet.drive(fleet.writer.putUnit("a.service", options, "launched", { isRolling: true }));
    await fleet.run(20_000);
    const files = await Promise.all(fleet.machines.map(({ manager }) => manager.content("a.service")));
    return files.map((text) => /ExecStart=(.*)/.exec(text ?? "")?.[1]);
  };
  await replace("one");
  const counts: number[] = [];
  for (const { manager } of fleet.machines) manager.subscribe(() => counts.push(fleet.hosts("a.service").length));
  expect(await replace("two")).toEqual(["two", "two", "two"]);
  expect(await replace("fail")).toEqual(["fail", "two", "two"]);
  expect(Math.min(...counts)).toBe(2);
  expect(await replace("three")).toEqual(["three", "three", "three"]);
});
