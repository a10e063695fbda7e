import { expect, it } from "vitest";
import { Watchdog } from "./watchdog.ts";

const retry = (cause: string) => `Save(<data/0123>) returned error, retrying after 1.2s: ${cause}`;

it("tolerates short outages, and gives up on a request that keeps failing", () => {
  const watchdog = new Watchdog();
  const fail = (atMs: number) => watchdog.isHopeless(retry("connection refused"), atMs);
  expect([0, 15_000].map(fail)).toEqual([false, false]);
  watchdog.isHopeless("Save(<data/0123>) operation successful after 2 retries", 16_000);
  expect([100_000, 110_000, 130_000].map(fail)).toEqual([false, false, true]);
});

it("retries only once with wrong credentials", () => {
  const watchdog = new Watchdog();
  expect([0, 1_000].map((atMs) => watchdog.isHopeless(retry("Access Denied."), atMs))).toEqual([false, true]);
});

it.each([
  ["a slow link", 1_000, 0, false],
  ["a long computation", 0, 10, false],
  ["timers alone", 16, 1, true],
])("tells whether restic has stalled with %s", (_, bytesPerSecond, ticksPerSecond, isStalled) => {
  const watchdog = new Watchdog();
  const checks = Array.from({ length: 300 }, (_one, s) =>
    watchdog.isStalled({ readBytes: 0, writtenBytes: s * bytesPerSecond, cpuTicks: s * ticksPerSecond }, s * 1_000),
  );
  expect(checks.includes(true)).toBe(isStalled);
});
