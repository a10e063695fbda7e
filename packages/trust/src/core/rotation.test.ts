import type { Transaction } from "@keelson/coordination";
import { expect, it } from "vitest";
import { chainOf } from "./ca.ts";
import { abortRotation, noteRecoveryFile, rotateCa } from "./commands.ts";
import { finishRotation, waitsFor } from "./rotation.ts";
import { addMachines, bootstrappedCluster, DAY_MS, idOf, type LittleCluster } from "./testing/little-cluster.ts";
import { KEYS_PREFIX } from "./view.ts";

const order = (cluster: LittleCluster, isCompromised = false) => ({
  by: "ann",
  nowMs: cluster.clock.wallMs(),
  isCompromised,
});
const commit = ({ etcd }: LittleCluster, { conditions, writes }: Transaction) => etcd.commit(conditions, writes);
const phaseOf = ({ view }: LittleCluster) => view.caBundle?.rotation?.phase ?? "steady";
const trusted = ({ view }: LittleCluster) => view.caBundle?.trusted.map(({ id }) => id.replace(/_+$/, "")).join();
const issuers = ({ machines }: LittleCluster) =>
  [...machines].map(([name, { state }]) => `${name} ${state.own?.issuer.replace(/_+$/, "")}`).join();

function threeMachines(): LittleCluster {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "server", "m2");
  addMachines(cluster, "worker", "w1");
  return cluster;
}

it("rotates the CA when all machines have reported, and then drops the old one", () => {
  const cluster = threeMachines();
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  expect(() => rotateCa(cluster.view, order(cluster))).toThrow("is being rotated already");
  cluster.settle("m1", "w1");
  expect([phaseOf(cluster), trusted(cluster), waitsFor(cluster.view, cluster.clock.wallMs())]).toEqual([
    "spreading",
    "ca1,ca2",
    ["m2"],
  ]);
  cluster.settle();
  expect(phaseOf(cluster)).toBe("renewing");
  expect(issuers(cluster)).toBe("m1 ca2,m2 ca2,w1 ca2");
  // Ann's certificate is from the old CA until it has expired.
  expect(waitsFor(cluster.view, cluster.clock.wallMs())).toEqual(["ann"]);
  cluster.pass(8, "m1", "m2", "w1");
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
  expect(cluster.machines.get("m1")?.state.caKeys.map(({ id }) => id)).toEqual([idOf("ca2")]);
  // A client that knows only the old CA can still verify servers.
  expect(chainOf(cluster.view.caBundle ?? { trusted: [], issuing: "", links: [] })).toBe("linkCA ca2CA ca1");
});

it("drops the old CA earlier if the operator says so", () => {
  const cluster = threeMachines();
  expect(() => finishRotation(cluster.view)).toThrow("there is no new CA yet");
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  cluster.settle();
  commit(cluster, finishRotation(cluster.view));
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
});

it("does not wait for a certificate that was made with a clock far ahead", () => {
  const cluster = threeMachines();
  const ann = cluster.view.keys.get(idOf("ann"));
  const record = { ...ann, sinceMs: cluster.clock.wallMs() + 400 * DAY_MS };
  cluster.etcd.commit([], [{ type: "put", key: KEYS_PREFIX + idOf("ann"), value: JSON.stringify(record) }]);
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  cluster.settle();
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
});

it("lets a machine that was away return by its key", () => {
  const cluster = threeMachines();
  cluster.pass(3, "m1", "m2");
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  cluster.pass(9, "m1", "m2");
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
  cluster.start("w1");
  cluster.settle();
  expect(issuers(cluster)).toBe("m1 ca2,m2 ca2,w1 ca2");
});

it("begins again when the only server with the new key is gone", () => {
  const cluster = threeMachines();
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  // m1 announces its key, and is gone before anybody could fetch it.
  cluster.send("m1", { type: "view", view: cluster.view });
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["spreading", "ca1,ca2"]);
  cluster.machines.delete("m1");
  cluster.pass(1, "m2", "w1");
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["spreading", "ca1,ca3"]);
  expect(waitsFor(cluster.view, cluster.clock.wallMs())).toEqual(["m1"]);
  cluster.remove({ type: "machine", name: "m1", isCompromised: false });
  cluster.settle();
  expect([phaseOf(cluster), issuers(cluster)]).toEqual(["renewing", "m2 ca3,w1 ca3"]);
});

it("replaces a compromised CA without a link and without the tokens", () => {
  const cluster = threeMachines();
  cluster.token("c0000000", "worker");
  cluster.remove({ type: "machine", name: "m2", isCompromised: true });
  expect([phaseOf(cluster), cluster.view.tokens.size]).toEqual(["making", 0]);
  cluster.pass(1, "m1", "w1");
  expect([phaseOf(cluster), trusted(cluster), cluster.view.caBundle?.links]).toEqual(["steady", "ca2", []]);
  expect(cluster.machines.get("m2")?.state.caKeys.map(({ id }) => id)).toEqual([idOf("ca1")]);
  expect(() => abortRotation(cluster.view, order(cluster))).toThrow("the CA is not being rotated");
});

it("goes back to the old CA on request, in any phase", () => {
  const cluster = threeMachines();
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  cluster.settle("m1");
  commit(cluster, abortRotation(cluster.view, order(cluster)));
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca1"]);
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  cluster.settle();
  expect(phaseOf(cluster)).toBe("renewing");
  commit(cluster, abortRotation(cluster.view, order(cluster)));
  cluster.pass(8, "m1", "m2", "w1");
  expect([phaseOf(cluster), trusted(cluster), issuers(cluster)]).toEqual(["steady", "ca1", "m1 ca1,m2 ca1,w1 ca1"]);
});

it("remembers which CA the recovery file has", () => {
  const cluster = threeMachines();
  commit(cluster, rotateCa(cluster.view, order(cluster)));
  cluster.pass(8, "m1", "m2", "w1");
  expect(cluster.view.caBundle).toMatchObject({ issuing: idOf("ca2"), recovery: idOf("ca1") });
  expect(noteRecoveryFile(cluster.view, idOf("ca1"))).toBeUndefined();
  commit(cluster, noteRecoveryFile(cluster.view, idOf("ca2")) as Transaction);
  expect(cluster.view.caBundle?.recovery).toBe(idOf("ca2"));
});
