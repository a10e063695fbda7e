import { Backoff, formatErrorChain, type UnitName } from "@keelson/types";
import { hashOptions, parseOptions, type UnitStatus } from "@keelson/unit";
import type { Effect, Operation, Unit, UnitEvent, WantedUnit } from "../core/agent/model.ts";
import { isBlank, isPreparing, isSettled, newUnit, stepUnit } from "../core/agent/step.ts";
import { compareText } from "../core/model.ts";
import { aborted, onAbort } from "../time.ts";
import { Operations, type OperationsOptions } from "./operations.ts";
import type { AgentMemoryStore } from "./record.ts";

/** Options of {@link Units}. */
export interface UnitsOptions extends OperationsOptions {
  readonly memory: AgentMemoryStore;
  /** See {@link AgentOptions.launchProof}. */
  readonly launchProof: "memory" | "invocation";
  /** Called after each change of a unit's state. */
  readonly onChange: (unit: Unit) => void;
  /** Called once all units that the manager already holds have been reported. */
  readonly onReady: () => void;
}

/**
 * Brings the units of this machine to their desired states, each on its own, so that a failing one does not delay the others. `stepUnit` decides
 * what happens to a unit; this class passes it the events, and carries out the effects.
 */
export class Units {
  readonly #options: UnitsOptions;
  readonly #units = new Map<UnitName, Unit>();
  readonly #operations: Operations;
  /** Interrupts the operations that are under way. */
  readonly #interrupts = new Map<UnitName, AbortController>();
  /** Events that are being handled, and those that follow from them. */
  #events: (readonly [UnitName, UnitEvent])[] = [];
  #instance = "";
  #isReady = false;
  #isStopped = false;

  constructor(options: UnitsOptions) {
    this.#options = options;
    this.#operations = new Operations(options, this.#units);
  }

  /** Whether all units that the manager already held have been reported. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** Whether all units are in their desired state and no retry is pending. */
  get isIdle(): boolean {
    return [...this.#units.values()].every(isSettled);
  }

  /**
   * Reads the units that the manager already holds, with retries, and then follows their changes until the signal
   * aborts.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { manager, clock, random, logger, onReady } = this.#options;
    onAbort(signal, () => this.#stop());
    await this.#remember();
    using _ = manager.subscribe((status) => {
      if (!this.#units.has(status.name)) return;
      this.#send([[status.name, { type: "status", status, isForgotten: this.#isForgotten(status) }]]);
    });
    const backoff = new Backoff({ clock, random, minMs: 200, maxMs: 5_000 });
    while (!signal.aborted && !this.#isReady) {
      try {
        await this.list();
        this.#isReady = true;
      } catch (error) {
        logger.warn("unit manager does not answer, retrying", { error: formatErrorChain(error) });
        await backoff.wait(signal);
      }
    }
    if (signal.aborted) return;
    onReady();
    this.#sendAll({ type: "plan" });
    this.#sendAll({ type: "resume" });
    await aborted(signal);
  }

  get(name: UnitName): Unit | undefined {
    return this.#units.get(name);
  }

  all(): Unit[] {
    return [...this.#units.values()];
  }

  /** Sets the units that should be on this machine. */
  setWanted(wanted: ReadonlyMap<UnitName, WantedUnit>): void {
    const names = new Set([...this.#units.keys(), ...wanted.keys()]);
    this.#send([...names].map((name) => [name, { type: "want", wanted: wanted.get(name) }]));
    if (this.#isReady) this.#sendAll({ type: "plan" });
  }

  /** Reads all units that the manager holds. */
  async list(): Promise<void> {
    const { manager } = this.#options;
    const before = new Map(this.#units);
    const seen = new Set<UnitName>();
    for (const status of await manager.list()) {
      const { name } = status;
      const text = await manager.content(name);
      if (text === undefined) continue;
      seen.add(name);
      const isOutdated = before.get(name) !== this.#units.get(name);
      const isForgotten = this.#isForgotten(status);
      this.#send([[name, { type: "listed", status, hash: hashText(text), isOutdated, isForgotten }]]);
    }
    for (const [name, unit] of before) {
      if (!seen.has(name) && this.#units.get(name) === unit) this.#send([[name, { type: "unlisted" }]]);
    }
    if (this.#isReady) this.#sendAll({ type: "plan" });
  }

  /** Stops and unloads all units. Units that cannot be stopped stay. Call it after {@link run} has returned. */
  async drain(): Promise<void> {
    const { manager, logger } = this.#options;
    const loaded = [...this.#units.values()].filter((unit) => unit.loaded !== undefined);
    await Promise.all(
      loaded.map(async ({ name }) => {
        try {
          await this.#operations.stop(name);
          await manager.unload([name]);
        } catch (error) {
          logger.error("unit could not be stopped", { unit: name, error: formatErrorChain(error) });
        }
      }),
    );
  }

  /** From here on no state changes, so that units which end now are not recorded as stopped, and no operation begins. */
  #stop(): void {
    this.#isStopped = true;
    for (const interrupt of this.#interrupts.values()) interrupt.abort();
  }

  /** Continues with the record of an earlier fleetd. */
  async #remember(): Promise<void> {
    const { instance, launched, dependents = new Map(), unconfirmed = [] } = await this.#options.memory.load();
    this.#instance = instance;
    for (const name of new Set([...launched.keys(), ...dependents.keys(), ...unconfirmed])) {
      const memory = {
        launched: launched.get(name),
        isUnconfirmed: unconfirmed.includes(name),
        dependents: dependents.get(name) ?? [],
      };
      this.#units.set(name, { ...(this.#units.get(name) ?? newUnit(name)), memory });
    }
  }

  /** Reports whether a unit that the agent started does not run because the manager was restarted, or never received the start. */
  #isForgotten({ name, invocationId, activeState }: UnitStatus): boolean {
    if (activeState !== "inactive") return false;
    if (this.#options.launchProof === "invocation") return invocationId === undefined;
    return this.#units.get(name)?.memory.isUnconfirmed === true;
  }

  #sendAll(event: UnitEvent): void {
    this.#send([...this.#units.keys()].sort(compareText).map((name) => [name, event]));
  }

  /** Handles events in the order in which they were sent, also those that are sent meanwhile. */
  #send(events: readonly (readonly [UnitName, UnitEvent])[]): void {
    const isBusy = this.#events.length > 0;
    for (const event of events) this.#events.push(event);
    if (isBusy) return;
    try {
      for (const [name, event] of this.#events) this.#handle(name, event);
    } finally {
      this.#events = [];
    }
  }

  #handle(name: UnitName, event: UnitEvent): void {
    if (this.#isStopped) return;
    const before = this.#units.get(name) ?? newUnit(name);
    const { unit, effects, operation } = stepUnit(before, event);
    if (isBlank(unit)) this.#units.delete(name);
    else this.#units.set(name, unit);
    const saved = unit.memory === before.memory ? undefined : this.#save();
    // Without an operation nothing depends on the record. The next change writes it again.
    saved?.catch(() => {});
    if (operation !== undefined) void this.#operate(name, operation, saved);
    for (const effect of effects) this.#do(name, effect);
    if (unit !== before) this.#options.onChange(unit);
    if (isPreparing(before) && !isPreparing(unit)) this.#release(name);
  }

  #save(): Promise<void> {
    const units = this.#units;
    const entries = <T>(part: (unit: Unit) => T | undefined) =>
      [...units.values()].flatMap((unit) => {
        const value = part(unit);
        return value === undefined ? [] : [[unit.name, value] as const];
      });
    return this.#options.memory.save({
      instance: this.#instance,
      // Read when the record is written, which many changes share.
      get launched() {
        return new Map(entries(({ memory }) => memory.launched));
      },
      get dependents() {
        return new Map(entries(({ memory }) => (memory.dependents.length === 0 ? undefined : memory.dependents)));
      },
      get unconfirmed() {
        return entries(({ memory }) => memory.isUnconfirmed || undefined).map(([name]) => name);
      },
    });
  }

  async #operate(name: UnitName, operation: Operation, saved: Promise<void> | undefined): Promise<void> {
    if (operation.do === "await") return this.#continue(name);
    const interrupt = new AbortController();
    this.#interrupts.set(name, interrupt);
    const answer = await this.#operations.perform(name, operation, saved, interrupt.signal);
    this.#interrupts.delete(name);
    this.#send([[name, answer]]);
  }

  /** Continues units that wait for one that is no longer being prepared. */
  #release(name: UnitName): void {
    for (const { name: other, work } of this.#units.values()) {
      if (work?.now.do === "await" && work.now.units.includes(name)) void this.#continue(other);
    }
  }

  /** Continues a unit that waits for others, if none of them is being prepared. */
  async #continue(name: UnitName): Promise<void> {
    await Promise.resolve(); // until the work on all units of a plan has begun
    const work = this.#units.get(name)?.work;
    if (work?.now.do !== "await") return;
    const isReady = work.isInterrupted || !work.now.units.some((other) => isPreparing(this.#units.get(other)));
    if (isReady) this.#send([[name, { type: "done" }]]);
  }

  #do(name: UnitName, effect: Effect): void {
    switch (effect.do) {
      case "log":
        return this.#options.logger.info("agent changes unit", {
          unit: name,
          steps: effect.steps.join(","),
          reason: effect.reason,
        });
      case "look":
        return void this.#look(name);
      case "interrupt":
        this.#interrupts.get(name)?.abort();
        return void this.#continue(name);
      case "restart":
        return this.#send(effect.units.map((other) => [other, { type: "restart" }]));
      case "list":
        return void this.list().catch(() => {});
    }
  }

  async #look(name: UnitName): Promise<void> {
    try {
      const status = await this.#options.manager.status(name);
      if (this.#units.has(name)) this.#send([[name, { type: "status", status, isForgotten: false }]]);
    } catch {
      // The next status change of the unit is reported.
    }
  }
}

function hashText(text: string): string {
  try {
    return hashOptions(parseOptions(text));
  } catch {
    return "";
  }
}
