import { expect, it } from "vitest";
import { formatDisable, formatRestore, formatStop } from "./container-scripts.ts";
import { containerOf } from "./testing.ts";

const CONTAINERS = [
  containerOf("web", { dependsOn: ["db", "migrate"], restart: "always" }),
  containerOf("migrate", { dependsOn: ["db"], isRunning: false }),
  containerOf("db", { restart: "on-failure:3" }),
  containerOf("cache"),
];
const listCommands = (script: string) => script.match(/\b(?:stop|start|update|await_health) [^>|]+(?= [>|])/g);

it("stops an application before its database", () => {
  expect(listCommands(formatStop(CONTAINERS))).toEqual(["stop web", "stop db cache"]);
});

it("keeps the containers from starting at the next boot", () => {
  expect(listCommands(formatDisable(CONTAINERS))).toEqual(["update --restart=no web db"]);
});

it("restores the policies, and starts only what was running", () => {
  expect(listCommands(formatRestore(CONTAINERS))).toEqual([
    "update --restart=always web",
    "update --restart=on-failure:3 db",
    "start db cache",
    "start web",
  ]);
});

it("stops containers that depend on each other together", () => {
  const circle = [containerOf("a", { dependsOn: ["b"] }), containerOf("b", { dependsOn: ["a"] })];
  expect(listCommands(formatStop(circle))).toEqual(["stop a b"]);
});

it("waits for a healthy database, even if only a finished task connects it to the application", () => {
  const containers = [
    containerOf("web", { dependsOn: ["migrate"] }),
    containerOf("migrate", { dependsOn: ["db"], needsHealthy: ["db"], isRunning: false }),
    containerOf("db"),
  ];
  expect(listCommands(formatRestore(containers))).toEqual(["start db", "await_health db", "start web"]);
  expect(listCommands(formatStop(containers))).toEqual(["stop web", "stop db"]);
});
