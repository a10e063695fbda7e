import { expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";

/** Returns a service with some directories below /var/lib. `rkt/volumes/NAME` is a named volume. */
const define = (name: string, directories: string, more = "", service: Partial<SimService> = {}) =>
  propose({ name, replicas: 1, text: `StateDirectory=${directories}\n${more}`, ...service });

const on = (machineId: string) => `[X-Fleet]\nMachineID=${machineId}`;
const locate = ({ view }: TestCluster, ...names: string[]) =>
  names.map((name) => view.fleet.pin(`${name}@1.service`)?.machineId);

/** Returns a cluster in which `db` runs on m2, with the named volume `rows`. */
const start = () => new TestCluster().run(define("db", "rkt/volumes/rows"), "m2");

it("brings new services to the data that one of them shares", () => {
  const cluster = start();
  cluster.deploy([define("cache", "socket"), define("worker", "rkt/volumes/rows socket", "", { version: 2 })]);
  expect(locate(cluster, "cache", "worker")).toEqual(["m2", "m2"]);
});

it("creates a new shared volume beside the data of a service that gains it", () => {
  const cluster = start();
  cluster.deploy([define("worker", "media"), define("db", "rkt/volumes/rows media")]);
  expect(locate(cluster, "worker")).toEqual(["m2"]);
});

it("refuses a new shared volume for services on different machines", () => {
  const cluster = start().run(define("web", "uploads"), "m1");
  const file = [define("web", "uploads media"), define("db", "rkt/volumes/rows media")];
  expect(() => cluster.deploy(file)).toThrow("First run fleetctl move web m2");
});

it("chooses one machine that has room for a chain of new volumes", () => {
  const cluster = new TestCluster().setMachine("m2", { capacity: { memoryBytes: 2 ** 32, cpuMillis: 1_000 } });
  const reserve = "[X-Fleet]\nReserve=memory=700M";
  cluster.deploy([define("a", "one", reserve), define("b", "two", reserve), define("c", "one two")]);
  expect(locate(cluster, "a", "b", "c")).toEqual(["m2", "m2", "m2"]);
});

it("leaves new services with a common volume to the scheduler", () => {
  const cluster = new TestCluster();
  cluster.deploy([define("a", "one"), define("b", "one two")]);
  expect(locate(cluster, "a", "b")).toEqual([undefined, undefined]);
});

it("keeps a service with its data when it mounts the directory above", () => {
  const cluster = new TestCluster().pin("app@1.service", ["/var/lib/app/uploads"], "m2");
  cluster.deploy(define("app", "app"));
  expect(cluster.view.fleet.pin("app@1.service")).toMatchObject({
    machineId: "m2",
    volumes: ["/var/lib/app", "/var/lib/app/uploads"],
  });
});

it.each<[string, Partial<SimService>]>([
  ["a service without replicas", { replicas: 0 }],
  ["a job", { isJob: true }],
])("pins %s before it has run, so that a move takes it along", (_, service) => {
  const cluster = start();
  cluster.deploy(define("dump", "rkt/volumes/rows dumps", "", service));
  expect(locate(cluster, "dump")).toEqual(["m2"]);
});

it("brings a new service to the machine that its partner names", () => {
  const cluster = new TestCluster();
  cluster.deploy([define("app", "uploads"), define("worker", "uploads", on("m2"))]);
  expect(locate(cluster, "app")).toEqual(["m2"]);
});

it.each([
  ["both name their machine", [define("a", "rkt/volumes/v", on("m1")), define("b", "rkt/volumes/v", on("m2"))]],
  ["they conflict", [define("a", "v", "[X-Fleet]\nConflicts=a@*", { replicas: 2 })]],
  ["a MachineID= says whose directory is meant", [define("a", "state", on("m1"))]],
  [
    "the volume may be on a device",
    [define("a", "rkt/volumes/rows own", "[Unit]\nRequires=rows-volume.service", { version: 2 })],
  ],
])("accepts a volume on several machines if %s", (_, file) => {
  const cluster = start().pin("other@1.service", ["/var/lib/state"], "m2").pin("old@1.service", ["/var/lib/own"]);
  expect(cluster.deploy(file).changes).toHaveLength(file.length);
});

it("still deploys services that already have a volume on different machines", () => {
  const cluster = start().pin("web@1.service", ["/var/lib/rkt/volumes/rows"], "m1");
  cluster.deploy(["db", "web"].map((name) => define(name, "rkt/volumes/rows", "", { version: 2 })));
  expect(locate(cluster, "db", "web")).toEqual(["m2", "m1"]);
});

it("does not prune a service because another machine has a volume of the same name", () => {
  const twin = define("web", "rkt/volumes/rows", on("m1"));
  const cluster = new TestCluster().run(define("db", "rkt/volumes/rows", on("m2")), "m2").run(twin, "m1");
  expect(() => cluster.deploy(twin, { orphans: ["db"], isPruning: true })).toThrow("add --forget-data rows");
});

it("does not stop a running service for a volume whose machine is offline", () => {
  const cluster = start().run(propose({ replicas: 1 }), "m1");
  const web = define("web", "rkt/volumes/rows", "", { version: 2 });
  expect(() => cluster.loseMachine("m2").deploy(web)).toThrow("web would stop and wait for m2");
});

it("waits for a deploy that is about to choose the machine of a volume", () => {
  const cluster = new TestCluster();
  cluster.deploy(define("app", "uploads"));
  expect(() => cluster.deploy(define("worker", "uploads", on("m2")))).toThrow("app is about to create the volume");
});

it("does not send a replica back to an offline machine that it has left with AtMostOnce=", () => {
  const cluster = new TestCluster().run(propose({ replicas: 1 }), "m1").pin("web@1.service", ["/var/lib/state"], "m2");
  expect(() => cluster.loseMachine("m2").deploy(define("web", "state"))).toThrow("web would stop and wait for m2");
});

it("adds no replica that still has its own copy of a shared volume from a time of conflicts", () => {
  const cluster = start().pin("db@2.service", ["/var/lib/rkt/volumes/rows"], "m1");
  const double = (more: string) => define("db", "rkt/volumes/rows", more, { replicas: 2 });
  expect(() => cluster.deploy(double(""))).toThrow("replica 2 would use its own copy of rows on m1");
  expect(cluster.deploy(double("[X-Fleet]\nConflicts=db@*")).changes).toHaveLength(1);
});
