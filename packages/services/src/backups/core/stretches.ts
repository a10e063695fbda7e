// The times that all backups of a log can restore together, and the fewest backups that keep them restorable.

import type { ServiceView } from "@keelson/service-records/core";
import type { VolumeRecord } from "@keelson/service-records/schemas";
import { readShippedSet } from "./log-volumes.ts";
import { type Availability, findStretch, isConsistent, type Stretch } from "./moments.ts";

/** A shorter gap is smaller than the error of the clocks. */
export const TOLERANCE_MS = 1_000;

export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

export function listStretches(view: ServiceView, log: VolumeRecord, isAvailable?: Availability): Stretch[] {
  const shipments = log.backups.filter((one) => one.log !== undefined && isConsistent(one));
  const stretches = shipments.map((one) => findStretch(readShippedSet(view, log, one).data, one, isAvailable));
  return stretches.filter((stretch) => stretch !== undefined);
}

/** Returns the spans without overlaps, the oldest first. */
export function mergeSpans(spans: readonly Span[]): Span[] {
  const merged: Span[] = [];
  for (const { fromMs, untilMs } of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last === undefined || fromMs > last.untilMs + TOLERANCE_MS) merged.push({ fromMs, untilMs });
    else merged[merged.length - 1] = { fromMs: last.fromMs, untilMs: Math.max(last.untilMs, untilMs) };
  }
  return merged;
}

/** Returns the times that are in both lists. */
export function intersectSpans(some: readonly Span[], others: readonly Span[]): Span[] {
  const overlaps = some.flatMap((a) =>
    others.map((b) => ({ fromMs: Math.max(a.fromMs, b.fromMs), untilMs: Math.min(a.untilMs, b.untilMs) })),
  );
  return mergeSpans(overlaps.filter(({ fromMs, untilMs }) => fromMs <= untilMs));
}

/** Returns the fewest spans that contain every time since `sinceMs` that any of them contains. */
export function selectCover<T extends Span>(spans: readonly T[], sinceMs: number): T[] {
  const chosen: T[] = [];
  let left = spans.filter(({ untilMs }) => untilMs >= sinceMs);
  // All times from here on are covered.
  let coveredMs = Infinity;
  while (left.length > 0 && coveredMs > sinceMs) {
    const neededMs = Math.min(coveredMs, Math.max(...left.map(({ untilMs }) => untilMs)));
    const reaching = left.filter(({ untilMs }) => untilMs >= neededMs);
    const best = reaching.reduce((a, b) => (b.fromMs <= a.fromMs ? b : a));
    chosen.push(best);
    coveredMs = best.fromMs;
    left = left.filter(({ fromMs }) => fromMs < best.fromMs);
  }
  return chosen;
}
