import { expect, it } from "vitest";
import { liveKeys } from "../members.ts";
import { addMachines, bootstrappedCluster, caOf, DAY_MS, idOf, LittleCluster } from "../testing/little-cluster.ts";
import type { Machine } from "./model.ts";
import { isSpent } from "./state.ts";
import { stepMachine, whyNotBootstrapped } from "./step.ts";

const members = (cluster: LittleCluster) => liveKeys(cluster.view).map(([, { name, role }]) => `${name} ${role}`);
const machineOf = (cluster: LittleCluster, name: string) => cluster.machines.get(name) as Machine;
const certificateOf = (cluster: LittleCluster, name: string) => machineOf(cluster, name).state.own?.certificate;

it("bootstraps a cluster: the first machine signs for itself, then writes itself and its operator", () => {
  const cluster = new LittleCluster();
  const ca = caOf("ca1");
  cluster.start("m1", { id: "first", secret: "s", ca: ca.id, servers: [] });
  expect(cluster.log).toEqual([]);
  const other = caOf("other");
  expect(whyNotBootstrapped(machineOf(cluster, "m1"), other.id)).toMatch(
    /not the CA that this machine's settings name/,
  );
  cluster.send("m1", { type: "bootstrapped", ca: other, firstAdmin: { id: idOf("eve"), name: "eve" } });
  expect(cluster.log).toEqual([]);
  cluster.send("m1", { type: "bootstrapped", ca, firstAdmin: { id: idOf("ann"), name: "ann" } });
  expect(cluster.log).toEqual(["m1 sign", "m1 publish"]);
  cluster.settle();
  expect(members(cluster)).toEqual(["ann admin", "m1 server"]);
  expect(machineOf(cluster, "m1").state.firstAdmin).toBeUndefined();
  expect(whyNotBootstrapped(machineOf(cluster, "m1"), ca.id)).toBe("this machine has a cluster already");
});

it("admits machines by tokens, and gives the CA's key to servers only", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "server", "m2");
  addMachines(cluster, "worker", "w1");
  expect(members(cluster)).toEqual(["ann admin", "m1 server", "m2 server", "w1 worker"]);
  const keys = ["m1", "m2", "w1"].map((name) => machineOf(cluster, name).state.caKeys.length);
  expect(keys).toEqual([1, 1, 0]);
  expect(cluster.view.tokens.get("b0000000")?.uses).toBe(0);
  // Any server can admit the next one.
  expect(machineOf(cluster, "w1").state.servers.map(({ host }) => host)).toEqual(["m1", "m2"]);
});

it("asks each server of a hint in turn, although the hint is repeated", () => {
  const cluster = new LittleCluster();
  cluster.start("m2", { id: "a0000000", secret: "s", ca: caOf("ca1").id, servers: [] });
  const servers = ["gone", "m1"].map((host) => ({ host, port: 1 }));
  let machine = machineOf(cluster, "m2");
  const asked = servers.flatMap(() => {
    const step = stepMachine({ ...machine, work: "pause" }, { type: "hinted", servers }, { nowMs: 0, roll: 0 });
    machine = step.machine;
    return step.effects.flatMap((effect) => (effect.do === "ask" ? effect.server : []));
  });
  expect(asked).toEqual(servers);
});

it("renews each day, and after a year without power", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "worker", "w1");
  cluster.log.length = 0;
  cluster.pass(3, "m1", "w1");
  expect(cluster.log.filter((line) => line === "w1 ask").length).toBe(3);
  expect(cluster.log.filter((line) => line === "m1 sign").length).toBe(3);
  cluster.pass(365);
  for (const name of ["m1", "w1"]) cluster.start(name);
  cluster.settle();
  const nowMs = cluster.clock.wallMs();
  for (const name of ["m1", "w1"]) expect(machineOf(cluster, name).state.own?.untilMs).toBe(nowMs + 7 * DAY_MS);
});

it("reports a new address at once, and gets a certificate for it", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "worker", "w1");
  cluster.log.length = 0;
  cluster.send("w1", { type: "moved", hosts: ["10.0.0.9"], address: { host: "10.0.0.9", port: 1 } });
  expect(cluster.log).toEqual(["w1 probe", "w1 commit", "w1 ask", "w1 publish"]);
});

it("leaves the address of a key to the machine that answers there", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "server", "m2");
  cluster.machines.set("clone", machineOf(cluster, "m2"));
  cluster.start("clone");
  const { revision } = cluster.etcd;
  cluster.settle();
  expect(machineOf(cluster, "clone").original?.host).toBe("m2");
  // Also while the original is off.
  const original = machineOf(cluster, "m2");
  cluster.machines.delete("m2");
  cluster.settle();
  expect(cluster.etcd.revision).toBe(revision);
  // After its next start the clone is a machine that has moved, and the original is the one that comes second.
  cluster.start("clone");
  cluster.settle();
  cluster.machines.set("m2", original);
  cluster.start("m2");
  cluster.settle();
  expect([cluster.view.seen.get(idOf("m2"))?.address?.host, machineOf(cluster, "m2").original?.host]).toEqual([
    "clone",
    "clone",
  ]);
});

it("sets a clock that is two days ahead to the cluster's time, and does not ask again at once", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "worker", "w1");
  const machine = { ...machineOf(cluster, "w1"), work: "ask", op: 99 } as const;
  const nowMs = cluster.clock.wallMs();
  const answer = cluster.ask("m1", { key: idOf("w1"), isMachine: true });
  const moment = { nowMs: nowMs + 2 * DAY_MS, roll: 0.5 };
  const { effects } = stepMachine(machine, { type: "answered", op: 99, answer }, moment);
  expect(effects.map((effect) => effect.do)).toEqual(["set-clock", "publish", "pause"]);
  expect(effects[0]).toEqual({ do: "set-clock", nowMs });
});

it("ends the membership of a removed machine, also if it was away, until it has a new token", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "server", "m2");
  cluster.remove({ type: "machine", name: "m2", isCompromised: false });
  cluster.settle("m1");
  expect(machineOf(cluster, "m1").state.revoked).toEqual([idOf("m2")]);
  expect(certificateOf(cluster, "m2")).toBeDefined();
  cluster.start("m2");
  cluster.send("m2", { type: "away" });
  const { state, problem } = machineOf(cluster, "m2");
  expect([state.isRemoved, state.own, state.caKeys, problem]).toEqual([
    true,
    undefined,
    [],
    "m2 was removed from the cluster",
  ]);
  const { settings } = machineOf(cluster, "m2");
  expect(isSpent(state, settings)).toBe(false);
  expect(isSpent(state, { ...settings, token: cluster.token("c0000000", "worker") })).toBe(true);
  expect(() => cluster.remove({ type: "machine", name: "m1", isCompromised: false })).toThrow(
    "m1 is the only machine that can issue certificates",
  );
});

it("continues after a crash between any two effects", () => {
  const cluster = new LittleCluster();
  const ca = caOf("ca1");
  const first = { id: "first", secret: "s", ca: ca.id, servers: [] };
  cluster.start("m1", first);
  cluster.send("m1", { type: "bootstrapped", ca, firstAdmin: { id: idOf("ann"), name: "ann" } });
  // Before it could write anything to etcd, the machine lost power twice.
  cluster.start("m1", first);
  cluster.start("m1", first);
  cluster.settle();
  expect(members(cluster)).toEqual(["ann admin", "m1 server"]);
});
