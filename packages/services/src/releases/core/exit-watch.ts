// A rollout watches a new replica only for a few seconds. A migration that fails after half a minute passes that, and so does a worker that cannot
// reach its queue. A deployment therefore watches its services until its own end.

import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { instancesOf } from "../../core/units.ts";
import { CLEAN_EXIT } from "../../replicas/core/health/readiness.ts";
import { OBSERVE_MS } from "./record.ts";

type Crash = NonNullable<DeploymentRecord["failure"]>;

interface Entry {
  /** Whether the replica had no process at the last look, and whether its agent still reported an exit. */
  readonly isDown: boolean;
  readonly hasExited: boolean;
  /** Whether it will not be restarted. */
  readonly isFinal: boolean;
  /** The number of crashes since all rollouts ended. */
  readonly lateCount: number;
  readonly last?: { readonly crash: Crash; readonly atMs: number };
}

/** Counts the crashes of replicas whose rollouts are complete. It is in the controller's memory, so the next controller starts again. */
export class ExitWatch {
  #entries = new Map<string, Entry>();

  /** Looks at the replicas of some services. `isLate` is set once the rollouts of all services have ended. */
  look(view: ServiceView, records: readonly ServiceRecord[], nowMs: number, isLate: boolean): void {
    const entries = new Map<string, Entry>();
    for (const { name: service, phase, wanted } of records)
      for (const { name: unit, target: machineId = "", hash } of instancesOf(view, service)) {
        const [state, old] = [view.fleet.states(unit).get(machineId), this.#entries.get(unit)];
        if (phase !== "deployed" || wanted.runtime.isJob || state?.hash !== hash) continue;
        // Some workers exit regularly, to free their memory.
        const reason = state.lastExit === CLEAN_EXIT ? undefined : state.lastExit;
        const hasExited = reason !== undefined;
        const isDown = hasExited && (state.activeState === "failed" || state.subState.startsWith("auto-restart"));
        // A quick restart may fall between two looks.
        const isNew = hasExited && ((isDown && old?.isDown !== true) || old?.hasExited === false);
        const last = isNew ? { crash: { service, unit, machineId, reason, isLate: true }, atMs: nowMs } : old?.last;
        const lateCount = (old?.lateCount ?? 0) + Number(isNew && isLate);
        entries.set(unit, { isDown, hasExited, isFinal: state.end === "failed", last, lateCount });
      }
    this.#entries = entries;
  }

  /** Returns the crash of a replica that has crashed `count` times after the rollouts, or that has stayed down. */
  findFailure(count: number, nowMs: number): Crash | undefined {
    return this.#entries
      .values()
      .find(
        ({ isDown, isFinal, lateCount, last }) =>
          isFinal || lateCount >= count || (isDown && nowMs - (last?.atMs ?? nowMs) >= OBSERVE_MS),
      )?.last?.crash;
  }

  /** Returns the crash of a replica that has not yet run for long enough since. */
  findRecent(nowMs: number): Crash | undefined {
    return this.#entries.values().find(({ last }) => last !== undefined && nowMs - last.atMs < OBSERVE_MS)?.last?.crash;
  }
}
