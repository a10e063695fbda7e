// Checks that a takeover changes nobody's access: the same ports on the same addresses, under the same firewall rules.

import { GUARD_KEYS, nameOf } from "@keelson/compose";
import { judgeAdmission } from "@keelson/machine-guard/core";
import { serviceName } from "@keelson/services/definition";
import { parseJsonObject, quoteShellWord } from "@keelson/types";
import { publishedPorts, type UnitOption } from "@keelson/unit";
import { checkAddresses } from "./addresses.ts";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import {
  admitsEverybody,
  forwardsAll,
  hasDockerChain,
  listDockerOnly,
  listGuards,
  listKeelsonOnly,
  listMissingGuards,
  listOtherGuards,
  readIptablesRules,
  readNftablesRules,
} from "./firewall-rules.ts";
import type { DockerContainer } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { checkNetworks } from "./networks.ts";
import { comparePorts, isLoopback } from "./ports.ts";
import type { Comparison, Situation } from "./situation.ts";

type Parties = Pick<Comparison, "site" | "forgetData">;

const INGRESS_PORTS = [80, 443];

/** A computer without one of these programs has no rules of that kind. */
const PRINT = `print() { if command -v "$1" >/dev/null; then "$@"; fi; printf '\\0'; }
print iptables-save; print ip6tables-save; print nft --stateless list ruleset; print nft --json list ruleset
print sed -n 's/^ *//; s/:.*//p' /proc/net/dev; cat /proc/net/if_inet6 2>/dev/null || :`;

async function readFirewall(computer: Computer) {
  const [ip = "", ip6 = "", nft = "", json = "", names = "", addresses = ""] = (await computer.run(PRINT)).split("\0");
  // The fourth field is the scope, which is 00 for an address that other hosts can reach.
  const hasIpv6 = /^\S+ \S+ \S+ 00 \S+ +(?!docker|br-|\s)/m.test(addresses);
  return { computer, ip, ip6, nft, json, hasIpv6, interfaces: names.split("\n"), rules: readIptablesRules(ip) };
}
type Firewall = Awaited<ReturnType<typeof readFirewall>>;

const judgeIncoming = ({ json, ip, ip6 }: Firewall, port: number) =>
  judgeAdmission({ nft: parseJsonObject(json), ip, ip6 }, [port]);

export const isPublic = ({ ports }: DockerContainer): boolean => ports.some(({ address }) => !isLoopback(address));

/** Notes each port of the project as kept, or as a problem. */
export async function checkAccess(situation: Situation, findings: Findings): Promise<void> {
  const { site, project, docker, replicas } = situation;
  const successions = listSuccessions(replicas, docker.containers);
  const moving = successions.map(({ container }) => container);
  const leftOut = docker.containers.filter(({ service }) => project.leftOut.has(service));
  checkNetworks(situation, findings);
  checkHostNetwork(situation, moving, findings);
  if (docker.containers.every(({ attachments, ports }) => attachments.length + ports.length === 0)) return;

  const isElsewhere = site.address !== undefined;
  const theirs = await readFirewall(site.docker);
  const ours = isElsewhere ? await readFirewall(THIS_MACHINE) : theirs;
  const networks = [...docker.containers, ...docker.others].flatMap(({ attachments }) => attachments);
  for (const one of successions) comparePorts(one, { hasIpv6: theirs.hasIpv6, isElsewhere, networks }, findings);
  const addresses = replicas.flatMap(({ ports }) => ports).flatMap((port) => /^[\d.]+(?=:)/.exec(port)?.[0] ?? []);
  await checkAddresses(situation, THIS_MACHINE, addresses, findings);
  for (const container of leftOut) checkIngress(container, theirs, ours, findings);

  const exposed = [...moving, ...leftOut].find(isPublic);
  if (exposed !== undefined) checkDockerChain(theirs, exposed, findings);
  const rules = [...theirs.rules, ...readNftablesRules(theirs.nft)];
  const attached = moving.flatMap(({ attachments }) => attachments);
  for (const { chain, text } of isElsewhere ? [] : listDockerOnly(rules, attached))
    findings.refuse(
      `a firewall rule in ${chain} names a bridge or an address of Docker, and would not apply to the services: ${text}. Insert the same rule next to it for the interfaces rkt+ (rkt* in nftables) or the addresses 172.16.0.0/16, or write it without them`,
    );
  if (isElsewhere && moving.some(isPublic)) checkCopiedRules(situation, theirs, ours, findings);
}

/** The ingress replaces a proxy that is left out. It listens on the machine itself, so other rules apply to it. */
function checkIngress({ name, ports }: DockerContainer, theirs: Firewall, ours: Firewall, findings: Findings): void {
  for (const { port = 0, protocol } of ports) {
    if (protocol !== "tcp" || !INGRESS_PORTS.includes(port)) {
      findings.plan(`close port ${port}/${protocol} of ${name}`);
      continue;
    }
    const admitted = judgeIncoming(ours, port);
    const wasOpen = admitsEverybody(theirs.rules, port);
    if (admitted === "nobody" || (wasOpen && admitted === "some"))
      findings.refuse(
        `port ${port} of ${name} bypasses the firewall's rules for incoming connections, but the ingress does not. Open it first, for example with: ufw allow ${port}/tcp`,
      );
    else if (!wasOpen && admitted === "everybody")
      findings.refuse(
        `the chain DOCKER-USER restricts port ${port} of ${name}, but does not apply to the ingress. Add the same restriction to the firewall's rules for incoming connections`,
      );
    else findings.plan(`serve port ${port} with the ingress, in place of ${name}`);
  }
}

function checkDockerChain({ computer, ip, nft }: Firewall, exposed: DockerContainer, findings: Findings): void {
  const usesNftables = nft.includes("table ip docker-bridges") && forwardsAll(ip);
  if (!hasDockerChain(ip) && !usesNftables)
    findings.refuse(
      `Docker on ${computer.name} has not put its rules into iptables, so the ports of ${exposed.name} meet other firewall rules there than under Keelson. If the firewall was reloaded, restart Docker. Otherwise remove the ports for the move, and add them again afterwards`,
    );
}

/** Nothing says which ports a container opens in the network of its server, so their rules cannot be compared. */
export function checkHostNetwork(
  { site, forgetData }: Parties,
  containers: readonly DockerContainer[],
  findings: Findings,
) {
  if (site.address === undefined) return;
  for (const { name, service } of containers.filter(({ usesHostNetwork }) => usesHostNetwork)) {
    const consent = quoteShellWord(`${service}:firewall`);
    if (!forgetData.includes(`${service}:firewall`))
      findings.refuse(
        `${name} uses the network of its server, so its ports would meet another firewall. Restrict them there in the same way, and then add --forget-data ${consent}`,
      );
  }
}

/** A firewall does not move with the application. */
function checkCopiedRules({ site, forgetData }: Parties, from: Firewall, to: Firewall, findings: Findings): void {
  const consent = `${site.project}:firewall`;
  if (forgetData.includes(consent)) return;
  const list = ({ rules, nft }: Firewall) => [...listGuards(rules), ...listOtherGuards(rules, readNftablesRules(nft))];
  for (const { text } of listMissingGuards(list(from), list(to), to.interfaces))
    findings.refuse(
      `${to.computer.name} lacks a firewall rule that guards the published ports on ${from.computer.name}: ${text}. Add these rules in the same order, in front of any -j RETURN, and with the names of that server's interfaces. Have them restored at each boot. If the ports are restricted in another way, add --forget-data ${consent}`,
    );
}

/**
 * Refuses the way back if the firewall would guard a port less under Docker. The rules for incoming connections apply
 * to a port that the cluster's proxy serves, but not to one that Docker publishes.
 */
export async function checkReturningPorts(
  parties: Parties,
  containers: readonly DockerContainer[],
  units: readonly { readonly name: string; readonly options: readonly UnitOption[] }[],
  findings: Findings,
): Promise<void> {
  const { site } = parties;
  checkHostNetwork(parties, containers, findings);
  const exposed = containers.find(isPublic);
  if (exposed === undefined) return;
  const addresses = containers.flatMap(({ ports }) => ports).map(({ address }) => address);
  await checkAddresses(parties, site.docker, addresses, findings);
  const theirs = await readFirewall(site.docker);
  const ours = site.address === undefined ? theirs : await readFirewall(THIS_MACHINE);
  if (listGuards(ours.rules).length > 0) checkDockerChain(theirs, exposed, findings);
  if (site.address !== undefined) checkCopiedRules(parties, ours, theirs, findings);
  const attached = containers.flatMap(({ attachments }) => attachments);
  for (const { text } of listKeelsonOnly(theirs.rules, attached))
    findings.refuse(
      `a firewall rule on ${site.docker.name} names a bridge or an address of Keelson, and would not apply to Docker's containers: ${text}. Insert the same rule next to it for the interfaces br-+, or write it without them`,
    );
  for (const { name, service, ports } of containers) {
    const unit = units.find((one) => one.name === `${serviceName(site.project, nameOf(service))}@1.service`);
    for (const { port, protocol, address } of ports) {
      if (port === undefined || protocol !== "tcp" || isLoopback(address)) continue;
      const isProxied =
        unit === undefined
          ? INGRESS_PORTS.includes(port)
          : !publishedPorts(unit.options).some((one) => `:${one}`.endsWith(`:${port}/tcp`));
      if (isProxied && judgeIncoming(ours, port) !== "everybody" && admitsEverybody(theirs.rules, port))
        findings.refuse(
          `the firewall restricts port ${port}, but Docker would open it to everybody for ${name}. Add the restriction to the chain DOCKER-USER, or remove that port from the file`,
        );
    }
  }
}

/** Refuses the way back if only the cluster lets visitors in, keeps them out, or runs a job. Docker ignores `x-fleet`. */
export function checkReturningGuards({ project, forgetData }: Comparison, findings: Findings): void {
  const consent = `${project.name}:access`;
  if (forgetData.includes(consent)) return;
  for (const [name, service] of project.services) {
    const keys = ["Host", "Listen", "Schedule", ...GUARD_KEYS].filter(
      (key) => service.peek("x-fleet")?.peek(key) !== undefined,
    );
    if (keys.length > 0)
      findings.refuse(
        `Docker ignores x-fleet, so ${keys.join(" and ")} would no longer apply to ${name}. Set up the same for Docker, for example with a proxy or a cron job, and then add --forget-data ${consent}`,
      );
  }
}
