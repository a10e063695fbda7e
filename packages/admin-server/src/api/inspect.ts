import { existsSync, readdirSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { freemem, loadavg, totalmem, uptime } from "node:os";
import { basename } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Process, Status } from "@keelson/admin-client/calls";
import { EtcdClient } from "@keelson/etcd-client";
import { ApiError } from "@keelson/fleet";
import { STORE_FULL } from "@keelson/fleet/internal";
import { readKernelFile, readMountTable } from "@keelson/host/proc";
import { phaseOf } from "@keelson/trust";
import { parseJsonObject, VERSION } from "@keelson/types";
import { describeMissingMounts } from "@keelson/update/client";
import { START_ID } from "../addresses.ts";
import { explainEtcdProblem } from "../core/problem.ts";
import { parseServices, parseStat, pickDisks, SERVICE_PROPERTIES, unitOfCgroup } from "../core/proc.ts";
import { releaseStatus } from "../release.ts";
import { BUILD, bootId, osVersion, systemctl } from "../system.ts";
import { OWN_MEMBER } from "../variables.ts";
import type { Call, Handlers } from "./call.ts";

const SAMPLE_MS = 500;
const TICK_MS = 10;
const PAGE_BYTES = 4_096;
const MEMBER_MS = 3_000;

/** The calls that look at a machine. */
export const INSPECT: Handlers<"status" | "services" | "top" | "disks"> = {
  async status(call) {
    const { agent, addresses, tokenProblem, reconciler, fleet, machineId, layout } = call;
    const { role, own, tlsMode } = agent.machine.state;
    const { state: etcd, isFull = false } = role === "server" ? await askMember(call) : {};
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
      disk: await measureDataDisk(),
      release: releaseStatus(),
      load: loadavg()[0] ?? 0,
      memory: { usedBytes: totalmem() - freemem(), totalBytes: totalmem() },
      certificateUntilMs: own?.untilMs,
      etcd,
      tlsMode: phaseOf(tlsMode, Date.now()),
      units: fleet.registry.view.allStates().filter(({ state }) => state.machineId === machineId).length,
      cordon: cordons.includes("drain") ? "drain" : cordons[0],
      standby,
      problem:
        standby ??
        describeMissingMounts() ??
        agent.diskProblem ??
        (isFull ? STORE_FULL : undefined) ??
        explainEtcdProblem(reconciler.problem, etcd) ??
        fleet.problem() ??
        describeProxyProblem(call) ??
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

/** Returns the usage of the fullest file system that holds etcd's data or containers. */
async function measureDataDisk(): Promise<Status["disk"]> {
  const found = await Promise.allSettled(["", "etcd", "keelson/etcd", "rkt"].map((name) => statfs(`/var/lib/${name}`)));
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

/** Returns the problem that this machine has published for its proxy, without loading the code of services. */
function describeProxyProblem({ fleet, machineId }: Call): string | undefined {
  const state = fleet.registry.view.serviceEntries("proxy").get(machineId);
  const problem = parseJsonObject(state?.value ?? "")?.["problem"];
  return typeof problem === "string" ? `its proxy has a problem: ${problem}` : undefined;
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
export async function memberState(call: Pick<Call, "signal">): Promise<Status["etcd"]> {
  return (await askMember(call)).state;
}

async function askMember({ signal }: Pick<Call, "signal">): Promise<{ state: Status["etcd"]; isFull?: boolean }> {
  await using client = new EtcdClient({ endpoints: [OWN_MEMBER] });
  const status = await client.cluster.status(OWN_MEMBER, { timeoutMs: MEMBER_MS, signal }).catch(() => undefined);
  if (status === undefined) return { state: "down" };
  if (status.leader === 0n) return { state: "no leader" };
  const state = status.isLearner ? "learner" : status.leader === status.memberId ? "leader" : "follower";
  return { state, isFull: status.errors.some((alarm) => alarm.includes("NOSPACE")) };
}
