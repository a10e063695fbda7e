import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { openRepo, prune, type Repo } from "@keelson/ostree";
import type { Release } from "@keelson/update/release";
import { retireReleases } from "@keelson/update/retire";
import { lockOf, pruneDebs } from "./debs.ts";
import { unlessDamaged } from "./earlier.ts";
import { ImageBuildError } from "./errors.ts";
import type { PackageLock } from "./lock.ts";
import { changeStream, readStream, releasesOfOthers, signingKeys } from "./streams.ts";

/** Minimum age of commits to remove. A commit that is being published is not in a release file yet, and deltas can take hours. */
const UNANNOUNCED_MS = 24 * 60 * 60 * 1_000;

export interface RetireOptions {
  /** Directory of the update server, as written by `publishImage`. */
  readonly root: string;
  readonly stream: string;
  /** Private key of the stream, as for `publishImage`. */
  readonly privateKey: string;
  /** Number of newest releases to keep. */
  readonly keep: number;
  /** Whether to only report the releases that would be retired. */
  readonly isDryRun?: boolean;
}

/** Result of {@link retireImages}. */
export interface RetiredImages {
  readonly stream: string;
  /** Retired versions, oldest first. */
  readonly retired: readonly string[];
  /** Number of remaining releases. */
  readonly left: number;
  readonly bytesFreed: number;
}

/**
 * Retires old releases of a stream (see `retireReleases` for the exceptions), then removes the commits and Debian packages that no stream needs.
 * Machines on a retired release still get updates.
 *
 * @throws {ImageBuildError | FormatError | OstreeSignError} before anything is changed
 */
export async function retireImages(options: RetireOptions): Promise<RetiredImages> {
  const { stream, keep, isDryRun = false } = options;
  const root = resolve(options.root);
  signingKeys(options.privateKey);
  const before = await readStream(root, stream);
  if (before.releases.length === 0) throw new ImageBuildError(`${root} has no stream ${stream}`, { root, stream });
  const nowS = Math.floor(Date.now() / 1_000);
  const { stream: after, retired } = retireReleases(before, keep, nowS);
  // All streams are read first, so that an invalid file of another stream does not lead to the removal of its commits.
  const others = await releasesOfOthers(root, stream);
  if (!isDryRun && retired.length > 0)
    await changeStream(root, stream, options.privateKey, (now) => retireReleases(now, keep, nowS).stream);
  const releases = [...after.releases, ...others];
  const bytesFreed = await removeCommits(root, releases, isDryRun);
  return { stream, retired: retired.map(({ version }) => version), left: after.releases.length, bytesFreed };
}

async function removeCommits(root: string, releases: readonly Release[], isDryRun: boolean): Promise<number> {
  await using repo = await openRepo(join(root, "repo"));
  const keep = new Set(await youngCommits(repo));
  for (const { commit } of releases) if (await repo.has("commit", commit)) keep.add(commit);
  const { bytesFreed } = await prune(repo, { keep: [...keep], delete: !isDryRun });
  const locks: PackageLock[] = [];
  for (const commit of keep) {
    const lock = await unlessDamaged(lockOf(repo, commit));
    if (lock !== undefined) locks.push(lock);
  }
  return bytesFreed + (await pruneDebs(join(root, "debs"), locks, isDryRun));
}

async function youngCommits(repo: Repo): Promise<string[]> {
  const young: string[] = [];
  for await (const { type, checksum } of repo.objects()) {
    if (type !== "commit") continue;
    const { mtimeMs } = await stat(repo.objectPath(type, checksum));
    if (mtimeMs > Date.now() - UNANNOUNCED_MS) young.push(checksum);
  }
  return young;
}
