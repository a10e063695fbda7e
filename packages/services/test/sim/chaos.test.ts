import { withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { chaosRun } from "../../src/testing/chaos.ts";

it("services-chaos: deploys keep their budget and end, under any sequence of faults", {
  timeout: 2_000_000_000,
}, async () => {
  const counts = new Map<string, number>();
  const { seedsRun } = await withSeeds("services-chaos", {
    seeds: 30,
    async run(run) {
      for (const type of await chaosRun(run)) counts.set(type, (counts.get(type) ?? 0) + 1);
    },
  });
  process.stdout.write(
    `services-chaos: ${seedsRun} seeds: ${[...counts]
      .map((pair) => pair.join(" "))
      .sort()
      .join(", ")}\n`,
  );
  expect(seedsRun < 20 || ["deployed", "reverted", "replica drained"].every((type) => counts.has(type))).toBe(true);
});
