import { Prng } from "@keelson/testkit";
import { expect, it } from "vitest";
import { findExcess, weighEvidence } from "./compare.ts";

const report = (errors: number, responses: number, latest = { errors, responses }) => ({ errors, responses, latest });
type Report = ReturnType<typeof report>;

/** Returns how many of 2,000 deploys raise an alarm, if it is looked for after each of the canary's first 200 responses. */
function countAlarms(
  newRate: number,
  oldRate: number,
  isAlarm = (a: Report, b: Report) => findExcess([a], [b]) !== undefined,
) {
  const rng = new Prng(1);
  const deploy = () => {
    for (let [n, own, others] = [1, 0, 0]; n <= 200; n++) {
      own += Number(rng.chance(newRate));
      for (let i = 0; i < 3; i++) others += Number(rng.chance(oldRate));
      if (isAlarm(report(own, n), report(others, 3 * n))) return true;
    }
    return false;
  };
  return Array.from({ length: 2_000 }, deploy).filter(Boolean).length;
}

it.each([0.05, 0.2, 0.5])("raises no alarm when both revisions fail at a rate of %f", (rate) => {
  expect(countAlarms(rate, rate)).toBe(0);
});

it("keeps the bound of the e-value under repeated looks", () => {
  expect(countAlarms(0.3, 0.3, (a, b) => weighEvidence(a, b) >= Math.log(20))).toBeLessThan(2_000 / 20);
});

it.each([0.4, 1])("finds a revision that fails at a rate of %f instead of 0.05", (rate) => {
  expect(countAlarms(rate, 0.05)).toBe(2_000);
});

it.each([
  ["five errors in a row", report(5, 5), report(0, 50), true],
  ["too few errors", report(4, 4), report(0, 600), undefined],
  ["peers without traffic", report(200, 200), report(0, 0), undefined],
  ["a small difference in much traffic", report(9_000, 100_000), report(0, 100_000), undefined],
  ["errors on all replicas", report(200, 200), report(360, 600), undefined],
  ["peers that have just begun to fail", report(9, 9), report(27, 600, report(15, 15)), undefined],
  ["errors that have ended", report(20, 40, report(0, 5)), report(0, 600), false],
  ["impossible numbers", report(50, 10), report(0, 600), undefined],
])("judges %s", (_, suspect, peer, isOngoing) => {
  expect(findExcess([suspect], [peer])?.isOngoing).toBe(isOngoing);
});
