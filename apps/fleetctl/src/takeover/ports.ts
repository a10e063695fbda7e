// Compares the ports that Docker has published with those that the services will have. These functions are pure.
import { BlockList } from "node:net";
import type { Findings } from "./findings.ts";
import type { DockerContainer, DockerNetwork, DockerPort } from "./inventory.ts";
import type { Succession } from "./matching.ts";
import type { NewReplica } from "./replicas.ts";

export interface Surroundings {
  /** Whether clients can reach Docker's computer over IPv6. */
  readonly hasIpv6: boolean;
  /** Whether the services will run on another computer, which has other addresses. */
  readonly isElsewhere: boolean;
  /** All of Docker's networks that are in use. Their addresses disappear with Docker. */
  readonly networks: readonly DockerNetwork[];
}

const UPDATE = "and run docker compose up -d";

export const isLoopback = (address: string): boolean => address.startsWith("127.") || address === "::1";

function isInNetworks(address: string, networks: readonly DockerNetwork[]): boolean {
  const list = new BlockList();
  for (const subnet of networks.flatMap(({ subnets }) => subnets)) {
    const [first = subnet, length] = subnet.split("/");
    list.addSubnet(first, Number(length));
  }
  return list.check(address);
}

const formatPort = ({ address, port, protocol }: Omit<DockerPort, "target">): string =>
  `${address === "0.0.0.0" ? "" : `${address}:`}${port}/${protocol}`;

/** On another computer, the user has to replace a public or private address by one of that computer. */
const hideAddress = (port: string): string => port.replace(/^(?!127\.)[\d.]+:/, "ADDRESS:");

/** Notes each port of a container as published in the same way, or as a problem. */
export function comparePorts(
  { container, replica, isSurplus }: Succession<NewReplica>,
  surroundings: Surroundings,
  findings: Findings,
): void {
  const { name } = container;
  const normalize = (port: string) => (surroundings.isElsewhere ? hideAddress(port) : port);
  const ours = isSurplus ? [] : replica.ports.filter((port) => !port.startsWith("["));
  const theirs = container.ports.filter(({ address }) => !address.includes(":"));
  const unmatched = new Set(ours);
  for (const one of theirs) {
    const own = ours.find((port) => normalize(port) === normalize(formatPort(one)));
    if (own !== undefined) unmatched.delete(own);
    if (isInNetworks(one.address, surroundings.networks))
      findings.refuse(
        `${name} publishes ${formatPort(one)} on an address that disappears with Docker. Write another address in its ports, ${UPDATE}`,
      );
    else if (own !== undefined) findings.plan(`publish port ${own} of ${replica.service}`);
    else if (container.isRunning) findings.refuse(explainMissing(container, one, replica));
  }
  for (const port of [...unmatched, ...replica.proxiedPorts.map((one) => `${one}/tcp`)])
    if (!container.isRunning || !theirs.some((one) => `:${port}`.endsWith(`:${one.port}/${one.protocol}`)))
      findings.refuse(
        `the file would open port ${port} in another way than Docker does for ${name}. Remove any mode: ingress or Listen until after the takeover, ${UPDATE}`,
      );
  compareIpv6(container, replica, surroundings, findings);
}

function explainMissing({ name }: DockerContainer, one: DockerPort, replica: NewReplica): string {
  const { address, port, target, protocol } = one;
  if (port === undefined)
    return `Docker publishes port ${target} of ${name} on a random port. Name the port, as in 8080:${target}, or remove it, ${UPDATE}`;
  if (protocol === "tcp" && replica.proxiedPorts.includes(port))
    return `port ${port} of ${name} would pass the cluster's proxy, which hides the clients' addresses and meets other firewall rules. Remove mode: ingress until after the takeover`;
  return `Docker publishes ${formatPort(one)} of ${name}, but the file does not. Write ${address}:${port}:${target}/${protocol} in its ports, or make the containers match with docker compose up -d`;
}

/** Like Docker's own proxy, ours passes IPv6 clients of a TCP port on to the container's IPv4 address. */
function compareIpv6(container: DockerContainer, replica: NewReplica, { hasIpv6 }: Surroundings, findings: Findings) {
  const { name, ports, attachments } = container;
  // In a network with IPv6, Docker uses no proxy, so the container sees the addresses of its IPv6 clients.
  const hasDirectClients = hasIpv6 && attachments.some((network) => network.hasIpv6);
  const refuse = (what: string, { port, target, protocol }: DockerPort) =>
    findings.refuse(`${what}. Limit that port to IPv4 with 0.0.0.0:${port}:${target}/${protocol}, ${UPDATE}`);
  for (const one of ports.filter(({ port }) => port !== undefined)) {
    const isOpen = one.protocol === "tcp" && replica.ipv6Ports.some((port) => port === one.port);
    const isSame = ({ address, port, protocol }: DockerPort) =>
      address === "::" && port === one.port && protocol === one.protocol;
    // Even without an IPv6 address, the server's own programs may call localhost at ::1.
    const isKept = one.address === "::" && isOpen && !hasDirectClients;
    if (one.address.includes(":") && !isKept)
      refuse(`Keelson cannot serve the IPv6 clients of ${name} on port ${one.port} as Docker does`, one);
    else if (hasIpv6 && isOpen && !ports.some(isSame))
      refuse(`port ${one.port} of ${name} would open to IPv6 clients, which Docker does not admit`, one);
  }
}
