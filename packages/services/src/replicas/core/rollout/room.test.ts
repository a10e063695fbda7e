import { expect, it } from "vitest";
import { propose, TestCluster } from "../../../testing/test-cluster.ts";
import { findReportedBytes, hasRoomForSpare, type Tenant } from "./room.ts";

const MIB = 2 ** 20;

/** A replica that has not started. */
const waiting = (expected = 0, service = "web"): Tenant => ({
  service,
  footprint: undefined,
  expectedBytes: expected * MIB,
});
const running = (used: number, peak = used, service = "web"): Tenant => ({
  ...waiting(0, service),
  footprint: { usedBytes: used * MIB, peakBytes: peak * MIB },
});

it.for<[string, Tenant, Tenant[], number, boolean]>([
  ["it needs half of the available memory", waiting(), [running(500)], 1_000, true],
  ["it needs more than half", waiting(), [running(501)], 1_000, false],
  ["only a replica on another machine shows its size", waiting(501), [], 1_000, false],
  ["an old replica has needed more than it uses now", waiting(), [running(100, 400)], 1_000, false],
  ["the canary is larger than the old replicas", waiting(100), [running(100), running(600)], 1_000, false],
  ["the canary has yet to grow", waiting(), [running(300), running(50)], 1_000, false],
  ["the other spare has just been admitted", waiting(), [running(300), waiting()], 1_000, false],
  ["a spare of another service has just been admitted", waiting(100), [waiting(450, "api")], 1_000, false],
  ["a large replica of another service no longer grows", waiting(100), [running(2_000, 2_000, "db")], 1_000, true],
  ["the rest would be too little for the machine", waiting(100), [], 400, false],
  ["the machine's memory cannot be read", waiting(1), [], Number.NaN, false],
])("judges the room for a spare when %s", ([, spare, others, available, hasRoom]) => {
  expect(hasRoomForSpare(spare, others, { totalBytes: 4_096 * MIB, availableBytes: available * MIB })).toBe(hasRoom);
});

it("takes the largest report, but none from a machine that does not run the replica", () => {
  const cluster = new TestCluster().run(propose());
  expect(findReportedBytes(cluster.view, "web")).toBeUndefined();
  cluster.report("web@1.service", { memoryBytes: 10 }).report("web@2.service", { memoryBytes: 20 });
  cluster.report("web@3.service", { memoryBytes: 30, machineId: "m2" });
  expect(findReportedBytes(cluster.view, "web")).toBe(20);
});
