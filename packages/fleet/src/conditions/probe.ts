import { type Clock, formatErrorChain } from "@keelson/types";
import type { MachineFinding } from "../core/conditions.ts";
import type { RegistryView } from "../registry/view.ts";

/** A check of this machine that fleetd repeats. */
export interface Probe {
  /** Completes "the check of …". */
  readonly name: string;
  /** Minimum pause between two runs while the check finds nothing. Default: it runs in every round. */
  readonly everyMs?: number;
  look(view: RegistryView): readonly MachineFinding[] | Promise<readonly MachineFinding[]>;
}

const SLOW_MS = 10_000;
const FAILING_MS = 30_000;

/** Runs a probe in the background and keeps its last result. A probe that hangs is reported, and is not started a second time. */
export class ProbeRunner {
  readonly #probe: Probe;
  readonly #clock: Clock;
  #found: readonly MachineFinding[] = [];
  #error: string | undefined;
  #running: Promise<void> | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;

  constructor(probe: Probe, clock: Clock) {
    this.#probe = probe;
    this.#clock = clock;
  }

  get findings(): readonly MachineFinding[] {
    const isHung = this.#running !== undefined && this.#clock.monotonicMs() - this.#startedMs >= SLOW_MS;
    if (!isHung && this.#error === undefined) return this.#found;
    const { name } = this.#probe;
    const message = `the check of ${name} ${isHung ? "hangs" : `fails (${this.#error})`}; look for the cause with osctl logs`;
    return [...this.#found, { type: "CheckFailing", detail: name, severity: "problem", message, afterMs: FAILING_MS }];
  }

  /** Runs the probe if it is due, or if it has found something. Never rejects. */
  async run(view: RegistryView): Promise<void> {
    const isDue = this.#clock.monotonicMs() - this.#startedMs >= (this.#probe.everyMs ?? 0);
    if (this.#running !== undefined || (!isDue && this.findings.length === 0)) return;
    this.#startedMs = this.#clock.monotonicMs();
    this.#running = this.#look(view);
    await this.#running;
    this.#running = undefined;
  }

  async #look(view: RegistryView): Promise<void> {
    try {
      this.#found = await this.#probe.look(view);
      this.#error = undefined;
    } catch (error) {
      this.#error = formatErrorChain(error);
    }
  }
}
