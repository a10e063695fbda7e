import { expect, it } from "vitest";
import { bootstrappedCluster } from "./testing/little-cluster.ts";
import { admitsPlain, changeTlsMode, phaseOf, type TlsModeRequest } from "./tls-mode.ts";
import { put, TLS_MODE_KEY } from "./view.ts";

const TRIAL = { do: "enforce", keepsLoopback: false, trialMs: 100 } as const;

function adopting() {
  const cluster = bootstrappedCluster();
  cluster.etcd.commit([], [put(TLS_MODE_KEY, { version: 1, phase: "adopting" })]);
  const move = (order: TlsModeRequest, nowMs = 0) => {
    const step = changeTlsMode(cluster.view, order, nowMs);
    if (step !== undefined) cluster.etcd.commit(step.conditions, step.writes);
    return phaseOf(cluster.view.tlsMode, nowMs);
  };
  return { cluster, move };
}

it("opens again after a trial, which then cannot be confirmed", () => {
  const { cluster, move } = adopting();
  expect(() => move(TRIAL)).toThrow("repeat osctl trust adopt");
  expect([move({ do: "adopted" }), move(TRIAL)]).toEqual(["optional", "trial"]);
  expect([99, 100].map((nowMs) => admitsPlain(cluster.view.tlsMode, true, nowMs))).toEqual([false, true]);
  expect(() => move({ do: "confirm" }, 100)).toThrow("mTLS is optional");
});

it("requires mTLS after a confirmation, also to a repeated order", () => {
  const { cluster, move } = adopting();
  move({ do: "adopted" });
  move({ ...TRIAL, keepsLoopback: true });
  expect([move({ do: "confirm" }), move({ do: "adopted" }), move(TRIAL, 500)]).toEqual([
    "required",
    "required",
    "required",
  ]);
  expect(() => move({ do: "revert" })).toThrow("required for good");
  expect([true, false].map((isLoopback) => admitsPlain(cluster.view.tlsMode, isLoopback, 500))).toEqual([true, false]);
});

it("admits nobody without TLS in a cluster that began with mTLS", () => {
  expect(admitsPlain(undefined, true, 0)).toBe(false);
});
