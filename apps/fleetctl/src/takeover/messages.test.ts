import { expect, it } from "vitest";
import { describeOutcome } from "./messages.ts";
import { containerOf } from "./testing.ts";

it.for<[boolean, boolean, string]>([
  [true, true, "runs on Docker again"],
  [true, false, "Start it with"],
  [false, false, "Start it with"],
])("if a container has run (%s) and runs now (%s), a failed takeover says %j", ([wasRunning, isRunning, words]) => {
  const before = [containerOf("web", { isRunning: wasRunning })];
  expect(describeOutcome("shop", before, [containerOf("web", { isRunning })])).toContain(words);
});
