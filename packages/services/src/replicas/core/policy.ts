// What rkt must know about the replica of a Compose service. packages/pods/scripts/rt-policy reads the result, and works without fleetd.
import type { ReplicaInfo, ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, type ServiceRecord, SURGE } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";

/** Returns the variables for a replica, or undefined if it has no policy. Each run of a job starts fresh, and systemd counts its attempts. */
export function formatPolicy(
  { runtime, revision, layer }: Pick<ReplicaInfo, "runtime" | "layer"> & { readonly revision?: number },
  index: number,
  record: ServiceRecord | undefined,
): string | undefined {
  if (runtime.compose === undefined || runtime.isJob || revision === undefined) return undefined;
  const { restart, restartsMax, windowMs, input } = runtime.compose;
  const status = record?.ended?.find((one) => one.revision === revision && one.index === index)?.status;
  // A restore deploys code that has been ready before.
  const isOnTrial =
    record !== undefined && !record.isRestored && revision > Math.max(record.proven ?? 0, record.good?.revision ?? 0);
  const variables = {
    RKT_LAYER: layer,
    RKT_RESTARTS: status !== undefined || (restart === "once-ready" && isOnTrial) ? 0 : restartsMax,
    RKT_WINDOW: windowMs && Math.ceil(windowMs / 1_000),
    RKT_ENDED: status,
    RKT_INPUT: input,
  };
  return Object.entries(variables)
    .map(([name, value = ""]) => `${name}=${value}\n`)
    .join("");
}

/** Reports whether a replica that is not on this machine may return to its writable layer: it has no machine during a drain, or its service is stopped. */
export function mayReturn(view: ServiceView, name: UnitName, machineId: MachineId): boolean {
  const unit = view.fleet.unit(name);
  if (unit !== undefined) return (unit.target ?? machineId) === machineId;
  const { service = "", index = SURGE } = parseReplicaUnit(name) ?? {};
  const record = view.listedService(service);
  if (record === undefined || record.phase === "destroying" || index === SURGE) return false;
  // When a stopped service is scaled up, its units follow a moment later.
  return record.isStopped === true || record.wanted.settings.replicas === 0 || index <= record.wanted.settings.replicas;
}
