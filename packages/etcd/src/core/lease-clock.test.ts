import fc from "fast-check";
import { expect, it } from "vitest";
import { LeaseClock } from "./lease-clock.ts";

it("stops at its limit, and continues from there", () => {
  const clock = new LeaseClock();
  clock.runUntil(1_000, 1_300);
  expect(clock.read(1_200)).toBe(200);
  expect(clock.read(4_000)).toBe(300);
  clock.runUntil(5_000, 5_300);
  expect(clock.read(5_100)).toBe(400);
});

it("never runs backwards or faster than the monotonic clock", () => {
  const steps = fc.array(fc.tuple(fc.nat(2_000), fc.option(fc.integer({ min: -2_000, max: 2_000 }))));
  fc.assert(
    fc.property(steps, (list) => {
      const clock = new LeaseClock();
      let [nowMs, before] = [0, 0];
      for (const [stepMs, limitMs] of list) {
        nowMs += stepMs;
        if (limitMs !== null) clock.runUntil(nowMs, nowMs + limitMs);
        const after = clock.read(nowMs);
        expect(after).toBeGreaterThanOrEqual(before);
        expect(after - before).toBeLessThanOrEqual(stepMs);
        before = after;
      }
    }),
    { seed: 1 },
  );
});
