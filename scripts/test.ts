// npm test: all tests. The output ends with each failure and the line `N passed, N failed, N skipped`, summed over all suites.
//
//   npm test -- unit integration e2e        only these stages (default: all, after the static checks)
//   npm test -- packages/mvcc               the unit and integration tests of one package or app
//   npm test -- e2e/scenarios/pods.test.ts -t NAME
//                                           files or folders; the first option and all after it go to vitest
import { existsSync, globSync, readFileSync, rmSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { staticChecks, UNIT_TESTS } from "./check.ts";
import { failuresFile, readFailures } from "./failure-reporter.ts";
import { isDryRun, killPrograms, ROOT, report, run } from "./lib.ts";
import { type Suite, suitesOf, UsageError } from "./test-suites.ts";

/** Result of all suites. */
interface Totals {
  passed: number;
  skipped: number;
  /** A line for each test, file or run that failed, and the first line of its error. */
  readonly failed: (readonly [what: string, why: string])[];
}

/** The parts of vitest's JSON report that are summed. */
interface Report {
  readonly numPassedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
}

const STAGES: Readonly<Record<string, Suite>> = {
  // One run of vitest at the root, so one report there; the other stages leave one in each package.
  unit: { title: "unit tests", argv: UNIT_TESTS, cwd: ".", reports: [".test-results/unit.json"] },
  integration: {
    title: "integration tests",
    // Two at a time, because many tests wait for leases and elections. The two packages that boot VMs run sequentially
    // (turbo.json of image-builder).
    argv: ["turbo", "run", "test:integration", "--concurrency=2", "--continue", "--output-logs=new-only"],
    cwd: ".",
    reports: globSync("{packages,apps}/*/package.json", { cwd: ROOT })
      .filter((file) => readFileSync(join(ROOT, file), "utf8").includes('"test:integration"'))
      .map((file) => join(dirname(file), ".test-results/integration.json")),
  },
  e2e: { ...(suitesOf(["e2e"], [])[0] as Suite), title: "e2e tests" },
};

/** Returns `@keelson/x src/y.test.ts` for a file of that package. */
function nameOf(file: string): string {
  const path = relative(ROOT, file);
  const folder = /^(?:packages|apps)\/[^/]+|^e2e/.exec(path)?.[0] ?? "";
  const { name } = JSON.parse(readFileSync(join(ROOT, folder, "package.json"), "utf8")) as { name: string };
  return `${name} ${relative(folder, path)}`;
}

/** Signal that has ended the run early. */
let stoppedBy: NodeJS.Signals | undefined;

/** Adds the result of one run of vitest, which has left no report if it crashed. */
function add(report: string, totals: Totals): void {
  const path = join(ROOT, report);
  const failures = existsSync(failuresFile(path)) ? readFailures(failuresFile(path)) : [];
  for (const { file, test = "the file itself", why } of failures) {
    totals.failed.push([file === undefined ? dirname(dirname(report)) : `${nameOf(file)}: ${test}`, why]);
  }
  if (existsSync(path)) {
    const { numPassedTests, numPendingTests, numTodoTests } = JSON.parse(readFileSync(path, "utf8")) as Report;
    totals.passed += numPassedTests;
    totals.skipped += numPendingTests + numTodoTests;
  } else if (failures.length === 0 && stoppedBy === undefined) {
    totals.failed.push([dirname(dirname(report)), "vitest has left no report: see its output above"]);
  }
}

async function runSuite({ title, argv, cwd, reports }: Suite, totals: Totals): Promise<void> {
  // The reports may belong to a run that is under way: its tests print commands, too.
  if (isDryRun()) {
    await run(argv, { cwd: join(ROOT, cwd) });
    return;
  }
  for (const file of reports) for (const old of [file, failuresFile(file)]) rmSync(join(ROOT, old), { force: true });
  const before = totals.failed.length;
  const result = await run(argv, { cwd: join(ROOT, cwd) });
  report(title, result);
  const hasRun = reports.some((file) => existsSync(join(ROOT, file)) || existsSync(join(ROOT, failuresFile(file))));
  if (hasRun) for (const file of reports) add(file, totals);
  else totals.failed.push([title, `no test has run, exit code ${result.exitCode}: see the output above`]);
  if (result.exitCode !== 0 && totals.failed.length === before)
    totals.failed.push([title, `exit code ${result.exitCode}: see the output above`]);
}

/** Returns the suites that the arguments name. */
function chosen(args: readonly string[]): readonly Suite[] {
  if (args.length === 0) return Object.values(STAGES);
  if (args.every((arg) => Object.hasOwn(STAGES, arg))) return args.map((arg) => STAGES[arg] as Suite);
  const option = args.findIndex((arg) => arg.startsWith("-"));
  const paths = option === -1 ? args : args.slice(0, option);
  return suitesOf(paths, args.slice(paths.length));
}

function stop(signal: NodeJS.Signals): void {
  stoppedBy ??= signal;
  // A terminal sends Ctrl-C to all programs itself.
  if (signal !== "SIGINT") killPrograms(signal);
}

async function main(args: readonly string[]): Promise<boolean> {
  const suites = chosen(args);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, stop);
  const totals: Totals = { passed: 0, skipped: 0, failed: [] };
  if (args.length === 0 && !(await staticChecks())) totals.failed.push(["static checks", "npm run check repeats them"]);
  for (const suite of suites) {
    if (stoppedBy !== undefined) break;
    await runSuite(suite, totals).catch((error: unknown) => totals.failed.push([suite.title, String(error)]));
  }
  if (stoppedBy !== undefined) totals.failed.push(["npm test", `stopped by ${stoppedBy}`]);
  // At the end, since the output of a whole run is long.
  for (const [what, why] of totals.failed) process.stderr.write(`FAIL ${what}\n${why === "" ? "" : `     ${why}\n`}`);
  process.stdout.write(`${totals.passed} passed, ${totals.failed.length} failed, ${totals.skipped} skipped\n`);
  return totals.failed.length === 0 && totals.passed > 0;
}

try {
  process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(
    `${error.message}\nusage: npm test [-- ${Object.keys(STAGES).join(" ")} | PATH... [OPTION...]]\n`,
  );
  process.exitCode = 2;
}
