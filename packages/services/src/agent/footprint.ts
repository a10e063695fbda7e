import { readdirSync } from "node:fs";
import { readKernelFile } from "@keelson/host/proc";
import type { UnitName } from "@keelson/types";
import type { Footprint } from "../replicas/core/rollout/room.ts";

/** Measures a unit by its control group. Returns undefined if it has none of its own. `root` contains /proc and /sys. */
export function readFootprint(unit: UnitName, pid: number, root = ""): Footprint | undefined {
  const names = /^0::(.*)$/m.exec(readKernelFile(`${root}/proc/${pid}/cgroup`))?.[1]?.split("/") ?? [];
  if (!names.includes(unit)) return undefined;
  const group = `${root}/sys/fs/cgroup${names.slice(0, names.indexOf(unit) + 1).join("/")}`;
  const read = (name: string) => readKernelFile(`${group}/memory.${name}`);
  const currentBytes = Number(read("current"));
  if (currentBytes === 0) return sumProcesses(listProcesses(group), root);
  const cacheBytes = Number(/^inactive_file (\d+)/m.exec(read("stat"))?.[1] ?? 0);
  // The kernel updates the statistics late, so the cache may seem larger than the whole.
  const usedBytes = cacheBytes < currentBytes ? currentBytes - cacheBytes : currentBytes;
  const peakBytes = Math.max(usedBytes + Number(read("swap.current")), Number(read("peak")) - cacheBytes);
  return { usedBytes, peakBytes };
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
