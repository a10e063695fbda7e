import { expect, it } from "vitest";
import { whyForbiddenInEtcd } from "./etcd-rights.ts";
import { idOf } from "./testing/little-cluster.ts";

const worker = { name: "w1", role: "worker", key: idOf("w1"), machineId: "own" } as const;
const reader = { name: "bob", role: "read", key: idOf("bob") } as const;
const FLEET = "/_coreos.com/fleet";

it.each([
  ["read", `${FLEET}/`, `${FLEET}0`, true],
  ["read", `${FLEET}/`, `${FLEET}1`, false],
  ["read", `${FLEET}/`, "\0", false],
  ["read", FLEET, `${FLEET}0`, false],
  ["read", `${FLEET}-data/saved/db.1`, "", true],
  ["write", `${FLEET}-data/saved/db.1`, "", false],
  ["read", `${FLEET}-data/revisions/db/1`, "", false],
  ["write", "coreos.com/updateengine/rebootlock/semaphore", "", true],
  ["write", "coreos.com/updateengine/", "\0", false],
  ["write", `${FLEET}/states/a.service/own`, "", true],
  ["write", `${FLEET}/states/a.service/own`, `${FLEET}/states/z`, false],
  ["write", `${"x".repeat(FLEET.length)}/states/a.service/own`, "", false],
  ["write", `${FLEET}/machines/own/cordon/update`, "", true],
  ["write", `${FLEET}/machines/own/cordon/operator`, "", false],
  ["write", `${FLEET}/machines/other/cordon/update`, "", false],
  ["read", `${FLEET}-data/mirrors/own`, "", true],
  ["write", `${FLEET}-data/mirrors/own`, "", true],
  ["write", `${FLEET}-data/mirrors/other`, "", false],
  ["write", `/_keelson/trust/seen/${worker.key}`, "", true],
] as const)("a worker may %s from %j to %j: %s", (verb, key, end, isAllowed) => {
  expect(whyForbiddenInEtcd(worker, { do: verb, key, end }) === undefined).toBe(isAllowed);
});

it("lets every role see the reboot lock, but not take it", () => {
  const range = { key: "coreos.com/updateengine/rebootlock/semaphore", end: "" };
  expect(whyForbiddenInEtcd(reader, { do: "read", ...range })).toBeUndefined();
  expect(whyForbiddenInEtcd(reader, { do: "write", ...range })).toContain("may not take the reboot lock");
});
