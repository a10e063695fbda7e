// Decides which releases, deployments, pruned services and exposures a project no longer needs.
import type { Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import {
  findDeployment,
  isOpen,
  listDeployments,
  listStoredReleases,
  nameRelease,
  readReleases,
} from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";
import { isMigration } from "../../core/revisions.ts";
import { deleteRelease, deleteUnusedBaselines } from "./storage.ts";

const RELEASES_KEPT = 10;
/** A rollback needs the current release and the one before it, however many attempts have failed since. */
const SUCCESSES_KEPT = 2;
const WRITES_MAX = 100;

/**
 * Returns the releases that tell whether a migration may run again, or must: its last deploy, and the rollback or the
 * restore that has left it behind. Any number of deploys of other services may have followed.
 */
function listMigrationFacts(view: ServiceView, project: string): number[] {
  const migrations = listMembers(view, project).filter(({ wanted }) => isMigration(wanted));
  const returns = listStoredReleases(view, project).filter(({ cause }) => cause !== undefined);
  return migrations.flatMap((migration) => {
    const last = findDeployment(view, migration)?.release;
    const firstReturn = returns.find(({ number }) => number >= (migration.wanted.release ?? 0))?.number;
    return [last, firstReturn].filter((number) => number !== undefined);
  });
}

function listExpiredNumbers(view: ServiceView, project: string, isInUse: boolean): number[] {
  const deployments = new Map(listDeployments(view, project).map((one) => [one.release, one]));
  const stored = listStoredReleases(view, project).map(({ number }) => number);
  const numbers = [...new Set([...stored, ...deployments.keys()])].sort((a, b) => a - b);
  const successes = numbers.filter((number) => (deployments.get(number)?.phase ?? "deployed") === "deployed");
  const kept = isInUse ? [...numbers.slice(-RELEASES_KEPT), ...successes.slice(-SUCCESSES_KEPT)] : [];
  kept.push(...listMigrationFacts(view, project));
  const open = [...deployments.values()].filter(isOpen).map(({ release }) => release);
  return numbers.filter((number) => !kept.includes(number) && !open.includes(number));
}

/** Returns the writes that delete what has expired. */
export function planExpiry(view: ServiceView): Write[] {
  // A record of a later version may belong to any project.
  if (view.unreadableServices().length > 0) return [];
  const services = view.all("service");
  const inUse = new Set(services.values().map(({ wanted }) => wanted.runtime.project));
  const projects = new Set(
    [...readReleases(view).values(), ...view.all("deployment").values()].map((one) => one.project),
  );
  const ofReleases = [...projects].flatMap((project) =>
    listExpiredNumbers(view, project, inUse.has(project)).map((number) => {
      const name = nameRelease(project, number);
      return [deleteRelease(view, name), view.put("deployment", name, undefined)];
    }),
  );
  const ofBaselines = deleteUnusedBaselines(view).map((write) => [write]);
  const ofPruned = [...view.all("pruned").values()].flatMap(({ name, wanted }): Write[][] => {
    const [live, removal] = [services.get(name), view.put("pruned", name, undefined)];
    // A new service of that name has taken over its revisions.
    if (live !== undefined) return live.phase === "destroying" ? [] : [[removal]];
    const isListed = listStoredReleases(view, wanted.runtime.project).some((one) => Object.hasOwn(one.services, name));
    return isListed ? [] : [[removal, { type: "deletePrefix", prefix: view.dataKey(`revisions/${name}/`) }]];
  });
  // A restore can bring back the services of a project that has been destroyed.
  const restorable = new Set(
    view
      .all("saved")
      .values()
      .map(({ project }) => project),
  );
  // The next deploy of a host gets its maintenance page back.
  const hasPage = (project: string) =>
    view.get("exposure", project)?.services.some(({ maintenance }) => maintenance !== undefined) === true;
  const forgotten = [...view.all("exposure").keys()].filter(
    (project) => !inUse.has(project) && !restorable.has(project) && !hasPage(project),
  );
  const ofExposures = forgotten.map((project) => [view.put("exposure", project, undefined)]);
  return [...ofReleases, ...ofBaselines, ...ofPruned, ...ofExposures].slice(0, WRITES_MAX / 2).flat();
}
