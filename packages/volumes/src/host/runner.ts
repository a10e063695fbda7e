import { mkdir, rm } from "node:fs/promises";
import type { Progress, Task, TaskResult } from "../core/index.ts";
import type { Job } from "../worker/job.ts";
import { WorkerProcess } from "./worker-process.ts";

/** After these tasks the worker waits for the next one, so that Node does not have to start while a service is stopped. */
const KEEP_WORKER: readonly Task["type"][] = ["check-target", "check-copy", "check-unused", "send", "finish-send"];
const IDLE_MS = 600_000;

/** Runs the jobs of one operation on this machine, one at a time. */
export class OperationRunner {
  readonly #command: readonly string[];
  #queue: Promise<unknown> = Promise.resolve();
  #worker: WorkerProcess | undefined;
  #idle: NodeJS.Timeout | undefined;
  #receiving: AbortController | undefined;
  #jobs = 0;

  constructor(command: readonly string[]) {
    this.#command = command;
  }

  get isBusy(): boolean {
    return this.#jobs > 0;
  }

  async run(job: Job, signal: AbortSignal, onProgress: (progress: Progress) => void): Promise<TaskResult> {
    // A sender may have vanished without closing its connection. Its rsync must be gone before anything else touches the files.
    this.#receiving?.abort(new Error("a later step of the operation has begun"));
    this.#receiving = job.receipt && new AbortController();
    const ended = this.#receiving === undefined ? signal : AbortSignal.any([signal, this.#receiving.signal]);
    const result = this.#queue.then(() => this.#runNow(job, ended, onProgress));
    this.#queue = Promise.allSettled([result]);
    this.#jobs++;
    try {
      return await result;
    } finally {
      this.#jobs--;
    }
  }

  async stopWorker(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    clearTimeout(this.#idle);
    await worker?.stop();
  }

  async #runNow(job: Job, signal: AbortSignal, onProgress: (progress: Progress) => void): Promise<TaskResult> {
    signal.throwIfAborted();
    clearTimeout(this.#idle);
    await rm(job.runtimeDirectory, { recursive: true, force: true });
    await mkdir(job.runtimeDirectory, { recursive: true, mode: 0o700 });
    await mkdir(job.operationDirectory, { recursive: true, mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
      // Removing a volume is how the operator makes room.
      if (error.code !== "ENOSPC") throw error;
    });
    if (this.#worker === undefined || this.#worker.hasEnded) this.#worker = new WorkerProcess(this.#command, job);
    let isKept = false;
    try {
      const result = await this.#worker.run(job, signal, onProgress);
      isKept = KEEP_WORKER.includes(job.assignment.task.type);
      return result;
    } finally {
      if (isKept) this.#idle = setTimeout(() => void this.stopWorker(), IDLE_MS).unref();
      else await this.stopWorker();
      await rm(job.runtimeDirectory, { recursive: true, force: true });
    }
  }
}
