import { join } from "node:path";
import { formatErrorChain } from "@keelson/types";
import type { SnapshotList, TaskResult, Tasks } from "../core/index.ts";
import { measureSpare } from "../files/room.ts";
import type { Work } from "../worker/work.ts";
import { deleteAbandonedCaches, hasCache, withCache } from "./cache.ts";
import { requireLocation } from "./check-location.ts";
import { runShared } from "./off-site.ts";
import { listFiles } from "./paths.ts";
import { deleteLocal, openLocal, reachLocal, reachOffSite } from "./repositories.ts";
import { isDirectory, isFailure, type Repository } from "./run.ts";
import { listSnapshots, matchesId } from "./snapshots.ts";

const NEARLY_FULL_BYTES = 100 * 2 ** 20;
const activity = "deleting expired backups";

export async function pruneRepositories({ keep, location }: Tasks["prune"], work: Work): Promise<TaskResult> {
  await deleteAbandonedCaches(work);
  const errors: string[] = [];
  for (const list of keep) {
    try {
      await (location === undefined ? pruneLocal(list, work) : pruneOffSite(list, location, work));
    } catch (error) {
      if (!isFailure(error, "damaged")) throw error;
      errors.push(formatErrorChain(error));
    }
  }
  if (errors.length === 0) return {};
  throw new Error(
    `restic frees no space while a snapshot lacks data. If the next backup does not heal it, find the snapshot with restic check, and remove it with restic forget (see fleetctl backup env). ${errors.join("; ")}`,
  );
}

async function pruneLocal({ repository: name, snapshots }: SnapshotList, work: Work): Promise<void> {
  const repository = reachLocal(name, work);
  if (snapshots.length === 0) return await deleteLocal(repository);
  const stored = await Array.fromAsync(listFiles(join(repository.url, "snapshots")), (file) => ({ id: file.name }));
  if (stored.length === 0) return;
  await openLocal(repository, work);
  await forgetOthers(repository, stored, snapshots, work);
}

async function pruneOffSite(
  { repository: name, snapshots }: SnapshotList,
  location: string,
  work: Work,
): Promise<void> {
  const repository = await reachOffSite(location, name, work);
  const prune = async (target: Repository) =>
    await forgetOthers(target, await listSnapshots(target, work), snapshots, work);
  try {
    if (await hasCache(repository, name, work)) await withCache(repository, name, work, prune);
    else await prune(repository);
  } catch (error) {
    if (!isFailure(error, "missing")) throw error;
    // The backups in a directory that is not mounted must not be reported as deleted.
    await requireLocation(location, work);
  }
}

async function forgetOthers(
  repository: Repository,
  stored: readonly { readonly id: string }[],
  kept: readonly string[],
  work: Work,
): Promise<void> {
  const expired = stored.filter((snapshot) => !kept.some((id) => matchesId(snapshot, id))).map(({ id }) => id);
  // If none of the snapshots to keep is here, the expired ones are the only backups in this place.
  if (kept.length > 0 && expired.length === stored.length) return;
  // With --prune, restic 0.18 would also delete the data of a snapshot that it has failed to delete.
  if (expired.length > 0) await runShared(repository, ["forget", ...expired], work, { activity });
  await freeUnused(repository, work);
}

/** Deletes the data that no snapshot uses. restic writes new packs before it deletes the old ones, and must keep that out of the disk's reserve. */
export async function freeUnused(repository: Repository, work: Work): Promise<void> {
  const limit = isDirectory(repository)
    ? [`--max-repack-size=${Math.floor((await measureSpare(repository.url)) / 2)}`]
    : [];
  await runShared(repository, ["prune", ...limit], work, { activity });
}

/** Frees what failed backups have uploaded, if the disk is nearly full. A suspended cluster gets no prune that would do this. */
export async function reclaimSpace(repository: Repository, work: Work): Promise<void> {
  if ((await measureSpare(repository.url)) > NEARLY_FULL_BYTES) return;
  // If this fails, the backup will report the cause.
  await Promise.allSettled([
    runShared(repository, ["prune", "--max-repack-size=0"], work, { activity: "freeing space" }),
  ]);
}
