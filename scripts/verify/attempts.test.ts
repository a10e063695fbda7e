import { expect, it } from "vitest";
import { type Attempt, describeVerification, verificationOf } from "./attempts.ts";

/** Returns an attempt that has passed on a day of January, at the commit `new`. */
function attempt(part: string, day: number, more: Partial<Attempt> = {}): Attempt {
  const startedAt = new Date(Date.UTC(2027, 0, day)).toISOString();
  return {
    part,
    commit: "new",
    isClean: true,
    host: "here",
    startedAt,
    result: "passed",
    retries: [],
    failures: [],
    reads: [],
    ...more,
  };
}

/** The files in which the commit `new` differs from each known commit. */
const CHANGES: Readonly<Record<string, readonly string[]>> = {
  new: [],
  old: ["README.md", "packages/raft/src/log.ts"],
  reworded: ["docs/guides/backups.md", "docs/console.png"],
  "other examples": ["packages/compatibility/test/testdata/6d6799f.md"],
  "other manifest": ["docs/guides/drain-account.yaml"],
};
const listChanges = (commit: string) => CHANGES[commit];
const verify = (...attempts: Attempt[]) =>
  verificationOf("new", ["a", "b"], [attempt("a", 1), ...attempts], listChanges);

it("is complete when every part has passed, on whichever host", () => {
  const verification = verify(attempt("b", 2, { host: "there" }));
  expect(verification.isComplete).toBe(true);
  expect(describeVerification(verification)).toBe("The verification of new is complete: all 2 parts have passed.");
});

it.each([
  ["other code", attempt("b", 2, { commit: "old" })],
  ["other test data", attempt("b", 2, { commit: "other examples" })],
  ["another file in docs that is not a page", attempt("b", 2, { commit: "other manifest" })],
  ["a commit that the clone does not have", attempt("b", 2, { commit: "unknown" })],
  ["a page that it has read", attempt("b", 2, { commit: "reworded", reads: ["docs/guides/backups.md"] })],
  ["a folder of pages that it has read", attempt("b", 2, { commit: "reworded", reads: ["docs/guides/"] })],
  ["uncommitted changes", attempt("b", 2, { isClean: false })],
  ["a part that no longer exists", attempt("c", 2)],
])("ignores a pass of %s", (_, other) => {
  expect(verify(other)).toMatchObject({ isComplete: false, passed: ["a"], notRun: ["b"] });
});

it.each(["passed", "failed"] as const)(
  "keeps the result %s when only pages change that the part has not read",
  (result) => {
    const earlier = attempt("b", 2, { commit: "reworded", reads: ["docs/start/os.md"], result });
    expect(verify(earlier)[result]).toContain("b");
  },
);

it("assumes that an attempt of an older record has read every page", () => {
  const { reads: _, ...older } = attempt("b", 2, { commit: "reworded" });
  expect(verify(older).notRun).toEqual(["b"]);
});

it("lets a later failure cancel a pass, in whichever order the record is read", () => {
  expect(verify(attempt("b", 3, { result: "failed" }), attempt("b", 2))).toMatchObject({
    isComplete: false,
    failed: ["b"],
  });
});

it("still shows a failure after the part has passed", () => {
  const failure = attempt("b", 2, { result: "failed" });
  const { isComplete, attempts } = verify(failure, attempt("b", 3));
  expect(isComplete).toBe(true);
  expect(attempts).toContain(failure);
});

it("names what is missing", () => {
  const attempts = [attempt("a", 1), attempt("b", 1, { result: "failed" })];
  expect(describeVerification(verificationOf("new", ["a", "b", "c"], attempts, listChanges))).toBe(
    "The verification of new is INCOMPLETE: 1 of 3 parts have passed.\nFailed: b.\nNot run: c.",
  );
});
