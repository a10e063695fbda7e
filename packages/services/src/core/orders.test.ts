import { expect, it } from "vitest";
import { calculateRenewalMs, recordFailure } from "./orders.ts";
import type { CertificateRecord } from "./schemas.ts";

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];

it.each([
  [90, undefined, 60],
  [6, undefined, 3],
  [90, 10, 10],
  [90, 95, 60],
])("renews a certificate of %i days, with advice for day %s, on day %i", (days, advised, day) => {
  const issued = {
    content: "",
    directory: "",
    fromMs: 0,
    untilMs: days * DAY_MS,
    advisedMs: advised && advised * DAY_MS,
  };
  expect(calculateRenewalMs(issued)).toBe(day * DAY_MS);
});

it("obeys Retry-After, and keeps the order", () => {
  const order = { key: "", directory: "", createdMs: 0 };
  const failure = { message: "", kind: "busy", waitMs: 34 * HOUR_MS } as const;
  expect(recordFailure({ order }, failure, { nowMs: 0, ingressRevision: 1 })).toMatchObject({
    order,
    error: { retryMs: 34 * HOUR_MS },
  });
});

it("fails about one validation a day over a year, even if the self-check passes", () => {
  let record: CertificateRecord = {};
  for (let nowMs = 0; nowMs < 365 * DAY_MS; nowMs = record.error?.retryMs ?? Number.NaN)
    record = recordFailure(record, { message: "", kind: "validation" }, { nowMs, ingressRevision: 1 });
  expect(record.error?.validation?.count).toBe(371);
});
