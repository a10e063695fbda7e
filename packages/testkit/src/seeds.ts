import { join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { CoreError } from "@keelson/types";
import { Prng } from "./prng.ts";
import { Trace } from "./trace.ts";

/** Input of one run. */
export interface SeedRun {
  readonly seed: number;
  readonly rng: Prng;
  readonly trace: Trace;
}

/** Options of {@link withSeeds}. */
export interface WithSeedsOptions {
  /** Number of seeds to run. `SIM_SEEDS=n` overrides it; `SIM_SEEDS=forever` runs until a seed fails. */
  readonly seeds: number;
  /** The first seed; the others follow by one. `SIM_FIRST_SEED` overrides it. Default 1. */
  readonly firstSeed?: number;
  /** Real time in milliseconds after which no new seed starts. Default: no limit. */
  readonly budgetMs?: number;
  /** Folder for the traces of failed runs, relative to the working directory. Default `out`. */
  readonly outDir?: string;
  /** One run. It fails by throwing. */
  readonly run: (run: SeedRun) => void | Promise<void>;
}

/** A run under a seed failed. The message has the command that repeats it; `cause` is the failure itself. */
export class SeedFailedError extends CoreError<"ERR_SEED_FAILED"> {
  readonly code = "ERR_SEED_FAILED";
}

/** `npm test` sets this variable to `1` when it runs the whole quick tier. */
export const QUICK_VARIABLE = "KEELSON_QUICK";
const QUICK_SEEDS = 3;

/**
 * Returns the number of seeds for a simulation: a few in the quick tier, and `seeds` in every other run. The slow tier
 * includes each test file that calls this function, so that all the seeds run there.
 */
export function fewerIfQuick(seeds: number, quickSeeds = QUICK_SEEDS): number {
  return process.env[QUICK_VARIABLE] === "1" ? Math.min(seeds, quickSeeds) : seeds;
}

const TAIL_LINES = 20;
const REPOSITORY = fileURLToPath(new URL("../../..", import.meta.url));

/**
 * Runs a simulation under one seed after another. `SEED=n` in the environment runs that seed only. A failure prints the
 * command that reproduces it and the end of its trace, and keeps the whole trace as JSONL.
 */
export async function withSeeds(name: string, options: WithSeedsOptions): Promise<{ readonly seedsRun: number }> {
  const startMs = performance.now();
  const test = callingTest();
  const { first, count } = plan(options);
  let seedsRun = 0;
  for (let seed = first; seed < first + count; seed++) {
    if (seedsRun > 0 && performance.now() - startMs > (options.budgetMs ?? Number.POSITIVE_INFINITY)) break;
    const trace = new Trace();
    try {
      await options.run({ seed, rng: new Prng(seed), trace });
    } catch (error) {
      throw failure({ name, seed, trace, test, outDir: options.outDir ?? "out" }, error);
    }
    seedsRun++;
  }
  return { seedsRun };
}

function plan(options: WithSeedsOptions): { first: number; count: number } {
  const { SEED: only, SIM_SEEDS: count, SIM_FIRST_SEED: first } = process.env;
  if (only !== undefined && only !== "") return { first: integer("SEED", only), count: 1 };
  return {
    first: first ? integer("SIM_FIRST_SEED", first) : (options.firstSeed ?? 1),
    count: count === "forever" ? Number.POSITIVE_INFINITY : count ? integer("SIM_SEEDS", count) : options.seeds,
  };
}

function integer(name: string, text: string): number {
  const n = Number(text);
  if (!Number.isSafeInteger(n) || n < 0) throw new TypeError(`${name}=${text} is not a whole number`);
  return n;
}

/** Returns the test file that called {@link withSeeds}, as `npm test` takes it. */
function callingTest(): string {
  const [, file] = /\(?(?:file:\/\/)?(\/[^\s()]+\.test\.ts)\b/.exec(new Error().stack ?? "") ?? [];
  return inRepository(file ?? ".");
}

/** Returns a path as it is typed at the root of the repository. */
function inRepository(path: string): string {
  const inside = relative(REPOSITORY, resolve(path));
  return inside.startsWith("..") ? path : inside;
}

interface FailedRun {
  readonly name: string;
  readonly seed: number;
  readonly trace: Trace;
  readonly test: string;
  readonly outDir: string;
}

function failure({ name, seed, trace, test, outDir }: FailedRun, cause: unknown): SeedFailedError {
  trace.add({ type: "failed", error: cause });
  const file = join(outDir, `${name.replaceAll(/[^\w.-]+/g, "-")}-${seed}.jsonl`);
  trace.save(file);
  const path = inRepository(file);
  const lines = [`reproduce: SEED=${seed} npm test -- ${test}`, `trace: ${path}`, ...trace.tail(TAIL_LINES)];
  process.stderr.write(`SEED=${seed} ${name} failed\n${lines.join("\n")}\n`);
  return new SeedFailedError(`SEED=${seed} fails ${name} (trace in ${path})`, { seed, name, path }, { cause });
}
