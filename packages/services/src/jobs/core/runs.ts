import type { Run, ServiceRecord } from "@keelson/service-records/schemas";

const RUNS_KEPT = 20;
/** Time for which a one-off job stays after the end of its run, and after its creation if it has failed without one. */
const [ONE_OFF_KEPT_MS, UNSTARTED_KEPT_MS] = [600_000, 86_400_000];

/** Returns the run of a job that has not ended. */
export function activeRun({ runs }: ServiceRecord): Run | undefined {
  const last = runs?.at(-1);
  return last?.end === undefined ? last : undefined;
}

/** Returns when a one-off job is destroyed. Its client does that earlier, after reading the output, unless it was killed. */
export function findExpiryMs({ isOneOff, runs, phase, history: [first] }: ServiceRecord): number | undefined {
  if (isOneOff !== true || phase === "deploying" || phase === "destroying") return undefined;
  const last = runs?.at(-1);
  if (last === undefined) return first && first.createdMs + UNSTARTED_KEPT_MS;
  return last.end && last.end.atMs + ONE_OFF_KEPT_MS;
}

export const hasSucceeded = ({ end }: Pick<Run, "end">): boolean => end !== undefined && end.failure === undefined;

/** Adds a run of the wanted revision. The last successful one is always kept. */
export function withRun(record: ServiceRecord, run: Pick<Run, "cause" | "createdMs" | "tickMs">): ServiceRecord {
  const { runs = [], wanted } = record;
  const kept = runs.filter((one, i) => i > runs.length - RUNS_KEPT || one === runs.findLast(hasSucceeded));
  return { ...record, runs: [...kept, { ...run, number: (runs.at(-1)?.number ?? 0) + 1, revision: wanted.revision }] };
}

/** Changes the active run. */
export function updateRun(record: ServiceRecord, change: Partial<Run>): ServiceRecord {
  return { ...record, runs: record.runs?.map((run) => (run.end === undefined ? { ...run, ...change } : run)) };
}
