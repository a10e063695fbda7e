// Runs the judge outside of the tests. docs/internals/testing.md shows its commands.
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { assert } from "@keelson/types";
import { generateScript, isProfile } from "../../src/testing/judge/generate.ts";
import { runScript } from "../../src/testing/judge/judge.ts";
import { type Command, parseScript } from "../../src/testing/judge/script.ts";
import { type Finding, shrinkSeed, survey } from "../../src/testing/judge/seeds.ts";

const USAGE = `usage: judge-program.ts run FILE...
       judge-program.ts show|shrink SEED... [--profile NAME]
       judge-program.ts survey [--first SEED] [--seeds COUNT] [--minutes COUNT] [--profile NAME]`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    profile: { type: "string", default: "commands" },
    first: { type: "string", default: "1" },
    seeds: { type: "string", default: "Infinity" },
    minutes: { type: "string", default: "10" },
  },
});
const [action, ...operands] = positionals;
const print = (text: string) => process.stdout.write(`${text}\n`);

function readProfile() {
  const { profile } = values;
  assert(isProfile(profile), `${profile} is commands, data, paths, sharing, restores, disasters or year`);
  return profile;
}

async function show(script: readonly Command[]): Promise<void> {
  const { transcript, failure } = await runScript(script);
  print(transcript);
  if (failure === undefined) return;
  process.exitCode = 1;
  if (failure.error.cause instanceof Error) print(`${failure.error.cause.stack}`);
}

async function showShrunk(seed: number): Promise<void> {
  const { failure } = await runScript(generateScript(seed, readProfile()));
  if (failure === undefined) return void print(`# Seed ${seed} passes.`);
  process.exitCode = 1;
  print(await shrinkSeed(seed, readProfile(), failure));
}

const formatSeconds = (ms: number): string => `${Math.round(ms / 1_000)} s`;

function printFinding({ seed, afterMs, failure }: Finding): void {
  const evidence = failure.error.message.replace(/^.*?\): /, "").split("\n")[0];
  print(`seed ${seed} at ${formatSeconds(afterMs)}: ${failure.label}: ${evidence}`);
}

async function showSurvey(): Promise<void> {
  const { seeds, findings, events } = await survey({
    profile: readProfile(),
    firstSeed: Number(values.first),
    seedsMax: Number(values.seeds),
    budgetMs: Number(values.minutes) * 60_000,
    onFinding: printFinding,
  });
  const { user, system } = process.cpuUsage();
  const cpuTime = formatSeconds((user + system) / 1_000);
  print(`\n${seeds} seeds from ${values.first} on, in ${cpuTime} of CPU time. ${findings.length} have failed.`);
  const statistics = Array.from(events, ([event, count]) => `${event} ${count}`);
  print(`${statistics.sort().join(", ")}\n`);
  const groups = Map.groupBy(findings, ({ failure }) => failure.label);
  for (const [label, group] of [...groups].sort(([a], [b]) => a.localeCompare(b))) {
    const examples = group.slice(0, 12).map(({ seed }) => seed);
    print(`${label}: ${group.length} times, such as ${examples.join(" ")}`);
  }
  if (findings.length > 0) process.exitCode = 1;
}

if (action === "run") for (const file of operands) await show(parseScript(readFileSync(file, "utf8")));
else if (action === "show") for (const seed of operands) await show(generateScript(Number(seed), readProfile()));
else if (action === "shrink") for (const seed of operands) await showShrunk(Number(seed));
else if (action === "survey") await showSurvey();
else {
  print(USAGE);
  process.exitCode = 2;
}
