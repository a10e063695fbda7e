import { expect, it } from "vitest";
import { hasRunSince, remember, type TakeoverRecord } from "./record.ts";
import { containerOf } from "./testing.ts";

const stopped = containerOf("db", { isRunning: false });
const record: TakeoverRecord = {
  version: 1,
  phase: "switched",
  containers: [remember(containerOf("db"))],
  copies: [],
  paths: [],
  services: [],
};

it.each([
  ["is still stopped", [stopped], false],
  ["has been removed", [], false],
  ["has been replaced by one that never ran", [{ ...stopped, id: "new", startedAt: "0001-01-01T00:00:00Z" }], false],
  ["runs", [containerOf("db")], true],
  ["was started and stopped again", [{ ...stopped, startedAt: "2027-01-01T11:00:00Z" }], true],
  ["has been replaced by one that ran", [{ ...stopped, id: "new" }], true],
])("knows whether Docker's data may have changed if its container %s", (_, containers, expected) => {
  expect(hasRunSince(record, containers)).toBe(expected);
});

it("keeps the restart policy that an earlier attempt has turned off", () => {
  const earlier = { ...record, containers: [remember(containerOf("db", { restart: "always" }))] };
  expect(remember(containerOf("db"), earlier).restart).toBe("always");
  expect(remember(containerOf("db", { restart: "on-failure" }), earlier).restart).toBe("on-failure");
});
