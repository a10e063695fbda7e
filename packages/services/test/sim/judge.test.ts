import { fewerIfQuick, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { generateScript } from "../../src/testing/judge/generate.ts";
import { formatScript, parseScript } from "../../src/testing/judge/script.ts";
import { judgeSeed } from "../../src/testing/judge/seeds.ts";

const UNLIMITED = { timeout: 2_000_000_000 };

it("services-commands: any sequence of commands keeps the manual's promises", UNLIMITED, async () => {
  const seen = new Set<string>();
  const { seedsRun } = await withSeeds("services-commands", {
    seeds: fewerIfQuick(60),
    async run({ seed }) {
      for (const event of await judgeSeed(seed, "commands")) seen.add(event);
    },
  });
  const common = ["deploy succeeded", "deploy failed", "rollback succeeded", "job started", "crash accepted"];
  expect([...seen]).toEqual(expect.arrayContaining(seedsRun < 60 ? ["deploy accepted"] : common));
});

it("services-data: a database never starts without its data or beside another writer", UNLIMITED, async () => {
  const seen = new Set<string>();
  const { seedsRun } = await withSeeds("services-data", {
    // A seed takes three times as long as one of `commands`, so the quick tier runs only one.
    seeds: fewerIfQuick(20) < 20 ? 1 : 20,
    async run({ seed }) {
      for (const event of await judgeSeed(seed, "data")) seen.add(event);
    },
  });
  expect([...seen]).toEqual(expect.arrayContaining(seedsRun < 20 ? ["deploy accepted"] : ["deploy refused"]));
});

it("parses every script that it prints", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const script = generateScript(seed);
    expect(parseScript(formatScript(script))).toEqual(script);
  }
});
