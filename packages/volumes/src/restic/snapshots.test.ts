import { expect, it } from "vitest";
import { sortNewestFirst } from "./snapshots.ts";

const NOW_MS = Date.parse("2026-01-05T12:00:00Z");

function sort(...times: string[]): string[] {
  const snapshots = times.map((time) => ({ time }));
  return sortNewestFirst(snapshots, NOW_MS).map(({ time }) => time);
}

it("does not let a snapshot from next year hide the later ones", () => {
  expect(sort("2026-01-01", "2027-01-01", "2026-01-05")).toEqual(["2026-01-05", "2026-01-01", "2027-01-01"]);
});

it("keeps the order if this machine's clock is some hours behind", () => {
  expect(sort("2026-01-05T11:00Z", "2026-01-05T20:00Z")).toEqual(["2026-01-05T20:00Z", "2026-01-05T11:00Z"]);
});
