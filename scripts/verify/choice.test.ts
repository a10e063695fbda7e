import { describe, expect, it } from "vitest";
import type { Attempt } from "./attempts.ts";
import { fitting, rankParts } from "./choice.ts";
import type { Part } from "./parts.ts";
import { attempt } from "./testing.ts";

const long = (name: string, minutes: number): Part => ({
  name,
  minutes,
  command: [],
  isAlone: name === "b",
  paths: [`${name}/`],
});
const PARTS = [{ name: "quick", minutes: 5, command: [], isAlone: true }, long("a", 10), long("b", 4), long("c", 2)];

/** @param changes the files that have changed since each commit, and `recently` */
const rank = (attempts: readonly Attempt[], changes: Record<string, string[]> = {}) =>
  rankParts({ parts: PARTS, attempts, host: "here", changedSince: (commit) => changes[commit ?? "recently"] ?? [] });
const order = (...args: Parameters<typeof rank>) => rank(...args).map(({ part }) => part.name);

describe("the order of the long parts", () => {
  it("begins with a part that has never passed, and continues with the oldest pass", () => {
    expect(order([attempt("a", 3), attempt("b", 2)])).toEqual(["c", "b", "a"]);
  });

  it("prefers a part whose files have changed since its own last pass", () => {
    const attempts = [attempt("a", 1), attempt("b", 2, { commit: "old" }), attempt("c", 3)];
    expect(order(attempts, { old: ["b/x.ts", "c/x.ts"] })).toEqual(["b", "a", "c"]);
  });

  it("follows the recent changes if there is no record", () => {
    expect(order([], { recently: ["b/x.ts", "c/x.ts", "c/y.ts", "ab/x.ts"] })).toEqual(["c", "b", "a"]);
  });

  it("keeps a failed part first until it has passed", () => {
    const attempts = [attempt("c", 1), attempt("c", 2, { result: "failed", commit: "old" })];
    const changes = { recently: ["b/x.ts"] };
    expect(order(attempts, changes)).toEqual(["c", "b", "a"]);
    expect(order([...attempts, attempt("c", 3, { isClean: false })], changes)).toEqual(["c", "b", "a"]);
    expect(order([...attempts, attempt("c", 3)], changes)).toEqual(["b", "a", "c"]);
  });
});

describe("the time that a part needs", () => {
  it.each<[string, Attempt[], number]>([
    ["twice its budget without a record", [], 20],
    ["half as much again as its last pass", [attempt("a", 1), attempt("a", 2, { seconds: 240 })], 6],
    ["not taken from another host", [attempt("a", 1, { seconds: 60, host: "there" })], 20],
    ["not taken from a failure", [attempt("a", 1, { seconds: 60, result: "failed" })], 20],
    ["longer on a host whose tiers were slow", [attempt("quick", 1, { seconds: 900 })], 60],
    ["not shorter on a host whose tiers were fast", [attempt("quick", 1, { seconds: 60 })], 20],
  ])("is %s", (_, attempts, minutes) => {
    expect(rank(attempts).find(({ part }) => part.name === "a")?.neededMinutes).toBe(minutes);
  });

  it.each([
    [3, []],
    [12, ["b", "c"]],
    // The part b runs alone, and c fits next to a.
    [20, ["a", "c"]],
    [28, ["a", "b"]],
    [32, ["a", "b", "c"]],
  ])("lets %i minutes hold the parts %j", (minutes, names) => {
    expect(fitting(rank([]), minutes).map(({ part }) => part.name)).toEqual(names);
  });
});
