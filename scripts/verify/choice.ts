// Chooses the long parts for a run that has only some minutes, as in CI. These functions are pure.
import { type Attempt, latest } from "./attempts.ts";
import { isTier, type Part } from "./parts.ts";

/** A part must fit even if it takes this many times as long as before on the same host. */
const MEASURED_MARGIN = 1.5;
/** The same for a part that this host has never completed. */
const BUDGET_MARGIN = 2;

export interface Situation {
  readonly parts: readonly Part[];
  readonly attempts: readonly Attempt[];
  readonly host: string;
  /** Returns the files that have changed since a commit, or recently if there is none. */
  readonly changedSince: (commit: string | undefined) => readonly string[];
}

export interface Candidate {
  readonly part: Part;
  readonly reason: (typeof REASONS)[number];
  /** The time that must be left for the part to start. */
  readonly neededMinutes: number;
}

/** The reasons to run a part, the most urgent first. */
const REASONS = ["it failed last time", "its files have changed", "it is next in the rotation"] as const;

/** Returns the long parts in the order in which they should run. With the same reason, the oldest pass comes first. */
export function rankParts(situation: Situation): Candidate[] {
  const ranked = situation.parts
    .filter((part) => !isTier(part))
    .map((part) => {
      const own = situation.attempts.filter((one) => one.part === part.name && one.isClean);
      const pass = latest(own.filter(({ result }) => result === "passed"));
      const changes = situation
        .changedSince(pass?.commit)
        .filter((file) => part.paths?.some((path) => file.startsWith(path))).length;
      const reason = REASONS[latest(own)?.result === "failed" ? 0 : changes > 0 ? 1 : 2];
      return { part, reason, changes, passedMs: pass === undefined ? 0 : Date.parse(pass.startedAt) };
    })
    .toSorted(
      (a, b) =>
        REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason) || a.passedMs - b.passedMs || b.changes - a.changes,
    );
  return ranked.map(({ part, reason }) => ({ part, reason, neededMinutes: neededMinutes(part, situation) }));
}

/** Returns the candidates that run if each of them takes all the time that it may need. */
export function fitting<T extends Omit<Candidate, "reason">>(candidates: readonly T[], minutes: number): T[] {
  // Parts start in order, so a core that waits for a part that runs alone stays idle.
  let [firstFree, bothFree] = [0, 0];
  return candidates.filter(({ part, neededMinutes: needed }) => {
    const end = (part.isAlone ? bothFree : firstFree) + needed;
    if (end > minutes) return false;
    [firstFree, bothFree] = [part.isAlone ? end : Math.min(end, bothFree), Math.max(end, bothFree)];
    return true;
  });
}

function neededMinutes(part: Part, situation: Situation): number {
  const measured = measuredMinutes(part, situation);
  return measured === undefined ? part.minutes * slowness(situation) * BUDGET_MARGIN : measured * MEASURED_MARGIN;
}

/** Returns the duration of the part's last pass on this host. A failed attempt may have ended early. */
function measuredMinutes(part: Part, { attempts, host }: Situation): number | undefined {
  const pass = latest(attempts.filter((one) => one.part === part.name && one.host === host && one.result === "passed"));
  return pass?.seconds === undefined ? undefined : pass.seconds / 60;
}

/** Returns the factor by which this host exceeds the budgets of the tiers. A fast host gets no credit, since long tests mostly wait. */
function slowness(situation: Situation): number {
  let [took, budget] = [0, 0];
  for (const part of situation.parts) {
    const measured = isTier(part) ? measuredMinutes(part, situation) : undefined;
    if (measured === undefined) continue;
    took += measured;
    budget += part.minutes;
  }
  return took > budget ? took / budget : 1;
}
