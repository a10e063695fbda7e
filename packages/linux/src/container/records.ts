import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { replaceFileSync } from "@keelson/host/files";
import { isProcessAlive, readProcessStat } from "../proc.ts";
import { Cgroup } from "./cgroup.ts";

/** Record of a running container, by which another process can stop it after its owner was killed. */
export interface ContainerRecord {
  readonly name: string;
  /** Process that started the container. */
  readonly owner: ProcessKey;
  /** PID 1 of the container in the host's PID namespace; absent until it is known. */
  readonly init?: ProcessKey;
  readonly cgroup: string;
  /** Scratch directory, removed with the container. */
  readonly scratch: string;
}

/** Identifies a process uniquely by pid and start time, since pids are reused. */
export interface ProcessKey {
  readonly pid: number;
  readonly startTicks: number;
}

/** Returns the key of a running process. */
export function keyOf(pid: number): ProcessKey | undefined {
  const stat = readProcessStat(pid);
  return stat === undefined ? undefined : { pid, startTicks: stat.startTicks };
}

/** Reports whether the process with this key is still running. */
export function isRunning(key: ProcessKey): boolean {
  return isProcessAlive(key.pid, key.startTicks);
}

export function writeRecord(directory: string, record: ContainerRecord): void {
  // Programs of other users read settings in the parent, /run/keelson, so only the records are private.
  mkdirSync(dirname(directory), { recursive: true, mode: 0o755 });
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  replaceFileSync(join(directory, `${record.name}.json`), JSON.stringify(record), { durable: false });
}

export function removeRecord(directory: string, name: string): void {
  rmSync(join(directory, `${name}.json`), { force: true });
}

/**
 * Kills the containers whose owner has ended, and removes their cgroups and scratch directories.
 *
 * @returns the names of these containers
 */
export async function sweepContainers(stateDirectory: string): Promise<string[]> {
  const ended: string[] = [];
  for (const file of listRecords(stateDirectory)) {
    const record = readRecord(join(stateDirectory, file));
    if (record === undefined) {
      rmSync(join(stateDirectory, file), { force: true });
      continue;
    }
    if (isRunning(record.owner)) continue;
    await endRecorded(record);
    removeRecord(stateDirectory, record.name);
    ended.push(record.name);
  }
  return ended;
}

/** Kills PID 1, and thereby all processes of the container, and removes its cgroup and files. */
export async function endRecorded(record: ContainerRecord): Promise<void> {
  const { init } = record;
  if (init !== undefined && isRunning(init)) {
    try {
      process.kill(init.pid, "SIGKILL");
    } catch (error) {
      // Another container that is starting may have swept this one at the same moment.
      if (isRunning(init)) throw error;
    }
    new Cgroup(record.cgroup).thaw();
    // PID 1 is killed separately, since its launcher is in the same cgroup and must reap it first.
    for (let i = 0; i < 500 && keyOf(init.pid)?.startTicks === init.startTicks; i++) await delay(10);
  }
  await new Cgroup(record.cgroup).remove();
  rmSync(record.scratch, { recursive: true, force: true });
}

function listRecords(directory: string): string[] {
  try {
    return readdirSync(directory).filter((name) => name.endsWith(".json"));
  } catch {
    return []; // no container was started with this directory
  }
}

function readRecord(path: string): ContainerRecord | undefined {
  try {
    const record = JSON.parse(readFileSync(path, "utf8")) as Partial<ContainerRecord>;
    if (typeof record.name !== "string" || typeof record.cgroup !== "string" || typeof record.scratch !== "string")
      return undefined;
    if (typeof record.owner?.pid !== "number" || !record.cgroup.includes("keelson-")) return undefined;
    return record as ContainerRecord;
  } catch {
    return undefined;
  }
}
