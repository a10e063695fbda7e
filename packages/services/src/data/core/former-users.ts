// A pin also names the volumes that its service has given up, and the unit file tells them from those in use. A service
// without replicas has no unit file, so the change that gives it other volumes has to note that itself.
import type { Condition, Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, type VolumeRecord } from "@keelson/service-records/schemas";
import { parseRequirements, parseUnitName } from "@keelson/unit";
import { wantsReplicas } from "../../core/progress.ts";
import type { Proposed } from "../../core/proposal.ts";
import { isWithin, NAMED } from "./volumes.ts";

/** Returns the changes to `formerUsers` for the services that get a revision while they are stopped or scaled to 0. */
export function noteFormerUsers(
  view: ServiceView,
  changes: readonly Proposed[],
): { condition: Condition; write: Write }[] {
  const idle = changes.filter(({ record }) => !wantsReplicas(record));
  const updates = [];
  for (const volume of idle.length === 0 ? [] : view.all("volume").values()) {
    const formerUsers = listFormerUsers(view, volume, idle);
    if (formerUsers.join() === (volume.formerUsers ?? []).join()) continue;
    const record = { ...volume, formerUsers: formerUsers.length === 0 ? undefined : formerUsers };
    updates.push({ condition: view.unchanged("volume", volume.id), write: view.put("volume", volume.id, record) });
  }
  return updates;
}

function listFormerUsers(view: ServiceView, volume: VolumeRecord, idle: readonly Proposed[]): string[] {
  const units = new Set(volume.formerUsers);
  // No unit file names the volumes that an image declares.
  if (volume.isRemoved || volume.path.startsWith(`${NAMED}.units/`)) return [...units];
  const isInside = (path: string) => isWithin(path, volume.path);
  for (const [unit, pin] of view.fleet.pins()) {
    const change = idle.find(({ proposal }) => proposal.name === parseReplicaUnit(unit)?.service);
    if (change === undefined || pin.machineId !== volume.machineId || !pin.volumes.some(isInside)) continue;
    const { volumes = [] } = parseRequirements(change.proposal.options, parseUnitName(unit)).requirements;
    if (volumes.some(isInside)) units.delete(unit);
    else units.add(unit);
  }
  return [...units].sort();
}
