// Keeps the data of single volumes in place while a migration is changing it. The restore of a project stops the
// migration instead.
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { listDependents } from "../../backups/core/code.ts";
import { isOnline } from "../../backups/core/machines.ts";
import type { UserOrder } from "../../backups/core/orders.ts";
import { formatName } from "../../backups/core/usage.ts";
import { isMigration } from "../../core/revisions.ts";
import { activeRun } from "../../jobs/core/runs.ts";

const isMigrating = (service: ServiceRecord): boolean =>
  isMigration(service.wanted) && activeRun(service) !== undefined;

/**
 * A migration that survives the switch would do the rest of its work on the other data, and new code would start on
 * the result.
 *
 * @throws ServiceError
 */
export function requireNoMigration(view: ServiceView, { kind, volumes }: UserOrder): void {
  if (kind !== "restore" && kind !== "undo" && kind !== "import") return;
  for (const volume of volumes) {
    // A migration may wait for ever for a database that is lost.
    if (volume.isLost || !isOnline(view, volume.machineId)) continue;
    const migration = listDependents(view, volume).find(isMigrating);
    if (migration === undefined) continue;
    throw new ServiceError(
      `the migration ${migration.name} may be changing the data in ${formatName(volume)}. Wait until it has ended, or use fleetctl backup restore ${migration.wanted.runtime.project}, which also stops it`,
    );
  }
}
