import { readdir, readlink, realpath } from "node:fs/promises";
import { basename, join } from "node:path";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import { parseMountTable, readKernelFile, readMountTable } from "@keelson/host/proc";
import type { VolumeRef } from "../core/index.ts";
import { isMountedIn } from "../core/mounts.ts";
import { isWithin, VOLUME_DIRECTORY } from "../core/paths.ts";
import { readCgroup, UNIT_PREFIX } from "../worker/units.ts";
import { resolvePath } from "./resolve.ts";

/** @throws Error if a volume is a mount point or contains one */
export function requireRenamable(volume: VolumeRef): void {
  const path = resolvePath(volume.path);
  const found = readMountTable().find(({ mount }) => isWithin(mount, path));
  if (found === undefined) return;
  throw new Error(
    `${found.mount} is a mount point, so the volume ${volume.path} cannot be moved, replaced or deleted. ` +
      "Use a directory inside that file system as the volume, or unmount it",
  );
}

/**
 * @throws Error if another named volume is a link to the same directory, as after `cp -a` of a volume that is a link
 */
export async function requireNoTwin(volume: VolumeRef, directory = VOLUME_DIRECTORY): Promise<void> {
  const path = resolvePath(volume.path);
  for (const name of await listOptional(directory)) {
    const other = join(directory, name);
    if (other === volume.path || (await realpath(other).catch(ignoreMissing)) !== path) continue;
    throw new Error(`${volume.path} and ${other} are the same directory. Remove the link that you do not need instead`);
  }
}

/** @throws Error if a container of any runtime has mounted one of the volumes */
export async function requireUnused(volumes: readonly VolumeRef[]): Promise<void> {
  const machine = readMountTable();
  const paths = volumes.map(({ path }) => resolvePath(path));
  const pids = (await readdir("/proc")).map(Number).filter(Number.isInteger);
  const namespaces = await Promise.allSettled(pids.map((pid) => readlink(`/proc/${pid}/ns/mnt`)));
  const seen = new Set<string>();
  for (const [i, pid] of pids.entries()) {
    const namespace = namespaces[i];
    if (namespace?.status !== "fulfilled" || seen.has(namespace.value)) continue;
    const mounts = parseMountTable(readKernelFile(`/proc/${pid}/mountinfo`));
    // The process may have exited, while others of its namespace still run.
    if (mounts.length > 0) seen.add(namespace.value);
    const used = paths.find((path) => isMountedIn(path, machine, mounts));
    const unit = basename(readCgroup(pid));
    if (used !== undefined && !unit.startsWith(UNIT_PREFIX))
      throw new Error(
        `the volume ${used} is still mounted by process ${pid}${unit && ` of ${unit}`}. Stop that container and try again`,
      );
  }
}
