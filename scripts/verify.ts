// npm run verify: runs everything that a release must pass, in parts, and records the results. docs/internals/testing.md describes it.
import { parseArgs } from "node:util";
import { formatErrorChain } from "../packages/types/src/index.ts";
import { isDryRun, run } from "./lib.ts";
import { UsageError } from "./test-suites.ts";
import { type Attempt, describeVerification, latest } from "./verify/attempts.ts";
import { runInPairs } from "./verify/pairs.ts";
import { OUTSIDE, PARTS, type Part, TIERS } from "./verify/parts.ts";
import { RECORD, readAttempts, readTree, readVerification } from "./verify/record.ts";
import { runPart } from "./verify/run-part.ts";

const USAGE = `Usage: npm run verify [-- [OPTION...] [PART...]]

Runs the named parts, or else all parts that this commit has not passed yet. "tiers" names all parts but the long ones.

  --minutes N  stop after N minutes
  --dry-run    print what would run
  --list       print the parts with their last results
  --json       print the names of the parts, and of the groups that are left out
  --check      run nothing, and fail unless this commit has passed all parts
`;

const OPTIONS = {
  minutes: { type: "string" },
  "dry-run": { type: "boolean", default: isDryRun() },
  list: { type: "boolean" },
  json: { type: "boolean" },
  check: { type: "boolean" },
  help: { type: "boolean" },
} as const;

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const formatMinutes = (minutes: number): string => `${minutes.toFixed(1)} min`;

function parse(args: string[]) {
  try {
    const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
    if (values.minutes !== undefined && !/^\d{1,4}(?:\.\d+)?$/.test(values.minutes))
      throw new Error("--minutes must be a number below 10000");
    return { ...values, named: [...new Set(positionals.flatMap(partsNamed))] };
  } catch (error) {
    throw new UsageError(formatErrorChain(error));
  }
}

function partsNamed(name: string): Part[] {
  if (name === "tiers") return [...TIERS];
  const parts = PARTS.filter((part) => part.name === name);
  if (parts.length > 0) return parts;
  throw new Error(`there is no part ${name}. The parts are ${PARTS.map((part) => part.name).join(", ")}`);
}

function formatAttempt({ result, commit, isClean, startedAt, seconds, retries }: Attempt): string {
  return [
    `${result} at ${commit.slice(0, 8)}${isClean ? "" : " with uncommitted changes"}`,
    `${startedAt.slice(0, 16).replace("T", " ")} UTC`,
    seconds === undefined ? "not finished" : formatMinutes(seconds / 60),
    ...(retries.length > 0 ? [`repeated ${retries.join(" and ")}`] : []),
  ].join(", ");
}

function printParts(attempts: readonly Attempt[]): void {
  const row = (name: string, budget: string, text: string) => print(`${name.padEnd(29)}${budget.padStart(7)}  ${text}`);
  row("PART", "BUDGET", "LAST RESULT");
  for (const { name, minutes } of PARTS) {
    const last = latest(attempts.filter(({ part }) => part === name));
    row(name, `${minutes} min`, last === undefined ? "never run" : formatAttempt(last));
  }
  print(`\nThe record is in ${RECORD}.`);
}

/** Prints what is known about this commit, and returns whether it has passed all parts. */
async function printVerification(): Promise<boolean> {
  const verification = await readVerification();
  print(describeVerification(verification));
  if (!readTree().isClean) print("This clone has uncommitted changes, so its results count for no commit.");
  return verification.isComplete;
}

/** Runs parts until a signal or the deadline stops them, and prints their results. Returns whether all have passed. */
async function runParts(parts: readonly Part[], minutes: number | undefined): Promise<boolean> {
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => stop.abort(signal));
  if (minutes !== undefined) setTimeout(() => stop.abort("the deadline"), minutes * 60_000).unref();
  const attempts: Attempt[] = [];
  let setup: Promise<unknown> | undefined;
  const skipped = await runInPairs(parts, {
    mayStart: () => !stop.signal.aborted,
    async run(part) {
      // Without its programs a part skips tests, and so it fails even if a failure of the setup is ignored here.
      if (part.needsNoSetup !== true) await (setup ??= run([process.execPath, "scripts/bootstrap.mjs", "setup"]));
      print(`verify: starting ${part.name}, which has a budget of ${part.minutes} min`);
      attempts.push(await runPart(part, stop.signal));
    },
  });
  // The output of the tests is long, so the results come at the end.
  print(attempts.length === 0 ? "\nNo part has run." : "");
  for (const attempt of attempts) {
    print(`${attempt.part}: ${formatAttempt(attempt)}`);
    for (const failure of attempt.failures) print(`FAIL ${failure}`);
  }
  if (skipped.length > 0)
    print(`Not started, because of ${stop.signal.reason}: ${skipped.map(({ name }) => name).join(", ")}.`);
  return !stop.signal.aborted && attempts.every(({ result }) => result === "passed");
}

async function main({ named, ...options }: ReturnType<typeof parse>): Promise<boolean> {
  if (options.check) return await printVerification();
  const minutes = options.minutes === undefined ? undefined : Number(options.minutes);
  if (options.help) print(USAGE);
  else if (options.json) print(JSON.stringify({ parts: PARTS.map(({ name }) => name), outside: Object.keys(OUTSIDE) }));
  else if (options.list) {
    printParts(await readAttempts());
    await printVerification();
  } else {
    const { passed } = await readVerification();
    const parts = named.length > 0 ? named : PARTS.filter(({ name }) => !passed.includes(name));
    if (options["dry-run"]) for (const { name } of parts) print(name);
    else {
      const hasPassed = await runParts(parts, minutes);
      const isComplete = await printVerification();
      return named.length > 0 ? hasPassed : isComplete;
    }
  }
  return true;
}

try {
  process.exitCode = (await main(parse(process.argv.slice(2)))) ? 0 : 1;
} catch (error) {
  process.stderr.write(`verify: ${formatErrorChain(error)}\n${error instanceof UsageError ? `\n${USAGE}` : ""}`);
  process.exitCode = error instanceof UsageError ? 2 : 1;
}
