import { expect, it } from "vitest";
import { leaversOf } from "./drain.ts";
import type { Job, Machine } from "./model.ts";
import { explain, globalsOn, reconcile } from "./reconcile.ts";
import { job, machine, show } from "./testing/fixtures.ts";

const B = machine("b");
const drained = (id: string): Machine => ({ ...machine(id), cordon: "drain" });
const up = (target: string) => ({ target, isUp: true });
const webs = (fleet: readonly string[], ...targets: string[]) =>
  targets.map((target, i) => job(`web@${i + 1}.service`, fleet, up(target)));

it("a cordoned machine keeps its units and gets only global ones", () => {
  const jobs = [job("old.service", [], up("a")), job("new.service"), job("all.service", ["Global=true"])];
  const view = { jobs, machines: [{ ...machine("a"), cordon: "cordon" } as const] };
  expect(show(reconcile(view))).toEqual(["new.service waits"]);
  expect(explain(view, "new.service")).toEqual([{ machineId: "a", isHere: false, refusal: "machine is cordoned" }]);
  expect([...globalsOn({ jobs, machines: [drained("a")] }, "a")]).toEqual(["all.service"]);
});

it.each<[string, Job[], string[]]>([
  ["without a budget all leave", webs([], "a", "a"), ["web@1.service: a -> b", "web@2.service: a -> b"]],
  ["one at a time", webs(["MinAvailable=2"], "a", "a", "b"), ["web@1.service: a -> b"]],
  ["a share is rounded up", webs(["MinAvailable=50%"], "a", "a", "a"), ["web@1.service: a -> b"]],
  ["a budget of zero", webs(["MinAvailable=100%"], "a", "b"), []],
  [
    "one that is not up does not count",
    [...webs(["MinAvailable=1"], "a"), job("web@9.service", [], { target: "b" })],
    [],
  ],
  ["one on a machine that is gone does not count", webs(["MinAvailable=1"], "a", "x"), ["web@2.service: x -> b"]],
  ["another template does not count", [...webs(["MinAvailable=1"], "a"), job("db@1.service", [], up("b"))], []],
  ["one that is not up leaves", [job("x.service", ["MinAvailable=1"], { target: "a" })], ["x.service: a -> b"]],
  [
    "one that fits nowhere else waits",
    webs(["MinAvailable=1", "Conflicts=web@*"], "a", "b"),
    ["web@1.service: a -> -", "web@1.service waits"],
  ],
  [
    "a unit stays with a peer that its budget keeps",
    [job("db.service", [], up("a")), job("side.service", ["MachineOf=db.service", "MinAvailable=1"], up("a"))],
    [],
  ],
])("drain: %s", (_title, jobs, want) => {
  expect(show(reconcile({ jobs, machines: [drained("a"), B] }))).toEqual(want);
});

it("two drains share a budget", () => {
  const view = { jobs: webs(["MinAvailable=2"], "a", "b", "c"), machines: [drained("a"), B, drained("c")] };
  expect(show(reconcile(view))).toEqual(["web@1.service: a -> b"]);
});

it("names the budget that keeps a unit, before the drain begins", () => {
  const jobs = [...webs(["MinAvailable=2"], "a", "b"), job("x.service", [], { target: "a" })];
  const blocker = "MinAvailable= of web@.service needs 2 active and has 2";
  expect(leaversOf({ jobs, machines: [machine("a"), B] }, "a")).toEqual([
    { name: "web@1.service", isUp: true, hasBudget: true, blocker },
    { name: "x.service", isUp: false, hasBudget: false },
  ]);
});
