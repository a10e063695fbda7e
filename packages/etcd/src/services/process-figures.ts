import { readdirSync } from "node:fs";
import { readKernelFile } from "@keelson/host/proc";

/** Returns the number of open file descriptors of this process, or 0 without /proc. */
export function openFds(): number {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return 0;
  }
}

/** Returns the maximum number of file descriptors of this process, or 0 without /proc. */
export function fdLimit(): number {
  return Number(/^Max open files\s+(\d+)/m.exec(readKernelFile("/proc/self/limits"))?.[1] ?? 0);
}

/** Returns the size of this process's address space in bytes. */
export function virtualBytes(): number {
  return Number(/^VmSize:\s+(\d+) kB/m.exec(readKernelFile("/proc/self/status"))?.[1] ?? 0) * 1024;
}

/** Returns the limit of the address space in bytes. "unlimited" is the number that Prometheus' client for Go reports. */
export function virtualLimit(): number {
  return Number(/^Max address space\s+(\d+)/m.exec(readKernelFile("/proc/self/limits"))?.[1] ?? 2 ** 64 - 1);
}

/** Returns the number of bytes of IP packets in the network namespace of this process. */
export function networkBytes(direction: "InOctets" | "OutOctets"): number {
  const [names = [], values = []] = Array.from(
    readKernelFile("/proc/self/net/netstat").matchAll(/^IpExt: (.*)$/gm),
    (m) => m[1]?.split(" "),
  );
  return Number(values[names.indexOf(direction)] ?? 0);
}
