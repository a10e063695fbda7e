// A migration runs once for each revision. But its work is in a volume, and is gone if that goes back in time, starts
// empty or is replaced by another one. The next deploy then runs it again.
import type { ServiceView } from "@keelson/service-records/core";
import { listDependents } from "../../backups/core/code.ts";
import { formatName } from "../../backups/core/usage.ts";
import { listPrerequisites } from "../../core/dependencies.ts";
import { isMigration } from "../../core/revisions.ts";
import { hasReturnedToBefore, listRuns } from "../../data/core/migration-runs.ts";
import { isManaged } from "../../data/core/volumes.ts";
import { listWrites } from "../../data/core/writers.ts";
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
  const newcomers = together.filter((other) => needed.includes(other.name) && startsEmpty(view, other));
  const earlier = migration.migratedPaths ?? listDataPaths(view, name, []);
  const coming = listDataPaths(view, name, together);
  const isReplaced = earlier.some((path) => !coming.includes(path)) && coming.some((path) => !earlier.includes(path));
  return [
    ...returned.map((volume) => `${formatName(volume)} has returned to before its last run`),
    ...newcomers.map((other) => `${other.name} starts empty`),
    ...(isReplaced ? ["its data is on another volume now"] : []),
  ];
}

/** Returns the volumes of the services that a migration needs, once a deploy has changed them. */
export function listDataPaths(view: ServiceView, migration: string, together: readonly Requested[]): string[] {
  return listPrerequisites(view, migration, together).flatMap((name) => {
    const requested = together.find((one) => one.name === name);
    return requested === undefined ? (view.listedService(name)?.wanted.writes ?? []) : listWrites(requested);
  });
}

function startsEmpty(view: ServiceView, service: Requested): boolean {
  if (view.listedService(service.name) !== undefined) return false;
  const managed = listWrites(service).filter(isManaged);
  const exists = [...view.all("volume").values()].some(({ path, isRemoved }) => !isRemoved && managed.includes(path));
  return managed.length > 0 && !exists;
}
