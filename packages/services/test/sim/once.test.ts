import { fewerIfQuick, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { fenceRun, scheduleRun } from "../../src/testing/once.ts";

it.each([
  ["services-fences", "two copies of a replica with AtMostOnce= never overlap", fenceRun],
  ["services-schedules", "no tick starts twice", scheduleRun],
])("%s: %s, under any sequence of faults", { timeout: 2_000_000_000 }, async (name, _, simulate) => {
  let starts = 0;
  const { seedsRun } = await withSeeds(name, {
    seeds: fewerIfQuick(15),
    run: async (run) => {
      starts += await simulate(run);
    },
  });
  process.stdout.write(`${name}: ${seedsRun} seeds, ${starts} starts\n`);
  expect(starts).toBeGreaterThanOrEqual(seedsRun);
});
