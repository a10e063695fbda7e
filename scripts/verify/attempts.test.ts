import { expect, it } from "vitest";
import { type Attempt, describeVerification, verificationOf } from "./attempts.ts";
import { attempt } from "./testing.ts";

const verify = (...attempts: Attempt[]) => verificationOf("new", ["a", "b"], [attempt("a", 1), ...attempts]);

it("is complete when every part has passed, on whichever host", () => {
  const verification = verify(attempt("b", 2, { host: "there" }));
  expect(verification.isComplete).toBe(true);
  expect(describeVerification(verification)).toBe("The verification of new is complete: all 2 parts have passed.");
});

it.each([
  ["another commit", attempt("b", 2, { commit: "old" })],
  ["uncommitted changes", attempt("b", 2, { isClean: false })],
  ["a part that no longer exists", attempt("c", 2)],
])("ignores a pass of %s", (_, other) => {
  expect(verify(other)).toMatchObject({ isComplete: false, passed: ["a"], notRun: ["b"] });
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
  expect(describeVerification(verificationOf("new", ["a", "b", "c"], attempts))).toBe(
    "The verification of new is INCOMPLETE: 1 of 3 parts have passed.\nFailed: b.\nNot run: c.",
  );
});
