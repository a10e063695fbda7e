// Compares the restores and the recovery with the ledger. Each check returns the faults that it has found.
import type { OperationEntity } from "@keelson/services/client";
import { describeState } from "./client.ts";
import { type Commit, type Jump, type Ledger, listHistory, type State } from "./ledger.ts";
import { SECRET } from "./project.ts";
import type { Disaster, Recovered } from "./recovery.ts";
import { formatClock } from "./site.ts";

/** What has happened before the disaster. */
export interface Past {
  readonly ledger: Ledger;
  /** The restores and undos. */
  readonly replacements: readonly OperationEntity[];
  /** The time that each restore has asked for, by the id of its operation. */
  readonly wantedMs: ReadonlyMap<string, number>;
  readonly secrets: readonly { readonly value: string; readonly setMs: number }[];
}

function overlaps({ createdMs, end }: OperationEntity, { before, after }: Jump): boolean {
  return createdMs <= after.acknowledgedMs && (end?.atMs ?? Infinity) >= before.sentMs;
}

/** Only a restore or an undo may take acknowledged commits away. */
export function checkJumps({ ledger, replacements }: Past): string[] {
  const unexplained = ledger.jumps.filter((jump) => !replacements.some((operation) => overlaps(operation, jump)));
  return unexplained.map(
    ({ before, after }) => `the database went from ${describeState(before)} to ${describeState(after.parent)} unasked`,
  );
}

/** Returns the first commit on the data of an operation. Returns undefined if no commit has surely found that data. */
function findWitness({ ledger, replacements, wantedMs }: Past, operation: OperationEntity): Commit | undefined {
  const { createdMs, end } = operation;
  if (end?.isSuccess !== true) return undefined;
  // The database starts before the operation ends. Without a jump, the operation has changed nothing.
  const jump = ledger.jumps.findLast((one) => overlaps(operation, one));
  const witness = jump?.after ?? ledger.commits.find(({ sentMs }) => sentMs > end.atMs);
  if (witness === undefined) return undefined;
  const meanwhile = replacements.filter((other) => other.createdMs > createdMs && other.createdMs < witness.sentMs);
  // The other operations that have begun before the end are parts of this one.
  const isReplaced = meanwhile.some((other) => wantedMs.has(other.id) || other.createdMs >= end.atMs);
  return isReplaced ? undefined : witness;
}

/** A restore that has succeeded has exactly the commits up to its time. `note` receives a line for each restore. */
export function checkRestores(past: Past, note: (line: string) => void): string[] {
  const faults: string[] = [];
  for (const operation of past.replacements) {
    const wantedMs = past.wantedMs.get(operation.id);
    if (wantedMs === undefined || operation.end?.isSuccess !== true) continue;
    const restore = `the restore of ${operation.subject} to ${formatClock(wantedMs)}`;
    const witness = findWitness(past, operation);
    if (witness === undefined) {
      note(`${restore} was replaced or lost before the client saw it`);
      continue;
    }
    const expected = past.ledger.listStatesAt(wantedMs);
    const result = `${restore} ended with ${describeState(witness.parent)}`;
    note(result);
    if (!expected.includes(witness.parent)) faults.push(`${result}, not ${expected.map(describeState).join(" or ")}`);
  }
  return faults;
}

/** Returns the states to which a restore or an undo may have led after the last commit. */
function listUnseenStates({ ledger, replacements, wantedMs }: Past): State[] {
  const lastMs = ledger.last?.sentMs ?? 0;
  const unseen = replacements.filter(({ end }) => end === undefined || end.atMs > lastMs);
  const states: State[] = [];
  for (const { id, kind } of unseen) {
    const ms = wantedMs.get(id);
    if (ms !== undefined) states.push(...ledger.listStatesAt(ms));
    if (kind === "undo") states.push(...ledger.jumps.map(({ before }) => before));
  }
  return states;
}

/** Returns the commits of the present history that a recovered database lacks. */
export function listLost(ledger: Ledger, recovered: State): Commit[] {
  const kept = new Set(listHistory(recovered));
  return listHistory(ledger.last).filter((commit) => !kept.has(commit));
}

/** The recovery has all commits up to the shown time, and none that a restore had removed by then. */
export function checkRecoveredData(past: Past, { shownMs }: Disaster, recovered: State): string[] {
  if (listUnseenStates(past).includes(recovered)) return [];
  const result = `the status showed ${formatClock(shownMs)}, and the recovery ended with ${describeState(recovered)}`;
  const missing = listLost(past.ledger, recovered).filter(({ acknowledgedMs }) => acknowledgedMs <= shownMs);
  if (missing.length > 0) return [`${result}, so it lacks ${missing.length} promised commits`];
  if (past.ledger.listStatesSince(shownMs).includes(recovered)) return [];
  return [`${result}, which the database no longer had at that time`];
}

export function checkRecoveredSecret({ secrets }: Past, found: Recovered, recovered: State): string[] {
  const { plan, secretInData, secretOfService } = found;
  if (secretOfService === secretInData || plan.includes(`the secret ${SECRET}`)) return [];
  // The two already differed in the lost cluster if a restore had kept the secret, or just before `secret set`.
  const original = secrets.findLast(({ setMs }) => setMs <= (recovered?.acknowledgedMs ?? 0));
  if (secretOfService === original?.value) return [];
  return [`the database has the secret ${secretOfService}, but its data has ${secretInData}, and the plan is silent`];
}
