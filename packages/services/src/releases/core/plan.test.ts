import { Definition, type ServiceRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { makeContentId, propose, TestCluster } from "../../testing/test-cluster.ts";
import { planRestart } from "./commands/adjustments.ts";
import { chooseSafeguards } from "./safeguards.ts";
import { transactionsOf } from "./transactions.ts";

const contents = [{ name: "a", content: makeContentId(1) }];

it.each([
  ["unchanged", "created", propose()],
  ["settings", "from 3 to 5 replicas", propose({ replicas: 5 })],
  ["revision", "unit file changed", propose({ version: 2 })],
  ["revision", "image web:2", { ...propose({ version: 2 }), image: "web:2" }],
  ["revision", "a changed, secret a changed", propose({}, { files: contents, secrets: contents })],
])("classifies a deploy as %s: %s", (kind, cause, proposal) => {
  expect(new TestCluster().run().deploy(proposal).changes).toMatchObject([{ kind, cause }]);
});

it.each<[Partial<ServiceRecord>, string, string]>([
  [{ phase: "deploying" }, "underway", "deploying"],
  [{ phase: "paused", failure: { reason: "", data: "starting" } }, "underway", "deploying"],
  [{ phase: "reverted", isReverted: true, failure: { reason: "" } }, "unchanged", "deployed"],
  [{ phase: "failed", good: undefined }, "revision", "deploying"],
  [{ phase: "destroying" }, "revision", "deploying"],
])("treats the same file after %j as %s", (before, kind, phase) => {
  const cluster = new TestCluster().run().update(before);
  expect([cluster.deploy(propose()).changes[0]?.kind, cluster.read().phase, cluster.read().failure]).toEqual([
    kind,
    phase,
    undefined,
  ]);
});

it.each([
  ["AtMostOnce=", propose({ fenceMs: 15_000 })],
  ["a local volume", propose({ replicas: 1, declared: ["/data"] })],
  ["no Port=", propose({}, { ports: [] })],
  ["two replicas would write", propose({ replicas: 1, text: "StateDirectory=a\n[X-Fleet]\nPin=false" })],
])("starts no surge replica: %s", (reason, proposal) => {
  expect(new TestCluster().run(proposal).read().wanted.noSurge).toContain(reason);
});

it("keeps ten revisions, the good one, and those that a release lists", () => {
  const cluster = new TestCluster().run();
  const restart = () => cluster.command((view, at) => planRestart(view, [propose({ version: 2 })], at));
  cluster.deploy(propose({ version: 2 }));
  for (let count = 0; count < 10; count++) restart();
  expect(restart().writes.filter(({ type }) => type === "delete")).toEqual([
    { type: "delete", key: cluster.view.dataKey("revisions/web/3") },
  ]);
  expect(cluster.read().history.map(({ revision }) => revision)).toEqual([1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
});

it("waits only for dependencies that are being deployed", () => {
  const cluster = new TestCluster().run(propose({ name: "cache" }));
  cluster.deploy([propose({ after: ["db", "cache"], afterStart: ["db", "cache"] }), propose({ name: "db" })]);
  expect(cluster.read()).toMatchObject({ after: ["db"], afterStart: ["db"] });
});

it.each([
  [true, undefined],
  [false, true],
])("next to a database with Surge=%s, tolerates exits: %s", (surge, mayExit) => {
  const cluster = new TestCluster().run();
  cluster.deploy([propose({ version: 2, reliesOnRestarts: true }), propose({ name: "db", surge })]);
  expect(cluster.read().mayExit).toBe(mayExit);
});

it("prunes at once only the orphan whose name is needed", () => {
  const cluster = new TestCluster().run(propose()).run(propose({ name: "other" }));
  const { displaced } = cluster.deploy(propose({ name: "shop", aliases: ["web"] }), {
    orphans: ["web", "other", "gone"],
    isPruning: true,
  });
  expect([displaced, cluster.read().phase, cluster.read("other").phase]).toEqual([["web"], "destroying", "deployed"]);
});

it("writes nothing in a dry run, and refuses a service that is defined twice", () => {
  expect(new TestCluster().deploy(propose(), { isDryRun: true, range: "10.16.0.0/12" }).writes).toEqual([]);
  expect(() => new TestCluster().deploy([propose(), propose()])).toThrow("also defines");
});

it("splits a deploy that is too large for one transaction, with dependencies first", () => {
  const proposals = Array.from({ length: 70 }, (_, i) => propose({ name: `s${i}`, after: i === 0 ? ["s69"] : [] }));
  expect(() => new TestCluster().deploy(proposals)).toThrow("too many");
  const batches = transactionsOf(proposals.map((proposal) => Definition.parse(proposal)));
  expect([batches.map(({ length }) => length), batches[0]?.[0]?.name]).toEqual([[40, 30], "s69"]);
});

it.each([
  ["--port=80-tcp:8080", ["AwaitedPort=80"]],
  ["--port=80-tcp:127.0.0.1:8080", ["AwaitedPort=80", "LoopbackPort=80"]],
  ["--port=80-tcp:127.0.0.1:8080 --port=80-tcp:8081", ["AwaitedPort=80"]],
  ["--port=80-tcp:8080 --health-cmd=true", []],
  ["--port=80-tcp:8080 --port=53-udp:53", []],
  ["--volume=a,kind=host,source=/srv/a", ["TimeoutStartSec=infinity"]],
])("safeguards a container with %s by %j", (flags, expected) => {
  const proposal = propose({ text: `ExecStartPre=/rt-prepare image ${flags}` }, { network: "bridge", ports: [] });
  expect(chooseSafeguards(new TestCluster().view, proposal).map(({ name, value }) => `${name}=${value}`)).toEqual(
    expected,
  );
});
