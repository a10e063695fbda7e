// Prepares the repositories of volumes for a backup.
//
// Each repository cuts files into pieces at its own, random points. A volume's repositories must agree on them, or the off-site location
// would store everything twice: once as it was uploaded from a server, and once as it was backed up directly.
import { pathExists } from "@keelson/host/optional";
import type { TaskResult, Tasks } from "../core/index.ts";
import type { Work } from "../worker/work.ts";
import { deleteCache, hasCache, wasJustReached, withCache } from "./cache.ts";
import { requireLocation } from "./check-location.ts";
import { reclaimSpace } from "./prune.ts";
import { repairRepository } from "./repair.ts";
import { initLike, openLocal, reachLocal, reachOffSite } from "./repositories.ts";
import { isFailure, type Repository, runRestic } from "./run.ts";

export async function openRepositories(task: Tasks["open-repositories"], work: Work): Promise<TaskResult> {
  const { repositories, damaged = [], location } = task;
  for (const name of repositories) {
    const repository = reachLocal(name, work);
    await openLocal(repository, work, location === undefined ? undefined : await reachOffSite(location, name, work));
    if (damaged.includes(name)) await repairRepository(repository, work);
    await reclaimSpace(repository, work);
  }
  return {};
}

export async function openOffSite(task: Tasks["open-off-site"], work: Work): Promise<TaskResult> {
  const { repositories, damaged = [], location } = task;
  for (const name of repositories) {
    const repository = await reachOffSite(location, name, work);
    try {
      if (damaged.includes(name)) {
        await deleteCache(repository, name, work);
        await repairRepository(repository, work);
      } else await requireRepository(repository, name, work);
    } catch (error) {
      if (!isFailure(error, "missing")) throw error;
      await createOffSite(location, name, work);
    }
  }
  return {};
}

/** @throws ResticError if an off-site repository is missing */
async function requireRepository(repository: Repository, name: string, work: Work): Promise<void> {
  // A log is opened each minute. If its repository has vanished since the last check, the backup creates it.
  if (await wasJustReached(repository, name, work)) return;
  const readConfig = (target: Repository) => runRestic(target, ["cat", "config", "--no-lock"], work);
  if (await hasCache(repository, name, work)) await withCache(repository, name, work, readConfig);
  else await readConfig(repository);
}

/** Creates the off-site repository of a volume. @throws Error if the location is not there, for example because it is not mounted */
export async function createOffSite(location: string, name: string, work: Work): Promise<void> {
  await requireLocation(location, work);
  const local = reachLocal(name, work);
  await initLike(await reachOffSite(location, name, work), (await pathExists(local.url)) ? local : undefined, work);
}
