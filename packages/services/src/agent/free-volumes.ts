import type { ServicesContext } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { NotYetError, parseReplicaUnit } from "@keelson/service-records/schemas";
import { parseOptions, type UnitFile } from "@keelson/unit";
import { listVolumes, overlap } from "../data/core/volumes.ts";
import { hasEnded } from "./fence.ts";
import type { ReplicaHost } from "./host.ts";

/**
 * Keeps a replica from starting while a destroyed service still runs on one of its volumes, as after a rename. Only the machine can know that: if it was
 * cut off, the cluster has already forgotten the old replica, and the agent receives the stop and the start together.
 *
 * @throws NotYetError
 */
export async function requireFreeVolumes(
  { view, host, manager }: Pick<ServicesContext, "manager"> & { view: ServiceView; host: ReplicaHost },
  { name, content }: UnitFile,
): Promise<void> {
  for (const other of Object.keys(host.state.replicas)) {
    const service = parseReplicaUnit(other)?.service ?? "";
    const isLeaving = view.fleet.unit(other) === undefined || view.get("service", service)?.phase === "destroying";
    if (service === parseReplicaUnit(name)?.service || !isLeaving) continue;
    const own = listVolumes(parseOptions(content), name);
    const shared = listVolumes(parseOptions((await manager.content(other)) ?? ""), other).find(
      ({ path, isWritable }) => isWritable && own.some((volume) => overlap(volume.path, path)),
    );
    // A unit that is still in the registry may be about to start.
    if (shared !== undefined && (view.fleet.unit(other) !== undefined || !hasEnded(await manager.status(other))))
      throw new NotYetError(`${other} still runs on ${shared.path}`);
  }
}
