import { readdirSync } from "node:fs";
import { readKernelFile } from "@keelson/host/proc";
import type { UnitName } from "@keelson/types";
import { findGroup, readUsage } from "../monitoring/history/core/control-group.ts";
import type { Footprint } from "../replicas/core/rollout/room.ts";

/** Measures a unit by its control group. Returns undefined if it has none of its own. `root` contains /proc and /sys. */
export function readFootprint(unit: UnitName, pid: number, root = ""): Footprint | undefined {
  const path = findGroup(readKernelFile(`${root}/proc/${pid}/cgroup`), unit);
  if (path === undefined) return undefined;
  const group = `${root}/sys/fs/cgroup${path}`;
  const { memoryBytes, cacheBytes = 0, peakBytes = 0 } = readUsage((name) => readKernelFile(`${group}/${name}`));
  if (memoryBytes === undefined) return sumProcesses(listProcesses(group), root);
  const swappedBytes = Number(readKernelFile(`${group}/memory.swap.current`));
  return { usedBytes: memoryBytes, peakBytes: Math.max(memoryBytes + swappedBytes, peakBytes - cacheBytes) };
}

/** Serves kernels without the memory controller. Shared pages count once for each process, so the sum errs on the large side. */
function sumProcesses(pids: readonly string[], root: string): Footprint | undefined {
  const statuses = pids.map((pid) => readKernelFile(`${root}/proc/${pid}/status`)).join("");
  const sum = (pattern: RegExp) =>
    statuses.matchAll(pattern).reduce((total, [, kib]) => total + 1_024 * Number(kib), 0);
  const peakBytes = sum(/^(?:VmHWM|VmSwap):\s+(\d+)/gm);
  return peakBytes === 0 ? undefined : { usedBytes: sum(/^VmRSS:\s+(\d+)/gm), peakBytes };
}

/** Includes the groups that a container has made below its own. */
function listProcesses(group: string): string[] {
  try {
    const files = readdirSync(group, { recursive: true, encoding: "utf8" });
    const lists = files.filter((file) => file.endsWith("cgroup.procs"));
    return lists.flatMap((file) => readKernelFile(`${group}/${file}`).match(/\d+/g) ?? []);
  } catch {
    // The unit has just stopped.
    return [];
  }
}
