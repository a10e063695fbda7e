// A migration runs once for each revision. But its work is in a volume, and is gone if that goes back in time or starts
// empty. The next deploy then runs it again.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { listDependents } from "../../backups/core/code.ts";
import { formatName } from "../../backups/core/usage.ts";
import { listPrerequisites } from "../../core/dependencies.ts";
import type { Proposal } from "../../core/proposal.ts";
import { findEntry, isMigration } from "../../core/revisions.ts";
import { listLocalWrites } from "../../data/core/writers.ts";

/** Returns why a migration has to run again although it is unchanged. `together` are all services of the deploy. */
export function explainRepetition(view: ServiceView, { name }: Proposal, together: readonly Proposal[]): string[] {
  const migration = view.listedService(name);
  if (migration?.phase !== "deployed" || !isMigration(migration.wanted) || migration.wanted.settings.replicas === 0)
    return [];
  const volumes = [...view.all("volume").values()].filter(({ isRemoved }) => !isRemoved);
  const returned = volumes
    .filter((volume) => hasReturnedToBefore(volume, migration))
    .filter((volume) => listDependents(view, volume).some((one) => one.name === name));

  const needed = listPrerequisites(view, name, together);
  const startsEmpty = (other: Proposal) => {
    if (!needed.includes(other.name) || view.listedService(other.name) !== undefined) return false;
    const paths = listLocalWrites(other);
    return paths.length > 0 && !volumes.some(({ path }) => paths.includes(path));
  };
  return [
    ...returned.map((volume) => `${formatName(volume)} has returned to before its last run`),
    ...together.filter(startsEmpty).map((other) => `${other.name} starts empty`),
  ];
}

function hasReturnedToBefore({ replaced }: VolumeRecord, migration: ServiceRecord): boolean {
  const { revision } = migration.wanted;
  const runs = (migration.runs ?? []).filter((run) => run.revision === revision && run.end?.failure === undefined);
  // The restore of a project gives it a revision without running it.
  const createdMs = findEntry(migration, revision)?.createdMs ?? 0;
  const firstMs = runs[0]?.createdMs ?? createdMs;
  const lastMs = runs.at(-1)?.createdMs ?? createdMs;
  return replaced?.dataMs !== undefined && replaced.atMs > lastMs && replaced.dataMs < firstMs;
}
