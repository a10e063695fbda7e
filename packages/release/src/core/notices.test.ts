import { expect, it } from "vitest";
import { listAgeNotices } from "./notices.ts";
import { DAY_S } from "./streams.ts";

/** 2027-01-01. */
const START_S = 1_798_761_600;

it.each([
  [30, /^$/],
  [365, /^Keelson 0.5.0 is 365 days old[^\n]*$/],
  [730, /Node 26 gets no security fixes after April 2029/],
])("reminds of the upgrades that are due after %i days", (days, want) => {
  expect(listAgeNotices({ version: "0.5.0", epoch: START_S }, "v26.15.1", START_S + days * DAY_S).join("\n")).toMatch(
    want,
  );
});
