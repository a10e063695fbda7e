import { expect, it } from "vitest";
import { planBatch } from "./batch.ts";

const routine = { news: ["tzdata 2"], isUrgent: false, base: { timestamp: 100 } };

it("collects updates without security fixes until the newest version is old enough", () => {
  expect(planBatch([routine, routine], 30, 129)).toEqual({ updates: ["tzdata 2"], dueAt: 130 });
  expect(planBatch([routine], 30, 130)).toBeUndefined();
});

it("does not wait if one flavor has a security fix", () => {
  expect(planBatch([routine, { ...routine, isUrgent: true }], 30, 101)).toBeUndefined();
});

it("has no batch without updates, or when batching is off, even after the clock was set back", () => {
  expect(planBatch([{ ...routine, news: [] }], 30, 101)).toBeUndefined();
  expect(planBatch([routine], 0, 50)).toBeUndefined();
});
