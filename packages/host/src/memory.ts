// How much memory a machine has left.
import { existsSync } from "node:fs";
import { readKernelFile } from "./proc.ts";

export interface Memory {
  readonly totalBytes: number;
  /** Includes the cache that the kernel can drop. */
  readonly availableBytes: number;
}

const readField = (text: string, name: string) => Number(new RegExp(`^${name}:? +(\\d+)`, "m").exec(text)?.[1]);

/** Parses /proc/meminfo. A missing value becomes NaN. */
export const parseMeminfo = (text: string): Memory => ({
  totalBytes: 1_024 * readField(text, "MemTotal"),
  availableBytes: 1_024 * readField(text, "MemAvailable"),
});

/** Parses memory.max, memory.current and memory.stat. Returns undefined for a cgroup without a limit. */
export function parseCgroupMemory(max: string, current: string, stat: string): Memory | undefined {
  const totalBytes = Number(max);
  const reclaimable =
    readField(stat, "active_file") + readField(stat, "inactive_file") + readField(stat, "slab_reclaimable");
  return totalBytes > 0 ? { totalBytes, availableBytes: totalBytes - Number(current) + reclaimable } : undefined;
}

/** Reports whether the machine is itself a container. In that case, /proc describes its host. */
export const isInContainer = (): boolean => existsSync("/run/systemd/container");

export const readKernelMemory = (): Memory => parseMeminfo(readKernelFile("/proc/meminfo"));

/** Returns the memory of a machine that is a container, or undefined if that container has no limit. */
export function readContainerMemory(): Memory | undefined {
  const read = (name: string) => readKernelFile(`/sys/fs/cgroup/memory.${name}`);
  return parseCgroupMemory(read("max"), read("current"), read("stat"));
}

/**
 * Returns the memory that the programs of this machine can get. In a container, either its limit or its host may be the
 * tighter bound.
 */
export function readMachineMemory(): Memory {
  const ofKernel = readKernelMemory();
  const ofContainer = isInContainer() ? readContainerMemory() : undefined;
  return ofContainer !== undefined && ofContainer.availableBytes < ofKernel.availableBytes ? ofContainer : ofKernel;
}
