import type { Fact } from "../core/events.ts";
import type { StateRecord, UnitRecord } from "../registry/records.ts";
import type { RegistryView } from "../registry/view.ts";

/** Returns the facts about machines, whose changes are events. */
export function* machineFacts(view: RegistryView): Iterable<Fact> {
  for (const {
    record: { id, extendedTtlMs },
  } of view.machines()) {
    const subject = { kind: "machine", name: view.nameOf(id), isWarning: false } as const;
    const cordons = Object.entries(view.cordonsOf(id));
    const end =
      cordons.length === 0
        ? { reason: "Lost", message: "is lost", isWarning: true }
        : { reason: "Left", message: "has left", isWarning: false };
    yield { ...subject, id: "", reason: "Joined", message: "has joined", end };
    if (extendedTtlMs !== undefined)
      yield {
        ...subject,
        id: "extended lease",
        reason: "LeaseExtended",
        message: `is too slow for its usual heartbeats, so it now counts as lost only after ${extendedTtlMs / 1_000} seconds`,
        isWarning: true,
      };
    for (const [owner, cordon] of cordons)
      yield {
        ...subject,
        id: owner,
        reason: cordon === "drain" ? "Draining" : "Cordoned",
        message: `is ${cordon}ed by an ${owner}`,
      };
  }
}

export function* unitFacts(view: RegistryView): Iterable<Fact> {
  for (const unit of view.eachUnit()) {
    const { name, target, why, requirements } = unit;
    const subject = { kind: "unit", name, machineId: target, isWarning: false } as const;
    if (requirements.service === undefined)
      yield {
        ...subject,
        id: "",
        reason: "Submitted",
        message: "was submitted",
        end: { reason: "Destroyed", message: "was destroyed", isWarning: false },
      };
    if (why !== undefined)
      yield {
        ...subject,
        id: "why",
        reason: "FailedScheduling",
        message: `waits: ${why.replaceAll(/[0-9a-f]{32}/g, (id) => view.nameOf(id))}`,
        isWarning: true,
      };
    for (const id of unit.displacedFrom?.filter((one) => view.machine(one) === undefined) ?? [])
      yield {
        ...subject,
        id: `displaced ${id}`,
        reason: "Displaced",
        message: `is being replaced because ${view.nameOf(id)} missed its heartbeats. If it still runs there, it keeps serving meanwhile`,
      };
    // Its job reports a run.
    if (requirements.isRun) continue;
    if (target !== undefined)
      yield {
        ...subject,
        id: `target ${target}`,
        reason: "Scheduled",
        message: `is scheduled to ${view.nameOf(target)}`,
      };
    for (const [machineId, state] of view.states(name)) {
      const [reason, text, isWarning = false] =
        (requirements.global || machineId === target ? conditionOf(unit, state) : undefined) ?? [];
      if (reason !== undefined)
        yield {
          ...subject,
          id: `state ${machineId} ${state.hash}`,
          machineId,
          reason,
          message: `on ${view.nameOf(machineId)} ${text}`,
          isWarning,
        };
    }
  }
}

function conditionOf(
  { desired }: UnitRecord,
  { problem, lastExit, activeState, subState, health, healthReason }: StateRecord,
): [reason: string, text: string, isWarning?: boolean] | undefined {
  if (problem !== undefined) return ["Refused", `was refused: ${problem}`, true];
  if (desired === "loaded" && activeState === "inactive") return ["Stopped", "is stopped"];
  // The stop of a replica is no failure, whatever its status.
  const hasFailed = health === undefined && (activeState === "failed" || subState.startsWith("auto-restart"));
  if (lastExit !== undefined || hasFailed) return ["Failed", lastExit ?? "failed", true];
  if (health === "unhealthy")
    return ["Unhealthy", `is unhealthy${healthReason === undefined ? "" : `: ${healthReason}`}`, true];
  if (health === "healthy") return ["Ready", "is ready"];
  return activeState === "active" && health === undefined ? ["Started", "is active"] : undefined;
}
