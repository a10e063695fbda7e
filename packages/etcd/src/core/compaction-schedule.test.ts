import { expect, it } from "vitest";
import {
  AdaptiveSchedule,
  type CompactionSchedule,
  PeriodicSchedule,
  RevisionSchedule,
} from "./compaction-schedule.ts";

const MINUTE_MS = 60_000;

/** Runs a schedule with ten revisions a minute; returns the minutes and revisions of its compactions. */
function compactions(schedule: CompactionSchedule, minutes: number): [minute: number, revision: number][] {
  const out: [number, number][] = [];
  for (let nowMs = schedule.everyMs; nowMs <= minutes * MINUTE_MS; nowMs += schedule.everyMs) {
    const revision = schedule.next(nowMs, Math.floor((nowMs / MINUTE_MS) * 10));
    if (revision === undefined) continue;
    out.push([nowMs / MINUTE_MS, revision]);
    schedule.done(nowMs, revision);
  }
  return out;
}

it("a period under an hour: compacts once a period, to what was current a period ago", () => {
  expect(compactions(new PeriodicSchedule(10 * MINUTE_MS, 0), 40)).toEqual([
    [10, 10],
    [20, 100],
    [30, 200],
    [40, 300],
  ]);
});

it("a period of several hours: begins after it, then compacts every hour", () => {
  const seen = compactions(new PeriodicSchedule(300 * MINUTE_MS, 0), 480);
  expect(seen.map(([minute]) => minute)).toEqual([300, 360, 420, 480]);
  for (const [minute, revision] of seen.slice(1)) expect(revision).toBe((minute - 300) * 10);
});

it("a cluster at rest is not compacted again", () => {
  const schedule = new PeriodicSchedule(10 * MINUTE_MS, 0);
  const revisions: number[] = [];
  for (let nowMs = 0; nowMs < 100 * MINUTE_MS; nowMs += schedule.everyMs) {
    const revision = schedule.next(nowMs, 7);
    if (revision === undefined) continue;
    revisions.push(revision);
    schedule.done(nowMs, revision);
  }
  expect(revisions).toEqual([7]);
});

it("by revisions: keeps that many, looks every five minutes", () => {
  expect(compactions(new RevisionSchedule(100), 25)).toEqual([
    [15, 50],
    [20, 100],
    [25, 150],
  ]);
});

it("the adaptive schedule keeps at least an hour of a small history", () => {
  const schedule = new AdaptiveSchedule(1_000, () => ({ usedBytes: 100, isShort: false }));
  expect(compactions(schedule, 200).map(([minute, revision]) => [Math.floor(minute), revision])).toEqual([
    [120, 600],
    [180, 1_200],
  ]);
});

it("the adaptive schedule bounds the size of a history that grows quickly", () => {
  let [revision, compacted] = [0, 0];
  const schedule = new AdaptiveSchedule(1_000, () => ({ usedBytes: 10 * (revision - compacted), isShort: false }));
  const sizes = Array.from({ length: 1_000 }, (_, second) => {
    compacted = schedule.next(1_000 * second, ++revision) ?? compacted;
    return 10 * (revision - compacted);
  }).slice(100);
  expect(Math.max(...sizes)).toBeLessThan(1_050);
  expect(Math.min(...sizes)).toBeGreaterThanOrEqual(500);
});
