import type { MachineId } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import type { Unit } from "../core/agent/model.ts";
import { hasStarted } from "../core/agent/step.ts";
import type { Health, HealthReport, StateRecord } from "../registry/records.ts";

const CHECK_STATUS = /^(starting|healthy|unhealthy)(?:, \d+ failed health checks)?(, the last one timed out)?$/;

/** State of a unit that the unit manager does not hold. */
const NOT_LOADED = { loadState: "not-found", activeState: "inactive", subState: "dead", isLaunched: false } as const;

/** Returns the result of a container's health checks, which its service reports as its status text. */
export function containerHealth({ activeState, statusText = "" }: UnitStatus): Health | undefined {
  if (activeState !== "active" && activeState !== "activating") return undefined;
  return CHECK_STATUS.exec(statusText)?.[1] as Health | undefined;
}

/** Reports whether the last health check of an unhealthy container has run into its timeout, as opposed to ending with an error. */
export const hasCheckTimedOut = ({ statusText = "" }: UnitStatus): boolean =>
  CHECK_STATUS.exec(statusText)?.[2] !== undefined;

/** Returns the state to publish; undefined if there is none. `report` is that of a replica. */
export function stateOf(unit: Unit, machineId: MachineId, report: HealthReport | undefined): StateRecord | undefined {
  const { wanted, loaded, status, refusal } = unit;
  if (loaded === undefined || status === undefined) {
    if (refusal !== undefined) return { ...NOT_LOADED, machineId, hash: refusal.hash, problem: refusal.reason };
    const isWaiting = wanted !== undefined && report?.healthReason !== undefined;
    return isWaiting ? { ...NOT_LOADED, machineId, hash: wanted.hash, ...report } : undefined;
  }
  const { loadState, activeState, subState } = status;
  const health = containerHealth(status);
  const isFailing = health !== undefined && health !== status.statusText;
  const state: StateRecord = {
    loadState,
    activeState,
    subState,
    machineId,
    hash: loaded,
    isLaunched: hasStarted(unit),
    // Without the number of failures, which would cause a write for each check.
    ...(report ?? { health, healthReason: isFailing ? "its health check fails" : undefined }),
  };
  if (refusal === undefined) return state;
  if (refusal.hash !== loaded)
    return refusal.hash === wanted?.hash ? { ...state, refusedHash: refusal.hash, problem: refusal.reason } : state;
  // A unit that was refused may have been started since, as a requirement of another unit.
  return activeState === "inactive" || activeState === "failed" ? { ...state, problem: refusal.reason } : state;
}
