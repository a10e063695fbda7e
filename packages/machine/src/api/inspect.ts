import { existsSync, readdirSync, readFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { freemem, loadavg, totalmem, uptime } from "node:os";
import { basename } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Process, Status } from "@keelson/desk/calls";
import { EtcdClient } from "@keelson/etcd-client";
import { phaseOf } from "@keelson/trust";
import { START_ID } from "../addresses.ts";
import { parseMounts, parseServices, parseStat, SERVICE_PROPERTIES, unitOfCgroup } from "../core/proc.ts";
import { bootId, systemctl } from "../system.ts";
import { OWN_MEMBER } from "../variables.ts";
import type { Call, Handlers } from "./call.ts";

const SAMPLE_MS = 500;
const TICK_MS = 10;
const PAGE_BYTES = 4_096;
const MEMBER_MS = 3_000;

/** The calls that look at a machine. */
export const INSPECT: Handlers<"status" | "services" | "top" | "disks"> = {
  async status(call) {
    const { agent, addresses, tokenProblem, keeper, fleet, machineId, layout } = call;
    const { role, own, door } = agent.machine.memory;
    const etcd = role === "voter" ? await memberState(call) : undefined;
    const ofMember =
      etcd === undefined || etcd === "leader" || etcd === "follower"
        ? undefined
        : `its etcd member has the state ${etcd}`;
    const cordons = Object.values(fleet.registry.view.cordonsOf(machineId));
    const standby = fleet.standby?.();
    return {
      role,
      nowMs: Date.now(),
      isSynchronized: existsSync("/run/systemd/timesync/synchronized"),
      uptimeMs: 1_000 * uptime(),
      bootId: bootId(),
      startId: START_ID,
      version: /^IMAGE_VERSION="?([^"\n]*)/m.exec(readProc("/usr/lib/os-release"))?.[1] ?? "",
      load: loadavg()[0] ?? 0,
      memory: { usedBytes: totalmem() - freemem(), totalBytes: totalmem() },
      certificateUntilMs: own?.untilMs,
      etcd,
      door: phaseOf(door, Date.now()),
      units: fleet.registry.view.allStates().filter(({ state }) => state.machineId === machineId).length,
      cordon: cordons.includes("drain") ? "drain" : cordons[0],
      standby,
      problem:
        standby ??
        agent.diskProblem ??
        keeper.problem ??
        ofMember ??
        fleet.problem() ??
        addresses.problem ??
        tokenProblem ??
        (existsSync(layout.rebooting) ? "it holds the reboot lock" : undefined),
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
        unit: unitOfCgroup(readProc(`/proc/${pid}/cgroup`)),
        cpu,
        memoryBytes: pages * PAGE_BYTES,
      };
    });
  },

  async disks() {
    // fleetd's own mounts are those of its sandbox.
    const disks = parseMounts(readProc("/proc/1/mounts")).map(async (disk) => {
      const {
        bsize = 0,
        blocks = 0,
        bavail = 0,
      } = await statfs(disk.mount).catch(() => ({}) as Record<string, undefined>);
      const errors = Number(readProc(`/sys/fs/ext4/${basename(disk.device)}/errors_count`));
      return { ...disk, usedBytes: (blocks - bavail) * bsize, totalBytes: blocks * bsize, errors };
    });
    return (await Promise.all(disks)).filter(({ totalBytes }) => totalBytes > 0);
  },
};

/** Returns the text of a file of the kernel, or none if it is gone, as that of a process that has ended. */
export function readProc(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** Returns the processes by their id, without the threads of the kernel. */
function processes(): Map<number, ReturnType<typeof parseStat>> {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  const all = pids.map((pid) => [Number(pid), parseStat(readProc(`/proc/${pid}/stat`))] as const);
  return new Map(all.filter(([, { pages }]) => pages > 0));
}

/** Returns the state of the machine's own member. */
export async function memberState({ signal }: Pick<Call, "signal">): Promise<Status["etcd"]> {
  await using client = new EtcdClient({ endpoints: [OWN_MEMBER] });
  const status = await client.cluster.status(OWN_MEMBER, { timeoutMs: MEMBER_MS, signal }).catch(() => undefined);
  if (status === undefined) return "down";
  if (status.leader === 0n) return "no leader";
  return status.isLearner ? "learner" : status.leader === status.memberId ? "leader" : "follower";
}
