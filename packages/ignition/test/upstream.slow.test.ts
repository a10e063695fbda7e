import { writeFileSync } from "node:fs";
import { runProcess, tempDir, upstreamPackage, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { CONFIG } from "../src/core/schema.ts";
import { formatFinding, readConfig } from "../src/index.ts";
import { randomConfig } from "./random-config.ts";

/** The latest minor version of the specification that Debian's program knows. */
const MINOR_MAX = 3;
const SEEDS = 300;

const upstream = await upstreamPackage("ignition", "trixie", { hasLibraries: true });
if (!upstream.ok) process.stdout.write(`skipped: comparison with ignition-validate: ${upstream.reason}\n`);

it.skipIf(!upstream.ok)("accepts and refuses the same configurations as upstream", async () => {
  if (!upstream.ok) return;
  await using dir = await tempDir("ignition-validate");
  const file = dir.join("config.ign");
  const program = upstream.binary("ignition-validate");
  let accepted = 0;
  await withSeeds("ignition-validate", {
    seeds: SEEDS,
    run: async ({ seed, rng }) => {
      const text = JSON.stringify(randomConfig(rng, CONFIG, seed % (MINOR_MAX + 1)));
      writeFileSync(file, text);
      const theirs = await runProcess(program, [file], { env: upstream.env });
      const ours = readConfig(text);
      const said = ours.findings.map((one) => formatFinding(one, "")).join("\n");
      expect(ours.config !== undefined, `${text}\nupstream: ${theirs.stdout}${theirs.stderr}\nours: ${said}`).toBe(
        theirs.code === 0,
      );
      if (theirs.code === 0) accepted++;
    },
  });
  // A single seed, to repeat a failure, may be a refused one.
  expect(accepted).toBeGreaterThan(process.env["SEED"] === undefined ? SEEDS / 10 : -1);
});
