// The way from the counters of the proxies to an ejection or a failed deploy, on simulated time.

import { NO_OUTCOMES } from "@keelson/proxy/core";
import type { ServiceRecord, Settings } from "@keelson/service-records/schemas";
import { Prng } from "@keelson/testkit";
import { expect, it } from "vitest";
import { makeObservation, makeRecord } from "../../../testing/observations.ts";
import { propose, TestCluster } from "../../../testing/test-cluster.ts";
import { OutcomeLog, type Reading } from "../health/outcomes.ts";
import { observe } from "../rollout/observe.ts";
import { stepService } from "../rollout/step.ts";
import { isEjected, OutlierDetector } from "./ejections.ts";
import { ReportThrottle, readReports } from "./reports.ts";
import { compareRevisions, isCanaryDoubtful } from "./revisions.ts";

const READING: Reading = {
  unit: "web@1.service",
  hash: "a",
  revision: 1,
  invocationId: "i",
  isEjected: false,
  isUnresponsive: false,
  totals: undefined,
};

/** Sends ten requests a second to replicas with the given error rates. Returns the number of publications, and the ejections after each change. */
function simulate(rates: readonly number[], seconds: number, settings: Partial<Settings> = {}) {
  const cluster = new TestCluster().run(propose({ replicas: rates.length, ...settings }));
  const [{ view }, rng] = [cluster, new Prng(1)];
  const [log, throttle, detector] = [new OutcomeLog(), new ReportThrottle("m1"), new OutlierDetector()];
  const replicas = rates.map((rate, i) => ({ rate, unit: `web@${i + 1}.service`, responses: 0, errors: 0 }));
  const [publications, changes] = [new Set(["[]"]), [""]];
  for (let nowMs = 0; nowMs < 1_000 * seconds; nowMs += 1_000) {
    for (const replica of replicas.filter(({ unit }) => !isEjected(view, unit)))
      for (let i = 0; i < 10; i++, replica.responses++) replica.errors += Number(rng.chance(replica.rate));
    const readings = replicas.map(({ unit, responses, errors }) => ({
      ...READING,
      unit,
      // Half of the errors are requests that got no answer.
      totals: {
        ...NO_OUTCOMES,
        requests: responses,
        answered: responses - errors,
        failed: errors >> 1,
        abandoned: errors - (errors >> 1),
      },
      isEjected: isEjected(view, unit),
    }));
    const responses = throttle.select(log.add(readings, nowMs, 1_000), readReports(view), nowMs);
    publications.add(JSON.stringify(responses));
    cluster.setMachine("m1", {}, { responses });
    const stored = view.get("ejection", "web")?.replicas ?? [];
    const ejected = detector.step(observe(view, cluster.read()), readReports(view).get("web") ?? [], stored, nowMs);
    cluster.put("ejection", "web", { replicas: ejected });
    const summary = ejected.map(({ unit, durationMs }) => `${unit.slice(0, 5)} ${durationMs / 1_000}s`).join();
    if (summary !== changes.at(-1)) changes.push(summary);
  }
  return { writes: publications.size - 1, changes: changes.slice(1) };
}

it("ejects an outlier for longer each time, unless the service opts out", () => {
  expect(simulate([0.05, 1, 0.05], 120).changes).toEqual(["web@2 30s", "", "web@2 60s", "", "web@2 120s"]);
  expect(simulate([0.05, 1, 0.05], 20, { ejectOutliers: false }).changes).toEqual([]);
});

it("never ejects more than half of the replicas", () => {
  expect(simulate([1, 1, 0], 20).changes).toEqual(["web@1 30s"]);
  expect(simulate([1], 20).changes).toEqual([]);
});

it.each([
  [0.05, 0],
  [0.5, 150],
  [1, 100],
])(
  "in an hour in which all replicas fail at a rate of %f, ejects none and writes at most %i times",
  (rate, writesMax) => {
    const { writes, changes } = simulate([rate, rate, rate], 3_600);
    expect(changes).toEqual([]);
    expect(writes).toBeLessThanOrEqual(writesMax);
  },
);

it("counts through a reload, keeps a replaced revision apart, and forgets it in the end", () => {
  const log = new OutcomeLog();
  const add = (responses: number, changes: Partial<Reading> = {}, nowMs = 0) =>
    log
      .add(
        [{ ...READING, totals: { ...NO_OUTCOMES, requests: responses, answered: responses }, ...changes }],
        nowMs,
        1_000,
      )
      .map((one) => `${one.revision}:${one.responses}`)
      .join();
  const next = { hash: "b", revision: 2 };
  expect([add(500), add(510), add(3), add(4, { revision: undefined, invocationId: undefined })]).toEqual([
    "",
    "1:10",
    "1:13",
    "1:14",
  ]);
  expect([add(6, next), add(8, next), add(9, { ...next, invocationId: "j" }), add(9, next, 600_000)]).toEqual([
    "1:14",
    "1:14,2:2",
    "1:14,2:1",
    "",
  ]);
});

it("does not subtract the totals of different routes", () => {
  const log = new OutcomeLog();
  const add = (requests: number, routes: string) =>
    log.add([{ ...READING, routes, totals: { ...NO_OUTCOMES, requests, failed: requests } }], 0, 1_000);
  expect([add(50, "h0"), add(90, "h0,all"), add(50, "h0")]).toEqual([[], [], []]);
});

const UPDATE = makeRecord({ replicas: 1 });

it("doubts a canary that keeps its first requests waiting, until it answers", () => {
  const log = new OutcomeLog();
  const waiting = { requests: 1, open: 1 };
  const doubts = [{}, waiting, waiting, waiting, { requests: 1, answered: 1 }].map((totals, i) => {
    const reports = log.add([{ ...READING, revision: 2, totals: { ...NO_OUTCOMES, ...totals } }], 1_000 * i, 1_000);
    return isCanaryDoubtful(
      UPDATE,
      reports.map((one) => ({ ...one, machineId: "m1" })),
    );
  });
  expect(doubts).toEqual([false, false, false, true, false]);
});

it.each<[string, ServiceRecord, string, number, string]>([
  ["holds the rollout until the difference is confirmed", UPDATE, "new old", 0, "deploying"],
  ["reverts", UPDATE, "new old", 3_000, "reverting"],
  ["compares a replica without a surge with its predecessor", UPDATE, "- new", 3_000, "reverting"],
  ["pauses with volumes", { ...UPDATE, wanted: { ...UPDATE.wanted, hasVolumes: true } }, "- new", 3_000, "paused"],
  ["does not judge a proven revision by the past", { ...UPDATE, proven: 2 }, "- new", 3_000, "deployed2"],
  [
    "continues if the service opts out",
    makeRecord({ replicas: 1, checkErrorRate: false }),
    "new old",
    3_000,
    "deploying2",
  ],
])("when a new revision fails every request, %s", (_, record, replicas, failingMs, outcome) => {
  const report = (index: number, revision: number, errors: number) => {
    const latest = { responses: 50, errors };
    return { unit: `web@${index}.service`, machineId: "m1", revision, ...latest, latest, isAlarming: errors > 0 };
  };
  const seen = makeObservation(record, replicas);
  const errorRate = compareRevisions(record, seen.replicas, [report(0, 2, 50), report(1, 2, 50), report(1, 1, 0)]);
  const next = stepService({ ...seen, errorRate }, { idleMs: 0, readyMs: 5_000, failingMs }).record;
  expect([next?.phase, next?.proven].join("")).toBe(outcome);
});

it.each([
  ["the replica that it replaces", 1, false],
  ["another replica that has stopped", 2, true],
])("a failing canary without a surge replica, after errors of %s (web@%i), is blamed: %s", (_, broken, isBlamed) => {
  const stopped = [1, 2].map((index) => ({
    unit: `web@${index}.service`,
    revision: 1,
    responses: 200,
    errors: 20,
    latest: index === broken ? { responses: 20, errors: 20 } : { responses: 5, errors: 0 },
  }));
  const failing = { responses: 50, errors: 50 };
  const canary = { unit: "web@1.service", revision: 2, ...failing, latest: failing };
  const reports = [...stopped, canary].map((one) => ({ ...one, machineId: "m1", isAlarming: one === canary }));
  expect(compareRevisions(UPDATE, makeObservation(UPDATE, "- new").replicas, reports) !== undefined).toBe(isBlamed);
});
