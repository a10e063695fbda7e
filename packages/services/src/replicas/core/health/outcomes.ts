// The record of what became of each replica's requests. Its health, its ejection and the verdict on a new revision all follow from it.
import { type Outcomes, subtractOutcomes } from "@keelson/proxy/core";
import type { Counts, ResponseReport } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { calculateRate, hasManyErrors, isMostlyFailing, MARGIN, sumCounts } from "../error-rates/compare.ts";

/** A window reaches back until it has this many responses, but no further than `WINDOW_MS`. */
const [WINDOW_RESPONSES, LATEST_RESPONSES] = [200, 5];
const WINDOW_MS = 600_000;
/** Time for which an alarm outlasts its cause, so that a rate near the threshold does not keep switching it. */
const ALARM_MS = 60_000;
/** Time for which a replica may keep its very first requests waiting without raising a doubt. */
const FIRST_ANSWER_MS = 2_000;

/** One look at a replica on this machine. */
export interface Reading {
  readonly unit: UnitName;
  /** The hash of its unit file. */
  readonly hash: string;
  /** Undefined once the registry has another unit file. */
  readonly revision: number | undefined;
  readonly invocationId: string | undefined;
  readonly isEjected: boolean;
  /** See `failsToRespond`. */
  readonly isUnresponsive: boolean;
  /** The proxy's counters for its slot. Undefined if the proxy does not answer. */
  readonly totals: Outcomes | undefined;
  /** Names the routes that they cover. Totals of different routes cannot be subtracted. */
  readonly routes?: string;
}

/** What the clients of a replica get at present. A time is undefined if the event has not happened. */
export interface Activity {
  /** Whether the proxy has ever passed it a request. */
  readonly hasClients: boolean;
  /** Its requests and connections that are under way, and those of them that have arrived since it last sent anything. */
  readonly open: number;
  readonly waiting: number;
  /** The time for which some have been waiting. */
  readonly waitingMs: number;
  /** The time for which it has neither answered a check nor sent anything. */
  readonly silentMs: number;
  readonly sinceSentMs?: number;
  readonly sinceAbandonedMs?: number;
}

export const NO_ACTIVITY: Activity = { hasClients: false, open: 0, waiting: 0, waitingMs: 0, silentMs: 0 };

interface Entry {
  readonly unit: UnitName;
  revision?: number;
  invocationId?: string;
  totals?: Outcomes;
  routes?: string;
  activity: Activity;
  /** The newest first. */
  samples: (Counts & { readonly atMs: number })[];
  alarmUntilMs: number;
}

/** Returns as many samples from the start as it takes to have a number of responses. */
function takeSamples<T extends Counts>(samples: readonly T[], responses: number): T[] {
  let sum = 0;
  const last = samples.findIndex((sample) => (sum += sample.responses) >= responses);
  return samples.slice(0, last < 0 ? undefined : last + 1);
}

function advance(before: Activity, added: Outcomes, isUnresponsive: boolean, elapsedMs: number): Activity {
  const hasSent = added.answered + added.failed + added.bytes > 0;
  const waiting = hasSent ? 0 : Math.min(added.open, before.waiting + added.requests);
  const age = (sinceMs: number | undefined) => (sinceMs === undefined ? undefined : sinceMs + elapsedMs);
  return {
    hasClients: before.hasClients,
    open: added.open,
    waiting,
    waitingMs: waiting > 0 && before.waiting > 0 ? before.waitingMs + elapsedMs : 0,
    silentMs: isUnresponsive && !hasSent ? before.silentMs + elapsedMs : 0,
    sinceSentMs: hasSent ? 0 : age(before.sinceSentMs),
    sinceAbandonedMs: added.abandoned > 0 ? 0 : age(before.sinceAbandonedMs),
  };
}

const identify = ({ unit, hash }: Pick<Reading, "unit" | "hash">): string => `${unit} ${hash}`;

/** Turns the counters of a proxy into the activity and a sliding window of each replica. It keeps the window of a replaced revision for a while. */
export class OutcomeLog {
  readonly #entries = new Map<string, Entry>();

  /** Adds a look at all replicas of this machine, and returns the reports. `elapsedMs` is the time that counts since the last look. */
  add(readings: readonly Reading[], nowMs: number, elapsedMs: number): ResponseReport[] {
    for (const reading of readings) this.#note(reading, nowMs, elapsedMs);
    const current = new Set(readings.map(identify));
    const reports: ResponseReport[] = [];
    for (const [key, entry] of this.#entries) {
      entry.samples = takeSamples(entry.samples, WINDOW_RESPONSES).filter(({ atMs }) => nowMs - atMs < WINDOW_MS);
      if (!current.has(key)) Object.assign(entry, { totals: undefined, activity: NO_ACTIVITY });
      const { unit, revision, samples, activity } = entry;
      const counts = sumCounts(samples);
      const isHigh = nowMs < entry.alarmUntilMs ? calculateRate(counts) >= MARGIN / 2 : hasManyErrors(counts);
      if (isHigh) entry.alarmUntilMs = nowMs + ALARM_MS;
      const isStalled = (activity.sinceSentMs === undefined && activity.waitingMs >= FIRST_ANSWER_MS) || undefined;
      const isAlarming = current.has(key) && (nowMs < entry.alarmUntilMs || isMostlyFailing(counts) || !!isStalled);
      const latest = sumCounts(takeSamples(samples, LATEST_RESPONSES));
      if (revision !== undefined && (samples.length > 0 || isStalled))
        reports.push({ unit, revision, ...counts, latest, isAlarming, isStalled });
      else if (!current.has(key)) this.#entries.delete(key);
    }
    return reports;
  }

  readActivity(unit: UnitName, hash: string): Activity {
    return this.#entries.get(identify({ unit, hash }))?.activity ?? NO_ACTIVITY;
  }

  #note(reading: Reading, atMs: number, elapsedMs: number): void {
    const { unit, revision, invocationId, isEjected, isUnresponsive, totals, routes } = reading;
    const entry = this.#entries.getOrInsert(identify(reading), {
      unit,
      activity: NO_ACTIVITY,
      samples: [],
      alarmUntilMs: 0,
    });
    // A replica is judged afresh after a restart and after an ejection.
    const isRestarted = (invocationId ?? entry.invocationId) !== entry.invocationId;
    if (isRestarted || isEjected) entry.samples = [];
    if (isRestarted) entry.activity = NO_ACTIVITY;
    entry.revision ??= revision;
    entry.invocationId = invocationId ?? entry.invocationId;
    if (totals === undefined) return;
    const added = subtractOutcomes(totals, (entry.routes === routes ? entry.totals : undefined) ?? totals);
    Object.assign(entry, { totals, routes });
    const before = totals.requests > 0 ? { ...entry.activity, hasClients: true } : entry.activity;
    entry.activity = advance(before, added, isUnresponsive, elapsedMs);
    const errors = added.failed + added.abandoned;
    if (added.answered + errors > 0 && !isEjected)
      entry.samples.unshift({ responses: added.answered + errors, errors, atMs });
  }
}
