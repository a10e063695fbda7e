import { expect, it } from "vitest";
import type { Row } from "../../../api/history-entities.ts";
import { identifyRow, STEP_MS, STEPS } from "./steps.ts";
import { describeDay, describeRecent, type IndexedStep, type MachineHistory, summarizeDay } from "./timeline.ts";

const WEB = { project: "shop", service: "shop-web" };
const KEY = identifyRow(WEB);
const NOW_MS = 1_000 * STEP_MS + 200_000;
const ago = (steps: number) => (1_000 - steps) * STEP_MS;

function step(atMs: number, row?: Partial<Row>, more: Partial<IndexedStep> = {}): IndexedStep {
  const rows = new Map(row && [[identifyRow({ ...WEB, ...row }), { ...WEB, ...row }]]);
  return { atMs, coveredMs: STEP_MS, rows, ...more };
}

function machine(name: string, ...steps: IndexedStep[]): MachineHistory {
  const byTime = new Map(steps.map((one) => [one.atMs, one]));
  return { name, steps: byTime, recent: byTime };
}

it("adds the rates of all machines, each by the time that it has measured, and keeps the largest replica's memory", () => {
  const m1 = {
    requests: 300,
    errors: 30,
    timed: 300,
    latencySumMs: 3_000,
    cpuMs: 150_000,
    memoryBytes: 70,
    limitBytes: 99,
  };
  const m2 = {
    requests: 100,
    errors: 0,
    timed: 100,
    latencySumMs: 5_000,
    cpuMs: 100_000,
    memoryBytes: 20,
    limitBytes: 99,
  };
  const machines = [machine("m1", step(ago(0), m1)), machine("m2", step(ago(0), m2, { coveredMs: 100_000 }))];
  const { requests, errors, latencyMs, cpuPercent, memoryBytes, limitBytes } = describeDay(machines, KEY, NOW_MS);
  expect([requests, errors, latencyMs, cpuPercent, memoryBytes].map((one) => one.at(-1))).toEqual([
    2, 0.1, 20, 150, 70,
  ]);
  expect([requests.length, limitBytes]).toEqual([STEPS, 99]);
});

it("distinguishes a quiet time from a gap, and names the machine that has recorded nothing", () => {
  const busy = { requests: 300, errors: 0, cpuMs: 0 };
  const m1 = machine("m1", step(ago(5)), step(ago(4), busy), step(ago(3), { cpuMs: 0 }), step(ago(0), busy));
  const m2 = machine("m2", step(ago(4), busy), step(ago(3)), step(ago(2)), step(ago(1), {}, { coveredMs: 0 }));
  const day = describeDay([m1, m2, machine("unrelated")], KEY, NOW_MS);
  expect(day.requests.slice(-6)).toEqual([null, 2, 0, null, null, 1]);
  expect(day.cpuPercent.slice(-6)).toEqual([null, 0, 0, null, null, 0]);
  expect(day.silent.slice(-6)).toEqual([[], [], [], ["m1"], ["m1", "m2"], ["m2"]]);
  expect(describeDay([m1], KEY, ago(-1) + 1_000).silent.at(-1)).toEqual([]);
});

it("shows no requests for a service that never had any, and nothing of an earlier project's service", () => {
  const m1 = machine("m1", step(ago(1), { project: "other", requests: 5, cpuMs: 5 }), step(ago(0), { cpuMs: 3_000 }));
  const { requests, cpuPercent } = describeDay([m1], KEY, NOW_MS);
  expect([new Set(requests), cpuPercent.slice(-2)]).toEqual([new Set([null]), [null, 1]]);
});

it("spreads the recent measurements over the samples of the traffic, with a gap while fleetd was down", () => {
  const round = (atMs: number, cpuMs: number) => step(atMs, { cpuMs }, { coveredMs: 10_000 });
  const requests = [1, 0, 0, 0, 2, 0, 0];
  const traffic = { startMs: 0, stepMs: 5_000, requests, errors: requests, latencyMs: requests };
  const recent = describeRecent([machine("m1", round(0, 1_000), round(20_000, 2_000))], KEY, traffic);
  expect(recent.cpuPercent).toEqual([10, 10, null, null, 20, 20, null]);
  expect(recent.requests).toEqual([1, 0, null, null, 2, 0, 0]);
});

it("lists each deploy once, the restarts, and the boots of the machines that ran the service", () => {
  const deploy = { revision: 2, atMs: ago(9) };
  const restarts = { count: 2, atMs: ago(8), unit: "shop-web@1.service", reason: "ran out of memory" };
  const machines = [
    machine("m1", step(ago(STEPS), { errors: 99 }), step(ago(9), { deploy, errors: 1 }), step(ago(8), { restarts })),
    machine("m2", step(ago(7), undefined, { bootedMs: ago(7) }), step(ago(6), { deploy, errors: 2 })),
    machine("m3", step(ago(7), undefined, { bootedMs: ago(7) })),
  ];
  const known = [
    { revision: 1, atMs: ago(300) },
    { revision: 3, atMs: ago(1) },
  ];
  expect(summarizeDay(machines, KEY, known, NOW_MS)).toEqual({
    errors: 3,
    marks: [
      { kind: "deploy", ...deploy },
      { kind: "restart", machine: "m1", ...restarts },
      { kind: "boot", machine: "m2", atMs: ago(7) },
      { kind: "deploy", revision: 3, atMs: ago(1) },
    ],
  });
});

it("gives recent restarts their own times, unless a restart of fleetd has lost some of them", () => {
  const restarts = (offsetMs: number, count: number) => ({ restarts: { count, atMs: ago(0) + offsetMs, unit: "u" } });
  const listTimes = (count: number) => {
    const { recent } = machine(
      "m1",
      step(ago(0), restarts(10, 1)),
      step(ago(0) + 30, restarts(40, 1)),
      step(ago(0) + 60),
    );
    const m1 = { ...machine("m1", step(ago(0), restarts(40, count))), recent };
    return summarizeDay([m1], KEY, [], NOW_MS).marks.map(({ atMs }) => atMs - ago(0));
  };
  expect([listTimes(2), listTimes(3)]).toEqual([[10, 40], [40]]);
});
