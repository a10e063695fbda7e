import type { UnitRecord } from "@keelson/fleet";
import type { ServiceView } from "@keelson/service-records/core";

/** Returns the instances of a template. */
export function* instancesOf({ fleet }: ServiceView, prefix: string): Iterable<UnitRecord> {
  for (const unit of fleet.unitsAfter(`${prefix}@`)) {
    if (!unit.name.startsWith(`${prefix}@`)) return;
    if (unit.name.endsWith(".service")) yield unit;
  }
}
