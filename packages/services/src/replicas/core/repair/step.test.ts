import type { RepairRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { type Reported, stepRepairs } from "./step.ts";

const STATE = { loadState: "loaded", activeState: "active", subState: "running", isLaunched: true, hash: "a" };
const REPLICA: Reported = { unit: "web@1.service", state: { ...STATE, machineId: "m1", health: "unhealthy" } };

/** Returns the record after a replica has had the same fault for some hours. */
function endure(fault: Partial<Reported["state"]>, hours: number, canMove = () => true): RepairRecord | undefined {
  const replicas = [{ ...REPLICA, state: { ...REPLICA.state, ...fault } }];
  let record: RepairRecord | undefined;
  for (let nowMs = 0; nowMs < hours * 3_600_000; nowMs += 30_000)
    ({ record } = stepRepairs({ record, replicas, nowMs, measureFailingMs: () => nowMs, canMove }));
  return record;
}

const listMinutes = (repairs: readonly { atMs: number }[] = []) => repairs.map(({ atMs }) => atMs / 60_000);

it("doubles the pause between restarts that do not help, up to an hour", () => {
  const record = endure({ hungId: "1" }, 4, () => false);
  expect(listMinutes(record?.restarts)).toEqual([0, 5, 15, 35, 75, 135, 195]);
});

it("moves a replica that still hangs after two restarts", () => {
  expect(listMinutes(endure({ hungId: "1" }, 1)?.moves)[0]).toBe(15);
});

it("doubles the time between moves that do not help", () => {
  expect(listMinutes(endure({ isCrashLooping: true }, 1)?.moves)).toEqual([0.5, 1.5, 3.5, 7.5, 15.5, 31.5]);
});

it("keeps a bounded record, and forgets it when the service has recovered", () => {
  const record = endure({ isCrashLooping: true }, 100);
  const recover = (hours: number) =>
    stepRepairs({
      record,
      replicas: [REPLICA],
      nowMs: hours * 3_600_000,
      measureFailingMs: () => 0,
      canMove: () => true,
    }).record;
  expect(record?.moves).toHaveLength(50);
  expect(recover(100)?.moves).toHaveLength(2);
  expect(recover(102)).toBeUndefined();
});
