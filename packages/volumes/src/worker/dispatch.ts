import { findOnPath } from "@keelson/host/search-path";
import type { Task, TaskResult, Tasks } from "../core/index.ts";
import type { Job } from "./job.ts";
import type { TaskHandlers, Work } from "./work.ts";

const loadFiles = async () => (await import("../files/tasks.ts")).FILE_TASKS;
const loadTransfer = async () => (await import("../transfer/send.ts")).TRANSFER_TASKS;
const loadArchive = async () => (await import("../archive/tasks.ts")).ARCHIVE_TASKS;
const loadTrial = async () => (await import("../trial/tasks.ts")).TRIAL_TASKS;
const loadSession = async () => (await import("../session/tasks.ts")).SESSION_TASKS;
const loadRestic = async () => (await import("../restic/tasks.ts")).RESTIC_TASKS;

/** The handlers of each task, which are loaded on demand, and the programs that it needs. */
const TASKS: { readonly [Type in keyof Tasks]: readonly [() => Promise<TaskHandlers<Type>>, ...string[]] } = {
  "check-target": [loadFiles],
  "check-unused": [loadFiles],
  "check-copy": [loadFiles],
  "clone-copy": [loadFiles],
  install: [loadFiles],
  "set-aside": [loadFiles],
  remove: [loadFiles],
  send: [loadTransfer, "rsync"],
  "finish-send": [loadTransfer, "rsync"],
  export: [loadArchive, "rsync"],
  import: [loadArchive],
  trial: [loadTrial],
  exec: [loadSession],
  browse: [loadSession, "restic"],
  "browse-copy": [loadSession],
  "open-repositories": [loadRestic, "restic"],
  "open-off-site": [loadRestic, "restic"],
  verify: [loadRestic, "restic"],
  backup: [loadRestic, "restic", "rsync"],
  restore: [loadRestic, "restic"],
  upload: [loadRestic, "restic"],
  "find-missing": [loadRestic, "restic"],
  fetch: [loadRestic, "restic"],
  prune: [loadRestic, "restic"],
  "save-state": [loadRestic, "restic"],
  "check-location": [loadRestic, "restic"],
};

/** Carries out a job in this process. */
export async function dispatchJob(work: Work & Job): Promise<TaskResult> {
  const { task } = work.assignment;
  if (!Object.hasOwn(TASKS, task.type)) throw new Error(`this machine does not know the task ${task.type}: upgrade it`);
  const [load, ...programs] = TASKS[task.type];
  for (const program of programs)
    if (findOnPath(program, process.env["PATH"] ?? "") === undefined)
      throw new Error(`${program} is not installed. Install it with: apt-get install ${program}`);
  if (work.receipt !== undefined) {
    await (await import("../transfer/receive.ts")).receiveStep(work.receipt, work);
    return {};
  }
  const handlers = (await load()) as Record<Task["type"], unknown>;
  return await (handlers[task.type] as (task: Task, work: Work) => Promise<TaskResult>)(task, work);
}
