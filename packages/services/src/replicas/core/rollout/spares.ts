// Spares are further surge replicas, with the numbers after the last regular one. They start while the canary is being watched, and their agents
// keep them from becoming ready until it has passed. Each one then adds to the availability budget, so that several replicas are replaced at once.
import { reservedBy, shortage } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { isProven, type Replica } from "./model.ts";

const SPARES_MAX = 2;

/** Returns how many spares a service can use. One without a port gets none, because it would begin its work before it is ready. */
export function limitSpares({ settings, runtime, noSurge }: Spec): number {
  const hasPort = runtime.ports.length > 0 || settings.listeners.length > 0;
  if (noSurge !== undefined || settings.parallelism !== undefined || !hasPort) return 0;
  // A user who tunes the canary expects it to be the only copy of the new revision.
  if (settings.minReadyMs !== undefined) return 0;
  return Math.max(0, Math.min(SPARES_MAX, settings.replicas - 1));
}

/** Returns how many spares a deploy may start now. The surge replica needs room too. */
export function countRoomForSpares(view: ServiceView, record: ServiceRecord): number {
  const { wanted, good, phase } = record;
  if (phase !== "deploying" || good === undefined || isProven(record) || limitSpares(wanted) === 0) return 0;
  // Their agents would send traffic to a spare at once.
  if (!view.fleet.supports("spares")) return 0;
  const room = view.machinesFor(wanted).reduce((sum, id) => sum + countRoom(view, id, wanted), 0);
  return Math.max(0, Math.min(limitSpares(wanted), room - 1));
}

/**
 * Returns how many additional replicas a machine can take. At least half of its capacity must stay free, so that a spare does not take the place
 * that another deploy needs. Nobody knows the size of a replica that reserves no memory, so a machine takes only one of those.
 */
function countRoom(view: ServiceView, id: MachineId, { reserve }: Spec): number {
  const machine = view.fleet.machine(id)?.record;
  const { jobs = [], machines: [own] = [] } = machine === undefined ? {} : view.fleet.clusterFor(machine);
  if (own === undefined || own.cordon !== undefined || own.isUnderPressure === true) return 0;
  const half = own.capacity && { memoryBytes: own.capacity.memoryBytes / 2, cpuMillis: own.capacity.cpuMillis / 2 };
  const fits = (count: number) => {
    const needed = reserve && { memoryBytes: count * reserve.memoryBytes, cpuMillis: count * reserve.cpuMillis };
    return shortage(needed, reservedBy(jobs), half) === undefined;
  };
  let count = (reserve?.memoryBytes ?? 0) > 0 ? SPARES_MAX + 1 : 1;
  while (count > 0 && !fits(count)) count--;
  return count;
}

/** Reports whether a replica is a spare of this deploy, or of one that was abandoned. */
export const isSpare = (
  { wanted, good }: ServiceRecord,
  { index, revision }: Pick<Replica, "index" | "revision">,
): boolean =>
  good !== undefined && revision !== good.revision && index > wanted.settings.replicas && !wanted.runtime.isGlobal;

/** Returns why a replica that has passed its first check must not become ready yet, or undefined. */
export function explainWaitingSpare(view: ServiceView, unit: UnitName): string | undefined {
  const { service = "", index = 0 } = parseReplicaUnit(unit) ?? {};
  const record = view.get("service", service);
  const revision = replicaInfo(view.fleet.unit(unit)?.options ?? [])?.revision ?? 0;
  const isWaiting = record !== undefined && revision !== record.proven && isSpare(record, { index, revision });
  return isWaiting ? "it waits until the first new replica has stayed ready" : undefined;
}
