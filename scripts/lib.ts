import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** A title and the command to run. */
export type Step = readonly [title: string, argv: readonly string[]];

export interface RunResult {
  /** 128 plus the signal's number when a signal ended the program, as in sh. */
  readonly exitCode: number;
  readonly tookMs: number;
}

interface RunOptions {
  readonly cwd?: string;
  /** Variables to add, or to remove if they are undefined. */
  readonly env?: Record<string, string | undefined>;
  /** File descriptor for the standard output of the program, such as 2. Default: the one of this process. */
  readonly stdout?: number;
}

/** Number of lines of a failed step's output that are printed; the rest is in a file. */
const OUTPUT_LINES_MAX = 40;

/** Some programs colour what they write to a pipe or a file, too, unless they are asked not to. */
const withoutTerminal = process.stdout.isTTY !== true && process.env["FORCE_COLOR"] === undefined;
const COLOURS: Record<string, string> = withoutTerminal ? { NO_COLOR: "1" } : {};

/** Programs that run now. */
const running = new Set<ChildProcess>();

/** Sends a signal to all programs that {@link run} and the steps have started. */
export function killPrograms(signal: NodeJS.Signals): void {
  for (const child of running) child.kill(signal);
}

function start(argv: readonly string[], options: RunOptions, output: "inherit" | "pipe"): ChildProcess {
  const child = spawn(argv[0] ?? "", argv.slice(1), {
    cwd: options.cwd ?? ROOT,
    stdio: ["ignore", options.stdout ?? output, output],
    env: { ...process.env, ...COLOURS, TURBO_TELEMETRY_DISABLED: "1", DO_NOT_TRACK: "1", ...options.env },
  });
  running.add(child);
  return child.once("close", () => running.delete(child));
}

function ended(child: ChildProcess): Promise<RunResult> {
  const startedMs = performance.now();
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code, signal) => {
      const exitCode = code ?? 128 + (signal === null ? 0 : constants.signals[signal]);
      resolve({ exitCode, tookMs: performance.now() - startedMs });
    });
  });
}

/** Prints one line about a step that ended. */
export function report(title: string, { exitCode, tookMs }: RunResult): void {
  process.stderr.write(`${exitCode === 0 ? "ok  " : "FAIL"} ${title} (${(tookMs / 1000).toFixed(1)} s)\n`);
}

/** Returns whether {@link run} only prints the commands. */
export const isDryRun = (): boolean => process.env["KEELSON_DRY_RUN"] === "1";

/** Runs a program with the standard streams of this process. With `KEELSON_DRY_RUN=1` prints the command instead. */
export async function run(argv: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  if (isDryRun()) {
    process.stdout.write(`${argv.join(" ")}\n`);
    return { exitCode: 0, tookMs: 0 };
  }
  return await ended(start(argv, options, "inherit"));
}

/** Runs steps in order, prints how long each took, and stops at the first that fails. */
export async function steps(list: readonly Step[]): Promise<boolean> {
  for (const [title, argv] of list) {
    const result = await run(argv);
    report(title, result);
    if (result.exitCode !== 0) return false;
  }
  return true;
}

/**
 * Runs independent steps, at most `concurrency` at a time, and all of them even if one fails. Prints one line a step, and
 * before it the output of a step that failed.
 */
export async function stepsAtOnce(list: readonly Step[], concurrency: number): Promise<boolean> {
  const waiting = [...list];
  let ok = true;
  const worker = async () => {
    for (let step = waiting.shift(); step !== undefined; step = waiting.shift()) {
      const child = start(step[1], {}, "pipe");
      const output: Buffer[] = [];
      for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk: Buffer) => output.push(chunk));
      const result = await ended(child);
      if (result.exitCode !== 0) {
        ok = false;
        printOutput(step[0], Buffer.concat(output).toString().trim());
      }
      report(step[0], result);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
  return ok;
}

/** Prints the output of a failed step. Long output is cut and kept whole in a file, so that the summary stays on the screen. */
function printOutput(title: string, output: string): void {
  const lines = output.split("\n");
  process.stderr.write(`${lines.slice(0, OUTPUT_LINES_MAX).join("\n")}\n`);
  if (lines.length <= OUTPUT_LINES_MAX) return;
  const file = join(".test-results", `${title.replaceAll(" ", "-")}.txt`);
  mkdirSync(join(ROOT, ".test-results"), { recursive: true });
  writeFileSync(join(ROOT, file), `${output}\n`);
  process.stderr.write(`… ${lines.length - OUTPUT_LINES_MAX} more lines in ${file}\n`);
}
