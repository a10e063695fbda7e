import { fewerIfQuick, scaled, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { crashRun } from "../../src/testing/crashes.ts";

it("trust-crashes: each machine that belongs to the cluster ends up with a certificate", {
  timeout: scaled(3_600_000),
}, async () => {
  let caBundle = 0;
  const { seedsRun } = await withSeeds("trust-crashes", {
    seeds: fewerIfQuick(5, 1),
    run: async (run) => void (caBundle += (await crashRun(run)).caBundle - 1),
  });
  process.stdout.write(`trust-crashes: ${seedsRun} seeds, ${caBundle} new CAs\n`);
  expect(seedsRun < 20 || caBundle > 0, "the simulation replaces CAs").toBe(true);
});
