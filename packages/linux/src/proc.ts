import { readdirSync } from "node:fs";
import { readKernelFile } from "@keelson/host/proc";

/** Content of /proc/<pid>/stat. Source: proc_pid_stat(5). */
export interface ProcessStat {
  readonly pid: number;
  /** The program's name, at most 15 bytes. */
  readonly comm: string;
  /** `R`, `S`, `D`, `Z` (a zombie), `T` (stopped)… */
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** Start time in clock ticks since boot. With the pid it identifies a process uniquely. */
  readonly startTicks: number;
}

/** Reads the state of a process. Returns undefined when it has ended. Linux only. */
export function readProcessStat(pid: number): ProcessStat | undefined {
  const text = readKernelFile(`/proc/${pid}/stat`);
  if (text === "") return undefined;
  // The name is in parentheses and may hold anything, parentheses too.
  const close = text.lastIndexOf(")");
  const fields = text.slice(close + 2).split(" ");
  const at = (i: number) => Number(fields[i]);
  return {
    pid,
    comm: text.slice(text.indexOf("(") + 1, close),
    state: fields[0] ?? "?",
    parent: at(1),
    group: at(2),
    session: at(3),
    startTicks: at(19),
  };
}

/** Returns all visible processes. Linux only; empty on other systems. */
export function listProcesses(): ProcessStat[] {
  if (process.platform !== "linux") return [];
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => readProcessStat(Number(name)) ?? []);
}

/** Reports whether a process is running, as opposed to a zombie. */
export function isLive(stat: ProcessStat): boolean {
  return stat.state !== "Z" && stat.state !== "X";
}

/** Reports whether a process is running. Its start time distinguishes it from a later one with the same pid. */
export function isProcessAlive(pid: number, startTicks?: number): boolean {
  const stat = readProcessStat(pid);
  return stat !== undefined && isLive(stat) && (startTicks === undefined || startTicks === stat.startTicks);
}

/** Returns a variable of a process's initial environment, or undefined when it is unset or not readable. */
export function readProcessVariable(pid: number, name: string): string | undefined {
  const text = readKernelFile(`/proc/${pid}/environ`);
  const found = text.split("\0").find((entry) => entry.startsWith(`${name}=`));
  return found?.slice(name.length + 1);
}
