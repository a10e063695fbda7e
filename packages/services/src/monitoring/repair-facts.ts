import type { Fact } from "@keelson/fleet/internal";
import type { RepairRecord } from "../core/schemas.ts";
import type { ServiceView } from "../core/view.ts";

/** Returns the facts about automatic restarts and moves. */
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
  for (const { restarts, moves } of view.all("repair").values()) {
    for (const restart of restarts) yield describe(restart, "Restarting", "is being restarted on");
    for (const move of moves) yield describe(move, "Rescheduled", "is being moved away from");
  }
}
