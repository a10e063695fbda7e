import { expect, it } from "vitest";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { findExpiryMs } from "./runs.ts";

it("lets a one-off job expire that never ran, because a service that it needs has failed", () => {
  const cluster = new TestCluster();
  cluster.deploy({ ...propose({ isJob: true }), isOneOff: true }, { nowMs: 5 });
  expect(findExpiryMs(cluster.read())).toBeUndefined();
  expect(findExpiryMs(cluster.update({ phase: "failed" }).read())).toBe(86_400_005);
});
