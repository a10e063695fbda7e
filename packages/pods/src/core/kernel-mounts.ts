import type { ContainerPlan } from "./container.ts";
import { deviceMounts } from "./devices.ts";
import { SYSTEMD_DIRECTORIES } from "./init-process.ts";
import type { OciMount } from "./oci-config.ts";

/** Returns the mounts of the kernel's file systems and of memory. */
export function kernelMounts(container: ContainerPlan): OciMount[] {
  const strict = ["nosuid", "noexec", "nodev"];
  const sys = container.isSysWritable === true ? "rw" : "ro";
  return adaptMounts(container, [
    { destination: "/proc", type: "proc", source: "proc", options: strict },
    {
      destination: "/dev",
      type: "tmpfs",
      source: "tmpfs",
      options: ["nosuid", "strictatime", "mode=755", "size=65536k"],
    },
    {
      destination: "/dev/pts",
      type: "devpts",
      source: "devpts",
      options: ["nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"],
    },
    { destination: "/dev/shm", type: "tmpfs", source: "shm", options: [...strict, "mode=1777", "size=65536k"] },
    { destination: "/dev/mqueue", type: "mqueue", source: "mqueue", options: strict },
    { destination: "/sys", type: "sysfs", source: "sysfs", options: [...strict, sys] },
    {
      destination: "/sys/fs/cgroup",
      type: "cgroup",
      source: "cgroup",
      options: [...strict, "relatime", container.isSystemd === true ? "rw" : sys],
    },
    ...memoryMounts(container),
    ...deviceMounts(container.devices),
  ]);
}

/**
 * Returns the directories of memory of systemd and of containers with a read-only root. They have the content of the image, and are as large as the
 * memory allows.
 */
function memoryMounts({ readOnlyRootfs, readOnlyTmpfs, isSystemd, mounts }: ContainerPlan): OciMount[] {
  const ofReadOnly = readOnlyRootfs && readOnlyTmpfs !== false ? ["/run", "/tmp", "/var/tmp"] : [];
  const all = [...new Set([...ofReadOnly, ...(isSystemd === true ? SYSTEMD_DIRECTORIES : [])])];
  return all
    .filter((destination) => !mounts.some((mount) => mount.destination === destination))
    .map((destination) => {
      const mode = isSystemd === true && destination !== "/tmp" ? "mode=755" : "mode=1777";
      return { destination, type: "tmpfs", source: "tmpfs", options: ["nosuid", "nodev", mode, "tmpcopyup"] };
    });
}

/** Directory of the kernel's file systems that rt-exec mounts for pods with a user namespace. */
const MOUNTED = "/run/rkt/mnt";

/**
 * Adapts the mounts of the kernel's file systems to the namespaces of a container. A user namespace can mount only those of namespaces that belong to
 * it.
 */
function adaptMounts({ namespaces, users }: ContainerPlan, mounts: readonly OciMount[]): OciMount[] {
  const hasUsers = users !== undefined;
  // A user namespace that the container joins has its network, too.
  const isSysForeign = hasUsers && namespaces.user === undefined;
  const bound = new Map<string, string>([
    ...(namespaces.ipc === "host" ? [["/dev/shm", "/dev/shm"] as const] : []),
    ...(namespaces.pid === "host" && hasUsers ? [["/proc", `${MOUNTED}/proc`] as const] : []),
    ...(isSysForeign ? [["/sys", `${MOUNTED}/sys`] as const] : []),
  ]);
  // The image has no /dev/mqueue that could be bound.
  const possible = mounts.filter(({ type }) => type !== "mqueue" || !hasUsers || namespaces.ipc !== "host");
  return possible.map((mount) => {
    const source = bound.get(mount.destination);
    if (source === undefined) return mount;
    const options = mount.options.filter((option) => !option.includes("="));
    return { ...mount, type: "bind", source, options: ["rbind", "rprivate", ...options] };
  });
}
