// Joins the histories of all machines into the graphs of one service.
import type { HistoryStep, Row } from "../../../api/history-entities.ts";
import { add, highest, identifyRow, ROUND_MS, STEP_MS, STEPS, startOfDay, startOfStep } from "./steps.ts";

/** A step whose rows can be found by `identifyRow`. */
export interface IndexedStep extends Omit<HistoryStep, "rows"> {
  readonly rows: ReadonlyMap<string, Row>;
}

/** What a machine has reported so far. Both maps are by `atMs`. */
export interface MachineHistory {
  readonly name: string;
  readonly steps: ReadonlyMap<number, IndexedStep>;
  readonly recent: ReadonlyMap<number, IndexedStep>;
}

/** The oldest value first. `null` stands for a time at which nothing was measured. */
type Series = readonly (number | null)[];

/** Requests and errors are per second. */
export interface TrafficSeries {
  readonly startMs: number;
  readonly stepMs: number;
  readonly requests: Series;
  readonly errors: Series;
  readonly latencyMs: Series;
}

export interface Timeline extends TrafficSeries {
  /** Of all replicas together, in percent of one core. */
  readonly cpuPercent: Series;
  /** The peak of the largest replica. */
  readonly memoryBytes: Series;
  /** The last known limit of a replica. */
  readonly limitBytes?: number;
  /** For each step, the machines that have a part in the service but recorded nothing. */
  readonly silent: readonly (readonly string[])[];
}

export type Mark =
  | { readonly kind: "deploy"; readonly atMs: number; readonly revision: number }
  | { readonly kind: "boot"; readonly atMs: number; readonly machine: string }
  | ({ readonly kind: "restart"; readonly machine: string } & NonNullable<Row["restarts"]>);

/** A row, with the time for which its machine has measured. */
type Reading = readonly [row: Row, coveredMs: number];

const round = (value: number | undefined) => (value === undefined ? null : Number(value.toPrecision(4)));
const total = (readings: readonly Reading[], get: (row: Row) => number | undefined, join = add) =>
  readings.reduce<number | undefined>((sum, [row]) => join(sum, get(row)), undefined);
const perMs = (readings: readonly Reading[], field: "requests" | "errors" | "cpuMs", factor: number) =>
  readings.reduce<number | undefined>(
    (sum, [row, ms]) => add(sum, row[field] && (factor * row[field]) / ms),
    undefined,
  );

function describeUsage(points: readonly (readonly Reading[])[]) {
  return {
    cpuPercent: points.map((readings) => round(perMs(readings, "cpuMs", 100))),
    memoryBytes: points.map((readings) => total(readings, (row) => row.memoryBytes, highest) ?? null),
    limitBytes: points.flat().findLast(([row]) => row.memoryBytes !== undefined)?.[0].limitBytes,
  };
}

function findReading(step: IndexedStep | undefined, key: string): Reading[] {
  const row = step?.rows.get(key);
  return step === undefined || row === undefined || step.coveredMs === 0 ? [] : [[row, step.coveredMs]];
}

/** Returns the last 24 hours of a service. */
export function describeDay(machines: readonly MachineHistory[], key: string, nowMs: number): Timeline {
  const startMs = startOfDay(nowMs);
  const times = Array.from({ length: STEPS }, (_, i) => startMs + i * STEP_MS);
  const involved = machines.flatMap((machine) => {
    const firstMs = times.find((atMs) => machine.steps.get(atMs)?.rows.has(key));
    return firstMs === undefined ? [] : { ...machine, firstMs };
  });
  const points = times.map((atMs) => involved.flatMap(({ steps }) => findReading(steps.get(atMs), key)));
  const expected = times.map((atMs) => involved.filter(({ firstMs }) => firstMs <= atMs));
  const absent = times.map((atMs, i) => expected[i]?.filter(({ steps }) => !steps.get(atMs)?.coveredMs) ?? []);
  const hasTraffic = points.some((readings) => readings.some(([row]) => row.requests !== undefined));
  // No request is a fact only if every machine has counted through which one could have come.
  const isComplete = (i: number) => hasTraffic && expected[i]?.length !== 0 && absent[i]?.length === 0;
  const rate = (field: "requests" | "errors") =>
    points.map((readings, i) => round(perMs(readings, field, 1_000) ?? (isComplete(i) ? 0 : undefined)));
  return {
    startMs,
    stepMs: STEP_MS,
    requests: rate("requests"),
    errors: rate("errors"),
    latencyMs: points.map((readings) => {
      const [timed, sumMs = 0] = [total(readings, (row) => row.timed), total(readings, (row) => row.latencySumMs)];
      return timed ? round(sumMs / timed) : null;
    }),
    ...describeUsage(points),
    // A step that has just begun has no measurement yet.
    silent: absent.map((some, i) => (startMs + i * STEP_MS > nowMs - 3 * ROUND_MS ? [] : some.map(({ name }) => name))),
  };
}

/** Adds CPU and memory to the traffic of the last minutes, and leaves out the quiet times at which no fleetd has measured. */
export function describeRecent(machines: readonly MachineHistory[], key: string, traffic: TrafficSeries): Timeline {
  const { startMs, stepMs } = traffic;
  const times = traffic.requests.map((_, i) => startMs + (i + 0.5) * stepMs);
  const lists = machines.map(({ recent }) => [...recent.values()]);
  // The wall clock and the monotonic one differ a little, which must not open a gap between two measurements.
  const covering = times.map((timeMs) =>
    lists.flatMap(
      (list) => list.findLast(({ atMs, coveredMs }) => atMs <= timeMs && timeMs < atMs + coveredMs + 1_000) ?? [],
    ),
  );
  const lastIndex = covering.findLastIndex((rounds) => rounds.length > 0);
  const isGap = (i: number) => i < lastIndex && covering[i]?.length === 0 && traffic.requests[i] === 0;
  const withGaps = (series: Series) => series.map((value, i) => (isGap(i) ? null : value));
  return {
    ...traffic,
    requests: withGaps(traffic.requests),
    errors: withGaps(traffic.errors),
    ...describeUsage(covering.map((rounds) => rounds.flatMap((one) => findReading(one, key)))),
    silent: times.map(() => []),
  };
}

/** Returns the restarts of a step, each with its own time while the single measurements still have all of them. */
function splitRestarts(row: Row | undefined, rounds: IteratorObject<IndexedStep>): NonNullable<Row["restarts"]>[] {
  if (row?.restarts === undefined) return [];
  const { atMs, count } = row.restarts;
  const single = rounds
    .flatMap(({ rows }) => [rows.get(identifyRow(row))?.restarts ?? []].flat())
    .filter((one) => one.atMs <= atMs && startOfStep(one.atMs) === startOfStep(atMs))
    .toArray();
  return single.reduce((sum, one) => sum + one.count, 0) === count ? single : [row.restarts];
}

/** Returns the number of failed requests and the marks of a service in the last 24 hours, the oldest first. `deploys` are those that its record still has. */
export function summarizeDay(
  machines: readonly MachineHistory[],
  key: string,
  deploys: readonly NonNullable<Row["deploy"]>[],
  nowMs: number,
): { errors: number; marks: Mark[] } {
  const startMs = startOfDay(nowMs);
  const revisions = new Map(deploys.map(({ atMs, revision }) => [atMs, revision]));
  const marks: Mark[] = [];
  let errors = 0;
  for (const { name: machine, steps, recent } of machines)
    for (const { atMs, bootedMs, rows } of steps.values()) {
      const row = rows.get(key);
      if (atMs < startMs || atMs > nowMs) continue;
      // The replicas may start only in the step after the boot.
      if (bootedMs !== undefined && (row !== undefined || steps.get(atMs + STEP_MS)?.rows.has(key)))
        marks.push({ kind: "boot", atMs: bootedMs, machine });
      for (const one of splitRestarts(row, recent.values())) marks.push({ kind: "restart", machine, ...one });
      if (row?.deploy !== undefined) revisions.set(row.deploy.atMs, row.deploy.revision);
      errors += row?.errors ?? 0;
    }
  for (const [atMs, revision] of revisions) if (atMs >= startMs) marks.push({ kind: "deploy", atMs, revision });
  return { errors, marks: marks.sort((a, b) => a.atMs - b.atMs) };
}
