// Keeps restic's cache between the runs that add to the off-site repository of a log, or prune it. Without it, each
// minute's run would download every snapshot and index again. restic still lists the files in the storage each time,
// so it notices what has been deleted there. Restores, restore tests and repairs never use this cache.
import { hash } from "node:crypto";
import { mkdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ignoreMissing, listOptional, pathExists } from "@keelson/host/optional";
import { checkId } from "../core/paths.ts";
import { measureSpare } from "../files/room.ts";
import { surveyFiles } from "../files/survey.ts";
import { removeTree } from "../files/tools.ts";
import type { Work } from "../worker/work.ts";
import { isDirectory, isFailure, type Repository } from "./run.ts";

/** The directory of the caches, among this server's repositories. No repository can have this name. */
const CACHES = ".caches";
/** Empty files in a cache. Their mtimes say when the cache was created, and when the storage last answered. */
const CREATED_FILE = "created";
const REACHED_FILE = "reached";
/** A cache is rebuilt after this time, so it cannot hide damage in the storage from a prune for longer. */
const LIFETIME_MS = 24 * 3_600_000;
/** For this long after a successful run, the repository is assumed to exist. */
const REACHED_MS = 10 * 60_000;
const CACHE_BYTES_MAX = 256 * 2 ** 20;

/** Runs an action on the off-site repository of the log volume `name`, with a cache that outlives it. */
export async function withCache<T>(
  repository: Repository,
  name: string,
  work: Work,
  action: (repository: Repository) => Promise<T>,
): Promise<T> {
  if (isDirectory(repository)) return await action(repository);
  const cacheDirectory = findCache(repository, name, work);
  if (!(await prepareCache(cacheDirectory))) return await action(repository);
  let result: T;
  try {
    result = await action({ ...repository, cacheDirectory });
  } catch (error) {
    // The cache may be the cause, for example after a power cut. That must not pass for damage in the storage.
    await removeTree(cacheDirectory);
    // The empty directory still marks the repository as a log's. If it cannot be created, `error` matters more.
    await Promise.allSettled([mkdir(cacheDirectory, { mode: 0o700 })]);
    if (!isFailure(error, "damaged")) throw error;
    return await action(repository);
  }
  const { sizeBytes } = await surveyFiles(cacheDirectory, work.signal);
  if (sizeBytes > CACHE_BYTES_MAX) await removeTree(cacheDirectory);
  else await writeFile(join(cacheDirectory, REACHED_FILE), "");
  return result;
}

/** Reports whether this server keeps a cache for a repository, which is then that of a log. */
export async function hasCache(repository: Repository, name: string, work: Work): Promise<boolean> {
  return await pathExists(findCache(repository, name, work));
}

/** Reports whether a run with the cache has succeeded in the last minutes, and none has failed since. */
export async function wasJustReached(repository: Repository, name: string, work: Work): Promise<boolean> {
  return await isYounger(join(findCache(repository, name, work), REACHED_FILE), REACHED_MS);
}

export async function deleteCache(repository: Repository, name: string, work: Work): Promise<void> {
  await removeTree(findCache(repository, name, work));
}

/** Deletes the caches of volumes and locations that are no longer in use. */
export async function deleteAbandonedCaches({ repositoryDirectory }: Work): Promise<void> {
  const directory = join(repositoryDirectory, CACHES);
  for (const name of await listOptional(directory)) {
    const path = join(directory, name);
    // A cache in use is recreated after one lifetime, so no other task is working with this one.
    if (!(await isYounger(path, 2 * LIFETIME_MS))) await removeTree(path);
  }
}

function findCache({ url }: Repository, name: string, { repositoryDirectory }: Work): string {
  return join(repositoryDirectory, CACHES, `${checkId(name)}.${hash("sha256", url).slice(0, 16)}`);
}

/** Creates a cache if it is missing or has expired. Returns false, and deletes it, if the disk is short of space. */
async function prepareCache(directory: string): Promise<boolean> {
  const hasRoom = (await measureSpare(directory)) >= CACHE_BYTES_MAX;
  const createdFile = join(directory, CREATED_FILE);
  if (hasRoom && (await isYounger(createdFile, LIFETIME_MS))) return true;
  await removeTree(directory);
  if (!hasRoom) return false;
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(createdFile, "");
  return true;
}

/** Reports whether a file was written less than `ageMs` ago. After the clock was set back, it may lie in the future. */
async function isYounger(path: string, ageMs: number): Promise<boolean> {
  const found = await stat(path).catch(ignoreMissing);
  return found !== undefined && Math.abs(Date.now() - found.mtimeMs) < ageMs;
}
