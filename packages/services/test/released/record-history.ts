// Records a machine's history, from which the dashboard draws its graphs, in ../testdata/VERSION/history. Run it at the
// commit of a release:
//
//   node packages/services/test/released/record-history.ts
import { join } from "node:path";
import { VERSION } from "@keelson/types";
import { STEP_MS } from "../../src/monitoring/history/core/steps.ts";
import { HistoryFiles } from "../../src/monitoring/history/files.ts";

const START_MS = Date.UTC(2026, 0, 1, 12);
const traffic = { requests: 600, errors: 3, timed: 590, latencySumMs: 2_950 };
const usage = { cpuMs: 15_000, memoryBytes: 50_000_000, limitBytes: 100_000_000 };
const web = { project: "shop", service: "shop-web", ...traffic, ...usage };
const blog = { project: "blog", service: "blog-front", cpuMs: 900, memoryBytes: 8_000_000 };
const deploy = { revision: 2, atMs: START_MS + 60_000 };
const restarts = {
  count: 2,
  atMs: START_MS + STEP_MS + 1_000,
  unit: "shop-web@1.service",
  reason: "ran out of memory",
};

const files = new HistoryFiles(join(import.meta.dirname, "../testdata", VERSION, "history"));
await files.noteBoot("first");
files.put({ atMs: START_MS, coveredMs: STEP_MS, bootedMs: START_MS, rows: [blog, { ...web, deploy }] });
files.put({ atMs: START_MS + STEP_MS, coveredMs: 120_000, rows: [blog, { ...web, restarts }] });
await files.save();
