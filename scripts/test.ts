// Runs tests. The output ends with each failure and the line `N passed, N failed, N skipped`.
//
//   npm test                        the quick tier
//   npm run test:vms                three VMs, after building their image
//   npm run test:slow [-- FOLDER]   the slow tier, or its files in a folder
//   npm run test:slow -- --changed [BASE]
//                                   the slow files that CI runs for the changes since the commit BASE
//   npm run test:long -- GROUP      a group of the long tier
//   npm run test:long -- --list     the names of the groups as JSON
//   npm test -- unit                the unit tests; `integration` is the quick and slow tests in `test/` of all packages
//   npm test -- packages/mvcc e2e/scenarios/process.test.ts -t NAME
//                                   files or folders; the first option and all after it go to vitest
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { QUICK_VARIABLE } from "../packages/testkit/src/seeds.ts";
import { findBase } from "./ci/base.ts";
import { chooseFiles } from "./ci/files.ts";
import { listChangedFiles } from "./git.ts";
import { isDryRun, killPrograms, ROOT, report, run } from "./lib.ts";
import { findGroup, GROUPS, MAY_SKIP, MAY_SKIP_ALL } from "./test-groups.ts";
import {
  type FileResult,
  failedFile,
  REPORT_VARIABLE,
  readReport,
  SUMMARY_VARIABLE,
  type Summary,
} from "./test-reporter.ts";
import {
  filesAt,
  isInSlowTier,
  isUnitTest,
  type Suite,
  suitesOf,
  type Tier,
  testFiles,
  tierOf,
  UsageError,
  VMS_FILE,
} from "./test-suites.ts";

/** What the arguments ask for. */
interface Plan {
  readonly suites: readonly Suite[];
  /** The tier, if it runs as a whole. */
  readonly tier?: Tier;
  readonly env?: Readonly<Record<string, string>>;
}

/** A failure of these files is a fault, also if it does not repeat. */
const NEVER_REPEATED =
  /\/sim\/|durab|disaster|patroni|\/copies\.|power-cut|crash|\/(?:kill|faults|full-disk|lost-disk)\./;

/** Reports whether a file counts lost requests. A second run must not hide that it has lost one. */
const countsRequests = (file: string): boolean =>
  /\/services-|^packages\/proxy\//.test(file) ||
  /\b(?:LoadProbe|CheckedLoad)\b/.test(readFileSync(join(ROOT, file), "utf8"));

/** A file of the quick tier is reported if it takes more than this share of the time. */
const QUICK_FILE_SHARE = 0.1;

const NEXT_STEP = "To build the OS image and boot a cluster of three VMs, run this as root on Debian: npm run test:vms";

/** The file in which `npm run verify` gets the result. The tests of this script must not write to it. */
const SUMMARY_FILE = process.env[SUMMARY_VARIABLE];
delete process.env[SUMMARY_VARIABLE];

const RESULTS = join(ROOT, ".test-results");

/** Signal that has ended the run early. */
let stoppedBy: NodeJS.Signals | undefined;
let runs = 0;

const hasFailed = (result: FileResult): boolean => result.failures.length > 0;
const nameOf = (result: FileResult): string => (result.file === undefined ? "vitest" : relative(ROOT, result.file));

function plan(args: readonly string[]): Plan {
  if (args.length === 0) {
    const files = testFiles().filter((file) => tierOf(file) === "quick");
    return { tier: "quick", suites: suitesOf(files), env: { [QUICK_VARIABLE]: "1" } };
  }
  if (args[0] === "vms" && args.length === 1) return { suites: suitesOf([VMS_FILE]) };
  if (args[0] === "slow" && args[1] === "--changed" && args.length <= 3) {
    const base = findBase(args[2]);
    const files = chooseFiles(testFiles().filter(isInSlowTier), listChangedFiles(base));
    process.stderr.write(`${files.length} slow files test the promises, and the changes since ${base.slice(0, 8)}\n`);
    return { tier: "slow", suites: suitesOf(files) };
  }
  if (args[0] === "slow" && args.length <= 2) {
    const files = args[1] === undefined ? testFiles() : filesAt(args[1]);
    return { tier: "slow", suites: suitesOf(files.filter(isInSlowTier)) };
  }
  if (args[0] === "long") {
    const [, name = ""] = args;
    const group = args.length === 2 ? findGroup(name) : undefined;
    if (group === undefined) throw new UsageError(`name one group: ${Object.keys(GROUPS).join(", ")}`);
    const options = ["--maxWorkers=1", ...(group.only === undefined ? [] : ["-t", group.only])];
    const suite = { title: `group ${name}`, files: group.files, options };
    return { tier: "long", suites: [suite], env: { KEELSON_E2E: "full", ...group.env } };
  }
  const option = args.findIndex((arg) => arg.startsWith("-"));
  const paths = option === -1 ? args : args.slice(0, option);
  if (paths.length === 0) throw new UsageError("name a package, folder or file before the options of vitest");
  const files = paths.flatMap((path) => {
    if (path === "unit") return testFiles().filter(isUnitTest);
    if (path === "integration") return ["packages", "apps"].flatMap(filesAt).filter((file) => !isUnitTest(file));
    return filesAt(path);
  });
  return { suites: suitesOf(files, args.slice(paths.length)) };
}

async function runSuite({ title, files, options }: Suite, env: Plan["env"]): Promise<FileResult[]> {
  // vitest would use only the reporters of the command line.
  const hasReporter = options.some((option) => option.startsWith("--reporter"));
  const reporter = hasReporter ? [`--reporter=${join(ROOT, "scripts/test-reporter.ts")}`] : [];
  const argv = ["vitest", "run", ...files, ...options, ...reporter];
  if (isDryRun()) {
    await run(argv);
    return [];
  }
  const path = join(RESULTS, `${process.pid}-${++runs}.jsonl`);
  mkdirSync(RESULTS, { recursive: true });
  writeFileSync(path, "");
  const ended = await run(argv, { env: { ...env, [REPORT_VARIABLE]: path } });
  report(title, ended);
  const results = readReport(path);
  if ((ended.exitCode === 0 && results.length > 0) || results.some(hasFailed)) return results;
  return [...results, failedFile(undefined, `${title} ended with exit code ${ended.exitCode}: see the output above`)];
}

/** Runs each failed file once more, alone. Returns the results with those of the second runs, and a line for each file that passed then. */
async function repeatFailed(first: readonly FileResult[], { suites, env }: Plan) {
  let results = first;
  const flaky = new Map<string, string>();
  for (const file of new Set(first.filter((result) => hasFailed(result) && result.file !== undefined).map(nameOf))) {
    if (NEVER_REPEATED.test(file) || countsRequests(file) || stoppedBy !== undefined) continue;
    const { options = [] } = suites.find((suite) => suite.files.includes(file)) ?? {};
    const second = await runSuite({ title: `${file}, once more`, files: [file], options }, env);
    const [failure] = first.filter((result) => nameOf(result) === file).flatMap((result) => result.failures);
    if (!second.some(hasFailed))
      flaky.set(file, `FLAKY ${file}: ${failure?.test ?? "the file itself"}\n      ${failure?.why}`);
    results = [...results.filter((result) => nameOf(result) !== file), ...second];
  }
  return { results, flaky };
}

/** Returns a failure for each file that has skipped tests although a prepared host has all that they need. */
function unexpectedSkips(results: readonly FileResult[], tier: Tier): FileResult[] {
  // A slow file leaves its long cases to its group.
  const partial = tier === "long" ? [] : Object.values(GROUPS).flatMap((group) => group.files);
  const isExcused = (result: FileResult) =>
    (result.passed > 0 ? [...MAY_SKIP, ...partial] : MAY_SKIP_ALL).includes(nameOf(result));
  return results
    .filter((result) => result.skipped > 0 && !hasFailed(result) && !isExcused(result))
    .map(({ file, skipped }) => failedFile(file, `skipped ${skipped} tests, which CI must run: the reason is above`));
}

/** Returns a line for each file that takes too long for the quick tier. */
function describeSlowFiles(results: readonly FileResult[]): string[] {
  const totalMs = results.reduce((sum, { tookMs }) => sum + tookMs, 0);
  return results
    .filter(({ tookMs }) => tookMs > totalMs * QUICK_FILE_SHARE)
    .map(
      (result) => `SLOW ${nameOf(result)} took ${Math.round(result.tookMs / 1000)} s: it may belong in the slow tier`,
    );
}

function stop(signal: NodeJS.Signals): void {
  stoppedBy ??= signal;
  // A terminal sends Ctrl-C to all programs itself.
  if (signal !== "SIGINT") killPrograms(signal);
}

async function main(args: readonly string[]): Promise<boolean> {
  if (args.join(" ") === "long --list") {
    process.stdout.write(`${JSON.stringify(Object.keys(GROUPS))}\n`);
    return true;
  }
  const planned = plan(args);
  const { suites, tier, env } = planned;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, stop);
  let results: FileResult[] = [];
  /** Lines for the end, since the output of a whole run is long. */
  const summary: string[] = [];
  const failures: string[] = [];
  let retries: string[] = [];
  for (const suite of suites) {
    if (stoppedBy === undefined) results.push(...(await runSuite(suite, env)));
  }
  if (tier === "slow" || tier === "long") {
    const repeated = await repeatFailed(results, planned);
    results = [...repeated.results];
    summary.push(...repeated.flaky.values());
    retries = [...repeated.flaky.keys()];
  }
  if (tier === "quick") summary.push(...describeSlowFiles(results));
  if (tier !== undefined && process.env["CI"] === "true") results.push(...unexpectedSkips(results, tier));
  for (const result of results)
    for (const { test = "the file itself", why } of result.failures)
      failures.push(`${nameOf(result)}: ${test}\n     ${why}`);
  if (stoppedBy !== undefined) failures.push(`npm test\n     stopped by ${stoppedBy}`);
  for (const line of [...summary, ...failures.map((failure) => `FAIL ${failure}`)]) process.stderr.write(`${line}\n`);
  const sum = (key: "passed" | "skipped") => results.reduce((total, result) => total + result[key], 0);
  const counts = `${sum("passed")} passed, ${failures.length} failed, ${sum("skipped")} skipped\n`;
  if (tier === "quick") process.stdout.write(`${NEXT_STEP}\n`);
  process.stdout.write(counts);
  if (SUMMARY_FILE !== undefined) writeFileSync(SUMMARY_FILE, JSON.stringify({ failures, retries } satisfies Summary));
  return failures.length === 0 && sum("passed") > 0;
}

try {
  process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(
    `${error.message}\nusage: npm test [-- unit | integration | PATH... [OPTION...]], npm run test:vms, npm run test:slow, npm run test:long -- GROUP\n`,
  );
  process.exitCode = 2;
}
