import type { WantedUnit } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { MachineId, UnitName } from "@keelson/types";
import { listArrivals } from "../backups/core/queue.ts";
import { isInService } from "../replicas/core/health/readiness.ts";
import type { AgentState } from "./host.ts";

/** Returns the replicas that keep running here until their replacements are ready. See `decideHandover`. */
export function* listStandIns(
  { fleet }: ServiceView,
  machineId: MachineId,
  installed: AgentState["replicas"],
): Iterable<[UnitName, WantedUnit]> {
  // A controller of 0.4.0 would never release them.
  if (!fleet.supports("standIns")) return;
  for (const [name, { hash, readiness }] of Object.entries(installed)) {
    const unit = fleet.unit(name);
    if (unit?.desired !== "launched" || !unit.displacedFrom?.includes(machineId)) continue;
    const isRunning = readiness.isStarted && readiness.health !== "draining";
    // A copy of another revision can only be left as it is, because its unit file has been replaced.
    if (hash === unit.hash ? isRunning : isInService(readiness))
      yield [name, { hash, raw: unit.raw, state: "launched" }];
  }
}

/**
 * Returns the replicas that are moving here with their volumes. They are loaded early, so that systemd's reload is not part of their pause.
 * Unlike a plain unit, a replica cannot be started by accident: its file of variables is still missing.
 */
export function* listPreloaded(view: ServiceView, machineId: MachineId): Iterable<[UnitName, WantedUnit]> {
  for (const name of listArrivals(view, machineId)) {
    const unit = view.fleet.unit(name);
    if (unit?.requirements.service !== undefined && unit.desired === "launched" && !unit.requirements.isRun)
      yield [name, { hash: unit.hash, raw: unit.raw, state: "loaded" }];
  }
}
