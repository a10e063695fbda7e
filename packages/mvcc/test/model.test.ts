import { fewerIfQuick } from "@keelson/testkit";
import fc from "fast-check";
import { it } from "vitest";
import {
  hashIgnoresScrub,
  hashOutlivesCompaction,
  history,
  keepsOnlyReadable,
  ranges,
  storeEqualsModel,
} from "./naive-model.ts";

const numRuns = fewerIfQuick(500, 100);

it("equals a naive model at every revision, through transactions, compactions, scrubs and restores", () => {
  fc.assert(fc.property(history, ranges, storeEqualsModel), { numRuns });
});

it("has the same hash whatever the progress of the scrub", () => {
  fc.assert(fc.property(history, fc.nat(30), hashIgnoresScrub), { numRuns });
});

it("has the same hash for a revision before and after the compaction of that revision", () => {
  fc.assert(fc.property(history, fc.nat(30), hashOutlivesCompaction), { numRuns });
});

it("keeps exactly the records that are still readable", () => {
  fc.assert(fc.property(history, keepsOnlyReadable), { numRuns });
});
