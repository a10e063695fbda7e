import { expect, it } from "vitest";
import { planScale } from "../releases/core/commands/adjustments.ts";
import { propose, TestCluster } from "../testing/test-cluster.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { describeAmendments } from "./amendments.ts";

const CLAIMS = {
  "the host api.example": { hosts: [{ host: "api.example", prefix: "" }] },
  "port 8000": { listeners: [{ port: 8000, target: 80 }] },
  "the name store.fleet.internal": { aliases: ["store"] },
};

it.for(Object.entries(CLAIMS))("returns %s to a service that is reverted", ([subject, claim]) => {
  const cluster = new TestCluster().run(propose(claim));
  cluster.deploy([propose({ version: 2 }), propose({ name: "api", ...claim })]);
  cluster.end("api", "complete").end("web", "fail");
  expect(cluster.read().wanted.settings).toMatchObject(claim);
  expect(cluster.read("api").good?.settings).toMatchObject({ hosts: [], listeners: [], aliases: [] });
  expect(describeAmendments(cluster.read("api")).join()).toContain(subject);
});

it.for(Object.entries(CLAIMS))("refuses a restore that needs %s of another service", ([subject, claim]) => {
  const cluster = new TestCluster().run(propose({ name: "api", ...claim }));
  expect(() => cluster.restore(propose(claim))).toThrow(`conflicts with the service api, which has ${subject}`);
});

it("lets a user operate two services to which an older version has given the same host", () => {
  const claim = CLAIMS["the host api.example"];
  const cluster = new TestCluster().run(propose(claim)).run(propose({ name: "api" }));
  cluster.update({ wanted: cluster.read().wanted, good: cluster.read().wanted }, "api");
  cluster.command((view, at) => planScale(view, propose(claim), 5, at));
  expect(cluster.read().wanted.settings.replicas).toBe(5);
});

it.for([
  ["an existing", true, "first"],
  ["an existing", true, "last"],
  ["a new", false, "first"],
  ["a new", false, "last"],
] as const)("leaves a host and a port where they were if %s service (%s) fails %s", ([, exists, order]) => {
  const logins = [{ user: "ann", hash: `{SHA}${"a".repeat(27)}=` }];
  const hosts = CLAIMS["the host api.example"].hosts;
  const cluster = new TestCluster()
    .run(propose({ hosts, logins }))
    .run(propose({ name: "mail", ...CLAIMS["port 8000"] }));
  if (exists) cluster.run(propose({ name: "api" }));
  const receiver = propose({ name: "api", version: 2, hosts, ...CLAIMS["port 8000"] });
  cluster.deploy([propose({ version: 2 }), propose({ name: "mail", version: 2 }), receiver]);
  if (order === "first") cluster.end("api", "fail");
  cluster.end("web", "complete").end("mail", "complete");
  if (order === "last") cluster.end("api", "fail");
  expect(listHostRules(cluster.view.listedServices())).toMatchObject([{ service: "web", logins }]);
  expect(cluster.read("mail").good?.settings.listeners).toMatchObject([{ port: 8000 }]);
  expect(cluster.read("api").wanted.settings).toMatchObject({ hosts: [], listeners: [] });
});

it("returns no host to its earlier owner once the move has succeeded", () => {
  const claim = CLAIMS["the host api.example"];
  const cluster = new TestCluster().run(propose(claim));
  const file = [propose({ version: 2 }), propose({ name: "gateway", ...claim })];
  cluster.deploy(file);
  cluster
    .end("web", "complete")
    .end("gateway", "complete")
    .restore(...file);
  expect(cluster.end("gateway", "fail").read().wanted.settings.hosts).toEqual([]);
});
