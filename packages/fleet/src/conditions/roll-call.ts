import type { Clock, MachineId } from "@keelson/types";
import type { Absence } from "../core/health/absences.ts";
import { readBatches } from "../events/store.ts";
import type { Registry } from "../registry/registry.ts";

/** A machine that has been admitted to a cluster with mTLS. */
export interface Member {
  readonly name: string;
  readonly machineId?: MachineId;
  /** A `server` is a member of etcd. */
  readonly role?: string;
  /** The time of its admission. */
  readonly sinceMs: number;
}

const JOIN_MS = 120_000;
/** A cluster without mTLS has no command that removes a machine, so it forgets a lost one after this time. */
const FORGET_MS = 86_400_000;

/** Finds the machines that should be registered and are not. */
export class RollCall {
  readonly #registry: Registry;
  readonly #clock: Clock;
  readonly #lost = new Map<MachineId, { readonly name: string; readonly sinceMs: number }>();

  constructor(registry: Registry, clock: Clock) {
    this.#registry = registry;
    this.#clock = clock;
  }

  /** Learns from the stored events which machines were lost before this fleetd started. @throws StoreUnavailableError */
  async recall(): Promise<void> {
    const events = (await readBatches(this.#registry)).flatMap((batch) => batch.events);
    for (const [i, { reason, name, machineId, atMs }] of events.entries()) {
      if (reason !== "MachineLost" || machineId === undefined) continue;
      const hasReturned = events.slice(i).some((later) => later.reason === "Joined" && later.name === name);
      if (!hasReturned) this.#lost.getOrInsert(machineId, { name, sinceMs: atMs });
    }
  }

  /** Returns the absent members of a cluster with mTLS. */
  findAbsent(members: readonly Member[], isBooting: boolean): Absence[] {
    const { view } = this.#registry;
    const { sightings } = view.conditions;
    return members.flatMap(({ name, machineId: knownId, sinceMs }) => {
      // The record of the first server has no machine id.
      const named = () => [...sightings].flatMap(([id, seen]) => (seen.name === name ? id : []));
      if (knownId !== undefined && this.#isPresent(knownId)) return [];
      if (named().some((id) => this.#isPresent(id))) return [];
      const machineId = knownId ?? named().at(-1);
      const isStarting = !sightings.has(machineId ?? "") && (isBooting || this.#clock.wallMs() - sinceMs < JOIN_MS);
      return { name, machineId, reason: isStarting ? "starting" : this.#explain(machineId ?? "") };
    });
  }

  /** Returns the machines that have vanished from a cluster without mTLS. There, stopping fleetd is the way to leave. */
  findVanished(): Absence[] {
    const { conditions } = this.#registry.view;
    const nowMs = this.#clock.wallMs();
    for (const [id, { name, hasLeft }] of conditions.sightings) {
      if (hasLeft || this.#isPresent(id)) this.#lost.delete(id);
      else this.#lost.getOrInsert(id, { name, sinceMs: nowMs });
    }
    return [...this.#lost].flatMap(([machineId, { name, sinceMs }]) =>
      nowMs - sinceMs < FORGET_MS ? { name, machineId, reason: this.#explain(machineId) } : [],
    );
  }

  /** A fleetd that exits leaves its key behind for a while, without an instance. */
  #isPresent(id: MachineId): boolean {
    return Boolean(this.#registry.view.machine(id)?.record.instance);
  }

  #explain(id: MachineId): Absence["reason"] {
    const { view } = this.#registry;
    if (view.conditions.isShutDown(id) || Object.values(view.cordonsOf(id)).includes("drain")) return "planned";
    return view.conditions.sightings.get(id)?.hasLeft ? "stopped" : "unknown";
  }
}
