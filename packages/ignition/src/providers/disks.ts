import { existsSync } from "node:fs";
import { mkdtemp, readFile, rmdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CONFIG_LABEL } from "@keelson/boot/core";
import { run } from "@keelson/host/command";
import { nodeOf, partitionNameOf, partitionsOf, systemDisks } from "../stages/disks/sysfs.ts";

/** Path of the disk or partition whose file system has a label. */
export const labelled = (root: string, label: string): string => join(root, "dev/disk/by-label", label);

/**
 * Returns the partition in which an installer has stored this machine's configuration. One on another disk belongs to
 * another machine.
 */
export function findInstalledPartition(): string | undefined {
  const partitions = [...systemDisks()].flatMap((disk) => [...partitionsOf(disk).values()]);
  const own = partitions.find((sys) => partitionNameOf(sys) === CONFIG_LABEL);
  return own === undefined ? undefined : nodeOf(own);
}

/** A disk may be slow, and a journal has to be read before the first mount. */
const MOUNT_MS = 300_000;

/** Returns files of a disk; undefined if the disk is not there. Files that do not exist are left out. */
export async function readDisk(
  device: string,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Uint8Array> | undefined> {
  if (!existsSync(device)) return undefined;
  const directory = await mkdtemp(join(tmpdir(), "ignition-"));
  try {
    await run(["mount", "-o", "ro,nosuid,nodev,noexec", device, directory], { timeoutMs: MOUNT_MS });
    try {
      const files = new Map<string, Uint8Array>();
      for (const path of paths) {
        const file = join(directory, path);
        if (existsSync(file)) files.set(path, await readFile(file));
      }
      return files;
    } finally {
      await run(["umount", directory], { timeoutMs: MOUNT_MS });
    }
  } finally {
    await rmdir(directory);
  }
}
