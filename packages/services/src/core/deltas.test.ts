import type { ReleasedService } from "@keelson/service-records/schemas";
import fc from "fast-check";
import { expect, it } from "vitest";
import { proposalOf } from "../testing/sim-services.ts";
import { applyDifferences, countDifferences, findDifferences } from "./deltas.ts";

const { settings } = proposalOf({ version: 1 });
const service = fc.record<ReleasedService>({
  revision: fc.constantFrom(1, 2),
  hash: fc.constant("hash"),
  settings: fc.constantFrom(settings, { ...settings, replicas: 7 }),
  dependsOn: fc.constantFrom(undefined, ["db"]),
  previousCode: fc.constantFrom(undefined, null, "old"),
});
const services = fc.dictionary(fc.constantFrom("constructor", "db", "web"), service);

it("restores any services from their stored differences to any baseline", () => {
  const property = fc.property(services, services, (baseline, wanted) => {
    const stored = JSON.parse(JSON.stringify(findDifferences(baseline, wanted)));
    const restored = applyDifferences(baseline, stored);
    expect(new Map(Object.entries(restored))).toEqual(new Map(Object.entries(wanted)));
    expect(Object.keys(restored)).toEqual(Object.keys(wanted).sort());
  });
  fc.assert(property, { numRuns: 500 });
});

it("finds no differences between equal services", () => {
  fc.assert(fc.property(services, (one) => countDifferences(findDifferences(one, structuredClone(one))) === 0));
});
