import type { Finding } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";

/** Returns a notice for each service that shows the maintenance page, which is easily forgotten. */
export function listMaintenanceFindings(view: ServiceView): Finding[] {
  return [...view.all("service").values()]
    .filter(({ maintenance }) => maintenance !== undefined)
    .map(({ name }) => ({
      kind: "service",
      name,
      type: "MaintenancePage",
      severity: "notice",
      message: `its visitors get the maintenance page; to end that, run fleetctl maintenance off ${name}`,
    }));
}
