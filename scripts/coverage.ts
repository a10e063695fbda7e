// npm run coverage [-- PACKAGE...]: runs the unit tests next to a pure core, and fails if they cover too few of its branches.
import { globSync } from "node:fs";
import { ROOT, type Step, steps } from "./lib.ts";

const BRANCHES_PERCENT_MIN = 90;
const CORES = new Map([
  ["compose", ["packages/compose/src"]],
  ["proxy", ["packages/proxy/src/core"]],
  [
    "services",
    globSync(
      [
        "packages/services/src/{,*/,monitoring/history/}core",
        "packages/services/src/gate",
        "packages/{service-records,cluster-images,notifications,machine-guard}/src/core",
      ],
      { cwd: ROOT },
    ),
  ],
]);

/** Deployments and operations on volumes span many steps of several machines, so their examples run on a simulated cluster. The random simulations do not count. */
const EXAMPLES = new Map([
  [
    "services",
    [
      "sim/backup-space",
      "sim/backups",
      "sim/moves",
      "sim/notifications",
      "sim/releases",
      "sim/repairs",
      "sim/restore-points.slow",
      "sim/sessions",
      "image-health",
      "image-placement",
      "image-retained",
      "kept-images",
      "last-state",
    ]
      .map((name) => `packages/services/test/${name}.test.ts`)
      .concat("packages/machine-guard/test/admission.test.ts"),
  ],
]);

/** Each core has its own run, so that the tests of one package do not count for another. */
function planStep(name: string): Step {
  const folders = CORES.get(name) ?? [];
  const settings = [
    "enabled",
    ...folders.map((folder) => `include=${folder}/**/*.ts`),
    "exclude=**/testing.ts",
    "reporter=text",
    "reporter=html",
    `reportsDirectory=.test-results/coverage/${name}`,
    `thresholds.branches=${BRANCHES_PERCENT_MIN}`,
  ];
  const flags = settings.map((setting) => `--coverage.${setting}`);
  const examples = EXAMPLES.get(name) ?? [];
  if (examples.length > 0) flags.push("--project=integration", "--project=slow");
  return [
    `coverage of ${name}`,
    [
      "vitest",
      "run",
      ...folders.map((folder) => `${folder}/`),
      ...examples,
      "--project=unit",
      "--maxWorkers=1",
      ...flags,
    ],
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
