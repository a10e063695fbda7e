import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { type DiskUsage, isShortOfSpace, isUnderPressure, measureDisk, RELIEF } from "@keelson/host/disk-pressure";
import { readKernelFile } from "@keelson/host/proc";
import { type CheckedMount, IGNORED, NETWORK_TYPES, parseMounts } from "./mounts.ts";

/** The directories that etcd, fleetd and containers write to. */
const DATA_PATHS = ["", "/etcd", "/keelson/etcd", "/fleet", "/rkt"].map((name) => `/var/lib${name}`);
/** The notice begins at this many times the free space at which the pressure does. */
const EARLY = 1.5;
const DISK_TYPES = /^(?:ext[234]|xfs|btrfs|f2fs|zfs)$/;

interface Disk extends CheckedMount {
  /** The directory to measure. */
  readonly path: string;
  readonly hasData: boolean;
}

/** Reports whether a call to a file system of this type can block a thread forever, so that fleetd could not even exit. */
const canHang = (type: string): boolean => NETWORK_TYPES.test(type) || /^(?:fuse|autofs)/.test(type);

/** Returns one entry for each local file system that should be writable, starting with those that hold the cluster's data. */
function listDisks(mountinfo: string): Disk[] {
  const mounts = parseMounts(mountinfo);
  const byDepth = mounts.toSorted((a, b) => a.mount.length - b.mount.length);
  const ofData = DATA_PATHS.flatMap((path) => {
    const found = byDepth.findLast(({ mount }) => mount === "/" || `${path}/`.startsWith(`${mount}/`));
    return found === undefined || canHang(found.type) ? [] : { ...found, path, hasData: true };
  });
  const others = mounts
    .filter(
      ({ type, mount, root, isMountedReadOnly }) =>
        DISK_TYPES.test(type) && (root === "/" || type === "btrfs") && !isMountedReadOnly && !IGNORED.test(mount),
    )
    .map((one) => ({ ...one, path: one.mount, hasData: false }));
  return [...Map.groupBy([...ofData, ...others], ({ number }) => number).values()].flatMap(
    (same) => same.find(({ isReadOnly }) => isReadOnly) ?? same.slice(0, 1),
  );
}

function describeFull({ mount, hasData }: Disk, usage: DiskUsage): MachineFinding {
  const message = isShortOfSpace(usage)
    ? `the disk at ${mount} is almost full; free some space or enlarge it (see: osctl disks)`
    : `the disk at ${mount} is running out of inodes; delete files that you do not need (see: du --inodes -x ${mount})`;
  // The delay gives garbage collection a chance.
  return {
    type: hasData ? "DiskPressure" : "DiskAlmostFull",
    detail: mount,
    severity: "problem",
    message,
    afterMs: 5_000,
  };
}

/** Backups keep clear of the pressure, so they run out of room before it begins. */
function describeFilling({ mount }: Disk): MachineFinding {
  const message = `the disk at ${mount} is filling up, and backups and new images may soon not fit (see: osctl disks)`;
  return { type: "DiskFillingUp", detail: mount, severity: "notice", message, afterMs: 5_000 };
}

function describeReadOnly({ mount }: Disk): MachineFinding {
  const message = `the file system at ${mount} is read-only; look for disk errors with osctl logs kernel, repair the disk, and reboot`;
  return { type: "ReadOnlyFilesystem", detail: mount, severity: "problem", message };
}

/** Creates the check for full and read-only file systems. It reads the mounts of the init process, because fleetd has a sandbox. */
export function createDiskProbe(readMounts = () => readKernelFile("/proc/1/mountinfo"), measure = measureDisk): Probe {
  let last: readonly MachineFinding[] = [];
  const look = async () => {
    const disks = listDisks(readMounts());
    // By size, because an overlay reports the figures of the disk below it.
    const full = new Map<string, MachineFinding>();
    // Sequentially, so that a dead disk occupies at most one of Node's threads.
    for (const disk of disks.filter(({ isReadOnly }) => !isReadOnly)) {
      const found = await measure(disk.path).catch(ignoreHidden);
      if (found === undefined) continue;
      const earlier = last.find(({ detail }) => detail === disk.mount);
      const shrink = (by: number) => ({ ...found, freeBytes: found.freeBytes / by, freeInodes: found.freeInodes / by });
      const usage = shrink(earlier?.severity === "problem" ? RELIEF : 1);
      const size = `${usage.totalBytes} ${usage.totalInodes}`;
      // Two disks may happen to have the same size, and the notice of one must not hide the problem of the other.
      if (full.get(size)?.severity === "problem") continue;
      if (isUnderPressure(usage)) full.set(size, describeFull(disk, usage));
      else if (disk.hasData && isShortOfSpace(shrink(earlier === undefined ? EARLY : EARLY * RELIEF)))
        full.getOrInsert(size, describeFilling(disk));
    }
    last = [...full.values()];
    return [...disks.filter(({ isReadOnly }) => isReadOnly).map(describeReadOnly), ...last];
  };
  return { name: "its disks", look };
}

function ignoreHidden(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT" && error.code !== "EACCES") throw error;
}
