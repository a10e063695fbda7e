import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { rename } from "node:fs/promises";
import { join } from "node:path";
import { replaceFileSync, syncPath } from "@keelson/host/files";

/** The unit that undoes a trial. It runs while there is one, also after a reboot. */
export const UNDO_UNIT = "keelson-apply-undo.service";

/** Where a trial is, for the client that has begun it. `none`: this id has begun none. `replaced`: a later run has taken it over. */
export type TrialPhase =
  "none" | "replaced" | "applying" | "interrupted" | "applied" | "confirmed" | "undoing" | "undone";

/** The progress of the latest trial in this boot. */
export interface TrialRun {
  readonly id: string;
  readonly timeoutMs: number;
  /** The process that makes the change, until it has ended. */
  readonly pid?: number;
  /** Time of the monotonic clock from which the change can be confirmed. */
  readonly settledMs?: number;
  readonly isUndone?: boolean;
}

/** Returns the time of the monotonic clock, which all processes of a boot share. */
export const monotonicMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

/**
 * A change that is undone unless it is confirmed in time, as with `netplan try`. Its record has one of three names, and a rename decides between the
 * operator and the timeout, also on a full disk:
 *
 *     open.json → confirmed.json     the change stays
 *               → undoing.json       {@link UNDO_UNIT} restores the files, again after a crash
 *
 * The deadline is in /run, so a reboot ends the trial.
 */
export class Trial {
  /** In /etc, so that it stays with the files that it describes when the OS is updated or rolled back. */
  readonly directory: string;
  readonly #volatile: string;

  /** @param root root directory of the machine */
  constructor(root = "/") {
    this.directory = join(root, "etc/ignition-trial");
    this.#volatile = join(root, "run/ignition-trial");
  }

  /** Returns the path that the record has in a state. */
  recordIn(state: "open" | "confirmed" | "undoing"): string {
    return join(this.directory, `${state}.json`);
  }

  get isOpen(): boolean {
    return existsSync(this.recordIn("open"));
  }

  /** Whether the change is being undone, or is about to be. */
  get isUndoing(): boolean {
    return (this.isOpen && this.leftMs <= 0) || existsSync(this.recordIn("undoing"));
  }

  /** Time until the undo. */
  get leftMs(): number {
    return Number(this.#read("deadline") ?? 0) - monotonicMs();
  }

  get run(): TrialRun | undefined {
    const text = this.#read("run.json");
    return text === undefined ? undefined : (JSON.parse(text) as TrialRun);
  }

  set run(run: TrialRun) {
    this.#write("run.json", JSON.stringify(run));
  }

  phaseOf(id: string): TrialPhase {
    // In the order in which an undo writes: the record is renamed, the run is marked, the record is deleted.
    const { isOpen, isUndoing, run } = this;
    if (isUndoing) return "undoing";
    if (run?.id !== id) return isOpen ? "replaced" : "none";
    if (run.isUndone === true) return "undone";
    if (!isOpen) return "confirmed";
    if (run.pid === undefined) return "applied";
    return existsSync(`/proc/${run.pid}`) ? "applying" : "interrupted";
  }

  /** Carries out an order of the client that has begun a trial. One that does not fit the phase has no effect. */
  async order(order: "extend" | "confirm" | "undo", id: string): Promise<void> {
    const phase = this.phaseOf(id);
    if (order === "extend" && phase === "applying") this.extend();
    if (order === "confirm" && phase === "applied" && monotonicMs() >= (this.run?.settledMs ?? 0)) await this.confirm();
    if (order === "undo" && ["applying", "interrupted", "applied"].includes(phase)) this.expire();
  }

  /** Starts the timeout again. */
  extend(): void {
    this.#write("deadline", String(monotonicMs() + (this.run?.timeoutMs ?? 0)));
  }

  /** Ends the timeout, so that the change is undone now. */
  expire(): void {
    this.#write("deadline", "0");
  }

  /** Keeps the change, durably. Returns false if it is too late. */
  async confirm(): Promise<boolean> {
    return this.leftMs > 0 && (await this.#decide("confirmed"));
  }

  /** Decides that the change is undone. Returns false if it was confirmed first. */
  async beginUndo(): Promise<boolean> {
    return await this.#decide("undoing");
  }

  async #decide(state: "confirmed" | "undoing"): Promise<boolean> {
    let isRenamed = false;
    try {
      await rename(this.recordIn("open"), this.recordIn(state));
      isRenamed = true;
      await syncPath(this.directory);
    } catch (error) {
      // After the rename, the undo unit may have removed the directory already; it syncs that.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
    return isRenamed;
  }

  #read(name: string): string | undefined {
    const path = join(this.#volatile, name);
    return existsSync(path) ? readFileSync(path, "utf8") : undefined;
  }

  #write(name: string, text: string): void {
    mkdirSync(this.#volatile, { recursive: true, mode: 0o700 });
    replaceFileSync(join(this.#volatile, name), text, { durable: false });
  }
}
