// npm run coverage [-- PACKAGE...]: runs the unit tests next to a pure core, and fails if they cover too few of its branches.
import { type Step, steps } from "./lib.ts";

const BRANCHES_PERCENT_MIN = 90;
const CORES = new Map([
  ["compose", "packages/compose/src"],
  ["proxy", "packages/proxy/src/core"],
  ["services", "packages/services/src/core"],
]);

/** Operations on volumes span many steps of several machines, so their examples run on a simulated cluster. The random simulations do not count. */
const EXAMPLES = new Map([
  [
    "services",
    ["sim/backups", "sim/moves", "sim/notifications", "sim/repairs", "last-state"].map(
      (name) => `packages/services/test/${name}.test.ts`,
    ),
  ],
]);

/** Each core has its own run, so that the tests of one package do not count for another. */
function planStep(name: string): Step {
  const folder = CORES.get(name);
  const settings = [
    "enabled",
    `include=${folder}/**/*.ts`,
    "exclude=**/testing.ts",
    "reporter=text",
    "reporter=html",
    `reportsDirectory=.test-results/coverage/${name}`,
    `thresholds.branches=${BRANCHES_PERCENT_MIN}`,
  ];
  const flags = settings.map((setting) => `--coverage.${setting}`);
  const examples = EXAMPLES.get(name) ?? [];
  if (examples.length > 0) flags.push("--project=integration");
  return [
    `coverage of ${name}`,
    ["vitest", "run", `${folder}/`, ...examples, "--project=unit", "--maxWorkers=1", ...flags],
  ];
}

const given = process.argv.slice(2).map((name) => name.replaceAll(/^packages\/|\/$/g, ""));
const unknown = given.find((name) => !CORES.has(name));
if (unknown === undefined) {
  for (const name of given.length > 0 ? given : CORES.keys())
    if (!(await steps([planStep(name)]))) process.exitCode = 1;
} else {
  process.stderr.write(`coverage is not measured for ${unknown}: use one of ${[...CORES.keys()].join(", ")}\n`);
  process.exitCode = 2;
}
