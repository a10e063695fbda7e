import { SimClock } from "@keelson/testkit";
import { expect, it } from "vitest";
import { StallingClock } from "../testing/stalling-clock.ts";
import { LagClock } from "./lag-clock.ts";

it.for([
  { what: "three delays within a minute", delays: [500, 500, 500], pauseMs: 5_000, isSlow: true },
  { what: "one long pause", delays: [30_000], pauseMs: 5_000, isSlow: false },
  { what: "delays that are minutes apart", delays: [500, 500, 500, 500], pauseMs: 120_000, isSlow: false },
  { what: "many short delays", delays: Array.from({ length: 20 }, () => 200), pauseMs: 1_000, isSlow: false },
])("takes a process with $what for slow: $isSlow", async ({ delays, pauseMs, isSlow }) => {
  const time = new SimClock();
  const stalling = new StallingClock(time);
  let [isReported, fired] = [false, 0];
  const clock = new LagClock(stalling, 4_000, () => (isReported = true));
  for (const ms of delays) {
    for (const dueMs of [10, 20, 30, 40]) clock.after(dueMs, () => fired++);
    stalling.stall(ms);
    await time.runAsync(time.monotonicMs() + ms + pauseMs);
  }
  expect([isReported, fired]).toEqual([isSlow, 4 * delays.length]);
});
