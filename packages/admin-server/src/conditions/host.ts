// The checks that apply to every machine with systemd, with or without mTLS.
import { existsSync } from "node:fs";
import { MIRROR_PATHS, readMirror } from "@keelson/boot/mirror";
import type { OpenedManager } from "@keelson/fleet";
import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { isInContainer, readContainerMemory, readKernelMemory } from "@keelson/host/memory";
import { readKernelFile } from "@keelson/host/proc";
import { AGENT_SOCKET, AgentClient, describeMissingMounts } from "@keelson/update/client";
import { assessMemory, assessRaid } from "../core/host-health.ts";
import { assessMirror } from "../core/mirror.ts";
import { releaseStatus } from "../release.ts";
import { osVersion } from "../system.ts";
import { type AgentName, createAgentProbe, describeAgent } from "./agents.ts";
import { createDamageProbe } from "./damage.ts";
import { createDiskProbe } from "./disks.ts";
import { createNetworkMountProbe } from "./network-mounts.ts";
import { createSmartProbe } from "./smart.ts";

/** updated has one thread, which is busy for a while when it verifies a version. */
const UPDATED_BUSY_MS = 120_000;

/** Returns the checks of this machine. With `hasMtls` the admin server checks etcd, because only it knows whether the machine has a member. */
export function listHostProbes(
  machineId: string,
  readService: NonNullable<OpenedManager["readService"]>,
  hasMtls: boolean,
): Probe[] {
  const agents: AgentName[] = [osVersion() === undefined ? "locksmithd" : "updated", "fleet-proxy", "fleet-dns"];
  if (!hasMtls) agents.push("etcd");
  return [
    createDiskProbe(),
    createDamageProbe(),
    createSmartProbe(),
    createNetworkMountProbe(),
    { name: "its mounts", look: () => report("MountMissing", describeMissingMounts(), 20_000) },
    { name: "its RAID arrays", look: checkArrays },
    { name: "its memory", look: checkMemory },
    ...agents.map((name) => createAgentProbe(name, machineId, readService)),
    { name: "its updates", look: () => report("UpdateFailing", releaseStatus()?.problem) },
    { name: "the API of updated", everyMs: 60_000, look: callUpdated },
  ];
}

const report = (type: string, message: string | undefined, afterMs = 0): MachineFinding[] =>
  message === undefined ? [] : [{ type, severity: "problem", message, afterMs }];

function checkArrays(): MachineFinding[] {
  const [mirror, found] = [readMirror(), assessRaid(readKernelFile("/proc/mdstat"))];
  if (mirror === undefined) return found;
  return [...assessMirror(mirror), ...found.filter(({ detail }) => `/dev/${detail}` !== MIRROR_PATHS.array)];
}

function checkMemory(): MachineFinding[] {
  if (!isInContainer()) return assessMemory(readKernelMemory(), readKernelFile("/proc/pressure/memory"));
  const memory = readContainerMemory();
  return memory === undefined ? [] : assessMemory(memory, readKernelFile("/sys/fs/cgroup/memory.pressure"));
}

async function callUpdated(): Promise<MachineFinding[]> {
  if (!existsSync(AGENT_SOCKET) || releaseStatus() === undefined) return [];
  return await new AgentClient().status().then(
    () => [],
    () => [describeAgent("updated", "does not answer", UPDATED_BUSY_MS)],
  );
}
