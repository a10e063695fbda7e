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
  const others = together.filter((other) => needed.includes(other.name));
  return [
    ...returned.map((volume) => `${formatName(volume)} has returned to before its last run`),
    ...others.flatMap((other) => explainOtherData(view, other) ?? []),
  ];
}

/** Returns why a service will not have the data on which a migration has last run. */
function explainOtherData(view: ServiceView, service: Requested): string | undefined {
  const { name } = service;
  const paths = listWrites(service);
  const present = view.listedService(name)?.wanted;
  if (present !== undefined) {
    const { writes = [] } = present;
    const isLeaving = writes.some((path) => !paths.includes(path));
    const isGaining = paths.some((path) => !writes.includes(path));
    return isLeaving && isGaining ? `${name} gets another volume` : undefined;
  }
  const managed = paths.filter(isManaged);
  const exists = [...view.all("volume").values()].some(({ path, isRemoved }) => !isRemoved && managed.includes(path));
  return managed.length > 0 && !exists ? `${name} starts empty` : undefined;
}
