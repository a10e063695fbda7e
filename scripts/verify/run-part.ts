import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { killPrograms, run } from "../lib.ts";
import { SUMMARY_VARIABLE, type Summary } from "../test-reporter.ts";
import type { Attempt } from "./attempts.ts";
import { PAGES_VARIABLE } from "./documentation.ts";
import type { Part } from "./parts.ts";
import { HOST, readTree, saveAttempt } from "./record.ts";

/** The variables of the tests that a part inherits. The others shorten tests, leave some out, or rewrite what they expect. */
const INHERITED = /^KEELSON_(?:CACHE|KEEP|DEBUG|FLANNEL|UPSTREAM_LOCKSMITHCTL|\w+_FILES)$/;
const TEST_VARIABLE = /^(?:KEELSON|SIM|DIFF)_|^UPDATE$/;

/** The time that tests get to end after a signal. */
const STOP_MS = 30_000;

/** Runs a part and records it. When `signal` aborts, the part is stopped and has failed. */
export async function runPart(part: Part, signal: AbortSignal): Promise<Attempt> {
  const started: Attempt = {
    part: part.name,
    ...readTree(),
    host: HOST,
    startedAt: new Date().toISOString(),
    result: "failed",
    retries: [],
    failures: ["it has not finished"],
    reads: part.reads ?? [],
  };
  await saveAttempt(started);
  const startedMs = performance.now();
  const stop = () => {
    // A terminal sends Ctrl-C to all programs itself.
    if (signal.reason !== "SIGINT") killPrograms("SIGTERM");
    setTimeout(() => killPrograms("SIGKILL"), STOP_MS).unref();
  };
  signal.addEventListener("abort", stop);
  const { summary, pages } = await runCommand(part.command, signal);
  signal.removeEventListener("abort", stop);

  const failures = [...summary.failures];
  if (signal.aborted) failures.unshift(`it has not finished: it was stopped by ${signal.reason}`);
  const tree = readTree();
  const ended: Attempt = {
    ...started,
    isClean: started.isClean && tree.isClean && tree.commit === started.commit,
    result: failures.length === 0 ? "passed" : "failed",
    ...(signal.aborted ? {} : { seconds: Math.round((performance.now() - startedMs) / 1000) }),
    retries: summary.retries,
    failures,
    reads: [...(part.reads ?? []), ...pages],
  };
  await saveAttempt(ended);
  return ended;
}

interface CommandResult {
  readonly summary: Summary;
  /** The pages of the manual that the tests have read with `readPage`. */
  readonly pages: readonly string[];
}

/** Runs a script of package.json, as npm does. With `CI=true`, a skipped test is a failure. */
async function runCommand(command: readonly string[], signal: AbortSignal): Promise<CommandResult> {
  await using directory = await mkdtempDisposable(join(tmpdir(), "keelson-verify-"));
  const summaryFile = join(directory.path, "summary.json");
  const pagesFile = join(directory.path, "pages");
  const empty: Summary = { failures: [], retries: [] };
  await writeFile(summaryFile, JSON.stringify(empty));
  await writeFile(pagesFile, "");
  const unset = Object.keys(process.env).filter((name) => TEST_VARIABLE.test(name) && !INHERITED.test(name));
  const env = {
    ...Object.fromEntries(unset.map((name) => [name, undefined])),
    CI: "true",
    [SUMMARY_VARIABLE]: summaryFile,
    [PAGES_VARIABLE]: pagesFile,
  };
  if (signal.aborted) return { summary: empty, pages: [] };
  const { exitCode } = await run([process.execPath, "scripts/bootstrap.mjs", ...command], { env });
  const summary = JSON.parse(await readFile(summaryFile, "utf8")) as Summary;
  const pages = [...new Set((await readFile(pagesFile, "utf8")).match(/.+/g))];
  if (exitCode === 0 || summary.failures.length > 0) return { summary, pages };
  return { summary: { ...summary, failures: [`${command.join(" ")} ended with exit code ${exitCode}`] }, pages };
}
