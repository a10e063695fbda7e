import { HOLD_MS, type ProxiedService, type Slot } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { replicaUnit, specsOf } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { isFaulty } from "../../replicas/core/health/report.ts";

/** The part of this machine's state that decides about a hold. */
interface Observer {
  readonly machineId: MachineId;
  readonly nowMs: number;
  readonly replicas: ReadonlyMap<UnitName, { readonly isUnhealthy?: boolean }>;
}

const isServing = (slot: Slot | undefined): boolean => (slot?.peer ?? slot?.local ?? slot?.fallback) !== undefined;

/**
 * Returns the time until which the proxy holds the traffic of a service. A hold begins when the last ready replica of a pinned service is stopped on
 * purpose. It continues if the new replica fails, because a revert may follow, and it is never extended.
 */
export function findHoldDeadline(
  view: ServiceView,
  record: ServiceRecord,
  local: Observer,
  slots: readonly Slot[],
  previous: ProxiedService | undefined,
): number | undefined {
  if (previous === undefined || slots.some(isServing)) return undefined;
  if (record.good === undefined || record.phase === "destroying" || record.wanted.settings.replicas === 0)
    return undefined;
  const expected = [...slots.keys()].filter((i) => isExpected(view, record, replicaUnit(record.name, i), local));
  if (expected.some((i) => isServing(previous.slots[i]) && !isUnhealthy(view, replicaUnit(record.name, i), local)))
    return local.nowMs + HOLD_MS;
  const { holdUntilMs = 0 } = previous;
  // The clock may have been set back.
  return expected.length > 0 && holdUntilMs > local.nowMs ? Math.min(holdUntilMs, local.nowMs + HOLD_MS) : undefined;
}

/** Reports whether a replica is pinned, and nothing is known that would keep it down. */
function isExpected({ fleet }: ServiceView, record: ServiceRecord, name: UnitName, local: Observer): boolean {
  const unit = fleet.unit(name);
  if (unit?.desired !== "launched") return false;
  if (unit.requirements.volumes === undefined && !specsOf(record).some(({ hasVolumes }) => hasVolumes)) return false;
  const home = unit.target ?? fleet.pin(name)?.machineId;
  if (home !== undefined && home !== local.machineId && fleet.machine(home) === undefined) return false;
  // A replica that moves away from a drained machine keeps its target. One that stops for the drain loses it.
  if (unit.target !== undefined) return true;
  return unit.why === undefined && !Object.values(fleet.cordonsOf(home ?? "")).includes("drain");
}

function isUnhealthy({ fleet }: ServiceView, name: UnitName, local: Observer): boolean {
  const reported = fleet.states(name).get(fleet.unit(name)?.target ?? "");
  return local.replicas.get(name)?.isUnhealthy ?? isFaulty(reported);
}
