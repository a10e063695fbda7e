import { expect, it } from "vitest";
import type { Computer } from "./computer.ts";
import { Findings } from "./findings.ts";
import { checkIpv6Clients, checkRestrictions, checkUnevenRules, type Firewall } from "./firewall.ts";
import { readIptablesRules } from "./firewall-rules.ts";
import type { Site } from "./site.ts";
import { NETWORK } from "./testing.ts";

function firewallOf(rules: readonly string[], more: Partial<Firewall> = {}): Firewall {
  const ip = ["*filter", "-A FORWARD -j DOCKER-USER", ...rules.map((rule) => `-A ${rule}`)].join("\n");
  const computer = { name: "server" } as Computer;
  return { computer, ip, ip6: "", nft: "", json: "", hasIpv6: false, rules: readIptablesRules(ip), ...more };
}

const partiesOf = (...forgetData: string[]) => ({ site: { project: "shop" } as Site, forgetData });

function countProblems(check: (findings: Findings) => void): number {
  const findings = new Findings();
  check(findings);
  return findings.problems.length;
}

it("leaves it to the user to say that another server restricts the ports, even if it has the same rules", () => {
  const guarded = firewallOf(["DOCKER-USER -m conntrack --ctorigdst 192.0.2.1 -j DROP"]);
  expect(countProblems((found) => checkRestrictions(partiesOf(), guarded, guarded, found))).toBe(1);
  expect(countProblems((found) => checkRestrictions(partiesOf("shop:firewall"), guarded, guarded, found))).toBe(0);
  expect(countProblems((found) => checkRestrictions(partiesOf(), firewallOf([]), guarded, found))).toBe(0);
});

const OF_DOCKER = ["DOCKER-USER -o br-+ -j DROP"];
const OPENS_OURS = ["DOCKER-USER -d 172.16.0.0/16 -j ACCEPT"];
const LETS_OURS_OUT = ["DOCKER-USER -i rkt+ -j ACCEPT", "INPUT -i rkt+ -j ACCEPT"];

it.for<[string, string[], string[], number]>([
  ["a copy that has no effect", OF_DOCKER, OF_DOCKER, 1],
  ["the other server's own rule", [], OF_DOCKER, 0],
  ["a rule that opens only our ports", OPENS_OURS, OPENS_OURS, 1],
  ["rules that let our containers out", LETS_OURS_OUT, LETS_OURS_OUT, 0],
])("judges %s", ([, from, to, count]) => {
  const check = (found: Findings) => checkUnevenRules(partiesOf(), firewallOf(from), firewallOf(to), [NETWORK], found);
  expect(countProblems(check)).toBe(count);
});

const OPEN = { hasIpv6: true };
const CLOSED = { hasIpv6: true, ip6: "*filter\n:INPUT DROP [0:0]\nCOMMIT\n" };

it.for<[string, Partial<Firewall>, Partial<Firewall>, number]>([
  ["only the new server has IPv6", {}, OPEN, 1],
  ["only the old server filters it", CLOSED, OPEN, 1],
  ["the new server filters it", {}, CLOSED, 0],
  ["both are open", OPEN, OPEN, 0],
])("judges the IPv6 clients if %s", ([, from, to, count]) => {
  const check = (found: Findings) => checkIpv6Clients(firewallOf([], from), firewallOf([], to), [8080], found);
  expect(countProblems(check)).toBe(count);
});
