// Samples the status, checks its promise of two minutes, and remembers the restores that it shows.
import { setTimeout as delay } from "node:timers/promises";
import type { OperationEntity, VolumeEntity } from "@keelson/services/client";
import { nameVolume } from "./project.ts";
import { formatClock, type Site } from "./site.ts";

const PROMISE_MS = 120_000;
/** It does not divide a minute, so the samples meet every phase of the log's backups. */
const PAUSE_MS = 7_000;
/** It stays after every restore, so it would excuse the rest of the run. */
const OLD_COPY_WARNING = /may have changes that are in no backup/;

/** What the status says about the database. */
export interface Sample {
  readonly recoverableMs: number | undefined;
  /** The problems of the database's volume and of its log. */
  readonly problems: readonly string[];
}

export class Monitor {
  readonly faults: string[] = [];
  /** The restores and undos by their ids, each as it was last seen. */
  readonly replacements = new Map<string, OperationEntity>();
  readonly #site: Site;
  #samples = 0;
  #firstMs: number | undefined;
  /** The ages of the samples that had no problem. */
  readonly #agesMs: number[] = [];
  #lastProblems = "none";
  #isWanted = false;
  #running: Promise<void> | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  get summary(): string {
    const oldestS = Math.round(Math.max(0, ...this.#agesMs) / 1_000);
    const count = `${this.#agesMs.length} of ${this.#samples} samples`;
    return `${count} showed no problem, and their oldest recoverable time was ${oldestS} s old`;
  }

  start(): void {
    this.#isWanted = true;
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#isWanted = false;
    await this.#running;
  }

  async listOperations(): Promise<OperationEntity[]> {
    const askedMs = Date.now();
    const operations = await this.#site.list<OperationEntity>("volume operations");
    for (const operation of operations) {
      const { id, kind, cause, subject, end } = operation;
      if ((kind !== "restore" && kind !== "undo") || cause !== "user") continue;
      if (this.replacements.get(id)?.end !== undefined) continue;
      this.replacements.set(id, operation);
      if (end === undefined) continue;
      this.#site.note("status", `the ${kind} of ${subject} ${end.isSuccess ? "succeeded" : "failed"}: ${end.message}`);
    }
    this.#closeVanished(operations, askedMs);
    return operations;
  }

  /** The next restore of a project replaces the record of the previous one, whose end may not have been seen. */
  #closeVanished(listed: readonly OperationEntity[], askedMs: number): void {
    const end = { atMs: Date.now(), isSuccess: false, message: "its end was not seen" };
    for (const [id, operation] of this.replacements) {
      const hasVanished = operation.end === undefined && !listed.some((one) => one.id === id);
      if (hasVanished && operation.createdMs < askedMs) this.replacements.set(id, { ...operation, end });
    }
  }

  /** Returns undefined while the database has no volume. */
  async sample(): Promise<Sample | undefined> {
    const askedMs = Date.now();
    const volumes = await this.#site.list<VolumeEntity>("volume list");
    const rows = volumes.find(({ name }) => name === nameVolume("rows"));
    if (rows === undefined) return undefined;
    const log = volumes.find(({ name }) => name === nameVolume("rows_log"));
    const problems = [...rows.problems, ...(log?.problems ?? [])].map(({ message }) => message);
    const sample = { recoverableMs: rows.recoverableMs, problems };
    this.#noteProblems(problems);
    // The cluster promises nothing until it has scheduled the backups of a new volume.
    if (rows.schedule !== undefined) this.#verify(sample, askedMs);
    return sample;
  }

  #verify({ recoverableMs, problems }: Sample, askedMs: number): void {
    this.#samples++;
    this.#firstMs ??= askedMs;
    if (problems.some((message) => !OLD_COPY_WARNING.test(message))) return;
    if (recoverableMs !== undefined) this.#agesMs.push(askedMs - recoverableMs);
    // A new database cannot lose more than it has had time to write.
    if (askedMs - (recoverableMs ?? this.#firstMs) <= PROMISE_MS) return;
    const state = recoverableMs === undefined ? "not recoverable" : `recoverable up to ${formatClock(recoverableMs)}`;
    const fault = `at ${formatClock(askedMs)}, the database was ${state}, and had no problem`;
    this.faults.push(fault);
    this.#site.note("FAULT", fault);
  }

  #noteProblems(problems: readonly string[]): void {
    const text = problems.length === 0 ? "none" : problems.join("; ");
    // The ages in a message change all the time.
    const pattern = text.replaceAll(/\d\w*/g, "0");
    if (pattern !== this.#lastProblems) this.#site.note("status", `problems: ${text}`);
    this.#lastProblems = pattern;
  }

  async #run(): Promise<void> {
    while (this.#isWanted) {
      // The cluster does not answer during some faults.
      await this.sample().catch(() => undefined);
      const isReplacing = this.replacements.values().some(({ end }) => end === undefined);
      if (isReplacing) await this.listOperations().catch(() => undefined);
      await delay(PAUSE_MS);
    }
  }
}
