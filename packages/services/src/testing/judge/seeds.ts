// Runs the scripts of seeds: one that must pass, or a range whose failures are collected.
import { generateScript, type Profile } from "./generate.ts";
import { type Failure, runScript } from "./judge.ts";
import { shrink } from "./shrink.ts";

/** Returns the transcript of the shortest script that fails like the seed. */
export async function shrinkSeed(seed: number, profile: Profile, failure: Failure): Promise<string> {
  const script = await shrink(generateScript(seed, profile), failure);
  const { transcript } = await runScript(script);
  return `# Seed ${seed} of ${profile}: ${failure.label}\n\n${transcript}`;
}

/** Returns what has happened, for statistics. @throws Error with a short script that breaks a promise */
export async function judgeSeed(seed: number, profile: Profile): Promise<readonly string[]> {
  const { events, failure } = await runScript(generateScript(seed, profile));
  if (failure === undefined) return events;
  throw new Error(await shrinkSeed(seed, profile, failure), { cause: failure.error });
}

export interface Finding {
  readonly seed: number;
  readonly failure: Failure;
  /** Time from the start of the survey. */
  readonly afterMs: number;
}

export interface Survey {
  readonly seeds: number;
  readonly findings: readonly Finding[];
  readonly events: ReadonlyMap<string, number>;
}

export interface SurveyOptions {
  readonly profile: Profile;
  readonly firstSeed: number;
  readonly seedsMax: number;
  readonly budgetMs: number;
  readonly onFinding: (finding: Finding) => void;
}

/** Runs one seed after another, and goes on after a failure. */
export async function survey({ profile, firstSeed, seedsMax, budgetMs, onFinding }: SurveyOptions): Promise<Survey> {
  const startMs = performance.now();
  const findings: Finding[] = [];
  const events = new Map<string, number>();
  let seeds = 0;
  while (seeds < seedsMax && performance.now() - startMs < budgetMs) {
    const seed = firstSeed + seeds++;
    const result = await runScript(generateScript(seed, profile));
    for (const event of result.events) events.set(event, (events.get(event) ?? 0) + 1);
    if (result.failure === undefined) continue;
    const finding = { seed, failure: result.failure, afterMs: performance.now() - startMs };
    findings.push(finding);
    onFinding(finding);
  }
  return { seeds, findings, events };
}
