import { matchesGlob } from "node:path/posix";
import type { ContainerPlan } from "./container.ts";
import { initArguments, initMounts } from "./init-process.ts";
import { kernelMounts } from "./kernel-mounts.ts";
import { ociNamespaces } from "./namespaces.ts";
import type { OciConfig } from "./oci-config.ts";
import { UNLIMITED } from "./rlimits.ts";
import { defaultSeccomp } from "./seccomp.ts";
import { secretMounts } from "./secret.ts";
import { ownSysctls } from "./sysctls.ts";

/** Version of the runtime-spec that crun 1.21 supports. Source: `crun features`. */
const OCI_VERSION = "1.1.0";

/** Mount point of an app's root file system in the mount namespace of its service. */
export const ROOTFS = "/run/rkt/mnt/rootfs";

/** Returns the configuration of a container for crun. `isTerminal` allocates a terminal. */
export function containerConfig(container: ContainerPlan, isTerminal = false): OciConfig {
  const { process, users, limits, mountDirectory } = container;
  const sysctls = ownSysctls(container);
  return {
    ociVersion: OCI_VERSION,
    root: {
      path: mountDirectory === undefined ? ROOTFS : `${mountDirectory}/rootfs`,
      readonly: container.readOnlyRootfs,
    },
    // The name of a shared namespace is set already.
    ...((container.namespaces.uts ?? "own") === "own" ? { hostname: container.hostname } : {}),
    process: {
      terminal: isTerminal,
      user: {
        uid: process.user.uid,
        gid: process.user.gid,
        ...(process.user.additionalGids.length === 0 ? {} : { additionalGids: process.user.additionalGids }),
      },
      args: initArguments(container, process.args),
      env: process.env,
      cwd: process.cwd,
      capabilities: capabilitySets(process),
      noNewPrivileges: process.noNewPrivileges,
      oomScoreAdj: limits.oomScoreAdjust,
      ...(process.rlimits.length === 0 ? {} : { rlimits: process.rlimits }),
    },
    mounts: [
      ...kernelMounts(container),
      ...container.mounts,
      ...initMounts(container),
      ...secretMounts(container.secrets ?? []),
    ],
    annotations: container.annotations,
    linux: {
      namespaces: ociNamespaces(container),
      ...(users === undefined ? {} : { uidMappings: users.uids, gidMappings: users.gids }),
      ...(container.seccomp === "none"
        ? {}
        : { seccomp: container.seccompProfile ?? defaultSeccomp(process.capabilities, container.image.architecture) }),
      ...(container.paths ?? pathProtection(container)),
      ...(Object.keys(sysctls).length === 0 ? {} : { sysctl: sysctls }),
      // Denies all devices except the standard nodes of /dev, which every runtime allows.
      resources: { devices: [{ allow: false, access: "rwm" }] },
      rootfsPropagation: container.propagation ?? "private",
    },
  };
}

/** A further process of a container. Absent values are those of its app. */
export interface ExecRequest {
  readonly args: readonly string[];
  readonly isTerminal?: boolean;
  readonly user?: ContainerPlan["process"]["user"] | undefined;
  readonly cwd?: string | undefined;
  /** All variables of the process, as `NAME=VALUE`. */
  readonly env?: readonly string[] | undefined;
  readonly capabilities?: readonly string[] | undefined;
}

/**
 * Returns the file for `crun exec --process`: the directory, user, groups, capabilities and limits of the app. Without it crun has defaults, which
 * depend on its version. By default the list of variables is empty, so that crun takes those of the running container, including secrets.
 */
export function execFile(container: ContainerPlan, request: ExecRequest): string {
  const { args, isTerminal, user = container.process.user, cwd = container.process.cwd } = request;
  const { env = [], capabilities = container.process.capabilities } = request;
  const own = { ...container.process, user, cwd, capabilities: [...capabilities] };
  const { process } = containerConfig({ ...container, process: own }, isTerminal);
  return formatConfig({ ...process, args, env });
}

/** Formats config.json, or its process. */
export function formatConfig(config: OciConfig | OciConfig["process"]): string {
  const limits = new RegExp(`"(soft|hard)":${UNLIMITED}`, "g");
  return `${JSON.stringify(config).replaceAll(limits, '"$1":18446744073709551615')}\n`;
}

/**
 * Returns the capability sets of a process. As with podman, a user other than root has those that were added by name. It can get the others only from
 * files that have some. execve(2) drops them from the permitted set, but with `noNewPrivileges` a file grants only what was in it before.
 */
function capabilitySets(process: ContainerPlan["process"]): OciConfig["process"]["capabilities"] {
  const all = process.capabilities;
  if (process.user.uid === 0) return { bounding: all, effective: all, permitted: all, inheritable: [], ambient: [] };
  const own = process.ownCapabilities ?? [];
  return { bounding: all, effective: own, permitted: all, inheritable: own, ambient: own };
}

/** Hidden paths in /proc and /sys, which reveal or change the state of the machine. Those of rkt and Docker combined. */
const MASKED: readonly string[] = [
  "/proc/acpi",
  "/proc/asound",
  "/proc/config.gz",
  "/proc/interrupts",
  "/proc/kallsyms",
  "/proc/kcore",
  "/proc/keys",
  "/proc/kmem",
  "/proc/latency_stats",
  "/proc/mem",
  "/proc/sched_debug",
  "/proc/scsi",
  "/proc/timer_list",
  "/proc/timer_stats",
  "/sys/devices/virtual/powercap",
  "/sys/firmware",
  "/sys/fs/selinux",
  "/sys/hypervisor",
  "/sys/module",
  "/sys/power",
];

const READ_ONLY: readonly string[] = ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"];

/** Fields of config.json that hide paths or make them read-only. */
interface PathProtection {
  readonly maskedPaths?: readonly string[];
  readonly readonlyPaths?: readonly string[];
}

/**
 * Returns the hidden and read-only paths of a container: the defaults without those of `--unmask`, and those of `--mask`. A pattern such as
 * `/proc/*` matches several paths.
 */
function pathProtection({ protectPaths, maskedPaths = [], unmaskedPaths = [] }: ContainerPlan): PathProtection {
  const remaining = (paths: readonly string[]) =>
    paths.filter((path) => !unmaskedPaths.some((pattern) => matchesGlob(path, pattern)));
  if (!protectPaths) return maskedPaths.length === 0 ? {} : { maskedPaths };
  return { maskedPaths: [...remaining(MASKED), ...maskedPaths], readonlyPaths: remaining(READ_ONLY) };
}
