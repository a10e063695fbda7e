import type { OpenedManager, RegistryView } from "@keelson/fleet";
import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { readKernelFile } from "@keelson/host/proc";
import { parseJsonObject } from "@keelson/types";

type ReadService = NonNullable<OpenedManager["readService"]>;

const STATE = { Unit: ["SubState", "ActiveEnterTimestampMonotonic"], Service: ["NRestarts", "ControlGroup"] };
const SETUP = { Unit: ["WantedBy", "ConditionResult"], Service: ["Environment", "EnvironmentFiles"] };
/** An agent that systemd has restarted counts as running only after this time, so that a crash loop is noticed. */
const STABLE_MS = 5_000;

const EFFECTS = {
  updated: "the machine gets no updates",
  locksmithd: "the machine does not reboot after updates",
  etcd: "the cluster has lost an etcd member",
  "fleet-proxy": "the machine serves no requests",
  "fleet-dns": "its containers cannot resolve names",
};
export type AgentName = keyof typeof EFFECTS;

export function describeAgent(name: AgentName, state: string, afterMs = 15_000): MachineFinding {
  const message = `${name} ${state}, so ${EFFECTS[name]}; read its log, and run systemctl restart ${name} on the machine`;
  return { type: "AgentDown", detail: name, severity: "problem", message, afterMs };
}

/** Creates the check of one system service. It asks systemd over D-Bus, and starts no process. */
export function createAgentProbe(name: AgentName, machineId: string, read: ReadService): Probe {
  const isOfServices = name.startsWith("fleet-");
  const look = async (view: RegistryView) => {
    if (isOfServices && !hasProxy(view, machineId)) return [];
    const state = findFault(await read(`${name}.service`, STATE));
    if (state === undefined || !(isOfServices || isEnabled(await read(`${name}.service`, SETUP)))) return [];
    return [describeAgent(name, state)];
  };
  return { name, everyMs: 10_000, look };
}

/** Reports whether fleetd has started the proxy of this machine. */
const hasProxy = (view: RegistryView, machineId: string) =>
  parseJsonObject(view.serviceEntries("proxy").get(machineId)?.value ?? "")?.["epoch"] !== undefined;

function findFault({
  SubState,
  ActiveEnterTimestampMonotonic,
  NRestarts,
  ControlGroup,
}: Record<string, unknown>): string | undefined {
  if (SubState === "dead" || SubState === "failed") return "is stopped";
  const upMs = Number(process.hrtime.bigint()) / 1e6 - Number(ActiveEnterTimestampMonotonic) / 1e3;
  const isRestarted = Number(NRestarts) > 0 && (SubState !== "running" || upMs < STABLE_MS);
  if (isRestarted || String(SubState).startsWith("auto-restart")) return "keeps crashing";
  return SubState === "running" && isSuspended(`/sys/fs/cgroup${String(ControlGroup)}`) ? "hangs" : undefined;
}

function isSuspended(cgroup: string): boolean {
  const pids = readKernelFile(`${cgroup}/cgroup.procs`).match(/\d+/g) ?? [];
  return (
    readKernelFile(`${cgroup}/cgroup.events`).includes("frozen 1") ||
    pids.some((pid) => readKernelFile(`/proc/${pid}/stat`).includes(") T "))
  );
}

/** `ConditionResult` is false until systemd has first started the unit, so a boot raises nothing. locksmithd exits if its strategy is off. */
function isEnabled({ WantedBy, ConditionResult, Environment, EnvironmentFiles }: Record<string, unknown>): boolean {
  if (ConditionResult !== true || (WantedBy as string[]).length === 0) return false;
  const files = (EnvironmentFiles as [path: string][]).map(([path]) => readKernelFile(path));
  const settings = [...(Environment as string[]), ...files].join("\n");
  return [...settings.matchAll(/^\s*\w*REBOOT_STRATEGY=["']?([\w-]*)/gm)].at(-1)?.[1] !== "off";
}
