import { existsSync, readdirSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { freemem, loadavg, totalmem, uptime } from "node:os";
import { basename } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Process, Status } from "@keelson/admin-client/calls";
import { ApiError } from "@keelson/fleet";
import { readKernelFile, readMountTable } from "@keelson/host/proc";
import { phaseOf } from "@keelson/trust";
import { VERSION } from "@keelson/types";
import { START_ID } from "../addresses.ts";
import { checkMembership } from "../conditions/membership.ts";
import { parseServices, parseStat, pickDisks, SERVICE_PROPERTIES, unitOfCgroup } from "../core/proc.ts";
import { releaseStatus } from "../release.ts";
import { BUILD, bootId, osVersion, systemctl } from "../system.ts";
import type { Call, Handlers } from "./call.ts";

const SAMPLE_MS = 500;
const TICK_MS = 10;
const PAGE_BYTES = 4_096;
const DISK_MS = 2_000;

/** The calls that look at a machine. */
export const INSPECT: Handlers<"status" | "services" | "top" | "disks"> = {
  async status(call) {
    const { agent, fleet, machineId, signal } = call;
    const { role, own, tlsMode } = agent.machine.state;
    const monitor = fleet.conditions?.();
    const [{ etcd, findings }, disk] = await Promise.all([
      checkMembership(call, signal),
      readDataDisk(),
      monitor?.refresh(),
    ]);
    const find = (wanted: string) => monitor?.findOwn().find(({ type }) => type === wanted)?.message;
    const cordons = Object.values(fleet.registry.view.cordonsOf(machineId));
    const standby = fleet.standby?.();
    return {
      role,
      nowMs: Date.now(),
      isSynchronized: existsSync("/run/systemd/timesync/synchronized"),
      uptimeMs: 1_000 * uptime(),
      bootId: bootId(),
      startId: START_ID,
      version: osVersion() ?? VERSION,
      build: BUILD,
      disk,
      release: releaseStatus(),
      load: loadavg()[0] ?? 0,
      memory: { usedBytes: totalmem() - freemem(), totalBytes: totalmem() },
      certificateUntilMs: own?.untilMs,
      etcd,
      tlsMode: phaseOf(tlsMode, Date.now()),
      units: fleet.registry.view.allStates().filter(({ state }) => state.machineId === machineId).length,
      cordon: cordons.includes("drain") ? "drain" : cordons[0],
      standby,
      // Commands such as `osctl reboot` wait until this is empty. So it has no delay, and leaves out what they cannot cure, such as a full disk.
      problem: standby ?? find("MountMissing") ?? findings[0]?.message ?? fleet.problem() ?? find("ProxyFailing"),
      conditions: monitor?.list().filter((one) => one.kind === "machine" && one.machineId === machineId),
    };
  },

  async services() {
    const text = await systemctl("show", `--property=${SERVICE_PROPERTIES}`, "*.service");
    return parseServices(text, Number(process.hrtime.bigint() / 1_000_000n));
  },

  async top({ signal }) {
    const before = processes();
    const startMs = performance.now();
    await setTimeout(SAMPLE_MS, undefined, { signal });
    const spanMs = performance.now() - startMs;
    return [...processes()].map(([pid, { program, ticks, pages }]): Process => {
      const cpu = ((ticks - (before.get(pid)?.ticks ?? 0)) * TICK_MS) / spanMs;
      return {
        pid,
        program,
        unit: unitOfCgroup(readKernelFile(`/proc/${pid}/cgroup`)),
        cpu,
        memoryBytes: pages * PAGE_BYTES,
      };
    });
  },

  async disks() {
    // fleetd's own mounts are those of its sandbox.
    const disks = pickDisks(readMountTable(1)).map(async (disk) => {
      const {
        bsize = 0,
        blocks = 0,
        bavail = 0,
      } = await statfs(disk.mount).catch(() => ({}) as Record<string, undefined>);
      const errors = Number(readKernelFile(`/sys/fs/ext4/${basename(disk.device)}/errors_count`));
      return { ...disk, usedBytes: (blocks - bavail) * bsize, totalBytes: blocks * bsize, errors };
    });
    return (await Promise.all(disks)).filter(({ totalBytes }) => totalBytes > 0);
  },
};

let measuring: Promise<Status["disk"]> | undefined;

/** A disk that hangs must neither delay the status nor occupy another thread with each call. */
function readDataDisk(): Promise<Status["disk"]> {
  measuring ??= measureDataDisk().finally(() => (measuring = undefined));
  return Promise.race([measuring, setTimeout(DISK_MS, undefined, { ref: false })]);
}

/** Returns the usage of the fullest file system that holds etcd's data or containers. */
async function measureDataDisk(): Promise<Status["disk"]> {
  const found = [];
  for (const name of ["", "etcd", "keelson/etcd", "rkt"])
    found.push(...(await Promise.allSettled([statfs(`/var/lib/${name}`)])));
  const [fullest] = found
    .flatMap((one) => (one.status === "fulfilled" && one.value.blocks > 0 ? one.value : []))
    .sort((a, b) => a.bavail / a.blocks - b.bavail / b.blocks);
  return (
    fullest && {
      usedBytes: (fullest.blocks - fullest.bavail) * fullest.bsize,
      totalBytes: fullest.blocks * fullest.bsize,
    }
  );
}

/** @throws ApiError on another system than Keelson OS */
export function requireOs(command: string): void {
  if (osVersion() === undefined)
    throw new ApiError(409, `${command} is for Keelson OS; this machine runs another system`);
}

/** Returns the processes by their id, without the threads of the kernel. */
function processes(): Map<number, ReturnType<typeof parseStat>> {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  const all = pids.map((pid) => [Number(pid), parseStat(readKernelFile(`/proc/${pid}/stat`))] as const);
  return new Map(all.filter(([, { pages }]) => pages > 0));
}

/** Returns the state of the machine's own member. */
export async function memberState(call: Pick<Call, "signal" | "member">): Promise<Status["etcd"]> {
  return (await call.member.ask(call.signal)).state;
}
