import { expect, it } from "vitest";
import { pageOf } from "./page.ts";
import type { ClusterState, MachineState, UnitState } from "./state.ts";

const machine = (name: string, more: Partial<MachineState> = {}): MachineState => ({
  name,
  state: "running",
  etcd: "follower",
  facts: ["disk=ssd"],
  logs: ["etcd"],
  ...more,
});
const unit = (name: string, more: Partial<UnitState> = {}): UnitState => ({ unit: name, desired: "launched", ...more });
const RUNS = { active: "active", sub: "running" };
const state = (more: Partial<ClusterState> = {}): ClusterState => ({
  name: "default",
  machines: [machine("m1", { etcd: "leader" }), machine("m2"), machine("m3")],
  units: [],
  hasQuorum: true,
  sides: [],
  lockHolders: [],
  ...more,
});

it("shows machines with their roles, links and the buttons that fit their state", () => {
  const machines = [machine("m1"), machine("m2", { state: "stopped" }), machine("m3", { etcd: "leader" })];
  const page = pageOf(state({ machines, sides: [["m1"], ["m2", "m3"]] }), true);
  expect(page.machines.map(({ status, actions, isLeader }) => [status.text, actions.join(), isLeader])).toEqual([
    ["cut off", "kill,restore", false],
    ["no power", "restore", false],
    ["running", "kill,cut-off", true],
  ]);
  expect(page.machines.map(({ facts }) => facts)).toEqual([
    ["etcd: follower", "disk=ssd"],
    ["disk=ssd"],
    ["etcd: leader", "disk=ssd"],
  ]);
  expect(page.links).toEqual([
    { from: "m1", to: "m2", state: "off" },
    { from: "m1", to: "m3", state: "cut" },
    { from: "m2", to: "m3", state: "off" },
  ]);
});

it("has no buttons when the source cannot act", () => {
  expect(pageOf(state(), false).machines.flatMap(({ actions }) => actions)).toEqual([]);
});

it.each<[string, Partial<UnitState>, string, string]>([
  ["runs", { machine: "m1", ...RUNS }, "active (running)", "good"],
  ["was on a machine without power", { machine: "m2", ...RUNS }, "lost with its machine", "bad"],
  ["is on a frozen machine", { machine: "m3", ...RUNS }, "frozen", "busy"],
  ["is not reported yet", { machine: "m1" }, "starting", "busy"],
  ["has failed", { machine: "m1", active: "failed", sub: "failed" }, "failed", "bad"],
  ["has no machine", {}, "waits for a machine", "busy"],
  ["ran on a machine that is cut off", { machine: "m1", mayRun: true }, "may still run here", "busy"],
  ["is refused", { machine: "m1", active: "inactive", problem: "no" }, "refused by the machine", "bad"],
  ["shall not run", { desired: "inactive" }, "not wanted", "off"],
])("describes a unit that %s", (_, given, text, tone) => {
  const machines = [machine("m1"), machine("m2", { state: "stopped" }), machine("m3", { state: "paused" })];
  expect(pageOf(state({ machines, units: [unit("a.service", given)] }), true).units[0]?.status).toEqual({ text, tone });
});

it("identifies a unit by its name, so that it can be seen moving, and a global one by its machine as well", () => {
  const on = (name: string, at: string) => unit(name, { machine: at, ...RUNS });
  const page = pageOf(
    state({ units: [on("one.service", "m1"), on("all.service", "m2"), on("all.service", "m1")] }),
    true,
  );
  expect(page.units.map(({ key, logFrom }) => [key, logFrom])).toEqual([
    ["all.service on m1", "m1"],
    ["all.service on m2", "m2"],
    ["one.service", undefined],
  ]);
});

it("puts units that are down first and counts them", () => {
  const units = ["web@10.service", "web@9.service", "web@8.service"].map((name) =>
    unit(name, { machine: "m1", ...RUNS }),
  );
  const page = pageOf(state({ units: [...units, unit("z.service", { machine: "m1", active: "failed" })] }), true);
  expect(page.units.map(({ name }) => name)).toEqual(["z.service", "web@8.service", "web@9.service", "web@10.service"]);
  expect(page.labels.at(-1)).toEqual({ text: "1 unit is down", tone: "bad" });
});

it.each([
  [undefined, "reboot lock: unknown"],
  [[], "reboot lock: free"],
  [["m2"], "reboot lock: held by m2"],
])("shows the reboot lock of %j", (lockHolders, text) => {
  expect(pageOf(state({ lockHolders }), true).labels[1]?.text).toBe(text);
});

it("draws no links between more machines than can be told apart", () => {
  const machines = Array.from({ length: 64 }, (_, i) => machine(`m${i + 1}`));
  expect(pageOf(state({ machines }), true).links).toEqual([]);
});

it("shows both copies of a unit whose machine is cut off, and the unit keeps its key while it moves", () => {
  const left = unit("a.service", { machine: "m3", mayRun: true });
  const page = pageOf(state({ units: [unit("a.service", { machine: "m1", ...RUNS }), left] }), true);
  expect(page.units.map(({ key, machine: at, logFrom }) => [key, at, logFrom])).toEqual([
    ["a.service", "m1", undefined],
    ["a.service on m3", "m3", "m3"],
  ]);
});

it("keeps a lost machine, and counts the units that wait", () => {
  const machines = [machine("m1"), machine("m2", { state: "lost", sinceMs: 5 })];
  const { labels, machines: shown } = pageOf(state({ machines, units: [unit("a.service")] }), false);
  expect(labels.slice(2)).toEqual([{ text: "1 unit waits", tone: "busy" }]);
  expect(shown[1]).toMatchObject({ status: { text: "lost", tone: "bad" }, sinceMs: 5 });
});

it("links only the machines with an etcd member, and lists many machines with their problems first", () => {
  const workers = Array.from({ length: 10 }, (_, i) => machine(`w${i}`, { etcd: undefined }));
  const special = [
    machine("cordoned", { etcd: undefined, cordon: "cordon" }),
    machine("full", { etcd: undefined, problem: "the disk is full" }),
    machine("gone", { etcd: undefined, state: "lost", isWorker: true }),
  ];
  const units = [unit("a.service", { machine: "w7", active: "failed" })];
  const page = pageOf(state({ machines: [...state().machines, ...workers, ...special], units }), false);
  expect(page.links.map(({ from, to }) => from + to)).toEqual(["m1m2", "m1m3", "m2m3"]);
  expect(page.table?.slice(0, 5)).toEqual(["full", "gone", "w7", "cordoned", "m1"]);
  expect(page.machines.slice(-3).map(({ status }) => status.text)).toEqual(["cordoned", "degraded", "lost"]);
  expect(pageOf(state(), false).table).toBeUndefined();
});

it("shows a server whose etcd fails as a problem, and not as starting", () => {
  const page = pageOf(state({ machines: [machine("m1"), machine("m2", { etcd: "down", problem: "full" })] }), false);
  expect(page.machines[1]?.status).toEqual({ text: "etcd is down", tone: "bad" });
  expect(page.links).toEqual([{ from: "m1", to: "m2", state: "off" }]);
  expect(page.labels).toContainEqual({ text: "1 machine has a problem", tone: "bad" });
});
