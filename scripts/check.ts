// npm run check: types, lint, format, layers, the repository's own rules, unused code and unit tests.
import { availableParallelism } from "node:os";
import { type Step, stepsAtOnce } from "./lib.ts";
import { UNIT_OPTIONS } from "./test-suites.ts";

/** Results of the last check of types, so that the next one reads only what has changed. */
const TYPES_FILE = "node_modules/.tsinfo";

/** Each checker computes the types of libraries again. That is only faster with cores that the other steps leave idle. */
const CHECKERS = String(Math.min(Math.ceil(availableParallelism() / 4), 4));

// The two long ones first; the short ones run beside them.
const STATIC_CHECKS: readonly Step[] = [
  ["types", ["tsc", "-p", ".", "--checkers", CHECKERS, "--incremental", "--tsBuildInfoFile", TYPES_FILE]],
  ["lint", [process.execPath, "scripts/lint.ts"]],
  ["types of the web page", ["tsc", "-p", "packages/console/src/page"]],
  ["format", ["biome", "check", "."]],
  ["unused code", ["knip", "--no-progress", "--cache"]],
  ["shell scripts", [process.execPath, "scripts/shellcheck.ts"]],
  ["Lua scripts", [process.execPath, "scripts/luacheck.ts"]],
  ["boundaries", ["turbo", "boundaries"]],
  ["tidy", [process.execPath, "scripts/tidy.ts"]],
];

const unitTests = ["vitest", "run", ...UNIT_OPTIONS, "--silent=passed-only", "--reporter=minimal"];
const steps: readonly Step[] = [["unit tests", unitTests], ...STATIC_CHECKS];
// The first of them takes most of a minute, and a step prints nothing before its end.
process.stderr.write(`running ${steps.map(([title]) => title).join(", ")}\n`);
// All at once, since none of them uses two cores the whole time. The longest comes first.
const ok = await stepsAtOnce(steps, 3);
process.exitCode = ok ? 0 : 1;
