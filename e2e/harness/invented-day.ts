import type { ServiceHistory } from "@keelson/console";

const MIB = 1 << 20;
/** 09:00 in Berlin on a Tuesday. */
const END_MS = Date.UTC(2027, 0, 12, 8);
const STEP_MS = 300_000;
const STEPS = 288;
const START_MS = END_MS - STEPS * STEP_MS;
/** The steps at 17:00, 03:10 and 05:00. */
const [DEPLOY, CRASH, OUTAGE] = [96, 218, 240];

/** Returns the history of a web shop that has leaked memory since a deploy. It was killed at night, and later its machine was off for half an hour. */
export function inventDay(service: string): ServiceHistory {
  const noise = (i: number) => 1 + 0.08 * Math.sin(i * 1.7) + 0.05 * Math.sin(i * 0.61);
  const load = (i: number) => (26 + 20 * Math.sin((2 * Math.PI * (i + 5)) / STEPS)) * noise(i);
  const isOff = (i: number) => i >= OUTAGE && i < OUTAGE + 6;
  const series = (value: (i: number) => number) =>
    Array.from({ length: STEPS }, (_, i) => (isOff(i) ? null : value(i)));
  const near = (i: number) => Math.max(0, 1 - Math.abs(i - CRASH) / 4);
  const leak = (i: number) =>
    i < DEPLOY ? 0 : (i - (i <= CRASH ? DEPLOY : i < OUTAGE ? CRASH : OUTAGE)) / (CRASH - DEPLOY);
  const day = {
    startMs: START_MS,
    stepMs: STEP_MS,
    requests: series(load),
    errors: series((i) => 2.4 * near(i) ** 3),
    latencyMs: series((i) => 38 * noise(3 * i) + 170 * near(i)),
    cpuPercent: series((i) => 1.6 * load(i) + 70 * near(i)),
    memoryBytes: series((i) => MIB * (140 + 372 * leak(i))),
    limitBytes: 512 * MIB,
    silent: Array.from({ length: STEPS }, (_, i) => (isOff(i) ? ["m1"] : [])),
  };
  const recently = (value: number) => Array.from({ length: 120 }, (_, i) => value * noise(i));
  const recent = {
    ...day,
    startMs: END_MS - 600_000,
    stepMs: 5_000,
    silent: [],
    requests: recently(28),
    errors: recently(0),
    latencyMs: recently(38),
    cpuPercent: recently(45),
    memoryBytes: recently(280 * MIB),
  };
  const at = (step: number) => START_MS + step * STEP_MS + 60_000;
  const unit = `${service}@1.service`;
  return {
    day,
    recent,
    marks: [
      { kind: "deploy", atMs: at(DEPLOY), revision: 2 },
      { kind: "restart", atMs: at(CRASH), machine: "m1", unit, count: 1, reason: "ran out of memory" },
      { kind: "boot", atMs: at(OUTAGE + 6), machine: "m1" },
    ],
    revisions: [{ revision: 2, cause: "image registry.example/shop/web:2" }],
  };
}
