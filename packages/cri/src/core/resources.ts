import { create } from "@bufbuild/protobuf";
import { cpuWeight, type UnitSetting } from "@keelson/pods/sandbox";
import { type LinuxContainerResources, LinuxContainerResourcesSchema } from "@keelson/proto/cri";
import { ConfigError } from "../errors.ts";

const PERIOD_MICROSECONDS = 100_000n;

/** Files of cgroup v2 that kubelet sets by name, with systemd's settings for them. */
const UNIFIED: ReadonlyMap<string, string> = new Map([
  ["memory.min", "MemoryMin"],
  ["memory.low", "MemoryLow"],
  ["memory.high", "MemoryHigh"],
  ["memory.swap.max", "MemorySwapMax"],
  ["pids.max", "TasksMax"],
]);

/** Returns the limits of a container as settings of its service. Zero means that there is none, and -1 that it is lifted. @throws ConfigError */
export function resourceSettings(resources: LinuxContainerResources | undefined): UnitSetting[] {
  if (resources === undefined) return [];
  const { cpuShares, cpuQuota, memoryLimitInBytes: memory, memorySwapLimitInBytes: withSwap } = resources;
  const settings = new Map<string, string>();
  if (cpuShares > 0) settings.set("CPUWeight", String(cpuWeight(Math.min(Math.max(Number(cpuShares), 2), 262_144))));
  if (cpuQuota < 0) settings.set("CPUQuota", "");
  if (cpuQuota > 0) {
    const period = resources.cpuPeriod > 0 ? resources.cpuPeriod : PERIOD_MICROSECONDS;
    settings.set("CPUQuota", `${Math.ceil((Number(cpuQuota) * 10_000) / Number(period)) / 100}%`);
    settings.set("CPUQuotaPeriodSec", `${period}us`);
  }
  if (resources.cpusetCpus !== "") settings.set("AllowedCPUs", resources.cpusetCpus);
  if (resources.cpusetMems !== "") settings.set("AllowedMemoryNodes", resources.cpusetMems);
  if (memory !== 0n) settings.set("MemoryMax", memory > 0 ? String(memory) : "infinity");
  if (memory > 0 && withSwap >= memory) settings.set("MemorySwapMax", String(withSwap - memory));
  for (const [file, value] of Object.entries(resources.unified)) {
    const setting = UNIFIED.get(file);
    if (setting !== undefined) settings.set(setting, value === "max" ? "infinity" : value);
    else if (file !== "memory.oom.group")
      throw new ConfigError(`crid cannot set ${JSON.stringify(file)} of a control group`);
  }
  return [...settings];
}

/** Returns the limits after an update, which names only those that change. */
export function mergeResources(
  before: LinuxContainerResources | undefined,
  update: LinuxContainerResources,
): LinuxContainerResources {
  const changed = Object.fromEntries(Object.entries(update).filter(([, value]) => value !== 0n && value !== ""));
  const unified = { ...before?.unified, ...update.unified };
  return { ...(before ?? create(LinuxContainerResourcesSchema)), ...changed, unified };
}
