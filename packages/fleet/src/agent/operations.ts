import { Backoff, type Clock, formatErrorChain, type Logger, type Random, type UnitName } from "@keelson/types";
import { type UnitManager, UnitNotLoadedError } from "@keelson/unit";
import { dependentsOf } from "../core/agent/dependents.ts";
import type { Answer, Operation, Unit } from "../core/agent/model.ts";
import { isRunning } from "../core/agent/step.ts";
import type { UnitHooks } from "./hooks.ts";
import { LoadBatcher } from "./load-batcher.ts";
import { explainError, explainResult, isRefusal } from "./refusal.ts";

/** An operation that does not depend on the work on other units. */
type OwnOperation = Exclude<Operation, { readonly do: "await" }>;

/** Options of {@link Operations}. */
export interface OperationsOptions {
  readonly manager: UnitManager;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Returns the volumes that must exist before a unit starts. Default: none. */
  readonly createdVolumes?: (name: UnitName) => readonly string[];
  /** Resolves when a running unit may be replaced. Default: at once. */
  readonly awaitTurn?: (name: UnitName, signal: AbortSignal) => Promise<void>;
  readonly hooks?: UnitHooks;
}

/** Carries out the operations that `stepUnit` requests. */
export class Operations {
  readonly #options: OperationsOptions;
  readonly #loader: LoadBatcher;
  readonly #units: ReadonlyMap<UnitName, Unit>;

  /** `units` are all units of the agent; the map changes. */
  constructor(options: OperationsOptions, units: ReadonlyMap<UnitName, Unit>) {
    this.#options = options;
    this.#loader = new LoadBatcher(options.manager);
    this.#units = units;
  }

  /** Never rejects. Begins once the agent's record is saved. `signal` ends the wait for a start job, and a pause. */
  async perform(
    name: UnitName,
    operation: OwnOperation,
    saved: Promise<void> | undefined,
    signal: AbortSignal,
  ): Promise<Answer> {
    const { manager, logger } = this.#options;
    let hasBegun = false;
    try {
      // A full disk must not keep a unit running.
      await (operation.do === "stop" ? saved?.catch(() => {}) : saved);
      if (signal.aborted) return { type: "skipped" };
      hasBegun = true;
      return await this.#perform(name, operation, signal);
    } catch (error) {
      if (signal.aborted) return { type: hasBegun ? "failed" : "skipped" };
      logger.error("unit did not reach its desired state, retrying", { unit: name, error: formatErrorChain(error) });
      return { type: "failed", problem: isRefusal(error) ? await explainError(manager, name, error) : undefined };
    }
  }

  async #perform(name: UnitName, operation: OwnOperation, signal: AbortSignal): Promise<Answer> {
    const { manager, clock, random, logger, hooks } = this.#options;
    switch (operation.do) {
      case "prepare": {
        const file = { name, content: operation.raw };
        await hooks?.prepare(file, signal);
        // Otherwise nothing is gained, and the start does the same.
        const status = this.#units.get(name)?.status;
        if (status === undefined || !isRunning(status)) break;
        await manager.prepare?.(file, { signal });
        await this.#options.awaitTurn?.(name, signal);
        break;
      }
      case "find-dependents":
        return { type: "dependents", running: await this.#runningDependents(name) };
      case "stop":
        await this.stop(name, signal);
        break;
      case "unload":
        await ignoreNotLoaded(manager.unload([name]));
        break;
      case "load":
        await this.#loader.load({ name, content: operation.raw });
        break;
      case "install":
        await hooks?.install({ name, content: operation.raw }, signal);
        break;
      case "start": {
        await this.#requireVolumes(name);
        const result = await manager.start(name, { signal });
        if (result !== "done") logger.warn("start job did not succeed", { unit: name, result });
        const obstacle = await explainResult(manager, { name, raw: operation.raw }, result);
        if (obstacle?.needsRetry) return { type: "failed", problem: obstacle.problem };
        return { type: "started", result, problem: obstacle?.problem };
      }
      case "pause":
        await new Backoff({ clock, random, minMs: operation.maxMs, maxMs: operation.maxMs }).wait(signal);
        break;
    }
    return { type: "done" };
  }

  /** Stops a unit after its connections have been drained. */
  async stop(name: UnitName, signal?: AbortSignal): Promise<void> {
    const { manager, hooks } = this.#options;
    const stop = () => ignoreNotLoaded(manager.stop(name));
    await (hooks === undefined ? stop() : hooks.drainAnd(name, stop, signal));
  }

  /** Refuses a start that would create an empty volume in place of one that is lost. */
  async #requireVolumes(name: UnitName): Promise<void> {
    const { manager, createdVolumes } = this.#options;
    for (const path of createdVolumes?.(name) ?? []) {
      if ((await manager.hasPath?.(path)) !== false) continue;
      throw new Error(
        `volume ${path} is gone from this machine: restore it, or start with an empty one by fleetctl move --forget-data`,
      );
    }
  }

  async #runningDependents(name: UnitName): Promise<UnitName[]> {
    const launched = [...this.#units.values()].flatMap((unit) =>
      unit.wanted?.state === "launched" ? { name: unit.name, raw: unit.wanted.raw } : [],
    );
    const running: UnitName[] = [];
    for (const other of dependentsOf(name, launched)) {
      const isStarting = this.#units.get(other)?.work?.now.do === "start";
      if (isStarting || isRunning(await this.#options.manager.status(other))) running.push(other);
    }
    return running;
  }
}

async function ignoreNotLoaded(action: Promise<unknown>): Promise<void> {
  try {
    await action;
  } catch (error) {
    if (!(error instanceof UnitNotLoadedError)) throw error;
  }
}
