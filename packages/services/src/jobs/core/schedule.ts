import type { ServiceRecord, Settings } from "@keelson/service-records/schemas";
import { Cron } from "croner";
import { isSettled } from "../../replicas/core/rollout/model.ts";
import { type FindZone, findBuiltInZone, type TimeZone } from "./time-zone.ts";

const DAY_MS = 86_400_000;

/** Returns the first time of a schedule after `fromMs`; undefined if it is invalid or has none. */
export function nextTick(
  schedule: Settings["schedule"],
  fromMs: number,
  findZone: FindZone = findBuiltInZone,
): ServiceRecord["tick"] {
  // The library takes a text with a colon for a date.
  if (schedule === undefined || schedule.cron.includes(":")) return undefined;
  try {
    const dueMs = findDue(schedule.cron, findZone(schedule.zone), fromMs);
    return dueMs === undefined ? undefined : { fromMs, dueMs };
  } catch {
    return undefined; // an invalid field or zone
  }
}

/** The library matches local times as if they were UTC, and this function applies the zone. The rules about stars are those of cronie's src/cron.c. */
function findDue(pattern: string, zone: TimeZone, fromMs: number): number | undefined {
  const fields = pattern.trim().split(/\s+/);
  const [minute, hour, day, , weekday] = fields.slice(fields.length > 5 ? 1 : 0).map((field) => field.startsWith("*"));
  // If a field for days begins with a star, both must match. Otherwise either may.
  const cron = new Cron(pattern, { utcOffset: 0, sloppyRanges: true, domAndDow: day === true || weekday === true });
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  const findNext = (localMs: number) => cron.nextRun(new Date(localMs))?.getTime();
  // When the clock is set back, only a job without a fixed time of day runs in the repeated hour again.
  const offsets = minute || hour || fields[0] === "@hourly" ? [zone(fromMs), zone(fromMs + DAY_MS)] : [];
  const found = offsets.flatMap((offsetMs) => {
    const localMs = findNext(fromMs + offsetMs);
    return localMs !== undefined && zone(localMs - offsetMs) === offsetMs ? localMs - offsetMs : [];
  });
  // Saves the loop below from walking through the rest of the repeated hour.
  if (found.length > 0 && zone(fromMs - DAY_MS) > zone(fromMs)) return Math.min(...found);
  for (let localMs = findNext(fromMs + zone(fromMs)); localMs !== undefined; localMs = findNext(localMs)) {
    const atMs = findInstant(zone, localMs);
    if (atMs > fromMs) return Math.min(atMs, ...found);
  }
  return undefined;
}

/** Returns the first instant at which the clock shows a local time, or jumps over it. */
function findInstant(zone: TimeZone, localMs: number): number {
  let [lowMs, highMs] = [localMs - zone(localMs + DAY_MS), localMs - zone(localMs - DAY_MS)];
  const exactMs = [highMs, lowMs].find((atMs) => atMs + zone(atMs) === localMs);
  if (exactMs !== undefined) return exactMs;
  while (highMs - lowMs > 1) {
    const middleMs = Math.floor((lowMs + highMs) / 2);
    if (middleMs + zone(middleMs) < localMs) lowMs = middleMs;
    else highMs = middleMs;
  }
  return highMs;
}

/** Returns when a job's schedule is due next; undefined without one, and while the job is stopped, scaled to 0 or not deployed. */
export function dueMsOf({ tick, wanted, phase, isStopped }: ServiceRecord): number | undefined {
  const isOn = wanted.settings.schedule !== undefined && wanted.settings.replicas > 0 && isSettled(phase);
  return isOn && !isStopped ? tick?.dueMs : undefined;
}
