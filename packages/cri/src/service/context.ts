import { chmod, mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type PodFile, type ProcessKey, readText, type ServiceManager } from "@keelson/pods/sandbox";
import { type Logger, parseJsonObject } from "@keelson/types";
import { crunId } from "../core/layout.ts";
import type { MachineFacts } from "../core/machine.ts";

/** What sandboxes and containers use of their machine. */
export interface Context {
  readonly services: ServiceManager;
  readonly machine: MachineFacts;
  readonly logger: Logger;
}

/** The environment of the programs that crid starts. */
export const ENVIRONMENT = { PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" };

/** Time for a service to end after its processes have: each CNI plugin has 30 s, and the machine may be busy. */
export const STOP_MS_MAX = 120_000;

/** Writes files below a directory. Only root can enter the directories that it creates. */
export async function writeFiles(directory: string, files: readonly PodFile[]): Promise<void> {
  for (const path of new Set(files.map((file) => dirname(join(directory, file.path)))))
    await mkdir(path, { recursive: true, mode: 0o700 });
  await Promise.all(
    files.map(async ({ path, content, mode }) => {
      await writeFile(join(directory, path), content, { mode });
      // Whatever the umask is.
      if (mode !== 0o600) await chmod(join(directory, path), mode);
    }),
  );
}

/** Returns the first process of a sandbox or container, from the time when crun has created it until its end. */
export async function processOf(id: string): Promise<ProcessKey | undefined> {
  const status = parseJsonObject((await readText(`/run/rkt/crun/${crunId(id)}/status`)) ?? "");
  const [pid, startTicks] = [status?.["pid"], status?.["process-start-time"]];
  return typeof pid === "number" && pid > 1 && typeof startTicks === "number" ? { pid, startTicks } : undefined;
}

/** Sends a signal, and reports whether the process exists. Signal 0 only checks that. */
export function sendSignal(pid: number, signal: number | NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
