import { fewerIfQuick, scaled, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { crashRun } from "../../src/testing/crashes.ts";

it("update-crashes: everything may fail, then it converges", { timeout: scaled(3_600_000) }, async () => {
  let trials = 0;
  const { seedsRun } = await withSeeds("update-crashes", {
    seeds: fewerIfQuick(150),
    run: async (run) => void (trials += await crashRun(run)),
  });
  process.stdout.write(`update-crashes: ${seedsRun} seeds\n`);
  expect(trials).toBeGreaterThan(0);
});
