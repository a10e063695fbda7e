// The graphs of a history that record-history.ts has recorded with an earlier release.
import { join } from "node:path";
import { assert } from "@keelson/types";
import { describe, expect, it } from "vitest";
import { identifyRow, STEP_MS } from "../../src/monitoring/history/core/steps.ts";
import { describeDay, type IndexedStep, summarizeDay } from "../../src/monitoring/history/core/timeline.ts";
import { HistoryFiles } from "../../src/monitoring/history/files.ts";

const START_MS = Date.UTC(2026, 0, 1, 12);
const NOW_MS = START_MS + 2 * STEP_MS;

describe.each(["0.6.0"])("the history of release %s", (release) => {
  const open = () => new HistoryFiles(join(import.meta.dirname, "../testdata", release, "history"));

  it("still yields the graphs and marks of a service", async () => {
    const steps = new Map<number, IndexedStep>();
    for (const atMs of [START_MS, START_MS + STEP_MS]) {
      const step = await open().read(atMs);
      assert(step !== undefined, "the step can be read", { atMs });
      steps.set(atMs, { ...step, rows: new Map(step.rows.map((row) => [identifyRow(row), row])) });
    }
    const machines = [{ name: "m1", steps, recent: new Map() }];
    const key = identifyRow({ project: "shop", service: "shop-web" });
    const day = describeDay(machines, key, NOW_MS);
    const graphs = [day.requests, day.errors, day.latencyMs, day.cpuPercent, day.memoryBytes];
    expect(graphs.map((series) => series.filter((value) => value !== null))).toEqual([
      [2, 5],
      [0.01, 0.025],
      [5, 5],
      [5, 12.5],
      [50_000_000, 50_000_000],
    ]);
    expect(day.limitBytes).toBe(100_000_000);
    expect(summarizeDay(machines, key, [], NOW_MS)).toMatchObject({
      errors: 6,
      marks: [{ kind: "boot" }, { kind: "deploy", revision: 2 }, { kind: "restart", reason: "ran out of memory" }],
    });
  });

  it("shows whether the machine has rebooted since", async () => {
    expect([await open().noteBoot("first"), await open().noteBoot("second")]).toEqual([false, true]);
  });
});
