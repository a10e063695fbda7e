// The kernel kills a process only when it cannot free a single page. Until then it evicts and rereads the code of running programs, which can
// paralyse a machine for minutes. These decisions end that state early.

/** The state of a machine's memory. */
export interface MemorySample {
  readonly atMs: number;
  /** The total time for which processes have waited for memory since the boot. */
  readonly stalledMs: number;
  /** Pages that the kernel has scanned because the whole machine was short of memory. The limit of a container adds nothing to it. */
  readonly scannedPages: number;
  readonly totalBytes: number;
  readonly availableBytes: number;
  readonly freeSwapBytes: number;
}

/** The memory of a systemd unit, without the cache that the kernel can drop. */
export interface MemoryUser {
  readonly unit: string;
  readonly bytes: number;
  readonly reservedBytes: number;
}

/** The kernel counts the cache that `MemoryMin=` protects as available, so a thrashing machine can report this much. */
const SHORT_BYTES = 320 * 2 ** 20;
const STALLED_SHARE = 0.4;
const SCANNED_PAGES_MIN = 1_000;

/** Parses /proc/meminfo, /proc/pressure/memory and /proc/vmstat. A missing value becomes NaN, and then the machine never counts as thrashing. */
export function parseMemorySample(meminfo: string, pressure: string, vmstat: string, atMs: number): MemorySample {
  const read = (name: string) => 1_024 * Number(new RegExp(`^${name}: +(\\d+)`, "m").exec(meminfo)?.[1]);
  return {
    atMs,
    stalledMs: Number(/^some .*total=(\d+)/m.exec(pressure)?.[1]) / 1_000,
    scannedPages: vmstat
      .matchAll(/^pgscan_(?:kswapd|direct) (\d+)/gm)
      .reduce((sum, [, pages]) => sum + Number(pages), 0),
    totalBytes: read("MemTotal"),
    availableBytes: read("MemAvailable"),
    freeSwapBytes: read("SwapFree"),
  };
}

type MemorySizes = Pick<MemorySample, "availableBytes" | "freeSwapBytes" | "totalBytes">;

export const isShort = ({ availableBytes, freeSwapBytes, totalBytes }: MemorySizes): boolean =>
  availableBytes + freeSwapBytes < Math.min(SHORT_BYTES, totalBytes / 4);

/** Reports whether the machine thrashed between two samples. Stalls alone prove nothing, because a container also stalls at its own limit. */
export function isThrashing(before: MemorySample, now: MemorySample): boolean {
  const isReclaiming = now.scannedPages - before.scannedPages >= SCANNED_PAGES_MIN;
  return isShort(now) && isReclaiming && now.stalledMs - before.stalledMs > STALLED_SHARE * (now.atMs - before.atMs);
}

/** Returns the unit that exceeds its reservation by the most. */
export function findLargestUser(users: readonly MemoryUser[]): MemoryUser | undefined {
  const measureExcess = ({ bytes, reservedBytes }: MemoryUser) => bytes - reservedBytes;
  return users.filter((user) => measureExcess(user) > 0).sort((a, b) => measureExcess(b) - measureExcess(a))[0];
}
