// The one definition of disk pressure. The status, the scheduler and garbage collection all use it.
import { statfs } from "node:fs/promises";

/** The size of a file system, and how much of it is available to unprivileged users. */
export interface DiskUsage {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** Zero on file systems that have no fixed number of inodes, such as Btrfs. */
  readonly totalInodes: number;
  readonly freeInodes: number;
}

/** A tenth of a large disk is still plenty, so this much free space is always enough. */
const ENOUGH_BYTES = 5 * 2 ** 30;

/** Measures the file system that contains `path`. The call can hang on a network file system. */
export async function measureDisk(path: string): Promise<DiskUsage> {
  const { bsize, blocks, bavail, files, ffree } = await statfs(path);
  return { totalBytes: blocks * bsize, freeBytes: bavail * bsize, totalInodes: files, freeInodes: ffree };
}

/** Returns how much space must be free: a tenth, but at most 5 GiB. */
export const findFreeBytesMin = ({ totalBytes }: DiskUsage): number => Math.min(totalBytes / 10, ENOUGH_BYTES);

/** Pressure ends only when this many times the minimum is free, so that it does not flap. */
export const RELIEF = 1.1;

/** Reports whether less than a tenth of the space, and less than 5 GiB, is free. */
export const isShortOfSpace = (usage: DiskUsage): boolean => usage.freeBytes < findFreeBytesMin(usage);

/** Reports whether less than 5 % of the inodes are free. */
export const isShortOfInodes = ({ totalInodes, freeInodes }: DiskUsage): boolean => freeInodes < totalInodes / 20;

/** Reports whether a file system is short of space or of inodes. */
export const isUnderPressure = (usage: DiskUsage): boolean => isShortOfSpace(usage) || isShortOfInodes(usage);

const formatMegabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6).toLocaleString("en")} MB`;

/** Returns why a machine cannot store some bytes and keep `headroom` times the space at which disk pressure begins, or undefined if it can. */
export function describeShortage(
  machine: string,
  usage: DiskUsage,
  headroom: number,
  bytes: number,
): string | undefined {
  if (isShortOfInodes(usage)) return `${machine} is running out of inodes`;
  const kept = headroom * findFreeBytesMin(usage);
  if (usage.freeBytes - bytes >= kept) return undefined;
  return `${machine} needs ${formatMegabytes(bytes)} and must keep ${formatMegabytes(kept)}, but has only ${formatMegabytes(usage.freeBytes)} free`;
}
