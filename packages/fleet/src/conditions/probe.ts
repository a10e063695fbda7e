import { formatErrorChain } from "@keelson/types";
import type { MachineFinding } from "../core/conditions.ts";
import { describeTrouble, type LoopOptions } from "../loops.ts";
import type { RegistryView } from "../registry/view.ts";
import { Trigger } from "../time.ts";

/** A check of this machine that fleetd repeats. */
export interface Probe {
  /** Completes "the check of …". */
  readonly name: string;
  /** The pause between two runs while the check finds nothing. Default: {@link ROUND_MS}. */
  readonly everyMs?: number;
  look(view: RegistryView): readonly MachineFinding[] | Promise<readonly MachineFinding[]>;
}

/** The interval at which the conditions are listed, and at which a probe runs that has found something. */
export const ROUND_MS = 5_000;

/** The loop of a probe, with its last result. */
export class ProbeLoop implements LoopOptions {
  readonly name: string;
  readonly hangMs = 10_000;
  readonly #probe: Probe;
  readonly #view: RegistryView;
  readonly #onFindings: () => void;
  readonly #requested = new Trigger();
  readonly wakeOn = [this.#requested];
  #found: readonly MachineFinding[] = [];
  #error: string | undefined;
  #next = Promise.withResolvers<void>();

  /** `onFindings` is called after each run that has found something, and after the first one that no longer has. */
  constructor(probe: Probe, view: RegistryView, onFindings: () => void) {
    this.name = `check of ${probe.name}`;
    this.#probe = probe;
    this.#view = view;
    this.#onFindings = onFindings;
  }

  get findings(): readonly MachineFinding[] {
    if (this.#error === undefined) return this.#found;
    return [...this.#found, describeTrouble(this.name, `fails (${this.#error})`)];
  }

  /** Runs the probe as soon as possible, and resolves when it has ended. */
  repeat(): Promise<void> {
    this.#requested.raise();
    return this.#next.promise;
  }

  async round(): Promise<number> {
    const [done, hadFindings] = [this.#next, this.findings.length > 0];
    this.#next = Promise.withResolvers();
    try {
      this.#found = await this.#probe.look(this.#view);
      this.#error = undefined;
    } catch (error) {
      this.#error = formatErrorChain(error);
    }
    done.resolve();
    const hasFindings = this.findings.length > 0;
    if (hadFindings || hasFindings) this.#onFindings();
    return hasFindings ? ROUND_MS : (this.#probe.everyMs ?? ROUND_MS);
  }
}
