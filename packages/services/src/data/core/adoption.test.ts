import { expect, it } from "vitest";
import { propose, TestCluster } from "../../testing/test-cluster.ts";

const SHARED = "/var/lib/shared";
const UNNAMED = "/var/lib/rkt/volumes/.units/db@1/%2Fdata";

const define = (home: string, paths: string[], text = "StateDirectory=shared") => ({
  ...propose({ name: "db", replicas: 1, text }),
  home,
  adopted: [{ index: 1, paths }],
});

it.each([
  ["a named volume", define("m2", [SHARED]), [SHARED]],
  ["an unnamed volume alone", define("m2", [UNNAMED], ""), [UNNAMED]],
])("pins a replica to %s, which must then exist", (_, proposal, paths) => {
  const cluster = new TestCluster();
  cluster.deploy(proposal);
  expect(cluster.view.fleet.pin("db@1.service")).toMatchObject({ machineId: "m2", volumes: paths, created: paths });
});

it("keeps what an earlier attempt has pinned on the same machine", () => {
  const cluster = new TestCluster().pin("db@1.service", [SHARED]);
  cluster.deploy(define("m1", [UNNAMED]));
  expect(cluster.view.fleet.pin("db@1.service")?.created).toEqual([UNNAMED, SHARED]);
});

it.each([
  [define("m2", ["/etc"]), "does not use all of those directories"],
  [define("m2", [UNNAMED.replace("db@", "other@")]), "does not use all of those directories"],
  ...["..", ".", ""].map((name): [ReturnType<typeof define>, string] => [
    define("m2", [UNNAMED.replace("%2Fdata", name)]),
    "does not use all of those directories",
  ]),
  [define("m9", [SHARED]), "does not allow that machine"],
  [define("m2", [SHARED], "StateDirectory=shared\n[X-Fleet]\nMachineID=m1"), "does not allow that machine"],
  [define("m2", [], "StateDirectory=shared\n[X-Fleet]\nPin=false"), "would also start on other machines"],
])("refuses a service that could start without its data (%#)", (proposal, message) => {
  expect(() => new TestCluster().deploy(proposal)).toThrow(message);
});

it("refuses a volume that another machine already has", () => {
  const cluster = new TestCluster().pin("earlier@1.service", [SHARED]);
  expect(() => cluster.deploy(define("m2", [SHARED]))).toThrow("earlier@1.service already has data on");
});
