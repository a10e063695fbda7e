// A project keeps the host ports that it has, each for its protocol and address. Any other port must be unused.
import { DNS_PORT } from "@keelson/proxy/core";
import type { Settings } from "@keelson/service-records/schemas";

export interface HostPort {
  readonly port: number;
  readonly protocol: string;
  /** Undefined for all addresses of the machine. */
  readonly address?: string;
}

/** Ports of etcd and Kubernetes. A published port would capture their traffic. */
const SYSTEM_PORTS = [2379, 2380, 2381, 4001, 6443, 7001, 10_250];

/** Parses `[IP:]PORT/PROTOCOL`. */
export function parseHostPort(text: string): HostPort {
  const [, address, port, protocol = "tcp"] = /^(?:(.+):)?(\d+)\/(\w+)$/.exec(text) ?? [];
  return { port: Number(port), protocol, address };
}

/** Returns the host ports that the proxy opens for a service. */
export const listProxyPorts = ({
  listeners,
  ipv6Ports = [],
}: Pick<Settings, "listeners" | "ipv6Ports">): HostPort[] => [
  ...listeners.map(({ port }) => ({ port, protocol: "tcp" })),
  ...ipv6Ports.map(({ port }) => ({ port, protocol: "tcp", address: "[::]" })),
];

/** Reports whether the credential of a project may use a port. `foreign` are the ports of everybody else. */
export function mayUsePort(wanted: HostPort, own: readonly HostPort[], foreign: readonly HostPort[]): boolean {
  const { port, protocol, address } = wanted;
  const covers = (held: HostPort) =>
    held.port === port && held.protocol === protocol && (held.address === undefined || held.address === address);
  if (own.some(covers)) return true;
  const isReserved = !(port >= 1_024) || SYSTEM_PORTS.includes(port) || (port >= 49_153 && port <= DNS_PORT);
  return !isReserved && !foreign.some((one) => one.port === port);
}
