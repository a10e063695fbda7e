import { expect, it } from "vitest";
import { extendStep, mergeRows, ROWS_MAX, TrafficCursor } from "./steps.ts";

const WEB = { project: "shop", service: "shop-web" };

it("adds counters, keeps the peak of memory, and counts restarts", () => {
  const restarts = (count: number, reason: string) => ({ count, atMs: count, unit: "shop-web@1.service", reason });
  const rows = [
    { ...WEB, cpuMs: 5, memoryBytes: 900, restarts: restarts(1, "first"), deploy: { revision: 2, atMs: 1 } },
    { ...WEB, cpuMs: 7, memoryBytes: 100, limitBytes: 1_000 },
    { ...WEB, requests: 3, restarts: restarts(2, "last") },
  ];
  const step = rows.reduce((sum, row) => extendStep(sum, { atMs: 9, coveredMs: 30, rows: [row] }), {
    atMs: 0,
    coveredMs: 0,
    rows: [],
  } as Parameters<typeof extendStep>[0]);
  const merged = {
    ...rows[0],
    cpuMs: 12,
    limitBytes: 1_000,
    requests: 3,
    restarts: { ...restarts(2, "last"), count: 3 },
  };
  expect(step).toEqual({ atMs: 0, coveredMs: 90, rows: [merged] });
});

it("keeps the rows of two projects with the same name of a service apart, and limits their number", () => {
  expect(mergeRows([WEB, { ...WEB, project: "other" }])).toHaveLength(2);
  const many = Array.from({ length: 2 * ROWS_MAX }, (_, i) => ({ ...WEB, service: `s${i}`, cpuMs: 1 }));
  const merged = mergeRows([...many, ...many]);
  expect([merged.length, merged[0]?.cpuMs]).toEqual([ROWS_MAX, 2]);
});

it("counts each sample of the traffic once, even if the clock repeats its time", () => {
  const cursor = new TrafficCursor();
  const sample = (atMs: number, requests: number) => ({ atMs, services: { "shop-web": { requests, errors: 0 } } });
  const take = (...samples: ReturnType<typeof sample>[]) =>
    cursor.take(samples, () => "shop").map((row) => row.requests);
  expect(take(sample(5, 1), sample(10, 2))).toEqual([1, 2]);
  expect(take(sample(10, 2), sample(15, 3))).toEqual([3]);
  expect(take(sample(10, 2), sample(15, 3), sample(10, 4))).toEqual([4]);
});

it("weighs latency by requests, and leaves out a service that has no project", () => {
  const services = { "shop-web": { requests: 4, errors: 1, latencyMs: 2.5 }, gone: { requests: 1, errors: 1 } };
  expect(new TrafficCursor().take([{ atMs: 5, services }], (name) => (name === "gone" ? undefined : "shop"))).toEqual([
    { ...WEB, requests: 4, errors: 1, timed: 4, latencySumMs: 10 },
  ]);
});

it("keeps the latency of a sample in which clients have only given up", () => {
  const services = { "shop-web": { requests: 0, errors: 2, latencyMs: 30_000 } };
  const rows = new TrafficCursor().take([{ atMs: 5, services }], () => "shop");
  expect(rows).toMatchObject([{ timed: 2, latencySumMs: 60_000 }]);
});
