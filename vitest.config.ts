import { join } from "node:path";
import { defaultExclude, defineConfig } from "vitest/config";
import { measureSlowness, SLOWNESS_VARIABLE, scaled } from "./packages/testkit/src/host-speed.ts";
import TestReporter from "./scripts/test-reporter.ts";

// The workers inherit this variable.
process.env[SLOWNESS_VARIABLE] ??= String(await measureSlowness());

// One configuration for all packages, with a project for each kind of test. scripts/test.ts chooses the files of a run.
function project(name: string, include: string, testTimeout: number, ...setup: string[]) {
  return {
    name,
    include: [include],
    testTimeout: scaled(testTimeout),
    // The default of one second is too short on a busy machine. Half, so that a failure still names what was expected.
    expect: { poll: { timeout: scaled(testTimeout / 2) } },
    hookTimeout: scaled(Math.max(testTimeout, 120_000)),
    setupFiles: ["compile-cache", "seed", ...setup].map((file) =>
      join(import.meta.dirname, `scripts/vitest-${file}.ts`),
    ),
  };
}

export default defineConfig({
  root: import.meta.dirname,
  test: {
    projects: [
      // Reloading fast-check and our own modules for every file takes longer than the tests; the guard keeps the files apart.
      { ...project("unit", "{{packages,apps}/*/src,scripts}/**/*.test.ts", 60_000, "guard"), isolate: false },
      {
        ...project("integration", "{packages,apps}/*/test/**/*.test.ts", 120_000, "directory", "guard"),
        exclude: [...defaultExclude, "**/*.{slow,long}.test.ts"],
        isolate: false,
      },
      project("slow", "{packages,apps}/*/test/**/*.{slow,long}.test.ts", 120_000, "directory"),
      project("e2e", "e2e/scenarios/**/*.test.ts", 600_000, "directory"),
    ].map((test) => ({ extends: true, test })),
    passWithNoTests: true,
    pool: "forks",
    reporters: ["default", new TestReporter()],
  },
});
