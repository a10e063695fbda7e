import { abortable } from "@keelson/host/abortable";
import { parseJsonObject } from "@keelson/types";
import { type Progress, TaskReport, type TaskResult } from "../core/index.ts";
import { startChild } from "../worker/child.ts";
import { isUrgent, type Job } from "../worker/job.ts";
import { formatWeight, nameUnit, stopUnits, UNIT_VARIABLE, WEIGHTS, wrapInUnit } from "../worker/units.ts";

/** A worker in its transient unit, as fleetd sees it. */
export class WorkerProcess {
  readonly #unit = nameUnit();
  readonly #child: ReturnType<typeof startChild>;
  #isBusy = false;
  hasEnded = false;

  constructor(command: readonly string[], first: Job) {
    const flags = [
      ...formatWeight(isUrgent(first) ? WEIGHTS.urgent : WEIGHTS.background),
      `--setenv=${UNIT_VARIABLE}=${this.#unit}`,
      ...["PrivateMounts=yes", "KillMode=mixed", "TimeoutStopSec=40", "OOMScoreAdjust=500"].map(
        (one) => `--property=${one}`,
      ),
    ];
    this.#child = startChild(wrapInUnit(this.#unit, `volume operation ${first.assignment.operation}`, flags, command));
    void this.#child.ended.then(() => {
      this.hasEnded = true;
    });
  }

  /** After a rejection, the worker is only good for {@link stop}. */
  async run(job: Job, signal: AbortSignal, onProgress: (progress: Progress) => void): Promise<TaskResult> {
    this.#isBusy = true;
    this.#child.input.write(`${JSON.stringify(job)}\n`);
    for (;;) {
      const line = await abortable(this.#child.readLine, signal);
      if (line === undefined) {
        const reason = (await this.#child.ended) || `see journalctl -u ${this.#unit}`;
        throw new Error(`the process that worked on the volumes has ended unexpectedly: ${reason}`);
      }
      const { progress, result, error } = TaskReport.parse(parseJsonObject(line) ?? {});
      if (progress !== undefined) onProgress(progress);
      if (error !== undefined) throw new Error(error);
      if (result === undefined) continue;
      this.#isBusy = false;
      return result;
    }
  }

  /** Resolves when the worker and the units that it has started are gone. */
  async stop(): Promise<void> {
    this.#child.input.end();
    if (this.#isBusy) await stopUnits(this.#unit);
    while ((await this.#child.readLine()) !== undefined);
    await this.#child.ended;
  }
}
