import { Cron } from "croner";
import { isSettled } from "../rollout/model.ts";
import type { ServiceRecord, Settings } from "../schemas.ts";

/** Returns the first time of a schedule after `fromMs`; undefined if it is invalid or has none. */
export function nextTick(schedule: Settings["schedule"], fromMs: number): ServiceRecord["tick"] {
  // The library takes a text with a colon for a date.
  if (schedule === undefined || schedule.cron.includes(":")) return undefined;
  try {
    const cron = new Cron(schedule.cron, { timezone: schedule.zone, sloppyRanges: true });
    // Within the hour that the end of daylight saving time repeats, the library may answer with a time of the first one.
    const dueMs = [0, 3_600_000]
      // oxlint-disable-next-line no-restricted-globals -- it reads no clock
      .map((laterMs) => cron.nextRun(new Date(fromMs + laterMs))?.getTime() ?? 0)
      .find((ms) => ms > fromMs);
    return dueMs === undefined ? undefined : { fromMs, dueMs };
  } catch {
    return undefined; // an invalid field or zone
  }
}

/** Returns when a job's schedule is due next; undefined without one, and while the job is scaled to 0 or not deployed. */
export function dueMsOf({ tick, wanted, phase }: ServiceRecord): number | undefined {
  const isOn = wanted.settings.schedule !== undefined && wanted.settings.replicas > 0 && isSettled(phase);
  return isOn ? tick?.dueMs : undefined;
}
