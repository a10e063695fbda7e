import { expect, it } from "vitest";
import { addMachineProblems, presentConditions } from "./conditions.ts";

const conditions = [
  { kind: "machine", name: "m1", type: "DiskPressure", severity: "problem", message: "full" },
  { kind: "machine", name: "m2", type: "RaidDegraded", severity: "notice", message: "rebuilding" },
  { kind: "cluster", name: "cluster", type: "BackupAdvice", severity: "notice", message: "advice" },
];

it("lists problems and notices, without the advice about backups", () => {
  expect(presentConditions(conditions)).toEqual([
    { text: "Error: machine m1: full", tone: "bad" },
    { text: "Warning: machine m2: rebuilding", tone: "busy" },
  ]);
});

it("marks only the machines with problems", () => {
  const machines = ["m1", "m2"].map((name) => ({ name, state: "running", facts: [], logs: [] }) as const);
  const state = { name: "", machines, units: [], hasQuorum: true, sides: [], lockHolders: [] };
  expect(addMachineProblems(state, conditions).machines.map(({ problem }) => problem)).toEqual(["full", undefined]);
});
