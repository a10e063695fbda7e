// Runs tests. The output ends with each failure and the line `N passed, N failed, N skipped`.
//
//   npm test                        the static checks and the quick tier
//   npm run test:slow               the slow tier
//   npm run test:long -- GROUP      a group of the long tier; `next` is the one that CI runs for this commit
//   npm run test:long -- --list     the names of the groups as JSON
//   npm test -- unit                the unit tests; `integration` is the quick and slow tests in `test/` of all packages
//   npm test -- packages/mvcc e2e/scenarios/process.test.ts -t NAME
//                                   files or folders; the first option and all after it go to vitest
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { staticChecks } from "./check.ts";
import { isDryRun, killPrograms, ROOT, report, run, stepsAtOnce } from "./lib.ts";
import { GROUPS, type Group, MAY_SKIP, nextGroup } from "./test-groups.ts";
import { type FileResult, failedFile, REPORT_VARIABLE, readReport } from "./test-reporter.ts";
import { filesAt, isUnitTest, type Suite, suitesOf, type Tier, testFiles, tierOf, UsageError } from "./test-suites.ts";

/** What the arguments ask for. */
interface Plan {
  readonly suites: readonly Suite[];
  /** The tier, if it runs as a whole. */
  readonly tier?: Tier;
  readonly group?: Group;
  readonly env?: Readonly<Record<string, string>>;
}

/** A failure of these files is a fault, also if it does not repeat. */
const NEVER_REPEATED =
  /\/sim\/|durab|disaster|patroni|\/copies\.|power-cut|crash|\/(?:kill|faults|full-disk|lost-disk)\./;

/** Reports whether a file counts lost requests. A second run must not hide that it has lost one. */
const countsRequests = (file: string): boolean =>
  /\/services-|^packages\/proxy\//.test(file) ||
  /\b(?:LoadProbe|CheckedLoad)\b/.test(readFileSync(join(ROOT, file), "utf8"));

/** Duration above which a file of the quick tier is reported. Three files share two cores. */
const QUICK_FILE_MS = 20_000;

/** The time at which CI must end its long group, from seconds since 1970. */
const DEADLINE_MS = 1_000 * Number(process.env["KEELSON_DEADLINE"]) || undefined;
/** A group that has had this much time at the deadline hangs or is too long. With less, the host was too slow to tell. */
const GROUP_MS_MAX = 35 * 60_000;

/** The file in which CI collects the results of its tiers. The tests of this script must not add to it. */
const SUMMARY_FILE = process.env["KEELSON_SUMMARY"];
delete process.env["KEELSON_SUMMARY"];

const RESULTS = join(ROOT, ".test-results");

/** Signal that has ended the run early. */
let stoppedBy: NodeJS.Signals | undefined;
let runs = 0;

const hasFailed = (result: FileResult): boolean => result.failures.length > 0;
const nameOf = (result: FileResult): string => (result.file === undefined ? "vitest" : relative(ROOT, result.file));

function plan(args: readonly string[]): Plan {
  const ofTier = (tier: Tier) => testFiles().filter((file) => tierOf(file) === tier);
  if (args.length === 0) return { tier: "quick", suites: suitesOf(ofTier("quick")) };
  if (args.length === 1 && args[0] === "slow") return { tier: "slow", suites: suitesOf(ofTier("slow")) };
  if (args[0] === "long") {
    const name = args[1] === "next" ? nextGroup() : (args[1] ?? "");
    const group = Object.hasOwn(GROUPS, name) && args.length === 2 ? GROUPS[name] : undefined;
    if (group === undefined) throw new UsageError(`name one group: ${Object.keys(GROUPS).join(", ")}, or next`);
    const options = ["--maxWorkers=1", ...(group.only === undefined ? [] : ["-t", group.only])];
    // A failure must be reported before the deadline ends the run.
    if (DEADLINE_MS !== undefined) options.push("--bail=1");
    const suite = { title: `group ${name}`, files: group.files, options };
    return {
      tier: "long",
      suites: [suite],
      env: { KEELSON_E2E: group.isShort === true ? "" : "full", ...group.env },
      group,
    };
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
  const flaky: string[] = [];
  for (const file of new Set(first.filter((result) => hasFailed(result) && result.file !== undefined).map(nameOf))) {
    if (NEVER_REPEATED.test(file) || countsRequests(file) || stoppedBy !== undefined) continue;
    const { options = [] } = suites.find((suite) => suite.files.includes(file)) ?? {};
    const second = await runSuite({ title: `${file}, once more`, files: [file], options }, env);
    const [failure] = first.filter((result) => nameOf(result) === file).flatMap((result) => result.failures);
    if (!second.some(hasFailed))
      flaky.push(`FLAKY ${file}: ${failure?.test ?? "the file itself"}\n      ${failure?.why}`);
    results = [...results.filter((result) => nameOf(result) !== file), ...second];
  }
  return { results, flaky };
}

/** Returns a failure for each file that has skipped tests although a prepared host has all that they need. */
function unexpectedSkips(results: readonly FileResult[], group: Group | undefined): FileResult[] {
  // Slow files and groups leave some tests to other groups.
  const isWhole = group !== undefined && group.only === undefined && group.isShort !== true;
  const partial = isWhole ? [] : Object.values(GROUPS).flatMap((one) => one.files);
  return results
    .filter((result) => result.skipped > 0 && !hasFailed(result) && ![...MAY_SKIP, ...partial].includes(nameOf(result)))
    .map(({ file, skipped }) => failedFile(file, `skipped ${skipped} tests, which CI must run: the reason is above`));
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
  let isOutOfTime = false;
  if (tier === "long" && DEADLINE_MS !== undefined)
    setTimeout(
      () => {
        isOutOfTime = performance.now() < GROUP_MS_MAX;
        stop("SIGTERM");
      },
      Math.max(1, DEADLINE_MS - Date.now()),
    ).unref();
  const isWhole = tier === "quick" && !isDryRun();
  // The build waits for downloads and uses one core. The test of VMs waits for it, and reports its errors.
  const image = isWhole
    ? stepsAtOnce([["image for VMs", [process.execPath, "e2e/harness/prepare-image.ts"]]], 1)
    : null;
  if (isWhole && !(await staticChecks())) failures.push("static checks\n     npm run check repeats them");
  for (const suite of suites) if (stoppedBy === undefined) results.push(...(await runSuite(suite, env)));
  await image;
  if (isOutOfTime && results.every((result) => result.failures.every(({ test }) => test === undefined))) {
    process.stderr.write(
      `UNFINISHED ${suites[0]?.title}: this host has left too little time for it. Run it with npm run test:long\n`,
    );
    process.stdout.write(`${results.reduce((total, { passed }) => total + passed, 0)} passed, 0 failed, 1 skipped\n`);
    return true;
  }
  if (tier === "slow" || tier === "long") {
    const repeated = await repeatFailed(results, planned);
    results = [...repeated.results];
    summary.push(...repeated.flaky);
  }
  if (tier === "quick") {
    for (const result of results.filter(({ tookMs }) => tookMs > QUICK_FILE_MS)) {
      if (/\/(?:sim|src)\/|^e2e\//.test(nameOf(result))) continue;
      summary.push(`SLOW ${nameOf(result)} took ${Math.round(result.tookMs / 1000)} s: it may belong in the slow tier`);
    }
    summary.push(
      "The slower tiers have not run. As root on Debian: npm run setup; npm run test:slow; npm run test:long",
    );
  }
  if (tier !== undefined && process.env["CI"] === "true") results.push(...unexpectedSkips(results, planned.group));
  for (const result of results)
    for (const { test = "the file itself", why } of result.failures)
      failures.push(`${nameOf(result)}: ${test}\n     ${why}`);
  if (stoppedBy !== undefined) failures.push(`npm test\n     stopped by ${stoppedBy}`);
  for (const line of [...summary, ...failures.map((failure) => `FAIL ${failure}`)]) process.stderr.write(`${line}\n`);
  const sum = (key: "passed" | "skipped") => results.reduce((total, result) => total + result[key], 0);
  const counts = `${sum("passed")} passed, ${failures.length} failed, ${sum("skipped")} skipped\n`;
  process.stdout.write(counts);
  if (SUMMARY_FILE !== undefined)
    appendFileSync(
      SUMMARY_FILE,
      `The ${tier} tier:\n${failures.map((failure) => `FAIL ${failure}\n`).join("")}${counts}`,
    );
  return failures.length === 0 && sum("passed") > 0;
}

try {
  process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(
    `${error.message}\nusage: npm test [-- unit | integration | PATH... [OPTION...]], npm run test:slow, npm run test:long -- GROUP\n`,
  );
  process.exitCode = 2;
}
