import { withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import type { Profile } from "../../src/testing/judge/generate.ts";
import { judgeSeed } from "../../src/testing/judge/seeds.ts";

const UNLIMITED = { timeout: 2_000_000_000 };

/** Runs the judge, prints its statistics, and returns the kinds of events that have happened. */
async function simulate(name: string, profile: Profile, seeds: number): Promise<string[]> {
  const counts = new Map<string, number>();
  await withSeeds(name, {
    seeds,
    async run({ seed }) {
      for (const event of await judgeSeed(seed, profile)) counts.set(event, (counts.get(event) ?? 0) + 1);
    },
  });
  const statistics = Array.from(counts, ([event, count]) => `${event} ${count}`);
  process.stdout.write(`${name}: ${statistics.sort().join(", ")}\n`);
  return [...counts.keys()];
}

it(
  "services-backup-year: keeps the last good backup, restores what has run together, and levels off",
  UNLIMITED,
  async () => {
    const expected = ["deploy succeeded", "deploy failed", "restore succeeded", "disaster survived"];
    expect(await simulate("services-backup-year", "year", 1)).toEqual(expect.arrayContaining(expected));
  },
);

it(
  "services-restore-crashes: never runs a release on the data of another, whichever machine fails",
  UNLIMITED,
  async () => {
    expect(await simulate("services-restore-crashes", "restores", 6)).toContain("restore succeeded");
  },
);

it("services-disasters: every recovery reaches the time that the status has shown", UNLIMITED, async () => {
  expect(await simulate("services-disasters", "disasters", 12)).toContain("disaster survived");
});
