import type { ServicesContext } from "@keelson/fleet/internal";
import { formatErrorChain } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";
import type { HistoryEntity, HistoryStep } from "../../api/history-entities.ts";
import type { TrafficLog } from "../traffic-log.ts";
import {
  extendStep,
  mergeRows,
  RECENT_MS,
  ROUND_MS,
  STEP_MS,
  startOfDay,
  startOfStep,
  TrafficCursor,
} from "./core/steps.ts";
import type { HistoryFiles } from "./files.ts";
import type { Meters } from "./meters.ts";

/** A shorter measurement would contain too few samples of the traffic for a rate. */
const ROUND_MS_MIN = 20_000;
/** A response ends with the step that reaches this number of rows, so that fleetd never has a whole day of a large cluster in memory. */
const RESPONSE_ROWS = 10_000;

export interface RecorderOptions extends Pick<ServicesContext, "clock" | "loops" | "logger"> {
  readonly manager: Pick<UnitManager, "subscribe" | "list">;
  readonly files: HistoryFiles;
  readonly meters: Meters;
  readonly traffic: Pick<TrafficLog, "after">;
  /** Returns the project in whose history the traffic of a service belongs, if any. */
  readonly findProject: (service: string) => string | undefined;
  readonly bootId: string;
}

/** Records the last 24 hours of the services on this machine. Only the current step and the last few measurements are in memory. */
export class Recorder {
  readonly #options: RecorderOptions;
  readonly #cursor = new TrafficCursor();
  #open: HistoryStep | undefined;
  #recent: HistoryStep[] = [];
  /** The time of the last measurement, by the monotonic clock. */
  #measuredMs: number | undefined;
  #isFailing = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { loops, manager, meters } = this.#options;
    using _ = manager.subscribe((status) => meters.noteStatus(status));
    const round = () => this.#round().then(() => ROUND_MS);
    await loops.run({ name: "recording of the history", round }, signal);
    await this.#recordMarks();
  }

  /** Returns the steps from some time on, for one project or for all. */
  async read(fromMs: number, project: string | undefined): Promise<Omit<HistoryEntity, "offlineMachines">> {
    const { clock, files } = this.#options;
    const [nowMs, open] = [clock.wallMs(), this.#open];
    const select = (step: HistoryStep): HistoryStep =>
      project === undefined ? step : { ...step, rows: step.rows.filter((row) => row.project === project) };
    // A client that is ahead got its position before this clock was set back.
    const firstMs = Math.max(startOfDay(nowMs), fromMs > nowMs ? 0 : startOfStep(fromMs));
    const steps: HistoryStep[] = [];
    for (let [atMs, rows] = [firstMs, 0]; atMs <= nowMs; atMs += STEP_MS) {
      if (rows >= RESPONSE_ROWS) return { steps, recent: [], nextMs: atMs, hasMore: true };
      const step = atMs === open?.atMs ? open : await files.read(atMs);
      if (step !== undefined) steps.push(select(step));
      rows += step?.rows.length ?? 0;
    }
    // The next measurement may still belong to the previous step.
    return { steps, recent: this.#recent.map(select), nextMs: startOfStep(nowMs - 2 * ROUND_MS), hasMore: false };
  }

  async #round(): Promise<void> {
    const { clock, meters, traffic, findProject } = this.#options;
    if (this.#measuredMs === undefined) return await this.#start();
    const [nowMs, coveredMs] = [clock.wallMs(), Math.round(clock.monotonicMs() - this.#measuredMs)];
    if (coveredMs < ROUND_MS_MIN) return;
    this.#measuredMs += coveredMs;
    const [usage, marks] = [meters.takeUsage(), meters.takeMarks()];
    const rows = mergeRows([...usage, ...marks, ...this.#cursor.take(traffic.after(0).samples, findProject)]);
    const round = { atMs: nowMs - coveredMs, coveredMs, rows };
    this.#recent = [...this.#recent.filter(({ atMs }) => atMs < round.atMs && atMs > round.atMs - RECENT_MS), round];
    // A restart may announce a crash of the whole machine, which would lose what is not in a file yet.
    await this.#record(nowMs - ROUND_MS / 2, round, marks.length > 0);
  }

  /** Takes the readings with which the first measurement is compared. */
  async #start(): Promise<void> {
    const { clock, manager, meters, files, bootId } = this.#options;
    for (const status of await manager.list()) meters.noteStatus(status);
    meters.takeUsage();
    this.#measuredMs = clock.monotonicMs();
    await this.#recordMarks((await files.noteBoot(bootId)) ? clock.wallMs() : undefined);
  }

  async #recordMarks(bootedMs?: number): Promise<void> {
    const atMs = this.#options.clock.wallMs();
    await this.#record(atMs, { atMs, coveredMs: 0, bootedMs, rows: this.#options.meters.takeMarks() }, true);
  }

  /** Adds a measurement to the step of some time. An earlier fleetd may have begun that step, or this one before its clock was set back. */
  async #record(timeMs: number, round: HistoryStep, mustSave: boolean): Promise<void> {
    const { files, logger } = this.#options;
    const [atMs, before] = [startOfStep(timeMs), this.#open];
    const isSame = before?.atMs === atMs;
    if (!isSame && before !== undefined) files.put(before);
    const step = isSame ? before : ((await files.read(atMs)) ?? { atMs, coveredMs: 0, rows: [] });
    this.#open = extendStep(step, round);
    if (mustSave) files.put(this.#open);
    try {
      await files.save();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        logger.warn("the history of services stays in memory until it can be saved", {
          error: formatErrorChain(error),
        });
      this.#isFailing = true;
    }
  }
}
