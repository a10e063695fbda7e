import type { Clock, UnitName } from "@keelson/types";
import {
  type JobOptions,
  type JobResult,
  type JournalOptions,
  parseOptions,
  type UnitFile,
  type UnitManager,
  UnitManagerError,
  UnitNotLoadedError,
  type UnitStatus,
} from "@keelson/unit";

interface FakeUnit {
  content: string;
  activeState: "inactive" | "activating" | "active" | "failed";
  pid: number | undefined;
  invocation: number | undefined;
}

const SLOW_START_MS = 200_000;

/**
 * A unit manager without processes. The unit file decides how a unit behaves: `ExecStart=fail` fails,
 * `ExecStart=hang` never becomes active, `ExecStart=slow` does so after some minutes, `ExecStart=reject` is a bad
 * setting with which the manager refuses the start, and with `ExecStart=dependency` a required unit fails.
 * `ExecStart=restart` fails, and waits for the next start by `Restart=`. As systemd, it also stops the units with
 * `Requires=` of a stopped one.
 */
export class FakeUnitManager implements UnitManager {
  /** All calls that change a unit, such as `start web.service`. */
  readonly calls: string[] = [];
  /** Duration of loading units. */
  loadMs = 1;
  /** Time that a start job waits in the queue, as for other units, before the unit leaves `inactive`. */
  queueMs = 0;
  readonly #units = new Map<UnitName, FakeUnit>();
  readonly #listeners = new Set<(status: UnitStatus) => void>();
  readonly #clock: Clock;
  #nextPid = 100;
  #invocations = 99;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async load(units: readonly UnitFile[]): Promise<void> {
    const bad = units.find((unit) => unit.content.includes("BadFile"));
    if (bad !== undefined) throw new UnitManagerError(`unit ${bad.name} cannot be read`);
    // As with systemd, the files exist first, and a fleetd that starts meanwhile finds them.
    for (const { name, content } of units) {
      const known = this.#units.get(name);
      if (known !== undefined) known.content = content;
      else this.#units.set(name, { content, activeState: "inactive", pid: undefined, invocation: undefined });
    }
    await this.#pause(this.loadMs);
    for (const { name } of units) {
      this.calls.push(`load ${name}`);
      this.#notify(name);
    }
  }

  async unload(names: readonly UnitName[]): Promise<void> {
    await this.#pause(1);
    for (const name of names) {
      this.calls.push(`unload ${name}`);
      this.#units.delete(name);
    }
  }

  async start(name: UnitName, options: JobOptions = {}): Promise<JobResult> {
    options.signal?.throwIfAborted();
    const unit = this.#get(name);
    this.calls.push(`start ${name}`);
    if (unit.activeState === "active") return "done";
    if (unit.content.includes("ExecStart=reject")) throw new UnitManagerError(`unit ${name} was refused`);
    if (unit.content.includes("ExecStart=dependency")) return "dependency";
    if (this.queueMs > 0) await this.#pause(this.queueMs);
    unit.activeState = "activating";
    unit.invocation = ++this.#invocations;
    this.#notify(name);
    if (unit.content.includes("ExecStart=hang")) {
      await new Promise((_, reject) => {
        options.signal?.addEventListener("abort", () => reject(options.signal?.reason), { once: true });
      });
    }
    const invocation = unit.invocation;
    const isSlow = unit.content.includes("ExecStart=slow");
    await this.#pause(isSlow ? SLOW_START_MS : 10);
    if (isSlow && (unit.invocation !== invocation || unit.activeState !== "activating")) return "canceled";
    if (unit.content.includes("ExecStart=restart")) return "failed";
    const isFailing = unit.content.includes("ExecStart=fail");
    unit.activeState = isFailing ? "failed" : "active";
    unit.pid = isFailing ? undefined : this.#nextPid++;
    this.#notify(name);
    return isFailing ? "failed" : "done";
  }

  async stop(name: UnitName): Promise<JobResult> {
    const unit = this.#get(name);
    this.calls.push(`stop ${name}`);
    await this.#pause(5);
    for (const [other, each] of this.#units) {
      const isRequiring = each.activeState === "active" && each.content.includes(`Requires=${name}\n`);
      if (each !== unit && !isRequiring) continue;
      each.activeState = "inactive";
      each.pid = undefined;
      this.#notify(other);
    }
    return "done";
  }

  async list(): Promise<UnitStatus[]> {
    await this.#pause(1);
    return [...this.#units.keys()].sort().map((name) => this.#statusOf(name));
  }

  content(name: UnitName): Promise<string | undefined> {
    return Promise.resolve(this.#units.get(name)?.content);
  }

  status(name: UnitName): Promise<UnitStatus> {
    return Promise.resolve(this.#statusOf(name));
  }

  subscribe(fn: (status: UnitStatus) => void): Disposable {
    this.#listeners.add(fn);
    return { [Symbol.dispose]: () => void this.#listeners.delete(fn) };
  }

  async *journal(name: UnitName, options: JournalOptions): AsyncIterable<string> {
    this.#get(name);
    const lines = Array.from({ length: 12 }, (_, i) => `line ${i + 1} of ${name}`);
    yield* lines.slice(Math.max(0, lines.length - options.lines));
    if (options.follow !== true) return;
    await new Promise<void>((resolve) => options.signal?.addEventListener("abort", () => resolve(), { once: true }));
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  /** Returns the names of the loaded units. */
  loaded(): UnitName[] {
    return [...this.#units.keys()].sort();
  }

  /** Returns the names of the running units. */
  running(): UnitName[] {
    return [...this.#units]
      .filter(([, unit]) => unit.activeState === "active")
      .map(([name]) => name)
      .sort();
  }

  pid(name: UnitName): number | undefined {
    return this.#units.get(name)?.pid;
  }

  /** Simulates the death of a unit's process. */
  crash(name: UnitName): void {
    const unit = this.#get(name);
    unit.activeState = "failed";
    unit.pid = undefined;
    this.#notify(name);
  }

  #get(name: UnitName): FakeUnit {
    const unit = this.#units.get(name);
    if (unit === undefined) throw new UnitNotLoadedError(name);
    return unit;
  }

  #statusOf(name: UnitName): UnitStatus {
    const unit = this.#units.get(name);
    if (unit === undefined) return { name, loadState: "not-found", activeState: "inactive", subState: "dead" };
    const activating = unit.content.includes("ExecStart=restart") ? "auto-restart" : "start";
    const subState = { inactive: "dead", activating, active: "running", failed: "failed" }[unit.activeState];
    return {
      name,
      loadState: unit.content.includes("ExecStart=reject") ? "bad-setting" : "loaded",
      activeState: unit.activeState,
      subState,
      mainPid: unit.pid,
      ...(unit.invocation === undefined ? {} : { invocationId: String(unit.invocation).padStart(32, "0") }),
    };
  }

  #notify(name: UnitName): void {
    const status = this.#statusOf(name);
    for (const fn of this.#listeners) fn(status);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.after(ms, resolve));
  }
}

/** The settings of a unit's text. */
export const optionsOf = parseOptions;
