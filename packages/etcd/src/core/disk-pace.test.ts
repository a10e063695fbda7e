import { expect, it } from "vitest";
import { DISK_SAMPLE_MS, DiskPace, fasterLeader } from "./disk-pace.ts";

function wait(pace: DiskPace, ms: number): DiskPace {
  for (let waitedMs = 0; waitedMs < ms; waitedMs += DISK_SAMPLE_MS) pace.sample();
  return pace;
}

it("detects both many slow writes and a hanging one, but not a single slow one", () => {
  const pace = new DiskPace();
  for (let i = 0; i < 20; i++) wait(pace, 300).end();
  expect(pace.ms).toBeGreaterThan(290);
  const stuck = new DiskPace();
  expect(fasterLeader(wait(stuck, 400).ms, new Map([[1n, 1]]), 1_000)).toBeUndefined();
  expect(fasterLeader(wait(stuck, 600).ms, new Map([[1n, 1]]), 1_000)).toBe(1n);
});

it.each([
  ["a fast leader stays", 100, [1, 1], undefined],
  ["a slow one makes way for the fastest", 400, [50, 10], 2n],
  ["but not when all are slow", 400, [390, 200], undefined],
  ["nor when there is nobody", 400, [], undefined],
])("%s", (_title, ownMs, others, want) => {
  expect(fasterLeader(ownMs, new Map(others.map((ms, i) => [BigInt(i + 1), ms])), 1_000)).toBe(want);
});
