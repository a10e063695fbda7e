// Checks that a takeover changes nobody's access: the same ports on the same addresses, under the same firewall rules.

import { GUARD_KEYS, nameOf } from "@keelson/compose";
import { serviceName } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { publishedPorts, type UnitOption } from "@keelson/unit";
import { checkAddresses } from "./addresses.ts";
import { THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import {
  checkDockerChain,
  checkFragileRules,
  checkIpv6Clients,
  checkRestrictions,
  checkUnevenRules,
  type Firewall,
  judgeIncoming,
  readFirewall,
} from "./firewall.ts";
import { admitsEverybody, listGuards } from "./firewall-rules.ts";
import type { DockerContainer } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { checkNetworks } from "./networks.ts";
import { comparePorts, isLoopback } from "./ports.ts";
import type { Comparison, Parties, Situation } from "./situation.ts";

const INGRESS_PORTS = [80, 443];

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
  const attached = moving.flatMap(({ attachments }) => attachments);
  checkUnevenRules(situation, theirs, ours, attached, findings);
  if (!isElsewhere && exposed !== undefined) checkFragileRules(situation, theirs, findings);
  if (!isElsewhere || exposed === undefined) return;
  checkRestrictions(situation, theirs, ours, findings);
  const ipv6Ports = replicas.flatMap((replica) => replica.ipv6Ports);
  checkIpv6Clients(theirs, ours, ipv6Ports, findings);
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
  const attached = containers.flatMap(({ attachments }) => attachments);
  checkUnevenRules(parties, ours, theirs, attached, findings);
  if (site.address === undefined) checkFragileRules(parties, ours, findings);
  else {
    checkRestrictions(parties, ours, theirs, findings);
    const open = containers
      .flatMap(({ ports }) => ports)
      .filter((one) => one.address === "::" && one.protocol === "tcp");
    const ipv6Ports = open.flatMap(({ port }) => port ?? []);
    checkIpv6Clients(ours, theirs, ipv6Ports, findings);
  }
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
