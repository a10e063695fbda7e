// Finds the snapshots that somebody has deleted at an off-site location.
import type { SnapshotList, TaskResult, Tasks } from "../core/index.ts";
import type { Work } from "../worker/work.ts";
import { withCache } from "./cache.ts";
import { requireLocation } from "./check-location.ts";
import { reachOffSite } from "./repositories.ts";
import { isFailure, type Repository, runRestic } from "./run.ts";
import { listSnapshots, matchesId } from "./snapshots.ts";

export async function findMissingSnapshots({ list, location }: Tasks["find-missing"], work: Work): Promise<TaskResult> {
  const repository = await reachOffSite(location, list.repository, work);
  try {
    // A cache under the volume's own name would mark the repository as a log's.
    const cacheName = `${list.repository}-check`;
    return { missing: await withCache(repository, cacheName, work, (cached) => listMissing(cached, list, work)) };
  } catch (error) {
    if (!isFailure(error, "missing")) throw error;
    // A directory that is not mounted has lost nothing.
    await requireLocation(location, work);
    return { missing: [...list.snapshots] };
  }
}

async function listMissing(repository: Repository, { snapshots }: SnapshotList, work: Work): Promise<string[]> {
  const stored = await listSnapshots(repository, work);
  const missing = snapshots.filter((id) => !stored.some((snapshot) => matchesId(snapshot, id)));
  if (missing.length === 0) return [];
  // restic 0.14 leaves out the snapshots that it cannot read, and still exits with 0.
  const files = await listSnapshotFiles(repository, work);
  const unread = files.find((file) => !stored.some(({ id }) => id === file));
  if (unread !== undefined) throw new Error(`cannot read the snapshot ${unread.slice(0, 8)} in ${repository.label}`);
  return missing;
}

async function listSnapshotFiles(repository: Repository, work: Work): Promise<string[]> {
  const lines: string[] = [];
  await runRestic(repository, ["list", "snapshots", "--no-lock"], work, { onLine: (line) => lines.push(line) });
  return lines.filter((line) => /^[0-9a-f]{64}$/.test(line));
}
