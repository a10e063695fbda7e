import { expect, it } from "vitest";
import { planScale } from "../releases/core/commands/adjustments.ts";
import { propose, TestCluster } from "../testing/test-cluster.ts";
import { listHostRules, listListenerRules } from "../traffic/core/host-rules.ts";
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

const ALL_CLAIMS = Object.assign({}, ...Object.values(CLAIMS));

/** Returns the services to which the host and the port lead. */
function listOwners({ view }: TestCluster): string[] {
  const hosts = listHostRules(view.listedServices());
  return [...hosts, ...listListenerRules(view.listedServices(), hosts)].map(({ service }) => service);
}

it.for([
  ["web", "api"],
  ["api", "web"],
] as const)("moves a host and a port when %s and then %s have completed", ([first, second]) => {
  const cluster = new TestCluster().run(propose(ALL_CLAIMS)).run(propose({ name: "api" }));
  cluster.deploy([propose({ version: 2 }), propose({ name: "api", version: 2, ...ALL_CLAIMS })]);
  expect(listOwners(cluster.end(first, "complete"))).toEqual(["web", "web"]);
  expect(listOwners(cluster.end(second, "complete"))).toEqual(["api", "api"]);
});

it("returns an alias if the service that was to get it fails", () => {
  const cluster = new TestCluster().run(propose({ aliases: ["store"] }));
  cluster.deploy([propose({ version: 2 }), propose({ name: "api", aliases: ["store"] })]);
  cluster.end("web", "complete").end("api", "fail");
  expect(["web", "api"].map((name) => cluster.read(name).wanted.settings.aliases)).toEqual([["store"], []]);
});

it.for(["complete", "fail"] as const)("leaves a renamed service to the end of its deployment: %s", (event) => {
  const cluster = new TestCluster().run(propose(ALL_CLAIMS));
  cluster.deploy(propose({ name: "shop", ...ALL_CLAIMS }), { orphans: ["web"], isPruning: true });
  expect(listOwners(cluster)).toEqual(["web", "web"]);
  expect([...listOwners(cluster.end("shop", event)), cluster.read().phase]).toEqual(["web", "web", "deployed"]);
});

it("leaves a service with all of its hosts if one of its two successors fails", () => {
  const cluster = new TestCluster().run(propose(ALL_CLAIMS));
  const successors = [propose({ name: "a", ...CLAIMS["port 8000"] }), propose({ name: "b", hosts: ALL_CLAIMS.hosts })];
  cluster.deploy(successors, { orphans: ["web"], isPruning: true });
  expect(listOwners(cluster.end("a", "complete").end("b", "fail"))).toEqual(["web", "web"]);
  expect(cluster.read("a").wanted.settings.listeners).toEqual([]);
});

const publish = (name: string, flags: string) =>
  propose({ name, replicas: 1, text: `ExecStartPre=/rt-prepare image ${flags} -- serve` }, { network: "bridge" });

it.for([
  ["port 8000", publish("web", "--port=80-tcp:8000"), [publish("web", ""), publish("api", "--port=80-tcp:8000")]],
  [
    "the host api.example",
    propose(CLAIMS["the host api.example"]),
    [propose({ ports: [] }), propose({ name: "api", ...CLAIMS["the host api.example"] })],
  ],
] as const)("moves %s only with --no-revert if it could not return", ([subject, first, second]) => {
  const cluster = new TestCluster().run(first);
  expect(() => cluster.deploy(second)).toThrow(`if api fails, ${subject} cannot return to web`);
  expect(cluster.deploy(second, { mayRevert: false }).changes).toHaveLength(2);
});
