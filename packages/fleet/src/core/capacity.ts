import type { Resources } from "@keelson/unit";
import type { Job } from "./model.ts";

/** Returns what some units reserve together. */
export function reservedBy(jobs: Iterable<Pick<Job, "requirements">>): Resources {
  const sum = { memoryBytes: 0, cpuMillis: 0 };
  for (const {
    requirements: { reserve },
  } of jobs) {
    sum.memoryBytes += reserve?.memoryBytes ?? 0;
    sum.cpuMillis += reserve?.cpuMillis ?? 0;
  }
  return sum;
}

/** Returns what a machine lacks for a further reservation, with the figures; undefined if that fits. */
export function shortage(
  needed: Resources | undefined,
  reserved: Resources,
  capacity: Resources | undefined,
): string | undefined {
  if (needed === undefined || needed.memoryBytes + needed.cpuMillis === 0) return undefined;
  if (capacity === undefined) return "its fleetd is too old for Reserve=";
  const memory = Math.max(0, capacity.memoryBytes - reserved.memoryBytes);
  const cpu = Math.max(0, capacity.cpuMillis - reserved.cpuMillis);
  if (needed.memoryBytes > memory)
    return `needs ${mebibytes(needed.memoryBytes, Math.ceil)} of memory, ${mebibytes(memory)} of ${mebibytes(capacity.memoryBytes)} are free`;
  if (needed.cpuMillis > cpu)
    return `needs ${needed.cpuMillis / 1_000} CPUs, ${cpu / 1_000} of ${capacity.cpuMillis / 1_000} are free`;
  return undefined;
}

const mebibytes = (bytes: number, round = Math.floor): string => `${round(bytes / 2 ** 20)}M`;
