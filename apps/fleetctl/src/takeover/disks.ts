// Decisions that depend on the disk on which Docker has its data. These functions are pure.
import { posix } from "node:path";
import type { Mount } from "@keelson/host/proc";
import { isScratchPath } from "@keelson/unit";
import { isBelow, isWithin, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "@keelson/volumes/copy";

/** At the top of such a disk. */
const STORE = "keelson-volumes";

function findMount(mounts: readonly Mount[], path: string): Mount | undefined {
  const above = mounts.filter(({ mount }) => isWithin(path, mount));
  return above.toSorted((a, b) => a.mount.length - b.mount.length).at(-1);
}

/** Returns the directory of Keelson that holds a copy. Returns undefined for a place that the user has chosen. */
export function findStore(path: string): string | undefined {
  const parent = posix.dirname(path);
  if (posix.basename(parent) === STORE) return parent;
  return [VOLUME_DIRECTORY, PROJECT_DIRECTORY].find((store) => isBelow(path, store));
}

/** Reports whether a reboot deletes a directory that would count as a volume. A mount point itself stays. */
export function isInsideRamDisk(mounts: readonly Mount[], path: string): boolean {
  const disk = findMount(mounts, path);
  if (disk === undefined || disk.mount === path || isScratchPath(path)) return false;
  return disk.type === "tmpfs" || disk.type === "ramfs";
}

/**
 * Returns the directory for the copy of one of Docker's volumes. Returns undefined if its disk has no place outside of
 * Docker's own directory, which is deleted with Docker.
 *
 * @param from the volume's directory, which is `DATA-ROOT/volumes/NAME/_data`
 * @param to the usual place of the copy
 */
export function placeCopy(mounts: readonly Mount[], from: string, to: string): string | undefined {
  const dataRoot = posix.resolve(from, "../../..");
  const disk = findMount(mounts, from);
  const isOfSystem = mounts.some(({ number, mount }) => number === disk?.number && isWithin(to, mount));
  if (disk === undefined || isOfSystem) return to;
  const onDisk = posix.join(disk.root, posix.relative(disk.mount, from));
  const outer = mounts.find(
    ({ number, root, mount, isReadOnly }) =>
      number === disk.number && !isReadOnly && isBelow(onDisk, root) && !isWithin(mount, dataRoot),
  );
  return outer && posix.join(outer.mount, STORE, posix.basename(to));
}
