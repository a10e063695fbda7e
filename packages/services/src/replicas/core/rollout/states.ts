// The state machine of a rollout. docs/internals/rollouts.md has its diagram.

import type { Failure, HistoryEntry, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { assert } from "@keelson/types";
import { leaveOlderAtomic, mayHaveMigrated } from "../../../core/older-versions.ts";
import { isWaitingForData, wantsReplicas } from "../../../core/progress.ts";
import { findCode, findEntry, hasRun } from "../../../core/revisions.ts";

/** The states, each with the `phase` that is stored for it. Other fields of the record distinguish the states that share a phase. */
const PHASES = {
  deploying: "deploying",
  deployed: "deployed",
  /** A new replica is still starting on its volume after the timeout. It may be migrating its data. */
  "waiting-for-data": "paused",
  /** The deploy has failed, and the user has asked not to revert it. */
  paused: "paused",
  /** The first deploy has failed, so there is nothing to return to. */
  failed: "failed",
  reverting: "reverting",
  reverted: "reverted",
  /** The good revision has not become ready either. */
  "revert-failed": "failed",
  /** The first deploy has failed, and the units that it took over are being started again. */
  "restoring-units": "reverting",
  "units-restored": "reverted",
  destroying: "destroying",
} as const satisfies Record<string, ServiceRecord["phase"]>;
export type RolloutState = keyof typeof PHASES;

/** Returns the state that a stored record is in. */
export function readState(record: ServiceRecord): RolloutState {
  const { phase, isReverted, good } = record;
  if (isWaitingForData(record)) return "waiting-for-data";
  if (!isReverted || phase === "destroying") return phase;
  if (good === undefined) return phase === "reverting" ? "restoring-units" : "units-restored";
  return phase === "failed" ? "revert-failed" : phase;
}

/**
 * What the controller has observed:
 *
 * - `complete`: everything that should run is ready, and nothing else is left.
 * - `fail`: a replica has exited, was refused or has timed out, or a dependency has failed.
 * - `stall`: a replica has timed out while it is still starting on its volume.
 * - `resume`: that replica has become ready or has exited.
 * - `undo`: its atomic deployment has failed. The controller of that deployment makes this transition.
 */
export type RolloutEvent = "complete" | "fail" | "stall" | "resume" | "undo";

interface Transition {
  readonly from: RolloutState;
  readonly on: RolloutEvent;
  readonly when?: (record: ServiceRecord) => boolean;
  readonly to: RolloutState;
  /** Returns the fields that change in the same write as the phase. */
  readonly write?: (record: ServiceRecord, failure: Failure | undefined) => Partial<ServiceRecord>;
}

const hasGood = ({ good }: ServiceRecord) => good !== undefined;
const hasNoFallback = ({ good, takeover }: ServiceRecord) => good === undefined && takeover.length === 0;

/** The transitions that the controller makes. The first row that matches applies. Commands of users enter `deploying` and `destroying`. */
export const TRANSITIONS: readonly Transition[] = [
  { from: "deploying", on: "complete", to: "deployed", write: acceptRevision },
  { from: "deploying", on: "stall", to: "waiting-for-data", write: (_, failure) => ({ failure }) },
  { from: "deploying", on: "fail", when: hasNoFallback, to: "failed", write: rejectRevision },
  { from: "deploying", on: "fail", when: ({ mayRevert }) => !mayRevert, to: "paused", write: rejectRevision },
  { from: "deploying", on: "fail", when: hasGood, to: "reverting", write: startRevert },
  { from: "deploying", on: "fail", to: "restoring-units", write: startRevert },
  { from: "deploying", on: "undo", to: "reverting", write: startRevert },
  { from: "deployed", on: "undo", to: "reverting", write: startRevert },
  { from: "reverting", on: "undo", to: "reverting", write: startRevert },
  { from: "reverted", on: "undo", to: "reverting", write: startRevert },
  { from: "revert-failed", on: "undo", to: "reverting", write: startRevert },
  { from: "waiting-for-data", on: "resume", to: "deploying", write: () => ({ failure: undefined }) },
  { from: "failed", on: "complete", to: "deployed", write: acceptRevision },
  { from: "reverting", on: "complete", to: "reverted" },
  { from: "reverting", on: "fail", to: "revert-failed" },
  { from: "revert-failed", on: "complete", to: "reverted" },
  { from: "restoring-units", on: "complete", to: "units-restored", write: () => ({ takeover: [] }) },
];

/** Returns the record after an event. @throws AssertionError if the event cannot happen in the record's state */
export function advance(record: ServiceRecord, event: RolloutEvent, failure?: Failure): ServiceRecord {
  const state = readState(record);
  const row = TRANSITIONS.find(({ from, on, when }) => from === state && on === event && when?.(record) !== false);
  assert(row !== undefined, "the rollout has a transition for the event", { state, event });
  return { ...record, ...row.write?.(record, failure), phase: PHASES[row.to] };
}

/** Reports whether an event can happen in the state of a record. */
export const mayAdvance = (record: ServiceRecord, event: RolloutEvent): boolean =>
  TRANSITIONS.some(({ from, on }) => from === readState(record) && on === event);

/** Returns the record of a service that begins to return to what it was before an atomic deploy. */
export function undoRelease(record: ServiceRecord, before: Spec, failure: Failure): ServiceRecord {
  return advance({ ...leaveOlderAtomic(record), good: before }, "undo", failure);
}

/** A service without replicas completes its rollout without trying the code, which then proves nothing. */
function acceptRevision(record: ServiceRecord): Partial<ServiceRecord> {
  const accepted = { good: record.wanted, served: undefined, failure: undefined, after: [], takeover: [] };
  if (record.lastRun !== undefined) return accepted;
  const protection = endsProtection(record) ? { protectedBackups: undefined, mayHaveMigrated: undefined } : {};
  return { ...accepted, ...protection, lastCommand: undefined, history: noteOutcome(record, "deployed") };
}

/** Only new code that has run shows that the data is fine. Old code also runs on what a failed deploy has damaged. */
function endsProtection(record: ServiceRecord): boolean {
  const { wanted, isRestored, backup, protectedBackups = [] } = record;
  if (isRestored === true || !wantsReplicas(record)) return false;
  const isOnlyAttempt = protectedBackups.flat().every((id) => backup?.operations?.includes(id));
  return (isOnlyAttempt && record.mayHaveMigrated !== true) || !hasRun(record, findCode(record, wanted.revision));
}

/**
 * If only settings were changed, the revision itself is still good. So is a new secret that the good code has accepted,
 * or has not tried because it was still waiting for another service.
 */
function rejectRevision(record: ServiceRecord, failure: Failure | undefined): Partial<ServiceRecord> {
  const { wanted, good } = record;
  const hasSameCode = good !== undefined && findCode(record, wanted.revision) === findCode(record, good.revision);
  const hasSucceeded = findEntry(record, wanted.revision)?.outcome === "deployed";
  const isUntried = record.after.length > 0;
  const isGood = wanted.revision === good?.revision || (hasSameCode && (hasSucceeded || isUntried));
  const history = isGood ? record.history : noteOutcome(record, "failed");
  const isDataAtRisk = record.protectedBackups !== undefined && mayHaveMigrated({ ...record, failure });
  return { failure, history, mayHaveMigrated: isDataAtRisk || undefined };
}

/** The gate then keeps the restrictions that the failed deploy has added. */
function startRevert(record: ServiceRecord, failure: Failure | undefined): Partial<ServiceRecord> {
  const good = record.good && findRevertTarget(record.good, record.served);
  const lastCommand = wantsReplicas(record) ? undefined : record.lastCommand;
  const reverted = { good, served: undefined, lastCommand, wanted: good ?? record.wanted };
  return { ...rejectRevision(record, failure), ...reverted, isReverted: true, after: [] };
}

function findRevertTarget(good: Spec, served: Spec | undefined): Spec {
  if (served === undefined) return good;
  return { ...served, settings: { ...served.settings, replicas: good.settings.replicas } };
}

function noteOutcome({ history, wanted }: ServiceRecord, outcome: HistoryEntry["outcome"]): HistoryEntry[] {
  return history.map((entry) => (entry.revision === wanted.revision ? { ...entry, outcome } : entry));
}

/** A change of a stopped service, such as a new secret or a rollback, has no replica to wait for. */
export const settleStopped = (record: ServiceRecord): ServiceRecord =>
  record.phase === "deploying" || record.phase === "reverting" ? advance(record, "complete") : record;
