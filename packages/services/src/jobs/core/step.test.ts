import type { ServiceRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import type { Observation } from "../../replicas/core/rollout/model.ts";
import { advance } from "../../replicas/core/rollout/states.ts";
import { formatActions, makeObservation, makeRecord } from "../../testing/observations.ts";
import type { RunUnit } from "./observe.ts";
import { updateRun, withRun } from "./runs.ts";
import { stepJob } from "./step.ts";
import { findBuiltInZone } from "./time-zone.ts";

const HOUR_MS = 3_600_000;
const NEW = makeRecord({ isJob: true });
const QUEUED = withRun(NEW, { cause: "deploy", createdMs: 0 });
const CLAIMED = updateRun(QUEUED, { claim: { machineId: "m1", bootId: "boot" } });
const HOURLY = advance(makeRecord({ isJob: true, schedule: { cron: "0 * * * *", zone: "UTC" } }), "complete");
const UNIT: RunUnit = {
  number: 1,
  machineId: "m1",
  bootId: "boot",
  why: undefined,
  isRunning: true,
  isStopped: false,
  result: undefined,
};

function step(
  record: ServiceRecord,
  unit?: Partial<RunUnit>,
  { idleMs = 0, nowMs = 0 } = {},
  changes: Partial<Observation> = {},
) {
  return stepJob(
    makeObservation(record, unit ? "- new" : "-", changes),
    unit && { ...UNIT, ...unit },
    { idleMs, readyMs: 0 },
    nowMs,
    findBuiltInZone,
  );
}

it("adds a run, creates its unit, claims it, and removes the unit before the deploy completes", () => {
  const ended = updateRun(CLAIMED, { end: { atMs: 0 } });
  expect(step(NEW).record).toEqual(QUEUED);
  expect(step(QUEUED).actions).toEqual([{ do: "put", unit: "web@1.service", revision: 2, run: 1 }]);
  expect(step(QUEUED, {}).record).toEqual(CLAIMED);
  expect(step(CLAIMED, { result: {} }).record).toEqual(ended);
  expect(formatActions(step(ended, {}).actions)).toBe("remove 1");
  expect(step(ended).record?.phase).toBe("deployed");
});

it.each<[Partial<RunUnit>, string | undefined]>([
  [{}, undefined],
  [{ isStopped: true }, "was stopped"],
  [{ machineId: "m2" }, "was lost with its machine"],
  [{ bootId: "rebooted" }, "was lost with its machine"],
  [{ bootId: undefined, isRunning: false }, undefined],
  [{ bootId: undefined, why: "offline" }, "was lost with its machine"],
  [{ isRunning: false }, expect.stringContaining("did not start within 1m")],
])("judges a claimed run with the unit %j", (unit, failure) => {
  expect(step(CLAIMED, unit, { idleMs: HOUR_MS }).record?.runs?.[0]?.end?.failure).toEqual(failure);
});

it("reverts after a failed run or dependency, without running the good revision again", () => {
  expect(step(updateRun(CLAIMED, { end: { atMs: 0, failure: "crashed" } })).record).toMatchObject({
    phase: "reverting",
    failure: { reason: "crashed", machineId: "m1" },
  });
  const phases = [false, true].map(
    (hasFailed) => step(NEW, undefined, {}, { dependency: { name: "db", hasFailed } }).record?.phase,
  );
  expect(phases).toEqual(["deploying", "reverting"]);
  const { phase, runs } = step(advance(NEW, "fail", { reason: "" })).record ?? {};
  expect([phase, runs]).toEqual(["reverted", undefined]);
});

it("makes one run of missed ticks, and skips a tick during a run", () => {
  expect(step(HOURLY, undefined, { nowMs: HOUR_MS - 1 }).record).toBe(HOURLY);
  const late = { nowMs: 5 * HOUR_MS };
  expect(step(HOURLY, undefined, late).record).toMatchObject({
    runs: [{ tickMs: HOUR_MS }],
    tick: { dueMs: 6 * HOUR_MS },
  });
  expect(step({ ...HOURLY, runs: CLAIMED.runs }, {}, late).record?.runs).toMatchObject([{ skipped: 1 }]);
});

it("leaves the runs until the end of a copy to the original cluster", () => {
  const stepAt = (record: ServiceRecord, hours: number, copyEndMs: number) =>
    step(record, undefined, { nowMs: hours * HOUR_MS }, { copyEndMs }).record ?? record;
  const skipped = stepAt(HOURLY, 5, Infinity);
  expect([skipped.runs, skipped.tick?.dueMs]).toEqual([undefined, 6 * HOUR_MS]);
  // The controller looks only after the copy has ended, and catches up with the run that was due since.
  const resumed = stepAt(HOURLY, 5, 4.5 * HOUR_MS);
  expect([resumed.runs, stepAt(resumed, 5, 4.5 * HOUR_MS).runs]).toMatchObject([undefined, [{ tickMs: 5 * HOUR_MS }]]);
  const waiting = withRun(HOURLY, { cause: "schedule", createdMs: HOUR_MS, tickMs: HOUR_MS });
  expect(stepAt(waiting, 5, Infinity).runs?.[0]?.end?.failure).toContain("restored");
  const manual = withRun(HOURLY, { cause: "manual", createdMs: HOUR_MS });
  expect(step(manual, undefined, {}, { copyEndMs: Infinity }).actions).toMatchObject([{ do: "put" }]);
});

it("lets a scheduled run wait an hour for its machine", () => {
  const record = withRun(HOURLY, { cause: "schedule", createdMs: 0 });
  const wait = (idleMs: number) =>
    step(record, { machineId: undefined, isRunning: false, why: "pinned" }, { idleMs }).record?.runs?.[0]?.end?.failure;
  expect([wait(HOUR_MS - 1), wait(HOUR_MS)]).toEqual([undefined, expect.stringContaining(": pinned")]);
});

it("corrects a tick that a wrong clock has recorded", () => {
  expect(step({ ...HOURLY, tick: { fromMs: 99 * HOUR_MS, dueMs: 100 * HOUR_MS } }).record).toEqual(HOURLY);
});

it("keeps the last 20 runs and the last successful one", () => {
  let record = updateRun(QUEUED, { end: { atMs: 0 } });
  for (let i = 0; i < 30; i++)
    record = updateRun(withRun(record, { cause: "manual", createdMs: 0 }), { end: { atMs: 0, failure: "crashed" } });
  expect(record.runs?.map(({ number }) => number)).toEqual([1, ...Array.from({ length: 20 }, (_, i) => i + 12)]);
});
