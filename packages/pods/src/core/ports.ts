import type { PodPlan } from "./plan.ts";
import { isIp, refuse } from "./values.ts";

/** A port of the machine that leads to one of a pod. */
export type PublishedPort = Extract<PodPlan["network"], { kind: "cni" }>["ports"][number];

/** Returns the ports of the machine that a pod publishes. */
export function publishedPorts({ network }: PodPlan): readonly PublishedPort[] {
  return network.kind === "cni" ? network.ports : [];
}

/** Returns the first port that is also one of `others`. Addresses are compared as for sockets: `0.0.0.0` and `::` include all others. */
export function findSharedPort(
  ports: readonly PublishedPort[],
  others: readonly PublishedPort[],
): PublishedPort | undefined {
  return ports.find((port) => others.some((other) => isShared(port, other)));
}

function isShared(a: PublishedPort, b: PublishedPort): boolean {
  if (a.hostPort !== b.hostPort || a.protocol !== b.protocol) return false;
  const [first, second] = [addressOf(a), addressOf(b)];
  if (first.includes(":") !== second.includes(":")) return false;
  return first === second || [first, second].some((address) => address === ANY || address === ANY_IPV6);
}

const ANY = "0.0.0.0";
const ANY_IPV6 = "[::]";

/** Returns an address in its shortest form. As in podman, a port without one belongs to IPv4. */
function addressOf({ hostIp = ANY }: PublishedPort): string {
  return new URL(`http://${hostIp.includes(":") ? `[${hostIp}]` : hostIp}/`).hostname;
}

/** Formats a port of the machine, such as `127.0.0.1:8080/tcp`. */
export function formatPort({ hostIp, hostPort, protocol }: PublishedPort): string {
  const address = hostIp === undefined ? "" : hostIp.includes(":") ? `[${hostIp}]:` : `${hostIp}:`;
  return `${address}${hostPort}/${protocol}`;
}

/** A published port. */
export interface PortRequest {
  readonly containerPort: number;
  readonly protocol: "tcp" | "udp" | "sctp";
  readonly hostPort: number;
  readonly hostIp?: string;
}

const PORT_MAX = 65_535;

/**
 * Parses rkt's `NAME:[HOSTIP:]HOSTPORT`. NAME is the container's port as `80-tcp`, `53-udp` or `80`. IPv6 addresses are in brackets.
 */
export function parsePort(flag: string, text: string): PortRequest {
  const match = /^(\d{1,5})(?:-(tcp|udp|sctp))?:(?:(\d{1,3}(?:\.\d{1,3}){3}|\[[0-9A-Fa-f:.]+\]):)?(\d{1,5})$/.exec(
    text,
  );
  if (match === null)
    refuse(flag, text, "is not PORT[-tcp|-udp]:[HOSTIP:]HOSTPORT, such as 80-tcp:8080 or 80:127.0.0.1:8080");
  const containerPort = Number(match[1]);
  const hostPort = Number(match[4]);
  if (containerPort < 1 || containerPort > PORT_MAX || hostPort < 1 || hostPort > PORT_MAX)
    refuse(flag, text, `has a port outside of 1 to ${PORT_MAX}`);
  const hostIp = match[3]?.replace(/^\[(.*)\]$/, "$1");
  if (hostIp !== undefined && !isIp(hostIp)) refuse(flag, hostIp, "is not an IP address");
  const protocol = (match[2] ?? "tcp") as PortRequest["protocol"];
  return { containerPort, protocol, hostPort, hostIp };
}
