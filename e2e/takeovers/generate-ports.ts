import type { Prng } from "@keelson/testkit";
import { ADDRESSES, type Obstacle, type Port, type PortRule, type ServerFeatures } from "./model.ts";

/** How many port numbers of the server each service may use. */
export const PORTS_PER_SERVICE = 20;
const PORTS_PER_ENTRY = 5;
/** A container's port is lower than the host's by this much, so that a rule for it concerns only one service. */
const TARGET_OFFSET = 12_000;
const BIND_ADDRESSES = [undefined, undefined, undefined, "127.0.0.1", ADDRESSES.server, ADDRESSES.serverPrivate];
const RULES: readonly PortRule[] = ["drop", "reject-container-port", "office-only", "office-only"];

/** Returns the ports of one service, with numbers from `first` on. */
export function generatePorts(random: Prng, server: ServerFeatures, first: number): Port[] {
  const length = random.pick([0, 1, 1, 1, 2, 3]);
  return Array.from({ length }, (_, index) => generatePort(random, server, first + index * PORTS_PER_ENTRY));
}

function generatePort(random: Prng, server: ServerFeatures, published: number): Port {
  const protocol = random.chance(0.2) ? "udp" : "tcp";
  const count = random.chance(0.15) ? 3 : 1;
  const address = random.pick(BIND_ADDRESSES);
  // UDP on IPv6 is an obstacle, and those have their own rate.
  const avoidsIpv6 = address === undefined && protocol === "udp";
  const rule = server.hasDockerUser && random.chance(0.5) ? random.pick(RULES) : undefined;
  return { ...makePlainPort(published), protocol, count, rule, address: avoidsIpv6 ? "0.0.0.0" : address };
}

/** Returns the further port that an obstacle needs, if any. `first` is the same as for `generatePorts`. */
export function listObstaclePorts(obstacle: Obstacle | undefined, first: number): Port[] {
  const port = makePlainPort(first + PORTS_PER_SERVICE - PORTS_PER_ENTRY);
  if (obstacle === "port without a host port") return [{ ...port, published: undefined }];
  if (obstacle === "UDP range on IPv6") return [{ ...port, protocol: "udp", count: 2 }];
  if (obstacle === "mode: ingress") return [{ ...port, isIngress: true }];
  if (obstacle === "rule that names Docker's bridge") return [port];
  return [];
}

function makePlainPort(published: number): Port {
  const target = published - TARGET_OFFSET;
  return { address: undefined, published, target, count: 1, protocol: "tcp", isIngress: false, rule: undefined };
}
