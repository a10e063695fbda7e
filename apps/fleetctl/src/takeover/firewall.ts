// Reads the firewall of a computer, and refuses one under which other clients would reach the project.
import { admitsStrangers, judgeAdmission } from "@keelson/machine-guard/core";
import { parseJsonObject } from "@keelson/types";
import type { Computer } from "./computer.ts";
import type { Findings } from "./findings.ts";
import {
  forwardsAll,
  hasDockerChain,
  listFragileRules,
  listGuards,
  listOtherGuards,
  listUnevenRules,
  type Rule,
  readIptablesRules,
  readNftablesRules,
  type UnevenRule,
} from "./firewall-rules.ts";
import type { DockerContainer, DockerNetwork } from "./inventory.ts";
import type { Parties } from "./situation.ts";

/** A computer without one of these programs has no rules of that kind. */
const PRINT = `print() { if command -v "$1" >/dev/null; then "$@"; fi; printf '\\0'; }
print iptables-save; print ip6tables-save; print nft --stateless list ruleset; print nft --json list ruleset
cat /proc/net/if_inet6 2>/dev/null || :`;

export async function readFirewall(computer: Computer) {
  const [ip = "", ip6 = "", nft = "", json = "", addresses = ""] = (await computer.run(PRINT)).split("\0");
  // The fourth field is the scope, which is 00 for an address that other hosts can reach.
  const hasIpv6 = /^\S+ \S+ \S+ 00 \S+ +(?!docker|br-|\s)/m.test(addresses);
  return { computer, ip, ip6, nft, json, hasIpv6, rules: readIptablesRules(ip) };
}
export type Firewall = Awaited<ReturnType<typeof readFirewall>>;

export const judgeIncoming = ({ json, ip, ip6 }: Firewall, port: number) =>
  judgeAdmission({ nft: parseJsonObject(json), ip, ip6 }, [port]);

export function checkDockerChain({ computer, ip, nft }: Firewall, exposed: DockerContainer, findings: Findings): void {
  const usesNftables = nft.includes("table ip docker-bridges") && forwardsAll(ip);
  if (!hasDockerChain(ip) && !usesNftables)
    findings.refuse(
      `Docker on ${computer.name} has not put its rules into iptables, so the ports of ${exposed.name} meet other firewall rules there than under Keelson. If the firewall was reloaded, restart Docker. Otherwise remove the ports for the move, and add them again afterwards`,
    );
}

const listRules = ({ rules, nft, ip }: Firewall): Rule[] => [...rules, ...readNftablesRules(nft, ip)];

const BY_PORT = "replace it with a rule that matches the published port, as -m conntrack --ctorigdstport 8080 does";

const PROBLEMS: Readonly<Record<UnevenRule["side"], string>> = {
  docker: `applies to Docker's containers, but not to Keelson's. If it decides who reaches a port, ${BY_PORT}. Otherwise insert the same rule next to it for the interfaces rkt+ (rkt* in nftables) or the addresses 172.16.0.0/16, which stand for all of Keelson's containers`,
  "a part of docker": `applies to only some of Docker's containers, and Keelson's have no fixed addresses. If it decides who reaches a port, ${BY_PORT}`,
  keelson: `applies to Keelson's containers, but not to those of this project under Docker. If it decides who reaches a port, ${BY_PORT}. Otherwise insert the same rule next to it for the interfaces br-+`,
};

/** Refuses rules on the computer to which the project moves that would have another effect than they have now. */
export function checkUnevenRules(
  { site, forgetData }: Parties,
  from: Firewall,
  to: Firewall,
  networks: readonly DockerNetwork[],
  findings: Findings,
): void {
  const consent = `${site.project}:rules`;
  if (forgetData.includes(consent)) return;
  const current = new Set(listRules(from).map(({ text }) => text));
  // The other rules for our containers only let them out, which Docker arranges by itself.
  const guards = listGuards(to.rules).filter(
    ({ text }) => / -[do] /.test(text) || !/ -j (?:ACCEPT|RETURN)$/.test(text),
  );
  for (const { chain, text, side } of listUnevenRules(listRules(to), networks)) {
    if (!current.has(text) || (side === "keelson" && !guards.some((guard) => guard.text === text))) continue;
    findings.refuse(
      `the firewall rule "${text}" in ${chain} on ${to.computer.name} ${PROBLEMS[side]}. If it does not matter, add --forget-data ${consent}`,
    );
  }
}

/** On the same server, only DOCKER-USER is certain to come before the published ports of both sides. */
export function checkFragileRules({ site, forgetData }: Parties, { rules }: Firewall, findings: Findings): void {
  const consent = `${site.project}:rules`;
  for (const { text } of forgetData.includes(consent) ? [] : listFragileRules(rules))
    findings.refuse(
      `the firewall rule "${text}" depends on its place among Docker's own rules, and may stop applying. If it decides who reaches a port, put it into the chain DOCKER-USER, and match the port with -m conntrack --ctorigdstport PORT. Otherwise add --forget-data ${consent}`,
    );
}

/**
 * A firewall does not move with the application. Even the same rule can mean something else on another server, whose
 * interfaces, addresses and sets differ, so only the user can tell when the ports are protected there.
 */
export function checkRestrictions(
  { site, forgetData }: Parties,
  from: Firewall,
  to: Firewall,
  findings: Findings,
): void {
  const consent = `${site.project}:firewall`;
  const guards = [...listGuards(from.rules), ...listOtherGuards(from.rules, readNftablesRules(from.nft, from.ip))];
  if (guards.length === 0 || forgetData.includes(consent)) return;
  findings.refuse(
    `these firewall rules guard the published ports on ${from.computer.name}, and do not come along: ${guards.map(({ text }) => text).join("; ")}. Restrict the ports on ${to.computer.name}, and have that restored at each boot. Use its own interfaces and addresses, and match each port with -m conntrack --ctorigdstport PORT, because the containers get other bridges and addresses. Then add --forget-data ${consent}`,
  );
}

/** IPv6 clients pass a proxy, so only the rules for incoming connections keep them out, and the application takes them for local ones. */
export function checkIpv6Clients(from: Firewall, to: Firewall, ports: readonly number[], findings: Findings): void {
  const isOpen = ({ hasIpv6, json, ip, ip6 }: Firewall, port: number) =>
    hasIpv6 && admitsStrangers({ nft: parseJsonObject(json), ip, ip6 }, "ip6", port);
  for (const port of ports.filter((one) => isOpen(to, one) && !isOpen(from, one)))
    findings.refuse(
      `everybody could reach port ${port} over IPv6 on ${to.computer.name}, but cannot on ${from.computer.name}. Close it to IPv6 in the firewall's rules for incoming connections, or write 0.0.0.0:${port} in the file on both servers, and apply that change first`,
    );
}
