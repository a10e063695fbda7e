import { existsSync } from "node:fs";
import { glob, mkdir, mkdtemp, readFile, rmdir, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { readKernelFile } from "@keelson/host/proc";
import { findCgroup2 } from "@keelson/linux";
import { waitFor } from "./wait.ts";

interface Machine {
  readonly pid: number | undefined;
  exec(script: string): Promise<{ readonly stdout: string }>;
}

const V1_ROOT = "/sys/fs/cgroup/cpu";
const PERIOD_US = 100_000;
/** The default weight is 100 in cgroup v2, and 1024 in cgroup v1. */
const SHARES_PER_WEIGHT = 10.24;
const WAIT = { timeoutMs: 30_000, everyMs: 50 };

/** Gives all processes of a container machine a share of one core together, as a cheap virtual server gets. Disposing of the result lifts the limit. */
export async function limitCpu(machine: Machine, cores: number): Promise<AsyncDisposable> {
  // The machine's systemd has moved itself into a child of the machine's control group.
  const [, name = ""] = /^0::\/([^/\n]+)/m.exec(await readFile(`/proc/${machine.pid}/cgroup`, "utf8")) ?? [];
  const [group, quotaUs] = [join(findCgroup2(), name), String(Math.round(cores * PERIOD_US))];
  if (existsSync(V1_ROOT)) return await limitWithV1(group, quotaUs, await readWeights(machine));
  await writeFile(join(findCgroup2(), "cgroup.subtree_control"), "+cpu");
  await writeFile(join(group, "cpu.max"), `${quotaUs} ${PERIOD_US}`);
  return { [Symbol.asyncDispose]: () => writeFile(join(group, "cpu.max"), "max") };
}

/** Returns the units of a machine that have a `CPUWeight=`, with their weights. */
async function readWeights(machine: Machine): Promise<ReadonlyMap<string, number>> {
  const { stdout } = await machine.exec("systemctl show --property=Id,CPUWeight '*.service'");
  return new Map(
    stdout.split("\n\n").flatMap((unit) => {
      const [name, weight] = [/^Id=(.+)/m.exec(unit)?.[1], /^CPUWeight=(\d+)$/m.exec(unit)?.[1]];
      return name === undefined || weight === undefined ? [] : [[name, Number(weight)] as const];
    }),
  );
}

/**
 * With cgroup v1 the CPU controller has a hierarchy of its own, in which the machine's systemd sets no weights, so this function copies them. Each thread
 * of the other units gets the default weight. That is harder on etcd and fleetd than a real server, where a whole unit gets that weight.
 */
async function limitWithV1(
  machine: string,
  quotaUs: string,
  weights: ReadonlyMap<string, number>,
): Promise<AsyncDisposable> {
  const own = join(V1_ROOT, /^\d+:cpu(?:,cpuacct)?:(.*)/m.exec(await readFile("/proc/self/cgroup", "utf8"))?.[1] ?? "");
  const group = await mkdtemp(join(own, "machine-"));
  for (const [unit, weight] of weights) {
    await mkdir(join(group, unit));
    await writeFile(join(group, unit, "cpu.shares"), String(Math.round(weight * SHARES_PER_WEIGHT)));
  }
  // A process may start another one before it is moved.
  await waitFor(
    "the machine's processes are in the control group",
    async () => {
      let moved = 0;
      for await (const file of glob("**/cgroup.procs", { cwd: machine })) {
        const unit = basename(dirname(file));
        moved += await moveProcesses(join(machine, dirname(file)), weights.has(unit) ? join(group, unit) : group);
      }
      return moved === 0;
    },
    WAIT,
  );
  await writeFile(join(group, "cpu.cfs_period_us"), String(PERIOD_US));
  await writeFile(join(group, "cpu.cfs_quota_us"), quotaUs);
  return {
    async [Symbol.asyncDispose]() {
      await writeFile(join(group, "cpu.cfs_quota_us"), "-1");
      for (const directory of [...weights.keys().map((unit) => join(group, unit)), group]) {
        const remove = async () => {
          await moveProcesses(directory, own);
          await rmdir(directory);
          return true;
        };
        await waitFor("the control group is removed", remove, WAIT);
      }
    },
  };
}

/** Puts the processes of one control group into another, and returns how many were not there yet. */
async function moveProcesses(from: string, to: string): Promise<number> {
  const readPids = (directory: string) => new Set(readKernelFile(join(directory, "cgroup.procs")).match(/\d+/g) ?? []);
  const outside = readPids(from).difference(readPids(to));
  for (const pid of outside) await writeFile(join(to, "cgroup.procs"), pid).catch(ignoreExited);
  return outside.size;
}

function ignoreExited(error: NodeJS.ErrnoException): void {
  if (error.code !== "ESRCH") throw error;
}
