// Interprets the files of a control group of version 2. A file that is missing, as without its controller, is empty, and its figures are undefined.
import type { ReplicaStats, Row } from "../../../api/history-entities.ts";

/** Returns the text of a file in one control group. */
export type ReadGroupFile = (name: string) => string;

export interface GroupUsage extends Pick<ReplicaStats, "groupId" | "cpuMs" | "memoryBytes" | "limitBytes"> {
  /** The cached files that the kernel frees first. */
  readonly cacheBytes?: number;
  /** The most memory that the group has ever had, including that cache. */
  readonly peakBytes?: number;
}

const parseNumber = (text: string | undefined) => (/^\d+\n?$/.test(text ?? "") ? Number(text) : undefined);
const parseField = (text: string, name: string) => parseNumber(new RegExp(`^${name}:? +(\\d+)`, "m").exec(text)?.[1]);

/** Takes /proc/PID/cgroup of a unit's process, and returns the path of the unit's group. A container may have made further groups below it. */
export function findGroup(text: string, unit: string): string | undefined {
  const names = /^0::(.*)$/m.exec(text)?.[1]?.split("/") ?? [];
  return names.includes(unit) ? names.slice(0, names.indexOf(unit) + 1).join("/") : undefined;
}

/** Counts memory as `docker stats` does, without the cache of files that have not been used lately. */
export function readUsage(read: ReadGroupFile): GroupUsage {
  const usedUs = parseField(read("cpu.stat"), "usage_usec");
  const cpuMs = usedUs === undefined ? undefined : usedUs / 1_000;
  const currentBytes = parseNumber(read("memory.current"));
  if (currentBytes === undefined) return { cpuMs };
  const cacheBytes = parseField(read("memory.stat"), "inactive_file") ?? 0;
  return {
    cpuMs,
    // The kernel updates the statistics late, so the cache may seem larger than the whole.
    memoryBytes: cacheBytes < currentBytes ? currentBytes - cacheBytes : currentBytes,
    limitBytes: parseNumber(read("memory.max")),
    cacheBytes,
    peakBytes: parseNumber(read("memory.peak")),
  };
}

/** Returns the figures that only `fleetctl stats` shows. */
export function readActivity(read: ReadGroupFile): Pick<ReplicaStats, "pids" | "readBytes" | "writtenBytes"> {
  const pids = parseNumber(read("pids.current"));
  // An empty io.stat can also mean that the group has not used a disk yet.
  if (!/\bio\b/.test(read("cgroup.controllers"))) return { pids };
  const text = read("io.stat");
  const sum = (pattern: RegExp) => text.matchAll(pattern).reduce((total, [, bytes]) => total + Number(bytes), 0);
  return { pids, readBytes: sum(/\brbytes=(\d+)/g), writtenBytes: sum(/\bwbytes=(\d+)/g) };
}

/** Parses /proc/PID/net/dev. Like Docker, it leaves out the loopback interface. */
export function parseNetwork(text: string): Pick<ReplicaStats, "receivedBytes" | "sentBytes"> {
  if (text === "") return {};
  const rows = [...text.matchAll(/^ *([^\s:]+): *(\d.*)$/gm)].filter(([, name]) => name !== "lo");
  const sum = (column: number) => rows.reduce((total, row) => total + Number(row[2]?.split(/ +/)[column]), 0);
  return { receivedBytes: sum(0), sentBytes: sum(8) };
}

/** Parses /proc/meminfo. */
export function parseMachineMemory(text: string): number | undefined {
  const kibibytes = parseField(text, "MemTotal");
  return kibibytes === undefined ? undefined : 1_024 * kibibytes;
}

/** Returns what a replica has used between two readings. Without an earlier reading of the same group, that is everything since its start. */
export function compareUsage(
  earlier: GroupUsage | undefined,
  { groupId, cpuMs, memoryBytes, limitBytes, cacheBytes = 0, peakBytes = 0 }: GroupUsage,
): Pick<Row, "cpuMs" | "memoryBytes" | "limitBytes"> {
  const before = earlier?.groupId === groupId ? earlier : undefined;
  // A new record shows a peak that began and ended between the readings. The kernel does not say how much of it was cache.
  const betweenBytes =
    peakBytes > (before?.peakBytes ?? 0) ? peakBytes - Math.max(cacheBytes, before?.cacheBytes ?? 0) : 0;
  return {
    cpuMs: cpuMs === undefined ? undefined : Math.max(0, Math.round(cpuMs) - Math.round(before?.cpuMs ?? 0)),
    memoryBytes: memoryBytes === undefined ? undefined : Math.max(memoryBytes, betweenBytes),
    limitBytes,
  };
}
