import { expect, it } from "vitest";
import { assessServerCount } from "./servers.ts";

it.each([
  ["a", []],
  ["aa", []],
  ["ab", ["notice"]],
  ["abc", []],
])("for the keys of the servers %s and of a worker, reports %j", (names, severities) => {
  const members = [...Array.from(names, (name) => ({ name, role: "server" })), { name: "w", role: "worker" }];
  expect(assessServerCount(members).map(({ severity }) => severity)).toEqual(severities);
});
