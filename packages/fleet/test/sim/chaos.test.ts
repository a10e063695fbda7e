import { fewerIfQuick, scaled, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { chaosRun } from "../../src/testing/chaos.ts";

it("fleet-chaos: converges after any sequence of faults", { timeout: scaled(3_600_000) }, async () => {
  let cutPlans = 0;
  const { seedsRun } = await withSeeds("fleet-chaos", {
    seeds: fewerIfQuick(60),
    run: async (run) => void (cutPlans += await chaosRun(run)),
  });
  process.stdout.write(`fleet-chaos: ${seedsRun} seeds, ${cutPlans} faults in the middle of a plan\n`);
  expect(seedsRun < 20 || cutPlans > 0, "the simulation cuts plans").toBe(true);
});
