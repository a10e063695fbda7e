import type { Membership } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import type { Proposal } from "../../core/proposal.ts";
import { explainNames } from "../../credentials/core/names.ts";
import { explainNetworks } from "../../credentials/core/networks.ts";
import { proposeOneOff } from "../../jobs/core/one-off.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { planDestroy } from "./commands/removal.ts";
import { listNetworkFindings } from "./networks.ts";

function container(name: string, ...networks: (string | Membership)[]): Proposal {
  const given = networks.map((one) => (typeof one === "string" ? { name: one } : one));
  const settings = { name, networks: given.length === 0 ? undefined : given };
  return propose(settings, { project: name.split("-")[0], network: "bridge", isContainer: true });
}
const external = (name: string): Membership => ({ name, isExternal: true });
const JAIL: Membership = { name: "shop_jail", isInternal: true };

it.each<[string, Proposal[], boolean]>([
  ["the default network", [container("shop-web"), container("shop-db")], false],
  ["networks that separate nothing", [container("shop-web", "a", "b"), container("shop-db", "b")], false],
  ["separate networks", [container("shop-web", "a"), container("shop-db")], true],
  ["an internal network", [container("shop-web", JAIL)], true],
  ["an alias in a network", [container("shop-web", { name: "a", aliases: ["b"] })], true],
  ["a shared network", [container("shop-web"), container("blog-web", external("shop_default"))], true],
])("needs upgraded machines for %s", async (_, services, isNeeded) => {
  const deploy = async () => new TestCluster().setMachine("m2", { version: "0.5.0" }).deploy(services);
  const outcome = await deploy().then(() => "accepted", String);
  expect(outcome).toMatch(isNeeded ? /networks needs Keelson 0.6.0 .* upgrade m2/ : /^accepted$/);
  const cluster = new TestCluster();
  cluster.deploy(services);
  expect(listNetworkFindings(cluster.view)).toEqual([]);
  expect(listNetworkFindings(cluster.setMachine("m2", { version: "0.5.0" }).view)).toHaveLength(Number(isNeeded));
});

it("refuses a network that two projects take for their own, and networks for the machine's own", () => {
  const cluster = new TestCluster().run(container("shop_eu-web"));
  expect(() => cluster.deploy(container("shop-web", "shop_eu_default"))).toThrow("belongs to the project shop_eu");
  expect(() => cluster.deploy(propose({ networks: [JAIL] }))).toThrow("needs a container with a network of its own");
});

it("warns if a deploy of some services cuts them off from the others", () => {
  const start = () => new TestCluster().run(container("shop-web")).run(container("shop-db"));
  expect(start().deploy(container("shop-web", "shop_a")).warnings.join()).toContain("shares a network with shop-db");
  expect(start().deploy([container("shop-web", "shop_a"), container("shop-db")]).warnings).toEqual([]);
});

it("warns of an external network in which a service finds nobody", () => {
  const cluster = new TestCluster();
  expect(cluster.deploy(container("shop-web", external("edge"))).warnings.join()).toContain("no other project");
  expect(cluster.deploy(container("blog-web", external("edge"))).warnings).toEqual([]);
});

it("keeps the new networks when a deploy is reverted", () => {
  const cluster = new TestCluster().run(container("shop-web"));
  cluster.deploy(container("shop-web", JAIL));
  expect(cluster.end("shop-web", "fail").read("shop-web")).toMatchObject({
    wanted: { settings: { networks: [JAIL] } },
    failure: { kept: ["networks"] },
  });
});

it("keeps a network internal for those who have joined it when its project is destroyed", () => {
  const joiner = container("blog-web", external(JAIL.name));
  const cluster = new TestCluster().run(container("shop-web", JAIL)).run(joiner);
  cluster.command((view) => planDestroy(view, "shop-web"));
  expect(cluster.read("blog-web").wanted.settings.networks).toMatchObject([JAIL]);
  expect(() => cluster.deploy(joiner)).toThrow("the internal network shop_jail would be opened");
  cluster.deploy(container("blog-web", JAIL.name));
  expect(cluster.read("blog-web").wanted.settings.networks).toEqual([{ name: JAIL.name }]);
});

it.each<[string, Proposal, (cluster: TestCluster) => unknown]>([
  ["is destroyed", container("shop-worker", JAIL.name), (one) => one.command((view) => planDestroy(view, "shop-web"))],
  ["leaves it", container("blog-web", external(JAIL.name)), (one) => one.deploy(container("shop-web"))],
  ["is deployed alone without it", container("shop-worker", JAIL.name), (one) => one.deploy(container("shop-web"))],
])("keeps a network internal if the only service that says so %s", (_, member, act) => {
  const cluster = new TestCluster().run(container("shop-web", JAIL)).run(member);
  act(cluster);
  expect(cluster.read(member.name).wanted.settings.networks).toMatchObject([JAIL]);
});

it("opens a network for a service whose deployed file defines it as open", () => {
  const worker = container("shop-worker", JAIL.name);
  const cluster = new TestCluster().run(container("shop-web", JAIL)).run(worker);
  cluster.deploy([container("shop-web"), worker]);
  expect(cluster.read("shop-worker").wanted.settings.networks).toEqual([{ name: JAIL.name }]);
});

it("refuses a port of a Compose service that has only joined an internal network", () => {
  const publish = (...networks: Membership[]) =>
    propose(
      { name: "blog-web", networks, listeners: [{ port: 8000, target: 80 }] },
      { project: "blog", network: "bridge", isContainer: true, compose: { restart: "always" } },
    );
  const cluster = new TestCluster().run(container("shop-web", JAIL));
  expect(() => cluster.deploy(publish(external(JAIL.name)))).toThrow("port 8000, which Docker keeps closed");
  expect(cluster.deploy(publish(external(JAIL.name), { name: "blog_default" })).writes).not.toEqual([]);
});

it("gives a one-off command the networks of its service, but not its names or its namespace", () => {
  const source = container("shop-web", { ...JAIL, aliases: ["a"] });
  const options = [{ section: "Unit", name: "JoinsNamespaceOf", value: "shop-app@1.service" }];
  const job = proposeOneOff({ ...source, options }, [], "abc");
  expect(job.settings.networks).toEqual([JAIL]);
  expect(job.options).not.toContainEqual(options[0]);
});

it.each<[Proposal, string | undefined]>([
  [container("shop-new", "shop_front", JAIL), undefined],
  [container("shop-web", external("edge"), "shop_open"), undefined],
  [proposeOneOff(container("shop-web", external("edge")), [], "abc"), undefined],
  [container("shop-web", "blog_default"), "the network blog_default"],
  [container("shop-web", external("blog_default")), "the network blog_default"],
  [container("shop-web", "unused"), "the network unused"],
  [container("shop-web", external("shop_later")), "the network shop_later"],
  [container("shop-web", "shop_eu_default"), "the network shop_eu_default"],
  [container("shop-web", { ...external("edge"), isInternal: true }), "the network edge"],
  [container("shop-db", external("edge")), "the new name db in the network edge"],
  [container("shop-web", { ...external("edge"), aliases: ["api.example"] }), "the new name api.example"],
  [container("shop-db", "shop_open"), "the new name db in the network shop_open"],
])("lets the credential of a project keep, but not extend, what it shares (%#)", (candidate, refusal) => {
  const cluster = new TestCluster().run(container("shop-web", external("edge"), "shop_open"));
  cluster.deploy([container("blog-web", "blog_default", "edge", external("shop_open")), container("shop_eu-web")]);
  const others = ["blog-web", "shop_eu-web"].map((name) => cluster.read(name));
  const excess =
    explainNetworks(candidate, { own: [cluster.read("shop-web")], others }) ??
    explainNames(cluster.view, candidate, others);
  expect(excess?.slice(0, refusal?.length)).toBe(refusal);
});
