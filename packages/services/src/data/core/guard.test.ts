import { SERVICES_METADATA } from "@keelson/fleet/internal";
import { expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";

const [NAMED, UNNAMED] = ["/var/lib/rkt/volumes/db", "/var/lib/rkt/volumes/.units/web@1/%2Fdata"];
const PRUNE = { orphans: ["web"], isPruning: true };
const database = (changes: Partial<SimService> = {}) =>
  propose({ replicas: 1, declared: ["/data"], mounts: { "/data": "db" }, ...changes });

it.each([false, true])("refuses to leave a volume behind until the user names it (global: %s)", (isGlobal) => {
  const cluster = new TestCluster().run(database({ isGlobal }));
  const renamed = database({ isGlobal, mounts: { "/data": "rows" } });
  expect(() => cluster.deploy(renamed, { forgetData: ["other"] })).toThrow("volume db on m1 would be left behind");
  expect(cluster.deploy(renamed, { forgetData: ["db"] }).changes).toMatchObject([{ kind: "revision" }]);
});

it("refuses labels that take a global service away from its volumes", () => {
  const cluster = new TestCluster().run(database({ isGlobal: true }));
  cluster.setMachine("m2", { metadata: { [SERVICES_METADATA]: "1", zone: "b" } });
  const elsewhere = database({ isGlobal: true, text: "[X-Fleet]\nMachineMetadata=zone=b" });
  expect(() => cluster.deploy(elsewhere)).toThrow("on m1 would be left behind, since the service would leave");
  expect(cluster.deploy(elsewhere, { forgetData: ["db"] }).changes).toMatchObject([{ kind: "revision" }]);
});

it("pins a named volume to the machine of the unnamed one that it replaces", () => {
  const cluster = new TestCluster().run(database({ mounts: {} })).pin("web@1.service", [UNNAMED]);
  expect(() => cluster.deploy(database())).toThrow("--forget-data web:/data");
  cluster.deploy(database(), { forgetData: ["web:/data"] });
  expect(cluster.view.fleet.pin("web@1.service")).toEqual({ machineId: "m1", volumes: [NAMED], created: [] });
});

it("lets the name of a destroyed service be reused, but not with another volume", () => {
  const cluster = new TestCluster().pin("web@1.service", [NAMED]);
  expect(() => cluster.deploy(database({ mounts: { "/data": "rows" } }))).toThrow("left behind");
  expect(() => cluster.deploy(propose())).not.toThrow();
});

it("lets a takeover share a running service's volume if the user has named it", () => {
  const second = { ...database({ name: "pg" }), home: "m1", adopted: [{ index: 1, paths: [NAMED] }] };
  const cluster = new TestCluster().run(database());
  expect(() => cluster.deploy(second)).toThrow("already runs on the volume");
  expect(() => cluster.deploy(database({ name: "pg" }), { forgetData: ["db"] })).toThrow("already runs on the volume");
  expect(() => cluster.deploy(second, { forgetData: ["db"] })).not.toThrow();
});

it.each([
  ["destroy web to keep its data", database({ name: "pg" }), {}],
  ["add --prune", database({ name: "pg" }), { orphans: ["web"] }],
  ["--prune would destroy web", propose({ name: "pg" }), PRUNE],
])("refuses a rename: %s", (message, proposal, options) => {
  expect(() => new TestCluster().run(database()).deploy(proposal, options)).toThrow(message);
});

it("hands a volume over with --prune, and protects it before the heir has run", () => {
  const cluster = new TestCluster().run(database()).setMachine("m2", { version: "0.4.0" });
  expect(() => cluster.deploy(database({ name: "pg" }), PRUNE)).toThrow("upgrade m2");
  expect(cluster.setMachine("m2").deploy(database({ name: "pg" }), PRUNE).displaced).toEqual(["web"]);
  expect(() => cluster.deploy(propose({ name: "pg" }))).toThrow("left behind");
});

it.each([
  ["a backup job", [database({ name: "backup", isJob: true })]],
  ["a copy with its own volume", [database({ name: "pg", mounts: { "/data": "own" } })]],
  ["two writers in one command", [database({ version: 2 }), database({ name: "pg" })]],
])("allows %s", (_, proposals) => {
  expect(new TestCluster().run(database()).deploy(proposals).displaced).toEqual([]);
});

it("allows an empty copy on another machine only if the user names the volume", () => {
  const cluster = new TestCluster().run(database());
  const copy = database({ name: "pg", text: "[X-Fleet]\nMachineID=m2" });
  expect(() => cluster.deploy(copy)).toThrow("add --forget-data db");
  expect(cluster.deploy(copy, { forgetData: ["db"] }).displaced).toEqual([]);
});
