import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { formatErrorChain, type UnitName } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";
import { explainClosedPorts } from "../replicas/core/awaited-ports.ts";
import { isReady } from "../replicas/core/health/report.ts";
import type { Installed, ReplicaHost } from "./host.ts";

interface Machine {
  readonly view: ServiceView;
  readonly host: ReplicaHost;
  readonly manager: UnitManager;
}

/**
 * Checks the port of a replica, and returns the problem, if any. An application with a list of allowed hosts refuses `localhost`, so a replica that is not
 * ready is also asked with the service's first host name. The name that passes is noted in the replica. Never rejects.
 */
export async function probeReplica(
  { view, host }: Machine,
  name: UnitName,
  replica: Installed,
  port: number,
  timeoutMs: number,
): Promise<string | undefined> {
  const { healthPath } = replica.runtime;
  const problem = await host.probe(replica.address, port, healthPath, timeoutMs, replica.healthHost);
  // Only a client error can be about the host name.
  if (!/answers 4\d\d$/.test(problem ?? "") || isReady(replica.readiness)) return problem;
  const other = view
    .get("service", parseReplicaUnit(name)?.service ?? "")
    ?.wanted.settings.hosts[0]?.host.replace("*", "www");
  if (other === undefined || other === replica.healthHost) return problem;
  const second = await host.probe(replica.address, port, healthPath, timeoutMs, other);
  if (second === undefined) replica.healthHost = other;
  return second;
}

/** Returns the problem of a container that has not opened any of its published ports yet. Never rejects. */
export async function checkAwaitedPorts(
  { host, manager }: Machine,
  name: UnitName,
  { awaitedPorts = [], loopbackPorts = [], readiness }: Installed,
): Promise<string | undefined> {
  if (awaitedPorts.length === 0 || isReady(readiness)) return undefined;
  try {
    const { mainPid } = await manager.status(name);
    const read = async (hasLoopback: boolean) =>
      mainPid === undefined ? new Set<number>() : await host.readOpenPorts(mainPid, { hasLoopback });
    // In this order, a port that opens between the two reads is not taken for one on the loopback.
    const bound = await read(true);
    return explainClosedPorts({ awaitedPorts, loopbackPorts }, { bound, open: await read(false) });
  } catch (error) {
    return `its ports cannot be read: ${formatErrorChain(error)}`;
  }
}
