import { afterEach, expect, it, vi } from "vitest";
import { eventually } from "./eventually.ts";
import { hostSlowness, SLOWNESS_VARIABLE, scaled } from "./host-speed.ts";

afterEach(() => vi.unstubAllEnvs());

it("gets the measurement of this run", () => {
  expect(Number(process.env[SLOWNESS_VARIABLE])).toBeGreaterThanOrEqual(1);
});

it.each([
  [undefined, 1_000, 1_000],
  ["2.5", 1_000, 2_500],
  ["3", 2_000_000_000, 2 ** 31 - 1],
])("with a slowness of %s, turns a timeout of %i ms into %i ms", (slowness, timeoutMs, expected) => {
  vi.stubEnv(SLOWNESS_VARIABLE, slowness);
  expect(scaled(timeoutMs)).toBe(expected);
});

it.each(["", "0.5", "slow"])("refuses the slowness %j", (text) => {
  vi.stubEnv(SLOWNESS_VARIABLE, text);
  expect(hostSlowness).toThrow("must be a number of at least 1");
});

it("lets a wait last longer on a slow host", async () => {
  vi.stubEnv(SLOWNESS_VARIABLE, "3");
  await expect(eventually(() => false, { timeoutMs: 10 })).rejects.toThrow("within 30 ms");
});
