import { formatErrorChain, type UnitName } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";
import { parseReplicaUnit } from "../core/names.ts";
import { NOTHING_LISTENS } from "../core/readiness.ts";
import type { ServiceView } from "../core/view.ts";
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
  if (!/answers 4\d\d$/.test(problem ?? "") || replica.readiness.health === "healthy") return problem;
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
  { awaitedPorts = [], readiness }: Installed,
): Promise<string | undefined> {
  if (awaitedPorts.length === 0 || readiness.health === "healthy") return undefined;
  try {
    const { mainPid } = await manager.status(name);
    const open = mainPid === undefined ? new Set() : await host.readOpenPorts(mainPid);
    if (awaitedPorts.some((port) => open.has(port))) return undefined;
    return `${NOTHING_LISTENS} on port ${awaitedPorts.join(" or ")} of the container's address`;
  } catch (error) {
    return `its ports cannot be read: ${formatErrorChain(error)}`;
  }
}
