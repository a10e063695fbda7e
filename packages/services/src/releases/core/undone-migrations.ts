// A migration runs once for each revision. But its work is in a volume, and is gone if that goes back in time or starts
// empty. The next deploy then runs it again.
import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { listDependents } from "../../backups/core/code.ts";
import { formatName } from "../../backups/core/usage.ts";
import { listPrerequisites } from "../../core/dependencies.ts";
import { isMigration } from "../../core/revisions.ts";
import { hasReturnedToBefore, listRuns } from "../../data/core/migration-runs.ts";
import { isManaged, listVolumes } from "../../data/core/volumes.ts";
import type { Requested } from "../../gate/next-state.ts";

/** Returns why a migration has to run again although it is unchanged. `together` are all services of the deploy. */
export function explainRepetition(view: ServiceView, name: string, together: readonly Requested[]): string[] {
  const migration = view.listedService(name);
  if (migration === undefined || !isMigration(migration.wanted) || migration.wanted.settings.replicas === 0) return [];
  // In any other phase, the deploy runs it anyway.
  if (migration.phase !== "deployed" && migration.phase !== "reverted") return [];
  const last = listRuns(migration).at(-1);
  if (last?.cause === "deploy" && last.end?.failure !== undefined) return ["its last run has failed"];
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
