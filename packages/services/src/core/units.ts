import type { UnitRecord } from "@keelson/fleet";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";

/** Returns the instances of a template. */
export function* instancesOf({ fleet }: ServiceView, prefix: string): Iterable<UnitRecord> {
  for (const unit of fleet.unitsAfter(`${prefix}@`)) {
    if (!unit.name.startsWith(`${prefix}@`)) return;
    if (unit.name.endsWith(".service")) yield unit;
  }
}

/** Reports whether the operator has stopped a single replica, as with `fleetctl stop db@1`. */
export function hasStoppedReplica(view: ServiceView, { name, wanted, takeover }: ServiceRecord): boolean {
  if (wanted.runtime.isJob || takeover.length > 0) return false;
  return [...instancesOf(view, name)].some(({ desired }) => desired !== "launched");
}
