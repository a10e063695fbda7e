import type { WantedUnit } from "@keelson/fleet/internal";
import type { MachineId, UnitName } from "@keelson/types";
import type { ServiceView } from "../core/view.ts";
import { listArrivals } from "../core/volumes/queue.ts";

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
