import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { isProcessAlive, readProcessStat } from "@keelson/linux";

/** Identifies a process uniquely within a boot. */
export interface ProcessKey {
  readonly pid: number;
  readonly startTicks: number;
}

/** Returns the key of this process. It stays the same after execve(2). */
export function ownProcess(): ProcessKey {
  return { pid: process.pid, startTicks: readProcessStat(process.pid)?.startTicks ?? 0 };
}

/** Reports whether a process of this boot is still running. */
export function isAlive(key: ProcessKey): boolean {
  return isProcessAlive(key.pid, key.startTicks);
}

/** Waits until a process has ended. Returns false after `timeoutMs`. */
export async function hasEnded(key: ProcessKey, timeoutMs: number): Promise<boolean> {
  for (const deadline = performance.now() + timeoutMs; isAlive(key); ) {
    if (performance.now() > deadline) return false;
    await sleep(20);
  }
  return true;
}

/** Returns the service whose main process this is, if any. Source: systemd.exec(5), SYSTEMD_EXEC_PID. */
export function ownService(
  environment: Readonly<Record<string, string | undefined>>,
): { name: string; invocationId: string } | undefined {
  const invocationId = environment["INVOCATION_ID"];
  if (environment["SYSTEMD_EXEC_PID"] !== String(process.pid) || invocationId === undefined) return undefined;
  const name = cgroupParts().findLast((part) => part.endsWith(".service"));
  return name === undefined ? undefined : { name, invocationId };
}

/** Returns the system service that this process belongs to, also as a child of its main process. Undefined in a session of a user. */
export function surroundingService(): string | undefined {
  const parts = cgroupParts();
  return parts.includes("user.slice") ? undefined : parts.findLast((part) => part.endsWith(".service"));
}

function cgroupParts(): string[] {
  const lines = readFileSync("/proc/self/cgroup", "utf8").split("\n");
  return lines.find((each) => each.startsWith("0::"))?.split("/") ?? [];
}
