import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { commitTree, initRepo } from "@keelson/ostree";
import { FLAVORS } from "./flavor.ts";

/** Opens the repository with the commits of all builds on this host. It is not fsynced, since it can be rebuilt. */
export function buildRepoPath(cacheDir: string): string {
  return join(cacheDir, "repo");
}

export async function openBuildRepo(cacheDir: string) {
  await mkdir(cacheDir, { recursive: true });
  const config = { core: { fsync: "false", "min-free-space-percent": "0" } };
  return await initRepo(buildRepoPath(cacheDir), { mode: "bare", config });
}

/** Returns the OSTree ref of a stream. */
export function imageRef(name: string, stream: string, architecture: string = FLAVORS.vm): string {
  return `${name}/${architecture}/${stream}`;
}

export interface CommitOptions {
  readonly cacheDir: string;
  readonly tree: string;
  readonly ref: string;
  readonly version: string;
  /** Seconds since 1970. */
  readonly epoch: number;
  readonly signal?: AbortSignal | undefined;
}

/** Commits a tree. Equal trees, versions and times give equal checksums. */
export async function commitImage(options: CommitOptions): Promise<{ checksum: string; bytesWritten: number }> {
  await using repo = await openBuildRepo(options.cacheDir);
  const { checksum, stats } = await commitTree(repo, options.tree, {
    ref: options.ref,
    subject: `Keelson OS ${options.version}`,
    metadata: [["version", { type: "s", value: options.version }]],
    parent: null,
    timestamp: options.epoch,
    bootable: true,
    // A commit can be promoted between streams, so it contains no stream. The signed release metadata assigns it.
    bindings: false,
    signal: options.signal,
  });
  return { checksum, bytesWritten: stats.contentBytes };
}
