// Spares are further surge replicas, with the numbers after the last regular one. They start while the canary is being watched, and their agents
// keep them from becoming ready until it has passed. Each one then adds to the availability budget, so that several replicas are replaced at once.
import { reservedBy, shortage } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit, SURGE } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { isProven, type Replica } from "./model.ts";
import { findReportedBytes } from "./room.ts";

const SPARES_MAX = 2;

/** Returns how many spares a service can use at most. */
export function limitSpares(spec: Spec): number {
  const { settings, runtime, noSurge } = spec;
  const mayListen = declaresPort(spec) || runtime.network === "bridge";
  if (noSurge !== undefined || settings.parallelism !== undefined || !mayListen) return 0;
  // A user who tunes the canary expects it to be the only copy of the new revision.
  if (settings.minReadyMs !== undefined) return 0;
  return Math.max(0, Math.min(SPARES_MAX, settings.replicas - 1));
}

const declaresPort = ({ runtime, settings }: Spec): boolean =>
  runtime.ports.length > 0 || settings.listeners.length > 0;

/** Reports whether a service is in the part of a deploy in which spares start. */
export const mayGetSpares = (record: ServiceRecord): boolean =>
  record.phase === "deploying" && record.good !== undefined && !isProven(record) && limitSpares(record.wanted) > 0;

/** Returns how many spares a deploy may start now. The surge replica needs room too. */
export function countRoomForSpares(view: ServiceView, record: ServiceRecord): number {
  const { name, wanted } = record;
  // The agents of 0.4.0 would send traffic to a spare at once.
  if (!mayGetSpares(record) || !view.fleet.supports("spares")) return 0;
  // A program that waits for no requests would begin its work before it is ready.
  if (!declaresPort(wanted) && !isCanaryListening(view, name)) return 0;
  const isMeasured = view.fleet.supports("spareAdmission") && findReportedBytes(view, name) !== undefined;
  const isSizeKnown = isMeasured || (wanted.reserve?.memoryBytes ?? 0) > 0;
  const perMachine = isSizeKnown ? SPARES_MAX + 1 : 1;
  const room = view.machinesFor(wanted).reduce((sum, id) => sum + countRoom(view, id, wanted, perMachine), 0);
  return Math.max(0, Math.min(limitSpares(wanted), room - 1));
}

function isCanaryListening({ fleet }: ServiceView, service: string): boolean {
  const unit = replicaUnit(service, SURGE);
  const target = fleet.unit(unit)?.target;
  const state = target === undefined ? undefined : fleet.states(unit).get(target);
  return state?.openPorts !== undefined && state.openPorts.length > 0;
}

/**
 * Returns how many additional replicas a machine can take by their reservations, up to `limit`. At least half of its capacity must stay free, so that a
 * spare does not take the place that another deploy needs. Its agent also checks the memory that is really free (room.ts).
 */
function countRoom(view: ServiceView, id: MachineId, { reserve }: Spec, limit: number): number {
  const machine = view.fleet.machine(id)?.record;
  const { jobs = [], machines: [own] = [] } = machine === undefined ? {} : view.fleet.clusterFor(machine);
  if (own === undefined || own.cordon !== undefined || own.isUnderPressure === true) return 0;
  const half = own.capacity && { memoryBytes: own.capacity.memoryBytes / 2, cpuMillis: own.capacity.cpuMillis / 2 };
  const fits = (count: number) => {
    const needed = reserve && { memoryBytes: count * reserve.memoryBytes, cpuMillis: count * reserve.cpuMillis };
    return shortage(needed, reservedBy(jobs), half) === undefined;
  };
  let count = limit;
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
