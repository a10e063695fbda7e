// Compares the runs of a migration with the times that a restore has taken back from a volume.
import type { Run, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { findCode } from "../../core/revisions.ts";

/** Returns the runs of the present code of a migration. A restore or a new secret gives it a revision without a run. */
export function listRuns(migration: ServiceRecord): Run[] {
  const code = findCode(migration, migration.wanted.revision);
  return (migration.runs ?? []).filter(({ revision }) => findCode(migration, revision) === code);
}

/** Reports whether the data of a volume lacks all runs of the present code of a migration. */
export function hasReturnedToBefore({ replaced }: VolumeRecord, migration: ServiceRecord): boolean {
  const runs = listRuns(migration).filter(({ end }) => end?.failure === undefined);
  const code = findCode(migration, migration.wanted.revision);
  // Only the last runs are kept. The code has first run soon after it was deployed.
  const first = migration.history.find(({ revision }) => findCode(migration, revision) === code);
  const events: Pick<Run, "createdMs" | "end">[] = runs.length > 0 ? runs : [{ createdMs: first?.createdMs ?? 0 }];
  const gaps = replaced?.gaps ?? [];
  // Data from the middle of a run lacks the rest of it.
  return events.every(({ createdMs, end }) =>
    gaps.some(({ fromMs, untilMs }) => fromMs < (end?.atMs ?? createdMs) && createdMs < untilMs),
  );
}
