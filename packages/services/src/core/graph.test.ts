import { expect, it } from "vitest";
import { listEarlier, listNeeded, listReachable } from "./graph.ts";

const NEEDS: Record<string, string[]> = { web: ["migrate", "worker"], worker: ["web"], migrate: ["db"] };
const listDirect = (name: string) => NEEDS[name];

it("follows dependencies through other services", () => {
  expect(listReachable(["migrate", "cache"], listDirect)).toEqual(["migrate", "cache", "db"]);
});

it("lets a service need itself only in a cycle", () => {
  expect(listNeeded("migrate", listDirect)).toEqual(["db"]);
  expect(listNeeded("web", listDirect)).toEqual(["migrate", "worker", "db", "web"]);
});

it("gives no order to services that need each other", () => {
  expect(listEarlier("web", listDirect)).toEqual(["migrate", "db"]);
});
