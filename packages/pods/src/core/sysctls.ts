import type { ContainerPlan } from "./container.ts";
import { hasControl, refuse } from "./values.ts";

/** Lets users other than root bind all ports and send pings in a network of their own, as Docker does. */
export const NETWORK_SYSCTLS: Readonly<Record<string, string>> = {
  "net.ipv4.ip_unprivileged_port_start": "0",
  "net.ipv4.ping_group_range": "0 2147483647",
};

/**
 * Returns the lines `PATH VALUE` with the sysctls of a service's network, for rt-exec. PATH is relative to /proc/sys. Errors are ignored after a
 * leading `-`, as in sysctl.d(5).
 */
export function serviceSysctls(sysctls: Readonly<Record<string, string>>): string[] {
  const given = Object.entries(sysctls).filter(([key]) => key.startsWith("net."));
  const defaults = Object.entries(NETWORK_SYSCTLS).filter(([key]) => !Object.hasOwn(sysctls, key));
  const line = ([key, value]: readonly [string, string]) => `${key.replaceAll(".", "/")} ${value}`;
  return [...defaults.map((each) => `-${line(each)}`), ...given.map(line)];
}

/** Returns the sysctls of a container that crun sets: those of namespaces that it creates. */
export function ownSysctls({ namespaces, users, sysctls }: ContainerPlan): Record<string, string> {
  // In a user namespace the range of groups would have to be one that is mapped completely.
  if (namespaces.network === "own") return { ...(users === undefined ? NETWORK_SYSCTLS : {}), ...sysctls };
  return Object.fromEntries(Object.entries(sysctls).filter(([key]) => !key.startsWith("net.")));
}

/** Parses `KEY=VALUE` of a namespaced sysctl: `net.*` (not with the host's network), IPC and message queues. */
export function parseSysctl(flag: string, text: string): readonly [string, string] {
  const at = text.indexOf("=");
  const key = text.slice(0, Math.max(at, 0));
  const isNamespaced =
    /^net\.[a-z0-9_.-]+$/i.test(key) || /^fs\.mqueue\.[a-z_]+$/.test(key) || IPC_SYSCTLS.includes(key);
  if (!isNamespaced || hasControl(text))
    refuse(
      flag,
      text,
      "is not KEY=VALUE with a key of a namespace: net.*, fs.mqueue.*, kernel.shm*, kernel.msg*, kernel.sem",
    );
  return [key, text.slice(at + 1)];
}

const IPC_SYSCTLS: readonly string[] = [
  "kernel.msgmax",
  "kernel.msgmnb",
  "kernel.msgmni",
  "kernel.sem",
  "kernel.shmall",
  "kernel.shmmax",
  "kernel.shmmni",
  "kernel.shm_rmid_forced",
];
