import { expect, it } from "vitest";
import { admitsPlain, type DoorOrder, moveDoor, phaseOf } from "./door.ts";
import { foundedCluster } from "./testing/little-cluster.ts";
import { DOOR_KEY, put } from "./view.ts";

const TRIAL = { do: "close", keepsLoopback: false, trialMs: 100 } as const;

function adopting() {
  const cluster = foundedCluster();
  cluster.etcd.commit([], [put(DOOR_KEY, { version: 1, phase: "adopting" })]);
  const move = (order: DoorOrder, nowMs = 0) => {
    const step = moveDoor(cluster.view, order, nowMs);
    if (step !== undefined) cluster.etcd.commit(step.conditions, step.writes);
    return phaseOf(cluster.view.door, nowMs);
  };
  return { cluster, move };
}

it("opens again after a trial, which then cannot be confirmed", () => {
  const { cluster, move } = adopting();
  expect(() => move(TRIAL)).toThrow("repeat osctl trust adopt");
  expect([move({ do: "adopted" }), move(TRIAL)]).toEqual(["open", "closing"]);
  expect([99, 100].map((nowMs) => admitsPlain(cluster.view.door, true, nowMs))).toEqual([false, true]);
  expect(() => move({ do: "confirm" }, 100)).toThrow("the cluster is open");
});

it("stays closed after a confirmation, also to a repeated order", () => {
  const { cluster, move } = adopting();
  move({ do: "adopted" });
  move({ ...TRIAL, keepsLoopback: true });
  expect([move({ do: "confirm" }), move({ do: "adopted" }), move(TRIAL, 500)]).toEqual(["closed", "closed", "closed"]);
  expect(() => move({ do: "reopen" })).toThrow("closed for good");
  expect([true, false].map((isLoopback) => admitsPlain(cluster.view.door, isLoopback, 500))).toEqual([true, false]);
});

it("admits nobody without TLS in a cluster that was never open", () => {
  expect(admitsPlain(undefined, true, 0)).toBe(false);
});
