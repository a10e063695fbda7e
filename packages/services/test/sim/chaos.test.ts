import { fewerIfQuick, Prng, type SeedRun, Trace, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { chaosRun } from "../../src/testing/chaos.ts";
import { runStalls } from "../../src/testing/stalls.ts";

const UNLIMITED = { timeout: 2_000_000_000 };

/** Runs a simulation and prints its statistics. Returns the `expected` events that have never happened, although there were enough seeds. */
async function simulate(name: string, runSeed: (run: SeedRun) => Promise<string[]>, expected: readonly string[]) {
  const counts = new Map<string, number>();
  const { seedsRun } = await withSeeds(name, {
    seeds: fewerIfQuick(30),
    async run(run) {
      for (const type of await runSeed(run)) counts.set(type, (counts.get(type) ?? 0) + 1);
    },
  });
  const statistics = [...counts].map((pair) => pair.join(" ")).sort();
  process.stdout.write(`${name}: ${seedsRun} seeds: ${statistics.join(", ")}\n`);
  return seedsRun < 20 ? [] : expected.filter((type) => !counts.has(type));
}

it("services-chaos: deploys keep their budget and end, under any sequence of faults", UNLIMITED, async () => {
  expect(await simulate("services-chaos", chaosRun, ["deployed", "reverted", "replica drained"])).toEqual([]);
});

it("services-stalls: the last ready replica never stops, and the cluster settles", UNLIMITED, async () => {
  expect(await simulate("services-stalls", runStalls, ["displaced", "replica drained"])).toEqual([]);
});

it("keeps the last replica on a drained machine when a new controller finds its surge replica waiting", async () => {
  // etcd returns together with two stalled machines, and the controller is elected before the engine has placed the surge replica.
  const seed = 884_045_545;
  const happened = await runStalls({ seed, rng: new Prng(seed), trace: new Trace() });
  expect(happened).toContain("replica drained");
});
