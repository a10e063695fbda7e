import type { Fact } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { RepairRecord } from "@keelson/service-records/schemas";
import { replicaUnit, SURGE } from "@keelson/service-records/schemas";
import { instancesOf } from "../core/units.ts";
import { readCurrentState } from "../replicas/core/rollout/observe.ts";

/** Returns the facts about automatic copies, restarts and moves, and about boots without a quorum. */
export function* listRepairFacts(view: ServiceView): Iterable<Fact> {
  const describe = (repair: RepairRecord["moves"][number], reason: string, action: string): Fact => ({
    id: `${reason} ${repair.atMs}`,
    kind: "unit",
    name: repair.unit,
    machineId: repair.machineId,
    reason,
    message: `${action} ${view.nameOf(repair.machineId)} because it ${repair.reason}`,
    isWarning: true,
  });
  for (const [id, { hasRunDetached, bootId }] of view.all("proxy"))
    if (hasRunDetached === true)
      yield {
        id: `detached ${bootId}`,
        kind: "machine",
        name: view.nameOf(id),
        reason: "RanLastState",
        message: "ran its last known state after it started, because it could not reach etcd",
        isWarning: true,
      };
  for (const service of view.all("service").keys())
    for (const unit of view.fleet.unit(replicaUnit(service, SURGE)) ? instancesOf(view, service) : []) {
      const { needsCopy, machineId = "" } = readCurrentState(view, unit) ?? {};
      const message = `on ${view.nameOf(machineId)} does not respond, so a fresh copy starts beside it`;
      if (needsCopy)
        yield {
          id: "copy",
          kind: "unit",
          name: unit.name,
          machineId,
          reason: "StartingCopy",
          message,
          isWarning: true,
        };
    }
  for (const { restarts, moves } of view.all("repair").values()) {
    for (const restart of restarts) yield describe(restart, "Restarting", "is being restarted on");
    for (const move of moves) yield describe(move, "Rescheduled", "is being moved away from");
  }
}
