import type { StateRecord, UnitRecord } from "@keelson/fleet";
import { isMovableReplica, lastChangeOf } from "@keelson/fleet/internal";
import { parseReplicaUnit } from "../names.ts";
import { replicaInfo } from "../replica-unit.ts";
import type { ServiceRecord } from "../schemas.ts";
import type { ServiceView } from "../view.ts";
import type { Observation, Replica } from "./model.ts";

/** Returns the instances of a template. */
export function* instancesOf({ fleet }: ServiceView, prefix: string): Iterable<UnitRecord> {
  for (const unit of fleet.unitsAfter(`${prefix}@`)) {
    if (!unit.name.startsWith(`${prefix}@`)) return;
    if (unit.name.endsWith(".service")) yield unit;
  }
}

/** Reads the state of a service. */
export function observe(view: ServiceView, record: ServiceRecord): Observation {
  const { fleet } = view;
  const { name, wanted, takeover } = record;
  const replicas: Replica[] = [];
  for (const unit of instancesOf(view, name)) {
    const index = parseReplicaUnit(unit.name)?.index;
    const isOurs =
      unit.requirements.service !== undefined || takeover.some((one) => one.unit === unit.name && one.isInPlace);
    if (index !== undefined && isOurs) replicas.push(replicaOf(view, unit, index));
  }
  const stopping: string[] = [];
  for (const { name: unit } of fleet.statesAfter(`${name}@`)) {
    if (!unit.startsWith(`${name}@`)) break;
    if (fleet.unit(unit) === undefined) stopping.push(unit);
  }
  const predecessors = takeover.flatMap(({ unit, machineId, isInPlace }) => {
    const desired = isInPlace ? undefined : fleet.unit(unit)?.desired;
    // A missing state proves nothing while its machine reports none at all.
    const isReporting = machineId === undefined || view.get("proxy", machineId) !== undefined;
    return desired === undefined
      ? []
      : { unit, desired, isStopped: desired === "inactive" && fleet.states(unit).size === 0 && isReporting };
  });
  const dependencies = record.after.flatMap((other) => {
    const phase = view.get("service", other)?.phase ?? "deployed";
    return phase === "deployed" ? [] : { name: other, hasFailed: phase !== "deploying" };
  });
  return {
    record,
    replicas: replicas.sort((a, b) => a.index - b.index),
    stopping,
    predecessors,
    machines: wanted.runtime.isGlobal || replicas.some(({ mustMove }) => mustMove) ? view.machinesFor(wanted) : [],
    dependency: dependencies.find(({ hasFailed }) => hasFailed) ?? dependencies[0],
  };
}

function replicaOf({ fleet }: ServiceView, unit: UnitRecord, index: number): Replica {
  const { name, target, requirements } = unit;
  // A worker may write a state for any unit, so only that of the unit's machine counts.
  const state = target === undefined ? undefined : fleet.states(name).get(target);
  const problem = (state?.refusedHash ?? state?.hash) === unit.hash ? state?.problem : undefined;
  const failure =
    problem === undefined ? (state?.hash === unit.hash ? state.lastExit : undefined) : `was refused: ${problem}`;
  const condition = conditionOf(unit, state);
  const stopped = unit.desired === "launched" ? undefined : `it is stopped (see: fleetctl start ${name})`;
  return {
    unit: name,
    index,
    revision: replicaInfo(unit.options)?.revision ?? 0,
    machineId: target,
    boundTo: requirements.machineId,
    condition,
    reason: condition === "ready" ? undefined : (stopped ?? unit.why ?? failure ?? state?.healthReason),
    failure,
    mustMove:
      target !== undefined &&
      isMovableReplica(requirements) &&
      Object.values(fleet.cordonsOf(target)).includes("drain"),
    hasVolumes: requirements.volumes !== undefined,
    changedAt: lastChangeOf(unit),
  };
}

function conditionOf(unit: UnitRecord, state: StateRecord | undefined): Replica["condition"] {
  if (unit.target === undefined) return unit.why === undefined ? "down" : "unschedulable";
  if (state === undefined) return "unknown";
  if (state.hash !== unit.hash || unit.desired !== "launched") return "down";
  if (unit.requirements.service === undefined) return state.activeState === "active" ? "ready" : "down";
  if (state.health !== "healthy") return "down";
  // After a revert the unit file may be the old one again, while the agent still acts on the new one.
  return state.observedRevision === lastChangeOf(unit) ? "ready" : "unknown";
}
