import { availableParallelism } from "node:os";
import { basename, join } from "node:path";
import { defineConfig, type TestProjectConfiguration } from "vitest/config";
import type { Reporter } from "vitest/node";
import FailureReporter from "./scripts/failure-reporter.ts";

// One configuration for every package: `--dir src` runs its unit tests, `--dir test` integration, `--dir scenarios` e2e.
// Without --dir, at the root, it runs the unit tests of all packages and apps. scripts/test.ts sums the JSON
// reports of all suites.
const at = process.argv.indexOf("--dir");
const dir = at === -1 ? undefined : basename(process.argv[at + 1] ?? "");
const suite = { src: "unit", test: "integration", scenarios: "e2e" }[dir ?? "src"] ?? "other";
const isUnit = suite === "unit";
const testTimeout = isUnit ? 20_000 : suite === "integration" ? 120_000 : 600_000;

/** Scenarios on emulated machines, each of which needs the whole host. The others mostly wait; they run first, two at a time. */
const EMULATED = ["**/{qemu,pods,*-vms,etcd-power-cut,update-*}.test.ts"];
const EVERYTHING = ["**/*.test.ts"];
const scenarios: TestProjectConfiguration[] = [
  {
    extends: true,
    test: {
      name: "host",
      include: EVERYTHING,
      exclude: ["**/node_modules/**", ...EMULATED],
      fileParallelism: true,
      sequence: { groupOrder: 0 },
    },
  },
  { extends: true, test: { name: "emulated", include: EMULATED, sequence: { groupOrder: 1 } } },
];

/** Prints the reasons given to `context.skip`. The default reporter does so only when it runs a single file. */
const skipReasons: Reporter = {
  onTestCaseResult(test) {
    const result = test.result();
    if (result.state !== "skipped" || result.note === undefined) return;
    process.stdout.write(`skipped: ${test.fullName}: ${result.note}\n`);
  },
};

export default defineConfig({
  test: {
    ...(suite === "e2e"
      ? { projects: scenarios }
      : { include: dir === undefined ? ["{packages,apps}/*/src/**/*.test.ts"] : EVERYTHING }),
    passWithNoTests: true,
    testTimeout,
    // The default of one second is too short on a busy machine. Half, so that a failure still names what was expected.
    expect: { poll: { timeout: testTimeout / 2 } },
    hookTimeout: suite === "e2e" ? 600_000 : 120_000,
    fileParallelism: isUnit,
    pool: "forks",
    maxWorkers: isUnit ? Math.min(Math.max(availableParallelism(), 2), 8) : 2,
    // Reloading fast-check and our own modules for every file takes longer than the tests; the guard keeps the files apart.
    isolate: !isUnit,
    setupFiles: (isUnit ? ["seed", "guard"] : ["seed"]).map((name) =>
      join(import.meta.dirname, `scripts/vitest-${name}.ts`),
    ),
    // The runtime strips types itself in production; vitest must not down-level.
    reporters: ["default", skipReasons, "json", new FailureReporter()],
    outputFile: { json: `.test-results/${suite}.json` },
  },
});
