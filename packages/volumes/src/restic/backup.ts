import { realpath } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { parseJsonObject } from "@keelson/types";
import { Snapshot, type TaskResult, type Tasks, type VolumeRef } from "../core/index.ts";
import { isWithin } from "../core/paths.ts";
import { findCopy } from "../files/layout.ts";
import { whileRoom } from "../files/room.ts";
import { withConsistentCopy } from "../files/stage.ts";
import { surveyFiles } from "../files/survey.ts";
import { removeTree } from "../files/tools.ts";
import { shipLog } from "../log/ship.ts";
import type { Work } from "../worker/work.ts";
import { withCache } from "./cache.ts";
import { runShared } from "./off-site.ts";
import { createOffSite } from "./open.ts";
import { reachSource } from "./repositories.ts";
import { isDirectory, isFailure, type Repository, ResticError } from "./run.ts";

const ATTEMPTS_MAX = 3;
/** Arguments: a copy, the path at which the command sees it, and the command. */
const SHOW_COPY_AT = ["unshare", "--mount", "sh", "-ec", 'mount -n --rbind "$1" "$2"; shift 2; exec "$@"', "sh"];

interface StoredCopy extends VolumeRef {
  readonly copy: string;
  readonly hasLiveFiles: boolean;
  readonly flags?: readonly string[];
}

export async function backUpVolumes(task: Tasks["backup"], work: Work): Promise<TaskResult> {
  try {
    return await storeVolumes(task, work);
  } catch (error) {
    // The operation may try another repository, so its end is too late to free the space.
    const copies = work.signal.aborted ? [] : task.volumes;
    await Promise.allSettled(
      copies.map(async (one) => await removeTree(findCopy("staging", one, work.assignment.operation))),
    );
    throw error;
  }
}

async function storeVolumes(task: Tasks["backup"], work: Work): Promise<TaskResult> {
  const { serverId, location } = task;
  const repositories = new Map<string, Repository>();
  // No service is paused for a backup whose server does not answer.
  for (const { id, path } of task.volumes) {
    if (isWithin(work.repositoryDirectory, path) || isWithin(work.runtimeDirectory, path))
      throw new Error(
        `${path} cannot be backed up, because it contains fleetd's own files. Mount a directory below it`,
      );
    repositories.set(id, await reachSource(location === undefined ? { serverId } : { location }, id, work));
  }
  const store = (volume: StoredCopy) => {
    const repository = repositories.get(volume.id) as Repository;
    const add = (signal: AbortSignal) => storeCopy(repository, volume, { ...work, signal });
    if (task.log !== undefined && location !== undefined && !isDirectory(repository))
      return storeLogOffSite(repository, location, volume, work);
    return isDirectory(repository) ? whileRoom(repository.url, work.signal, add) : add(work.signal);
  };
  if (task.log !== undefined)
    return await shipLog(task, task.log, work, (volume) => store({ ...volume, hasLiveFiles: true }));
  const snapshots: Record<string, Snapshot> = {};
  const { pauseMs, inconsistencies } = await withConsistentCopy(task, work, async (volume, copy, original) => {
    const hasLiveFiles = task.users.some(({ livePaths }) => livePaths.some((path) => isWithin(path, volume.path)));
    // The files of a staged copy have all just been created.
    const { oldestFileMs } = await surveyFiles(original, work.signal);
    snapshots[volume.id] = { ...(await store({ ...volume, copy, hasLiveFiles })), oldestFileMs };
  });
  for (const [id, snapshot] of Object.entries(snapshots))
    if (inconsistencies[id] !== undefined) snapshot.inconsistency = inconsistencies[id];
  return { snapshots, pauseMs };
}

/** Stores a log straight at a location. `open-off-site` does not look for its repository each time. */
async function storeLogOffSite(
  repository: Repository,
  location: string,
  volume: StoredCopy,
  work: Work,
): Promise<Snapshot> {
  const store = () => withCache(repository, volume.id, work, (cached) => storeCopy(cached, volume, work));
  try {
    return await store();
  } catch (error) {
    if (!isFailure(error, "missing")) throw error;
    await createOffSite(location, volume.id, work);
    return await store();
  }
}

/**
 * Stores a snapshot that lists the volume's real path, and whose only top-level entry is the volume with its owner and mode.
 *
 * restic skips a file whose inode, size, mtime and ctime are the same as in the previous snapshot. A staged file always has a new
 * ctime, so only `BackupLive=` gains from that. All other volumes are read in full, whatever the clock has done.
 */
async function storeCopy(repository: Repository, volume: StoredCopy, work: Work): Promise<Snapshot> {
  const path = await realpath(volume.path);
  let summary: Readonly<Record<string, unknown>> = {};
  const onLine = (line: string) => {
    // restic 0.14 may put a terminal's control sequence before a message.
    const message = parseJsonObject(line.slice(line.indexOf("{"))) ?? {};
    const { message_type: type, bytes_done: done = 0, total_bytes: total = 0 } = message;
    if (type === "summary") summary = message;
    if (type === "status") work.report({ activity: "backing up", doneBytes: Number(done), totalBytes: Number(total) });
  };
  const options = {
    cwd: dirname(path),
    wrapper: volume.copy === path ? [] : [...SHOW_COPY_AT, volume.copy, path],
    onLine,
  };
  for (let attempt = 1; ; attempt++) {
    try {
      const force = volume.hasLiveFiles || attempt > 1 ? [] : ["--force"];
      const flags = [...force, ...(volume.flags ?? [])];
      await runShared(repository, ["backup", "--json", ...flags, "--", basename(path)], work, options);
      const { snapshot_id: snapshot, total_files_processed: files, total_bytes_processed: sizeBytes } = summary;
      return Snapshot.parse({ snapshot, files, sizeBytes });
    } catch (error) {
      // The service has probably deleted a live file under restic's hands. The next pass is shorter, since it reads only the changes.
      const isIncomplete = error instanceof ResticError && error.printed.includes("source file could not be read");
      if (!isIncomplete || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
