import { existsSync } from "node:fs";
import { glob, mkdtemp, readFile, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { waitFor } from "@keelson/cluster";
import { readKernelFile } from "@keelson/host/proc";
import { findCgroup2 } from "@keelson/linux";

const V1_ROOT = "/sys/fs/cgroup/cpu";
const PERIOD_US = 100_000;
const WAIT = { timeoutMs: 30_000, everyMs: 50 };

/** Gives all processes of a container machine a share of one core together, as a cheap virtual server gets. Disposing of the result lifts the limit. */
export async function limitCpu(machinePid: number, cores: number): Promise<AsyncDisposable> {
  // The machine's systemd has moved itself into a child of the machine's control group.
  const [, name = ""] = /^0::\/([^/\n]+)/m.exec(await readFile(`/proc/${machinePid}/cgroup`, "utf8")) ?? [];
  const [machine, quotaUs] = [join(findCgroup2(), name), String(Math.round(cores * PERIOD_US))];
  if (existsSync(V1_ROOT)) return await limitWithV1(machine, quotaUs);
  await writeFile(join(findCgroup2(), "cgroup.subtree_control"), "+cpu");
  await writeFile(join(machine, "cpu.max"), `${quotaUs} ${PERIOD_US}`);
  return { [Symbol.asyncDispose]: () => writeFile(join(machine, "cpu.max"), "max") };
}

/** With cgroup v1 the CPU controller has a hierarchy of its own. The weights that systemd gives to etcd, fleetd and the proxy have no effect there. */
async function limitWithV1(machine: string, quotaUs: string): Promise<AsyncDisposable> {
  const own = join(V1_ROOT, /^\d+:cpu(?:,cpuacct)?:(.*)/m.exec(await readFile("/proc/self/cgroup", "utf8"))?.[1] ?? "");
  const group = await mkdtemp(join(own, "machine-"));
  const readPids = (directory: string) => readKernelFile(join(directory, "cgroup.procs")).match(/\d+/g) ?? [];
  const move = async (pids: readonly string[], to: string) => {
    for (const pid of pids) await writeFile(join(to, "cgroup.procs"), pid).catch(ignoreExited);
  };
  // A process may start another one before it is moved.
  await waitFor(
    "the machine's processes are in the control group",
    async () => {
      const inside = new Set(readPids(group));
      const files = await Array.fromAsync(glob("**/cgroup.procs", { cwd: machine }));
      const outside = files.flatMap((file) => readPids(join(machine, file, ".."))).filter((pid) => !inside.has(pid));
      await move(outside, group);
      return outside.length === 0;
    },
    WAIT,
  );
  await writeFile(join(group, "cpu.cfs_period_us"), String(PERIOD_US));
  await writeFile(join(group, "cpu.cfs_quota_us"), quotaUs);
  return {
    async [Symbol.asyncDispose]() {
      await writeFile(join(group, "cpu.cfs_quota_us"), "-1");
      await waitFor(
        "the control group is removed",
        async () => {
          await move(readPids(group), own);
          await rmdir(group);
          return true;
        },
        WAIT,
      );
    },
  };
}

function ignoreExited(error: NodeJS.ErrnoException): void {
  if (error.code !== "ESRCH") throw error;
}
