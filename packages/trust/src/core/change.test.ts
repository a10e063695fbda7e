import type { Transaction } from "@keelson/coordination";
import { expect, it } from "vitest";
import { chainOf } from "./authority.ts";
import { finishChange, waitsFor } from "./change.ts";
import { abortReplacement, noteRecoveryFile, replaceAuthority } from "./commands.ts";
import { addMachines, DAY_MS, foundedCluster, idOf, type LittleCluster } from "./testing/little-cluster.ts";
import { KEYS_PREFIX } from "./view.ts";

const order = (cluster: LittleCluster, isStolen = false) => ({ by: "ann", nowMs: cluster.clock.wallMs(), isStolen });
const commit = ({ etcd }: LittleCluster, { conditions, writes }: Transaction) => etcd.commit(conditions, writes);
const phaseOf = ({ view }: LittleCluster) => view.authorities?.change?.phase ?? "steady";
const trusted = ({ view }: LittleCluster) => view.authorities?.trusted.map(({ id }) => id.replace(/_+$/, "")).join();
const issuers = ({ machines }: LittleCluster) =>
  [...machines].map(([name, { memory }]) => `${name} ${memory.own?.issuer.replace(/_+$/, "")}`).join();

function threeMachines(): LittleCluster {
  const cluster = foundedCluster();
  addMachines(cluster, "voter", "m2");
  addMachines(cluster, "worker", "w1");
  return cluster;
}

it("replaces the authority when all machines have reported, and then drops the old one", () => {
  const cluster = threeMachines();
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  expect(() => replaceAuthority(cluster.view, order(cluster))).toThrow("is being replaced already");
  cluster.settle("m1", "w1");
  expect([phaseOf(cluster), trusted(cluster), waitsFor(cluster.view, cluster.clock.wallMs())]).toEqual([
    "spreading",
    "ca1,ca2",
    ["m2"],
  ]);
  cluster.settle();
  expect(phaseOf(cluster)).toBe("renewing");
  expect(issuers(cluster)).toBe("m1 ca2,m2 ca2,w1 ca2");
  // Ann's certificate is from the old authority until it has expired.
  expect(waitsFor(cluster.view, cluster.clock.wallMs())).toEqual(["ann"]);
  cluster.pass(8, "m1", "m2", "w1");
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
  expect(cluster.machines.get("m1")?.memory.authorityKeys.map(({ id }) => id)).toEqual([idOf("ca2")]);
  // A client that knows only the old authority can still verify servers.
  expect(chainOf(cluster.view.authorities ?? { trusted: [], issuing: "", links: [] })).toBe("linkCA ca2CA ca1");
});

it("drops the old authority earlier if the operator says so", () => {
  const cluster = threeMachines();
  expect(() => finishChange(cluster.view)).toThrow("there is no new authority yet");
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  cluster.settle();
  commit(cluster, finishChange(cluster.view));
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
});

it("does not wait for a certificate that was made with a clock far ahead", () => {
  const cluster = threeMachines();
  const ann = cluster.view.keys.get(idOf("ann"));
  const record = { ...ann, sinceMs: cluster.clock.wallMs() + 400 * DAY_MS };
  cluster.etcd.commit([], [{ type: "put", key: KEYS_PREFIX + idOf("ann"), value: JSON.stringify(record) }]);
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  cluster.settle();
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
});

it("lets a machine that was away return by its key", () => {
  const cluster = threeMachines();
  cluster.pass(3, "m1", "m2");
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  cluster.pass(9, "m1", "m2");
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca2"]);
  cluster.start("w1");
  cluster.settle();
  expect(issuers(cluster)).toBe("m1 ca2,m2 ca2,w1 ca2");
});

it("begins again when the only voter with the new key is gone", () => {
  const cluster = threeMachines();
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  // m1 announces its key, and is gone before anybody could fetch it.
  cluster.send("m1", { type: "view", view: cluster.view });
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["spreading", "ca1,ca2"]);
  cluster.machines.delete("m1");
  cluster.pass(1, "m2", "w1");
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["spreading", "ca1,ca3"]);
  expect(waitsFor(cluster.view, cluster.clock.wallMs())).toEqual(["m1"]);
  cluster.remove({ type: "machine", name: "m1", isStolen: false });
  cluster.settle();
  expect([phaseOf(cluster), issuers(cluster)]).toEqual(["renewing", "m2 ca3,w1 ca3"]);
});

it("replaces a stolen authority without a link and without the tokens", () => {
  const cluster = threeMachines();
  cluster.token("c0000000", "worker");
  cluster.remove({ type: "machine", name: "m2", isStolen: true });
  expect([phaseOf(cluster), cluster.view.tokens.size]).toEqual(["making", 0]);
  cluster.pass(1, "m1", "w1");
  expect([phaseOf(cluster), trusted(cluster), cluster.view.authorities?.links]).toEqual(["steady", "ca2", []]);
  expect(cluster.machines.get("m2")?.memory.authorityKeys.map(({ id }) => id)).toEqual([idOf("ca1")]);
  expect(() => abortReplacement(cluster.view, order(cluster))).toThrow("the authority is not being replaced");
});

it("goes back to the old authority on request, in any phase", () => {
  const cluster = threeMachines();
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  cluster.settle("m1");
  commit(cluster, abortReplacement(cluster.view, order(cluster)));
  expect([phaseOf(cluster), trusted(cluster)]).toEqual(["steady", "ca1"]);
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  cluster.settle();
  expect(phaseOf(cluster)).toBe("renewing");
  commit(cluster, abortReplacement(cluster.view, order(cluster)));
  cluster.pass(8, "m1", "m2", "w1");
  expect([phaseOf(cluster), trusted(cluster), issuers(cluster)]).toEqual(["steady", "ca1", "m1 ca1,m2 ca1,w1 ca1"]);
});

it("remembers which CA the recovery file has", () => {
  const cluster = threeMachines();
  commit(cluster, replaceAuthority(cluster.view, order(cluster)));
  cluster.pass(8, "m1", "m2", "w1");
  expect(cluster.view.authorities).toMatchObject({ issuing: idOf("ca2"), recovery: idOf("ca1") });
  expect(noteRecoveryFile(cluster.view, idOf("ca1"))).toBeUndefined();
  commit(cluster, noteRecoveryFile(cluster.view, idOf("ca2")) as Transaction);
  expect(cluster.view.authorities?.recovery).toBe(idOf("ca2"));
});
