import type { MachineId } from "@keelson/types";

/** Something that has happened in the cluster. */
export interface ClusterEvent {
  readonly atMs: number;
  readonly kind: "machine" | "unit" | "service" | "certificate" | "volume" | "cluster";
  readonly name: string;
  /** For programs, such as `Scheduled`. */
  readonly reason: string;
  /** Follows the name in a sentence. */
  readonly message: string;
  readonly isWarning: boolean;
  /** The machine of a unit. */
  readonly machineId?: MachineId;
}

type Outcome = Pick<ClusterEvent, "reason" | "message" | "isWarning">;

/** Something that holds at the moment. Its beginning is an event, and so is a change of its reason. */
export interface Fact extends Omit<ClusterEvent, "atMs"> {
  /** Distinguishes the facts of one subject. */
  readonly id: string;
  /** The event when it no longer holds. Default: none. */
  readonly end?: Outcome;
}

export type Facts = ReadonlyMap<string, Fact>;

export const indexFacts = (facts: readonly Fact[]): Facts =>
  new Map(facts.map((fact) => [`${fact.kind} ${fact.name} ${fact.id}`, fact]));

/** Returns the events between two looks at the cluster. What has ended comes first, since it is often the cause of the rest. */
export function eventsBetween(before: Facts, now: Facts, atMs: number): ClusterEvent[] {
  const eventOf = ({ id: _id, end: _end, ...event }: Fact): ClusterEvent => ({ ...event, atMs });
  return [
    ...before
      .entries()
      .flatMap(([key, fact]) => (fact.end === undefined || now.has(key) ? [] : [eventOf({ ...fact, ...fact.end })])),
    ...now.entries().flatMap(([key, fact]) => (before.get(key)?.reason === fact.reason ? [] : [eventOf(fact)])),
  ];
}

const BATCH_MAX = 200;
const MESSAGE_LENGTH_MAX = 500;
/** A unit in a loop of crashes must not displace all other events. */
const [REPEATS_MAX, REPEAT_MS] = [5, 3_600_000];

export const isSameEvent = (a: ClusterEvent, b: ClusterEvent): boolean =>
  a.name === b.name &&
  a.reason === b.reason &&
  a.message.slice(0, MESSAGE_LENGTH_MAX) === b.message.slice(0, MESSAGE_LENGTH_MAX);

/** Returns the new events that are worth storing. Of a flood, those of machines and services and the warnings are kept first. */
export function selectEvents(events: readonly ClusterEvent[], stored: readonly ClusterEvent[]): ClusterEvent[] {
  const known = Map.groupBy(stored, ({ name }) => name);
  const fresh = events.filter(
    (event) =>
      event.kind !== "unit" ||
      (known.get(event.name) ?? []).filter((old) => isSameEvent(old, event) && event.atMs - old.atMs < REPEAT_MS)
        .length < REPEATS_MAX,
  );
  const rank = ({ kind, isWarning }: ClusterEvent) => (kind === "unit" ? 2 : 0) + (isWarning ? 0 : 1);
  const kept = new Set(fresh.toSorted((a, b) => rank(a) - rank(b)).slice(0, BATCH_MAX));
  const selected = fresh
    .filter((event) => kept.has(event))
    .map((event) => ({ ...event, message: event.message.slice(0, MESSAGE_LENGTH_MAX) }));
  if (fresh.length > BATCH_MAX)
    selected.push({
      atMs: fresh.at(-1)?.atMs ?? 0,
      kind: "cluster",
      name: "cluster",
      reason: "Dropped",
      message: `had ${fresh.length - BATCH_MAX} more events`,
      isWarning: false,
    });
  return selected;
}
