// A container that has no health check is ready when it listens on one of the ports that it publishes.

import type { ReplicaInfo } from "@keelson/service-records/core";
import { PORTS_MAX } from "@keelson/service-records/schemas";
import type { Proposal } from "../../core/proposal.ts";
import { NOTHING_LISTENS } from "./health/readiness.ts";

type AwaitedPorts = Required<Pick<ReplicaInfo, "awaitedPorts" | "loopbackPorts">>;

const NONE: AwaitedPorts = { awaitedPorts: [], loopbackPorts: [] };

/** Returns the TCP ports to which a container receives outside traffic, if nothing else would show that it works. */
export function findAwaitedPorts({ container, runtime, settings }: Proposal): AwaitedPorts {
  const { ports = [], hasHealthCheck = false } = container ?? {};
  const isChecked = runtime.ports.length > 0 || hasHealthCheck;
  // A service such as a VPN may use only its UDP port.
  const hasUdp = ports.some(({ protocol }) => protocol === "udp");
  if (runtime.network !== "bridge" || runtime.isJob || isChecked || hasUdp) return NONE;
  const published = ports.filter(({ protocol }) => protocol === "tcp");
  const listened = settings.listeners.map(({ target }) => target);
  const awaitedPorts = [...new Set([...published.map(({ port }) => port), ...listened])];
  if (awaitedPorts.length > PORTS_MAX) return NONE;
  const reachable = new Set([...published.flatMap(({ port, isLoopback }) => (isLoopback ? [] : port)), ...listened]);
  return { awaitedPorts, loopbackPorts: awaitedPorts.filter((port) => !reachable.has(port)) };
}

/**
 * Returns why a container is not ready, if it is not. `open` has the ports that other hosts can reach, and `bound` also those on its loopback.
 *
 * Files often publish an administrative port on 127.0.0.1 that the program opens to others only on request, as Jitsi's does. Such a program has started.
 */
export function explainClosedPorts(
  { awaitedPorts, loopbackPorts }: AwaitedPorts,
  { open, bound }: { readonly open: ReadonlySet<number>; readonly bound: ReadonlySet<number> },
): string | undefined {
  if (awaitedPorts.some((port) => open.has(port)) || loopbackPorts.some((port) => bound.has(port))) return undefined;
  const problem = `${NOTHING_LISTENS} on port ${awaitedPorts.join(" or ")} of the container's address`;
  return awaitedPorts.some((port) => bound.has(port))
    ? `${problem}, only on its 127.0.0.1: let the program listen on 0.0.0.0`
    : problem;
}
