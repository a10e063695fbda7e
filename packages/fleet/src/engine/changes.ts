import type { Condition, Write } from "@keelson/coordination";
import type { MachineId, Revision, UnitName } from "@keelson/types";
import { REPLICA_SECTION } from "@keelson/unit";
import type { Decision, Machine, Pin, Plan } from "../core/model.ts";
import type { Keys } from "../registry/keys.ts";
import { formatPin, type UnitRecord } from "../registry/records.ts";

/**
 * The last write of the leader's election key. All writes of the leader are conditional on it, so requests of a
 * former leader, or of an earlier term of the same one, are refused.
 */
export interface Mandate {
  readonly key: string;
  readonly modRevision: Revision;
}

/** The writes for one unit of a plan. */
export interface Change {
  readonly unit: UnitName;
  /** Revision of the unit that the plan is based on; the write is refused when the unit has changed since. */
  readonly createRevision: Revision;
  readonly targetRevision: Revision;
  readonly decision?: Decision;
  /** The new reason why the unit waits; null deletes it, undefined keeps it. */
  readonly why?: string | null;
  /** The new value of `UnitRecord.displacedFrom`; undefined keeps it. */
  readonly displacedFrom?: readonly MachineId[];
  /** The new pin, likewise. */
  readonly pin?: Pin | null;
  /** Revision of the pin that the plan is based on; undefined if the unit has none and gets none. */
  readonly pinRevision?: Revision;
}

/** The changes of a plan. */
export interface Changes {
  /** Units that leave a live machine, where others may take their place. */
  readonly departures: readonly Change[];
  readonly arrivals: readonly Change[];
}

/**
 * Returns the writes of a plan: targets, pins, and the reasons of waiting units. `units` and `pinRevisions` are those that the plan is based
 * on.
 */
export function changesOf(
  plan: Plan,
  units: Iterable<UnitRecord>,
  machines: readonly Machine[],
  pinRevisions: ReadonlyMap<UnitName, Revision> = new Map(),
): Changes {
  const decisions = new Map(plan.decisions.map((decision) => [decision.unit, decision]));
  const alive = new Set(machines.map((machine) => machine.id));
  const departures: Change[] = [];
  const arrivals: Change[] = [];
  for (const unit of units) {
    const decision = decisions.get(unit.name);
    const why = plan.waiting.get(unit.name);
    const isSame = unit.why === why;
    const pin = plan.pins?.get(unit.name);
    if (decision === undefined && isSame && pin === undefined) continue;
    const pinRevision = pinRevisions.get(unit.name) ?? (pin === undefined ? undefined : 0);
    const isDeparture = decision?.from !== undefined && alive.has(decision.from);
    (isDeparture ? departures : arrivals).push({
      unit: unit.name,
      createRevision: unit.createRevision,
      targetRevision: unit.targetRevision,
      decision,
      displacedFrom: listDisplacedFrom(unit, decision),
      ...(isSame ? {} : { why: why ?? null }),
      pin,
      pinRevision,
    });
  }
  return { departures, arrivals };
}

/** Make before break: a machine that has missed its heartbeats may only be slow, so it keeps a replica of which two copies may run. */
function listDisplacedFrom(unit: UnitRecord, decision: Decision | undefined): MachineId[] | undefined {
  const { service, isRun, volumes } = unit.requirements;
  if (decision?.cause !== "machine-gone" || decision.from === undefined) return undefined;
  const isAtMostOnce = unit.options.some(({ section, name }) => section === REPLICA_SECTION && name === "FenceMSec");
  if (service === undefined || isRun || isAtMostOnce || volumes !== undefined) return undefined;
  return [...new Set(unit.displacedFrom).add(decision.from)];
}

/**
 * Builds one transaction for several changes. It is conditional on the election key and on each unit as the plan saw
 * it.
 */
export function transactionOf(
  changes: readonly Change[],
  mandate: Mandate,
  keys: Keys,
): { readonly conditions: Condition[]; readonly writes: Write[] } {
  const conditions: Condition[] = [mandate];
  const writes: Write[] = [];
  for (const { unit, createRevision, targetRevision, decision, displacedFrom, why, pin, pinRevision } of changes) {
    conditions.push({ key: keys.jobObject(unit), createRevision });
    if (decision !== undefined) {
      const key = keys.target(unit);
      conditions.push({ key, modRevision: targetRevision });
      writes.push(decision.to === undefined ? { type: "delete", key } : { type: "put", key, value: decision.to });
    }
    if (displacedFrom !== undefined)
      writes.push({ type: "put", key: keys.displacedFrom(unit), value: displacedFrom.join("/") });
    if (pinRevision !== undefined) {
      const key = keys.pin(unit);
      conditions.push({ key, modRevision: pinRevision });
      if (pin !== undefined)
        writes.push(pin === null ? { type: "delete", key } : { type: "put", key, value: formatPin(pin) });
    }
    const key = keys.why(unit);
    if (why === null) writes.push({ type: "delete", key });
    else if (why !== undefined) writes.push({ type: "put", key, value: why });
  }
  return { conditions, writes };
}
