// What the recorded runs of parts prove. These functions are pure.
import { ALL_DOCUMENTATION, isDocumentation } from "./documentation.ts";

/** One run of a part. */
export interface Attempt {
  readonly part: string;
  readonly commit: string;
  /** Whether the clone was exactly that commit from the start to the end. Otherwise the attempt proves nothing. */
  readonly isClean: boolean;
  /** Names the computer on which the part ran. */
  readonly host: string;
  /** The time in ISO 8601. */
  readonly startedAt: string;
  /** An attempt is recorded as failed before it starts, so it stays failed if it is killed. */
  readonly result: "passed" | "failed";
  /** Missing if the attempt has not finished. */
  readonly seconds?: number;
  /** The test files that passed only when they were repeated. */
  readonly retries: readonly string[];
  readonly failures: readonly string[];
  /** Prefixes of the documentation that the part has read. Older records lack this field, and count as having read all of it. */
  readonly reads?: readonly string[];
}

/** What is known about one commit. A release publishes this. */
export interface Verification {
  readonly commit: string;
  /** Whether the last attempt of every part has passed. */
  readonly isComplete: boolean;
  readonly passed: readonly string[];
  readonly failed: readonly string[];
  readonly notRun: readonly string[];
  /** All attempts that apply to the commit, including failed ones that were followed by a pass. */
  readonly attempts: readonly Attempt[];
}

/** Returns the attempt that started last. */
export function latest(attempts: readonly Attempt[]): Attempt | undefined {
  return attempts.toSorted(byStart).at(-1);
}

const byStart = (a: Attempt, b: Attempt): number => Date.parse(a.startedAt) - Date.parse(b.startedAt);

/** Returns the files in which the commit under test differs from another one, or undefined if that one is unknown. */
export type ListChanges = (otherCommit: string) => readonly string[] | undefined;

/** Reports whether an attempt still applies: nothing has changed since, except for documentation that it has not read. */
function applies({ isClean, commit, reads = [ALL_DOCUMENTATION] }: Attempt, listChanges: ListChanges): boolean {
  if (!isClean) return false;
  const changes = listChanges(commit);
  if (changes === undefined) return false;
  const wasRead = (file: string) => reads.some((prefix) => file.startsWith(prefix));
  return changes.every((file) => isDocumentation(file) && !wasRead(file));
}

/** Returns what the attempts prove about a commit that must pass `parts`. */
export function verificationOf(
  commit: string,
  parts: readonly string[],
  all: readonly Attempt[],
  listChanges: ListChanges,
): Verification {
  const attempts = all.filter((one) => applies(one, listChanges)).toSorted(byStart);
  const withResult = (result: Attempt["result"] | undefined) =>
    parts.filter((part) => attempts.findLast((one) => one.part === part)?.result === result);
  const passed = withResult("passed");
  return {
    commit,
    isComplete: passed.length === parts.length,
    passed,
    failed: withResult("failed"),
    notRun: withResult(undefined),
    attempts,
  };
}

/** Says whether a commit is verified, and what is missing. */
export function describeVerification({ commit, isComplete, passed, failed, notRun }: Verification): string {
  const name = commit.slice(0, 8);
  if (isComplete) return `The verification of ${name} is complete: all ${passed.length} parts have passed.`;
  return [
    `The verification of ${name} is INCOMPLETE: ${passed.length} of ${passed.length + failed.length + notRun.length} parts have passed.`,
    ...(failed.length > 0 ? [`Failed: ${failed.join(", ")}.`] : []),
    ...(notRun.length > 0 ? [`Not run: ${notRun.join(", ")}.`] : []),
  ].join("\n");
}
