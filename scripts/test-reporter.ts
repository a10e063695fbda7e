import { appendFileSync, readFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import type { Reporter, SerializedError, TestCase, TestModule } from "vitest/node";

/** A test that failed, or a file without a `test`. */
interface Failure {
  readonly test?: string;
  /** First line of the error. */
  readonly why: string;
}

/** The result of one test file. Errors that belong to no file have a result without `file`. */
export interface FileResult {
  /** Absolute path. */
  readonly file?: string | undefined;
  readonly passed: number;
  readonly skipped: number;
  readonly tookMs: number;
  readonly failures: readonly Failure[];
}

/** A line of the report. */
type Line = { readonly started: string } | FileResult;

/** Variable with the path of the report. */
export const REPORT_VARIABLE = "KEELSON_TEST_REPORT";

/** What a run of scripts/test.ts reports to `npm run verify`. */
export interface Summary {
  readonly failures: readonly string[];
  /** The files that passed only when they were repeated. */
  readonly retries: readonly string[];
}

/** Variable with the path of the file that gets the {@link Summary}. */
export const SUMMARY_VARIABLE = "KEELSON_SUMMARY";

/**
 * Reporter of vitest that appends the result of each file to a report. vitest's JSON report lacks the reasons of failed hooks and
 * crashed workers, and is missing when the run is killed. This report then still names the test files that were running.
 */
export default class TestReporter implements Reporter {
  readonly #path = process.env[REPORT_VARIABLE];
  readonly #startedMs = new Map<string, number>();

  onTestModuleQueued({ moduleId }: TestModule): void {
    this.#startedMs.set(moduleId, performance.now());
    this.#write({ started: moduleId });
  }

  /** Prints the reasons given to `context.skip`. The default reporter does so only when it runs a single file. */
  onTestCaseResult(test: TestCase): void {
    const result = test.result();
    if (result.state !== "skipped" || result.note === undefined) return;
    process.stdout.write(`skipped: ${test.fullName}: ${result.note}\n`);
  }

  onTestModuleEnd(module: TestModule): void {
    const hooks = [module, ...module.children.allSuites()].flatMap((part) => part.errors());
    const tests = [...module.children.allTests("failed")];
    // The tests that `-t` leaves out were not asked for, and so they do not count as skipped.
    const asked = module.project.globalConfig.testNamePattern;
    this.#write({
      file: module.moduleId,
      passed: [...module.children.allTests("passed")].length,
      skipped: [...module.children.allTests("skipped")].filter((test) => asked?.test(test.fullName) ?? true).length,
      tookMs: Math.round(performance.now() - (this.#startedMs.get(module.moduleId) ?? performance.now())),
      failures: [
        ...hooks.map((error) => ({ why: reasonOf(error) })),
        ...tests.map((test) => ({ test: test.fullName, why: reasonOf(test.result().errors?.[0]) })),
      ],
    });
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    const named = new Set(errors.map(fileOf));
    for (const error of errors) this.#write(failedFile(fileOf(error), reasonOf(error)));
    for (const module of modules) {
      if (["pending", "queued"].includes(module.state()) && !named.has(module.moduleId))
        this.#write(failedFile(module.moduleId, "it did not run to its end"));
    }
  }

  #write(line: Line): void {
    if (this.#path !== undefined) appendFileSync(this.#path, `${JSON.stringify(line)}\n`);
  }
}

/** Returns the result of a file that has failed as a whole. */
export function failedFile(file: string | undefined, why: string): FileResult {
  return { file, passed: 0, skipped: 0, tookMs: 0, failures: [{ why }] };
}

/** Reads the report of a run, which may have been killed. A file can have several results. */
export function readReport(path: string): FileResult[] {
  const running = new Set<string>();
  const results: FileResult[] = [];
  for (const text of readFileSync(path, "utf8").split("\n").slice(0, -1)) {
    const line = JSON.parse(text) as Line;
    if ("started" in line) running.add(line.started);
    else {
      running.delete(line.file ?? "");
      results.push(line);
    }
  }
  return [...results, ...[...running].map((file) => failedFile(file, "the run was killed while this file ran"))];
}

/** Returns the test file in which an error occurred that no test has caught. */
function fileOf(error: SerializedError): string | undefined {
  const path: unknown = error["VITEST_TEST_PATH"];
  return typeof path === "string" ? path : /while running test file (.+)$/.exec(error.cause?.message ?? "")?.[1];
}

function reasonOf(error: SerializedError | undefined): string {
  if (error === undefined) return "";
  const { name = "Error", message, cause } = error;
  // The message of the pool is the same for every worker that crashes.
  const text = message.startsWith("[vitest-pool]") && cause !== undefined ? cause.message : `${name}: ${message}`;
  return stripVTControlCharacters(text).split("\n", 1)[0] ?? "";
}
