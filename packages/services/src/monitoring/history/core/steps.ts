import type { TrafficEntity } from "../../../api/entities.ts";
import type { HistoryStep, Row } from "../../../api/history-entities.ts";

/** The pause between two measurements, and the time for which each one is kept. */
export const ROUND_MS = 30_000;
export const RECENT_MS = 600_000;
/** The history consists of this many steps, which make 24 hours. */
export const STEP_MS = 300_000;
export const STEPS = 288;
/** Limits the size of a step. Services that appear in it later are left out. */
export const ROWS_MAX = 1_000;

/** Returns the start of the step that contains a time. */
export const startOfStep = (atMs: number): number => Math.floor(atMs / STEP_MS) * STEP_MS;

/** Returns the start of the oldest step that belongs to the history at some time. */
export const startOfDay = (nowMs: number): number => startOfStep(nowMs) - (STEPS - 1) * STEP_MS;

export const identifyRow = ({ project, service }: Pick<Row, "project" | "service">): string => `${project}/${service}`;

const combine = (merge: (a: number, b: number) => number) => (a: number | undefined, b: number | undefined) =>
  a === undefined || b === undefined ? (a ?? b) : merge(a, b);
/** These return undefined if neither figure was measured. */
export const add = combine((a, b) => a + b);
export const highest = combine(Math.max);

/** Returns one row for each service. Counters add up, and memory keeps its peak. */
export function mergeRows(rows: Iterable<Row>): Row[] {
  const merged = new Map<string, Row>();
  for (const row of rows) {
    const key = identifyRow(row);
    const known = merged.get(key);
    if (known !== undefined) merged.set(key, mergeRow(known, row));
    else if (merged.size < ROWS_MAX) merged.set(key, row);
  }
  return [...merged.values()];
}

function mergeRow(a: Row, b: Row): Row {
  return {
    project: a.project,
    service: a.service,
    requests: add(a.requests, b.requests),
    errors: add(a.errors, b.errors),
    timed: add(a.timed, b.timed),
    latencySumMs: add(a.latencySumMs, b.latencySumMs),
    cpuMs: add(a.cpuMs, b.cpuMs),
    memoryBytes: highest(a.memoryBytes, b.memoryBytes),
    limitBytes: b.limitBytes ?? a.limitBytes,
    restarts: b.restarts ? { ...b.restarts, count: b.restarts.count + (a.restarts?.count ?? 0) } : a.restarts,
    deploy: b.deploy ?? a.deploy,
  };
}

/** Adds a measurement to a step. */
export function extendStep(step: HistoryStep, round: HistoryStep): HistoryStep {
  return {
    atMs: step.atMs,
    coveredMs: step.coveredMs + round.coveredMs,
    bootedMs: round.bootedMs ?? step.bootedMs,
    rows: mergeRows([...step.rows, ...round.rows]),
  };
}

type Sample = TrafficEntity["samples"][number];

/** Returns the weight of a sample's latency. A request that its client gives up may have begun in an earlier sample. */
export const countTimed = ({ requests, errors }: { requests: number; errors: number }): number =>
  Math.max(requests, errors);

/** Hands out each sample of the traffic once. It does not rely on their order in time, because the clock may have been set back. */
export class TrafficCursor {
  /** The number of samples with each time in the last call. */
  #counts = new Map<number, number>();

  /** Takes all samples that the machine has, and returns the rows of the new ones. A service without a project is left out. */
  take(samples: readonly Sample[], findProject: (service: string) => string | undefined): Row[] {
    const before = this.#counts;
    const byTime = Map.groupBy(samples, ({ atMs }) => atMs);
    this.#counts = new Map(byTime.entries().map(([atMs, same]) => [atMs, same.length]));
    return [...byTime]
      .flatMap(([atMs, same]) => same.slice(before.get(atMs) ?? 0))
      .flatMap(({ services }) => Object.entries(services))
      .flatMap(([service, { requests, errors, latencyMs }]) => {
        const project = findProject(service);
        const timed = countTimed({ requests, errors });
        const latency = latencyMs === undefined ? {} : { timed, latencySumMs: Math.round(timed * latencyMs) };
        return project === undefined ? [] : { project, service, requests, errors, ...latency };
      });
  }
}
