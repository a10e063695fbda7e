// Copies snapshots between this server and off-site locations.
import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import type { SnapshotList, TaskResult, Tasks } from "../core/index.ts";
import { whileRoom } from "../files/room.ts";
import { findNewestOfSeries } from "../log/series.ts";
import type { Work } from "../worker/work.ts";
import { deleteCache, withCache } from "./cache.ts";
import { runShared } from "./off-site.ts";
import { createOffSite } from "./open.ts";
import { repairRepository } from "./repair.ts";
import { deleteLocal, openLocal, reachLocal, reachOffSite } from "./repositories.ts";
import { isDirectory, isFailure, type Repository, type runRestic } from "./run.ts";
import { findCopies, listSnapshots } from "./snapshots.ts";

/** Runs a restic that adds data. If the repository is a directory, the reserve of its disk stays free. */
export const addData: typeof runRestic = async (repository, args, context, options) => {
  const add = (signal: AbortSignal) => runShared(repository, args, { ...context, signal }, options);
  await (isDirectory(repository) ? whileRoom(repository.url, context.signal, add) : add(context.signal));
};

export async function uploadSnapshots(task: Tasks["upload"], work: Work): Promise<TaskResult> {
  const skipped: string[] = [];
  for (const list of task.lists) skipped.push(...(await uploadList(list, task, work)));
  return skipped.length === 0 ? {} : { skipped };
}

/** Returns the earlier snapshots that are deleted or damaged on this server. They must not keep the newest one from leaving the cluster. */
async function uploadList(
  { repository: name, snapshots }: SnapshotList,
  task: Tasks["upload"],
  work: Work,
): Promise<string[]> {
  const newest = snapshots.at(-1);
  if (newest === undefined) return [];
  const [from, target] = [reachLocal(name, work), await reachOffSite(task.location, name, work)];
  const stored = await listOptional(join(from.url, "snapshots"));
  // restic would only warn about a missing snapshot, and exit with 0.
  let ids = snapshots.filter((id) => stored.some((file) => file.startsWith(id)));
  if (!ids.includes(newest))
    throw new Error(`${from.label} no longer contains the snapshot ${newest.slice(0, 8)}. Run fleetctl backup run`);
  const local = await listSnapshots(from, work);
  // Off-site copies are found by this field. A worker that sets it could pass its snapshot off as an earlier backup.
  const forged = local.find(({ id, original }) => original !== undefined && ids.some((one) => id.startsWith(one)));
  if (forged !== undefined)
    throw new Error(
      `the snapshot ${forged.id.slice(0, 8)} in ${from.label} claims to be a copy of another one. The volume's machine may be compromised`,
    );
  // Only the snapshots of a log have tags.
  const isLog = local.some(({ id, tags }) => id.startsWith(newest) && tags?.[0] !== undefined);
  const copyTo = (repository: Repository) =>
    addData(repository, ["copy", "--no-lock", "--", ...ids], work, { from, activity: "uploading" });
  const copy = () => (isLog ? withCache(target, name, work, copyTo) : copyTo(target));
  try {
    if (task.damaged?.includes(name)) {
      await deleteCache(target, name, work);
      await repairRepository(target, work);
    }
    await copy();
  } catch (error) {
    if (isFailure(error, "missing")) await createOffSite(task.location, name, work);
    else if (isFailure(error, "damaged") && ids.length > 1) ids = [newest];
    else throw error;
    await copy();
  }
  return snapshots.filter((id) => !ids.includes(id));
}

export async function fetchSnapshots({ lists }: Tasks["fetch"], work: Work): Promise<TaskResult> {
  try {
    for (const list of lists) await fetchList(list, work);
  } catch (error) {
    // The operation may go on in another way, so its end is too late to free the space.
    for (const { repository } of work.signal.aborted ? [] : lists)
      await deleteLocal(reachLocal(repository, work, true));
    throw error;
  }
  return {};
}

async function fetchList(list: Tasks["fetch"]["lists"][number], work: Work): Promise<void> {
  const { repository: name, snapshots, location, series } = list;
  if (snapshots.length === 0) return;
  const [from, target] = [await reachOffSite(location, name, work), reachLocal(name, work, true)];
  const newest = await findNewestOfSeries(from, series, work);
  const ids = newest === undefined ? await findCopies(from, snapshots, work) : [newest];
  await openLocal(target, work);
  await addData(target, ["copy", "--no-lock", "--", ...ids], work, { from, activity: "downloading" });
}
