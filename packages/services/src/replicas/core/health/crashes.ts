// Counts the crashes of a replica. Its agent is the only one that sees them all, so the rest of the cluster reads the result.

/** A replica that stays ready for this time is not in a loop. */
const STABLE_MS = 120_000;
/** Crashes that are further apart than this do not belong together. */
const SERIES_GAP_MS = 600_000;
/** Two crashes that are closer than this are probably one incident. */
const INCIDENT_MS = 60_000;
const LOOP_CRASHES = 3;

/** A series of crashes. */
export interface Crashes {
  /** The number of crashes whose cause is known, and the last of these causes. */
  readonly count: number;
  readonly exit?: string;
  /** The number of all crashes since the replica was last stable. */
  readonly inRow: number;
  /** The longest time for which it has run between two crashes. */
  readonly longestRunMs: number;
}

/** Adds a crash after a run of some length. `exit` is undefined if the agent has only seen that a new process runs. */
export function addCrash(series: Crashes | undefined, exit: string | undefined, ranMs: number): Crashes {
  const { count = 0, inRow = 0, longestRunMs = 0 } = series ?? {};
  return {
    count: count + Number(exit !== undefined),
    exit: exit ?? series?.exit,
    inRow: inRow + 1,
    longestRunMs: count === 0 ? 0 : Math.min(SERIES_GAP_MS, Math.max(longestRunMs, ranMs)),
  };
}

/** Returns what remains of a series after the replica has worked for some time. One that was reported ends when the next crash is overdue. */
export function ageCrashes(series: Crashes | undefined, workedMs: number): Crashes | undefined {
  if (series === undefined || workedMs < STABLE_MS) return series;
  const endMs = findRecurringExit(series) === undefined ? SERIES_GAP_MS : 2 * series.longestRunMs;
  if (workedMs >= endMs) return undefined;
  return series.inRow === 0 ? series : { ...series, inRow: 0 };
}

/** Reports whether a replica keeps exiting, as opposed to starting slowly after one crash. */
export const isCrashLooping = (series: Crashes | undefined): boolean => (series?.inRow ?? 0) >= LOOP_CRASHES;

/** Returns how a replica crashed last, if that was more than a single incident. */
export function findRecurringExit(series: Crashes | undefined): string | undefined {
  const { count = 0, longestRunMs = 0 } = series ?? {};
  return count >= LOOP_CRASHES || (count > 1 && longestRunMs >= INCIDENT_MS) ? series?.exit : undefined;
}
