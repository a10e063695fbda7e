import type { Membership } from "@keelson/services/definition";
import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import type { DockerNetwork } from "./inventory.ts";
import { checkNetworks } from "./networks.ts";
import type { Situation } from "./situation.ts";
import { containerOf, NETWORK } from "./testing.ts";

type Side<Network> = Readonly<Record<"db" | "web", Network>>;

const OTHER = { ...NETWORK, name: "other" };
const INTERNAL = { ...NETWORK, isInternal: true };
const ISOLATING = { ...NETWORK, isIsolating: true };
const DEFAULT = { name: NETWORK.name };

const both = <Network>(network: Network): Side<Network> => ({ db: network, web: network });

/** Returns the refusals for two services, each of which has one network under Docker and one in the file. */
function check(theirs: Side<DockerNetwork>, ours: Side<Membership>): string {
  const containers = Object.entries(theirs).map(([service, network]) =>
    containerOf(service, { networks: [network.name], attachments: [network] }),
  );
  const replicas = Object.entries(ours).map(([service, network]) => ({ service, networks: [network] }));
  const findings = new Findings();
  checkNetworks({ docker: { containers, others: [] }, replicas } as unknown as Situation, findings);
  return findings.problems.join("\n");
}

it.each<[string, Side<DockerNetwork>, Side<Membership>]>([
  ["one network", both(NETWORK), both(DEFAULT)],
  ["two networks", { db: NETWORK, web: OTHER }, { db: DEFAULT, web: { name: "renamed" } }],
  ["an internal network", both(INTERNAL), both({ ...DEFAULT, isInternal: true })],
])("accepts %s on both sides", (_, theirs, ours) => {
  expect(check(theirs, ours)).toBe("");
});

it.each<[string, Side<DockerNetwork>, Side<Membership>]>([
  ["is internal, but the file does not say so", both(INTERNAL), both(DEFAULT)],
  ["Docker keeps shop-db-1 and shop-web-1 apart", both(ISOLATING), both(DEFAULT)],
  ["Docker keeps shop-db-1 and shop-web-1 apart", { db: NETWORK, web: OTHER }, both(DEFAULT)],
  ["but no network in the file", both(NETWORK), { db: DEFAULT, web: { name: "other" } }],
])("refuses: %s", (message, theirs, ours) => {
  expect(check(theirs, ours)).toContain(message);
});

it.for<[string[], string[], string[], number]>([
  [["other-db-1"], [], [], 1],
  [[], ["web"], [], 1],
  [["shop-cache-1"], ["elsewhere"], [], 0],
  [["other-db-1"], [], ["other-db-1:links"], 0],
])("with links to %j, links from outside to %j and the consent %j, refuses %i", ([own, theirs, forgetData, count]) => {
  const containers = [containerOf("web", { peers: own })];
  const others = [containerOf("db", { name: "other-db-1", peers: theirs })];
  const findings = new Findings();
  checkNetworks({ docker: { containers, others }, replicas: [], forgetData } as unknown as Situation, findings);
  expect(findings.problems).toHaveLength(count);
});
