// Reads a backup of the cluster's own state. osctl does this before there is a cluster.
import { access, mkdtemp } from "node:fs/promises";
import { dirname, join } from "node:path";
import { parseJsonObject } from "@keelson/types";
import * as z from "zod";
import type { Location } from "../core/location.ts";
import { reachLocation } from "./off-site.ts";
import { nameStateRepository } from "./passwords.ts";
import { isFailure, type Repository, type ResticContext, runRestic } from "./run.ts";
import { isMisdated, listSnapshots } from "./snapshots.ts";

export const STATE_FILES = { etcd: "etcd.db", manifest: "manifest.json", images: "images" } as const;
/** The file that describes the blobs in the directory of the images. */
export const IMAGE_INDEX = "index.json";
const ATTEMPTS_MAX = 10;

/** The keys are part of the manifest, which differs each time. In a file of their own, all snapshots would depend on a single stored copy. */
const StateManifest = z.object({
  version: z.literal(1, "a newer version of Keelson has written this backup: upgrade this machine"),
  createdMs: z.number(),
  /** The server that has saved the state. */
  machineId: z.string(),
  clusterKeys: z.string(),
});
export type StateManifest = z.infer<typeof StateManifest>;

export interface ClusterState extends StateManifest {
  /** The path of etcd's snapshot. */
  readonly snapshot: string;
  /** The directory with the pushed images. It may be empty or missing. */
  readonly images: string;
}

/** Restores the newest intact state into the context's `operationDirectory`. It writes nothing to the location. */
export async function readNewestState(
  location: Location,
  backupKey: string,
  context: ResticContext,
  warn: (message: string) => void,
): Promise<ClusterState> {
  const name = nameStateRepository(backupKey);
  const repository = await reachLocation(location, backupKey, name, context);
  const snapshots = await listSnapshots(repository, context).catch((error: unknown) => {
    if (!isFailure(error, "missing")) throw error;
    throw new Error(
      `${location.url} has no backups that belong to this key: there is no repository ${name}. Check the location, and whether the key file is from another cluster`,
    );
  });
  const misdated = snapshots.find((snapshot) => isMisdated(snapshot, Date.now()));
  if (misdated !== undefined)
    warn(
      `the backup of ${misdated.time} is from the future, so it does not count as the newest. If this machine's clock is wrong, stop now and correct it`,
    );
  for (const { id, time } of snapshots.slice(0, ATTEMPTS_MAX)) {
    try {
      const state = await restoreState(repository, id, context);
      const restore = [
        "restore",
        "--no-lock",
        `--target=${dirname(state.images)}`,
        `--include=/${STATE_FILES.images}`,
        id,
      ];
      // Images can be built again, so they are no reason to go back to older records of the volumes.
      await runRestic(repository, restore, context).catch((error: unknown) => {
        if (!isFailure(error, "damaged")) throw error;
        warn(`some pushed images in the backup are damaged: ${error.message}`);
      });
      return state;
    } catch (error) {
      if (!isFailure(error, "damaged")) throw error;
      warn(`skipping the backup of ${time}: ${error.message}`);
    }
  }
  throw new Error(`${repository.label} contains no usable backup of the cluster's state`);
}

/** restic verifies each piece of data that it restores. */
export async function restoreState(repository: Repository, id: string, context: ResticContext): Promise<ClusterState> {
  const target = await mkdtemp(join(context.operationDirectory, "state-"));
  // The manifest contains keys, so it stays in memory.
  await runRestic(
    repository,
    ["restore", "--no-lock", `--target=${target}`, `--include=/${STATE_FILES.etcd}`, id],
    context,
  );
  const lines: string[] = [];
  await runRestic(repository, ["dump", "--no-lock", "--quiet", id, STATE_FILES.manifest], context, {
    onLine: (line) => lines.push(line),
  });
  const manifest = StateManifest.safeParse(parseJsonObject(lines.find((line) => line.startsWith("{")) ?? ""));
  if (!manifest.success) throw new Error(`${repository.label}: ${z.prettifyError(manifest.error)}`);
  const snapshot = join(target, STATE_FILES.etcd);
  await access(snapshot);
  return { ...manifest.data, snapshot, images: join(target, STATE_FILES.images) };
}
