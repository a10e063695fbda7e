import { readlink } from "node:fs/promises";
import { join } from "node:path";
import { readProcessStat } from "@keelson/linux";
import { readText } from "@keelson/pods/sandbox";
import { sendSignal } from "./context.ts";

/**
 * Kills what the first process of a container has left in its control group. Among the processes of the node these do not end with it, and crun waits
 * for them. The commands of the service are spared: they have the mounts of the node.
 */
export async function killLeftovers(group: string): Promise<void> {
  const mountsOf = (pid: number) => readlink(`/proc/${pid}/ns/mnt`).catch(() => undefined);
  const ofNode = await mountsOf(1);
  const pids = (await readText(join(group, "cgroup.procs")).catch(() => ""))?.match(/^[1-9]\d*$/gm) ?? [];
  for (const pid of pids.map(Number))
    if ((await mountsOf(pid)) !== ofNode && readProcessStat(pid)?.comm !== "crun") sendSignal(pid, "SIGKILL");
}
