// A migration runs once for each revision. But its work is in a volume, and is gone if that goes back in time or starts
// empty. The next deploy then runs it again.
import type { ServiceView } from "@keelson/service-records/core";
import { type Run, replicaUnit, type ServiceRecord, type VolumeRecord } from "@keelson/service-records/schemas";
import { listDependents } from "../../backups/core/code.ts";
import { formatName } from "../../backups/core/usage.ts";
import { findHash } from "../../core/catalog.ts";
import { listPrerequisites } from "../../core/dependencies.ts";
import { findEntry, isMigration } from "../../core/revisions.ts";
import { isManaged, listVolumes } from "../../data/core/volumes.ts";
import type { Requested } from "../../gate/next-state.ts";

/** Returns why a migration has to run again although it is unchanged. `together` are all services of the deploy. */
export function explainRepetition(view: ServiceView, name: string, together: readonly Requested[]): string[] {
  const migration = view.listedService(name);
  if (migration?.phase !== "deployed" || !isMigration(migration.wanted) || migration.wanted.settings.replicas === 0)
    return [];
  const volumes = [...view.all("volume").values()].filter(({ isRemoved }) => !isRemoved);
  const returned = volumes
    .filter((volume) => hasReturnedToBefore(volume, migration))
    .filter((volume) => listDependents(view, volume).some((one) => one.name === name));

  const needed = listPrerequisites(view, name, together);
  const startsEmpty = (other: Requested) => {
    if (!needed.includes(other.name) || view.listedService(other.name) !== undefined) return false;
    const mounts = listVolumes(other.options, replicaUnit(other.name, 1));
    const paths = mounts.filter(({ path, isWritable }) => isWritable && isManaged(path)).map(({ path }) => path);
    return paths.length > 0 && !volumes.some(({ path }) => paths.includes(path));
  };
  return [
    ...returned.map((volume) => `${formatName(volume)} has returned to before its last run`),
    ...together.filter(startsEmpty).map((other) => `${other.name} starts empty`),
  ];
}

/** Reports whether the data of a volume lacks all runs of the present version of a migration. */
function hasReturnedToBefore({ replaced }: VolumeRecord, migration: ServiceRecord): boolean {
  const { revision } = migration.wanted;
  // The restore of a project gives it a new revision without running it.
  const isSame = (run: Run) => findHash(migration, run.revision) === findHash(migration, revision);
  const runs = (migration.runs ?? []).filter((run) => isSame(run) && run.end?.failure === undefined);
  const events = runs.length > 0 ? runs : [findEntry(migration, revision) ?? { createdMs: 0 }];
  const gaps = replaced?.gaps ?? [];
  return events.every(({ createdMs }) => gaps.some(({ fromMs, untilMs }) => fromMs < createdMs && createdMs < untilMs));
}
