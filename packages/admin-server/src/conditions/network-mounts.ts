import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { CommandError, run } from "@keelson/host/command";
import { isShortOfSpace } from "@keelson/host/disk-pressure";
import { readKernelFile } from "@keelson/host/proc";
import { type CheckedMount, FUSE_TYPES, IGNORED, NETWORK_TYPES, parseMounts } from "./mounts.ts";

const ANSWER_MS = 5_000;
/** Limits the processes that one round starts. */
const MOUNTS_MAX = 32;
/** What `stat` prints about a mount that root may not look at, or that has just been unmounted. */
const HIDDEN = /Permission denied|No such file or directory/;

/** Returns the block size, and the numbers of all and of available blocks. It uses a process, because a hung mount would block a thread of fleetd forever. */
async function statMount(path: string): Promise<string> {
  const options = { timeoutMs: ANSWER_MS, env: { ...process.env, LC_ALL: "C" } };
  return (await run(["stat", "--file-system", "--format=%S %b %a", "--", path], options)).stdout;
}

function describeHung(mount: string): MachineFinding {
  const message = `the network file system at ${mount} does not answer; check its server, and then mount it again if it does not recover`;
  return { type: "MountUnresponsive", detail: mount, severity: "problem", message, afterMs: 15_000 };
}

function assessSpace(mount: string, figures: string): MachineFinding[] {
  const [size = 0, total = 0, free = 0] = figures.split(" ").map(Number);
  if (!isShortOfSpace({ totalBytes: size * total, freeBytes: size * free, totalInodes: 0, freeInodes: 0 })) return [];
  const message = `the network file system at ${mount} is almost full; free some space on its server`;
  return [{ type: "DiskAlmostFull", detail: mount, severity: "problem", message }];
}

/** Creates the check for network file systems that hang, are stale or are full. */
export function createNetworkMountProbe(
  readMounts = () => readKernelFile("/proc/1/mountinfo"),
  stat = statMount,
): Probe {
  async function check({ mount, type, isReadOnly }: CheckedMount): Promise<MachineFinding[]> {
    try {
      const figures = await stat(mount);
      return NETWORK_TYPES.test(type) && !isReadOnly ? assessSpace(mount, figures) : [];
    } catch (error) {
      if (!(error instanceof CommandError) || error.problem === "start") throw error;
      return HIDDEN.test(error.message) ? [] : [describeHung(mount)];
    }
  }
  async function look(): Promise<MachineFinding[]> {
    const mounts = parseMounts(readMounts()).filter(
      ({ type, mount }) => (NETWORK_TYPES.test(type) || FUSE_TYPES.test(type)) && !IGNORED.test(mount),
    );
    const distinct = [...Map.groupBy(mounts, ({ number }) => number).values()].flatMap(
      (same) => same.find(({ isReadOnly }) => !isReadOnly) ?? same.slice(0, 1),
    );
    return (await Promise.all(distinct.slice(0, MOUNTS_MAX).map(check))).flat();
  }
  return { name: "its network file systems", everyMs: 15_000, look };
}
