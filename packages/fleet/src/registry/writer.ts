import type { Condition, Write } from "@keelson/coordination";
import type { MachineId, UnitName } from "@keelson/types";
import { formatOptions, hashOptions, type UnitOption } from "@keelson/unit";
import type { Cordon, DesiredState, Pin } from "../core/model.ts";
import { ContentionError } from "../errors.ts";
import type { Keys } from "./keys.ts";
import type { CordonOwner } from "./machine-table.ts";
import { formatJobObject, formatPin, formatUnitBlob, type UnitRecord } from "./records.ts";
import type { Registry } from "./registry.ts";

const TRIES_MAX = 8;

/** Returns the writes that give a unit its unit file. */
export function unitFileWrites(
  keys: Keys,
  name: UnitName,
  options: readonly UnitOption[],
  replaceOrder?: readonly MachineId[],
): Write[] {
  const hash = hashOptions(options);
  return [
    // Written even if it exists: the new revision refuses a concurrent transaction that deletes the file as unused.
    { type: "put", key: keys.unit(hash), value: formatUnitBlob(formatOptions(options)) },
    { type: "put", key: keys.jobObject(name), value: formatJobObject({ name, hash, replaceOrder }) },
  ];
}

/** A result without a write, or a transaction with its result. */
export type Attempt<T> =
  { readonly done: T } | { readonly conditions: Condition[]; readonly writes: Write[]; readonly then: T };

/**
 * Makes the changes of the API. Each is one transaction, conditional on the state that it is based on; when that has
 * changed, it is prepared again. The registry's view includes the change when the promise resolves.
 */
export class RegistryWriter {
  readonly #registry: Registry;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Creates a unit, or replaces the unit file of an existing one. Deletes the old file when no other unit uses it. With `isRolling`, the machines take turns. */
  putUnit(
    name: UnitName,
    options: readonly UnitOption[],
    desired: DesiredState | undefined,
    { isRolling = false } = {},
  ): Promise<void> {
    const hash = hashOptions(options);
    const { keys, view } = this.#registry;
    return this.attempt(() => {
      const unit = view.unit(name);
      const conditions: Condition[] = [{ key: keys.jobObject(name), modRevision: unit?.modRevision ?? 0 }];
      const running = () =>
        view
          .statesOf(name)
          .flatMap(({ state }) =>
            state.activeState === "active" && state.health !== "unhealthy" ? state.machineId : [],
          );
      const writes = unitFileWrites(keys, name, options, isRolling ? running() : undefined);
      const state = desired ?? (unit === undefined ? "inactive" : undefined);
      if (state !== undefined) writes.push({ type: "put", key: keys.targetState(name), value: state });
      if (unit !== undefined && unit.hash !== hash) this.#release(unit, conditions, writes);
      return { conditions, writes, then: undefined };
    });
  }

  /** Changes the desired state of a unit. Returns false when there is no such unit. */
  setDesired(name: UnitName, desired: DesiredState): Promise<boolean> {
    const { keys, view } = this.#registry;
    return this.attempt<boolean>(() => {
      const unit = view.unit(name);
      if (unit === undefined) return { done: false };
      return {
        conditions: [{ key: keys.jobObject(name), createRevision: unit.createRevision }],
        writes: [{ type: "put", key: keys.targetState(name), value: desired }],
        then: true,
      };
    });
  }

  /**
   * Schedules an inactive unit on a machine. Returns false when there is no such unit, or it is wanted or scheduled already.
   *
   * @param pins of the volumes that move with it
   */
  place(
    name: UnitName,
    machineId: MachineId,
    desired: DesiredState,
    pins: ReadonlyMap<UnitName, Pin> = new Map(),
  ): Promise<boolean> {
    const { keys, view } = this.#registry;
    return this.attempt<boolean>(() => {
      const unit = view.unit(name);
      if (unit?.desired !== "inactive" || unit.target !== undefined) return { done: false };
      return {
        conditions: [
          { key: keys.jobObject(name), createRevision: unit.createRevision },
          { key: keys.target(name), createRevision: 0 },
        ],
        writes: [
          { type: "put", key: keys.target(name), value: machineId },
          ...[...pins].map(([owner, pin]): Write => ({ type: "put", key: keys.pin(owner), value: formatPin(pin) })),
          { type: "put", key: keys.targetState(name), value: desired },
        ],
        then: true,
      };
    });
  }

  /** Destroys a unit, and its unit file when no other unit uses it. Returns false when there is no such unit. */
  destroyUnit(name: UnitName): Promise<boolean> {
    const { keys, view } = this.#registry;
    return this.attempt<boolean>(() => {
      const unit = view.unit(name);
      if (unit === undefined) return { done: false };
      const conditions: Condition[] = [{ key: keys.jobObject(name), modRevision: unit.modRevision }];
      const writes: Write[] = [{ type: "deletePrefix", prefix: keys.job(name) }];
      this.#release(unit, conditions, writes);
      return { conditions, writes, then: true };
    });
  }

  /** Sets metadata of machines, which need not be registered. An empty value hides an announced one. */
  async setMetadata(changes: readonly { machineId: MachineId; key: string; value: string }[]): Promise<void> {
    for (const { machineId, key, value } of changes) {
      await this.attempt(() => ({
        conditions: [],
        writes: [{ type: "put", key: this.#registry.keys.machineMetadata(machineId, key), value }],
        then: undefined,
      }));
    }
  }

  /** Sets the cordon of one owner on a machine; undefined removes it. */
  setCordon(machineId: MachineId, owner: CordonOwner, cordon: Cordon | undefined): Promise<void> {
    const key = this.#registry.keys.machineCordon(machineId, owner);
    const write: Write = cordon === undefined ? { type: "delete", key } : { type: "put", key, value: cordon };
    return this.attempt(() => ({ conditions: [], writes: [write], then: undefined }));
  }

  #release(unit: UnitRecord, conditions: Condition[], writes: Write[]): void {
    const { keys, view } = this.#registry;
    if ([...view.refs(unit.hash)].some((other) => other !== unit.name)) return;
    conditions.push({ key: keys.unit(unit.hash), modRevision: view.blobRevision(unit.hash) });
    writes.push({ type: "delete", key: keys.unit(unit.hash) });
  }

  /** Commits a transaction, and prepares it again while its conditions fail. @throws ContentionError */
  async attempt<T>(prepare: () => Attempt<T> | Promise<Attempt<T>>): Promise<T> {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const attempt = await prepare();
      if ("done" in attempt) return attempt.done;
      if ((await this.#registry.commit(attempt.conditions, attempt.writes)).isCommitted) return attempt.then;
      await this.#registry.sync();
    }
    throw new ContentionError(`others kept changing the same unit; gave up after ${TRIES_MAX} tries`);
  }
}
