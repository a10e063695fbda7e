import { join } from "node:path";
import { type CommitDifference, diffCommits, type Repo } from "@keelson/ostree";
import { lockOf } from "./debs.ts";
import { ImageBuildError } from "./errors.ts";
import { compareLock, type LockChange } from "./lock.ts";
import { makeNotes, type ReleaseNotes } from "./notes.ts";
import { findCommit } from "./read-commit.ts";

/** Differences between two commits. */
export interface ImageDifference {
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly packages: readonly LockChange[];
  readonly notes: ReleaseNotes;
  readonly files: readonly FileDifference[];
}

export interface FileDifference {
  readonly path: string;
  readonly change: "added" | "removed" | "modified";
  /** Sizes in bytes before and after; 0 for a missing file. */
  readonly fromBytes: number;
  readonly toBytes: number;
}

/** Compares two commits of a repository, given by branch, checksum or the start of a checksum. */
export async function diffImages(repo: Repo, a: string, b: string): Promise<ImageDifference> {
  const [from, to] = await Promise.all([requireCommit(repo, a), requireCommit(repo, b)]);
  const changed = (await diffCommits(repo, from, to)).filter(({ kind }) => kind === "file");
  const files: FileDifference[] = [];
  for (const { path, change, from: old, to: now } of changed as readonly CommitDifference[]) {
    files.push({ path, change, fromBytes: await sizeOf(repo, old), toBytes: await sizeOf(repo, now) });
  }
  const [locked, got] = [await lockOf(repo, from), await lockOf(repo, to)];
  const packages = locked === undefined || got === undefined ? [] : compareLock(locked, got);
  // Both the cache and the directory of an update server have the packages beside the repository.
  const notes = await makeNotes([repo, from], [repo, to], [join(repo.path, "../debs")]);
  return { from: notes.previous, to: notes.version, packages, notes, files };
}

async function requireCommit(repo: Repo, name: string): Promise<string> {
  const commit = await findCommit(repo, name);
  if (commit !== undefined) return commit;
  throw new ImageBuildError(`${repo.path} has no commit or branch ${name}`, { name });
}

async function sizeOf(repo: Repo, checksum: string | undefined): Promise<number> {
  return checksum === undefined ? 0 : (await repo.readFile(checksum)).size;
}
