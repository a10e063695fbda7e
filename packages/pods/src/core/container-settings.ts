import type { ContainerPlan, Namespaces } from "./container.ts";
import { deviceSettings } from "./devices.ts";
import { healthSettings } from "./health.ts";
import type { UnitSetting } from "./unit-names.ts";

/** Time for rt-stop in addition to the app's stop timeout. */
const CLEAN_UP_MS = 60_000;

/** Allowed devices: the standard nodes of /dev and terminals, also when a volume contains others. */
export const DEVICES: readonly UnitSetting[] = [
  ["DevicePolicy", "closed"],
  ["DeviceAllow", "char-pts rw"],
];

/**
 * Runs `rt-exec` for a container whose mounts reach the machine, in place of `PrivateMounts=yes`, which prevents that. Those of its layers and secrets
 * are in /run, and stay inside.
 */
export const SHARING_MOUNTS = [
  "/usr/bin/unshare",
  "--mount",
  "--propagation=unchanged",
  "--",
  "/bin/sh",
  "-c",
  'mount --make-rslave /run && exec "$@"',
  "sh",
] as const;

/** Returns the settings of a container's service: transient ones and unit files. */
export function containerSettings(container: ContainerPlan): UnitSetting[] {
  const { restart, stop } = container;
  const time = (ms: number) => `${ms}ms`;
  return [
    ...joinedNamespaces(container.namespaces),
    ["Type", "exec"],
    ...healthSettings(container.health),
    ["PrivateMounts", container.propagation === "rshared" ? "no" : "yes"],
    ...ownNamespaces(container.namespaces),
    ...(container.protectPaths ? [...DEVICES, ...deviceSettings(container.devices)] : []),
    ["KillMode", "mixed"],
    // crun exits with 128 + n after signal n. The stop signal is not a failure.
    ["SuccessExitStatus", String(128 + stop.signal)],
    ["TimeoutStopSec", time(stop.timeoutMs + CLEAN_UP_MS)],
    ["Restart", restart.policy],
    // Unless it is stopped by `rkt stop` or systemd, an app that exits like that has failed.
    ...(restart.policy === "on-failure" ? [["RestartForceExitStatus", String(128 + stop.signal)] as const] : []),
    ...(restart.policy === "no"
      ? []
      : ([
          ["RestartSec", time(restart.delayMs)],
          ["StartLimitIntervalSec", "0"],
        ] as const)),
    ...limitSettings(container.limits),
  ];
}

/** Namespaces that systemd can create for a service, or let it share with another one. */
const SERVICE_NAMESPACES = [
  ["network", "PrivateNetwork"],
  ["ipc", "PrivateIPC"],
] as const;

function ownNamespaces(namespaces: Namespaces): UnitSetting[] {
  const own = SERVICE_NAMESPACES.filter(([name]) => namespaces[name] === "service");
  return own.map(([, setting]) => [setting, "yes"]);
}

/** Returns the settings with which a service joins the namespaces of another one, and ends with it. */
function joinedNamespaces(namespaces: Namespaces): UnitSetting[] {
  const joined = SERVICE_NAMESPACES.flatMap(([name, setting]) => {
    const source = namespaces[name];
    return typeof source === "object" && "unit" in source ? [{ setting, unit: source.unit }] : [];
  });
  return [
    ...joined.map(({ setting }): UnitSetting => [setting, "yes"]),
    ...[...new Set(joined.map(({ unit }) => unit))].flatMap((unit): UnitSetting[] => [
      ["JoinsNamespaceOf", unit],
      ["BindsTo", unit],
      ["After", unit],
    ]),
  ];
}

/** Returns an app's limits as settings. systemd enforces them, so its result shows when a limit was hit. */
export function limitSettings(limits: ContainerPlan["limits"]): UnitSetting[] {
  const settings: UnitSetting[] = [];
  if (limits.memoryBytes !== undefined)
    settings.push(["MemoryMax", String(limits.memoryBytes)], ["MemorySwapMax", "0"]);
  if (limits.cpuMillis !== undefined) settings.push(["CPUQuota", `${limits.cpuMillis / 10}%`]);
  if (limits.cpuShares !== undefined) settings.push(["CPUWeight", String(cpuWeight(limits.cpuShares))]);
  if (limits.tasksMax !== undefined) settings.push(["TasksMax", String(limits.tasksMax)]);
  // With `kill`, the kernel kills the processes one by one and reports each. After a late report, systemd would kill `rt-stop`, too.
  if (limits.memoryBytes !== undefined) settings.push(["OOMPolicy", "stop"]);
  return settings;
}

/** Converts CPU shares of cgroup v1 (2 to 262144) to weights of cgroup v2 (1 to 10000), linearly as in runc and crun before 1.23. */
export function cpuWeight(shares: number): number {
  return 1 + Math.floor(((shares - 2) * 9999) / 262_142);
}
