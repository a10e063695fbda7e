import { expect, it } from "vitest";
import { type Action, ROLES, type Role, whyForbidden } from "./roles.ts";

const ACTIONS: readonly Action[] = [
  "status",
  "logs",
  "unit-texts",
  "etcd-read",
  "etcd-write",
  "unit-run",
  "unit-write",
  "unit-state",
  "lock",
  "machine-run",
  "machine-write",
  "trust",
  "trust-report",
  "ca-key",
];

const allowed = (role: Role, machine?: string) =>
  ACTIONS.filter((action) => whyForbidden({ name: "m1", role }, action, machine) === undefined).join(" ");

it("allows each role what the design lists", () => {
  expect(ROLES.map((role) => `${role}: ${allowed(role)}`)).toEqual([
    "read: status logs",
    "operate: status logs unit-run machine-run",
    "admin: status logs unit-texts etcd-read etcd-write unit-run unit-write lock machine-run machine-write trust",
    "worker: status unit-texts lock",
    `server: ${ACTIONS.join(" ")}`,
    "deploy: ",
  ]);
});

it("allows a worker to write about itself only", () => {
  expect(allowed("worker", "m1")).toBe("status logs unit-texts unit-state lock trust-report");
  expect(allowed("worker", "m2")).toBe("status unit-texts lock");
});

it.each([
  ["read", "unit-run", "ann has the role read and may not start, stop and move units: this needs the role operate"],
  ["operate", "unit-write", "ann has the role operate and may not submit unit files: this needs the role admin"],
  ["admin", "ca-key", "ann has the role admin and may not receive the key of the CA: only machines may"],
  ["worker", "unit-state", "ann may report the states of units only for itself"],
] as const)("explains why %s may not %s", (role, action, why) => {
  expect(whyForbidden({ name: "ann", role }, action, "m2")).toBe(why);
});

it("refuses an action that the table lacks", () => {
  for (const action of ["reboot-all", "toString", "constructor"]) {
    expect(whyForbidden({ name: "m1", role: "server" }, action as Action)).toBe(`nobody may do "${action}"`);
  }
});
