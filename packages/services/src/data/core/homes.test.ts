import { expect, it } from "vitest";
import { propose, TestCluster } from "../../testing/test-cluster.ts";

const define = (name: string, home: string | undefined, more = "") => ({
  ...propose({ name, replicas: 1, text: `StateDirectory=shared\n${more}` }),
  home,
});

it("pins a new service to the machine that has its directories", () => {
  const cluster = new TestCluster();
  cluster.deploy([define("db", "m2"), define("cron", undefined)]);
  expect(cluster.view.fleet.pin("db@1.service")).toMatchObject({
    machineId: "m2",
    volumes: ["/var/lib/shared"],
    created: [],
  });
});

it.each([
  ["the machine is unknown", [define("db", "m9")]],
  ["the file names a machine", [define("db", "m2", "[X-Fleet]\nMachineID=m1")]],
  ["the service must not be pinned", [define("db", "m2", "[X-Fleet]\nPin=false")]],
  ["another user of the volume has a different home", [define("db", "m2"), define("cron", "m1")]],
])("leaves the choice to the scheduler if %s", (_, proposals) => {
  const cluster = new TestCluster();
  cluster.deploy(proposals);
  expect(cluster.view.fleet.pin("db@1.service")).toBeUndefined();
});

it("prefers the machine on which another user of the volume has data", () => {
  const cluster = new TestCluster().pin("earlier@1.service", ["/var/lib/old"]);
  cluster.deploy([define("db", "m2"), define("cron", undefined, "StateDirectory=old")]);
  expect(cluster.view.fleet.pin("db@1.service")?.machineId).toBe("m1");
});

it("never takes a service away from its data", () => {
  const cluster = new TestCluster().pin("db@1.service", ["/var/lib/shared"]);
  cluster.deploy(define("db", "m2"));
  expect(cluster.view.fleet.pin("db@1.service")?.machineId).toBe("m1");
});

it("lets no restore start a service whose volumes are on different machines", () => {
  const cluster = new TestCluster().pin("rows.volume", ["/var/lib/shared"]).pin("log.volume", ["/var/lib/log"], "m2");
  const saved = { ...define("db", undefined, "StateDirectory=log"), places: undefined };
  expect(() => cluster.restore(saved)).toThrow("no machine has all its volumes");
});
