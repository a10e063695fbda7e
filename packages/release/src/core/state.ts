// What the builder remembers between runs. Times are in seconds since 1970.
import * as z from "zod";

/** The steps of a run, in their order. Each can stop with a reason. */
export const STEPS = ["withdraw", "promote", "look", "build", "gate", "publish"] as const;
export type Step = (typeof STEPS)[number];

/** A version that is not published yet. */
const Attempt = z.object({
  /** Hash of what it is built from. */
  inputs: z.string(),
  version: z.string(),
  /** Time of its commit. */
  time: z.number(),
  /** The commits that have passed the gate, one for each flavor. */
  passed: z.array(z.string()),
  /** Why it has failed in the gate. */
  failure: z.string().optional(),
});
export type Attempt = z.output<typeof Attempt>;

/** A package that is held back, with the version in Debian's archive and the CVE ids which that version would close. */
const HeldPackage = z.object({
  name: z.string(),
  version: z.string(),
  newest: z.string(),
  openCves: z.array(z.string()),
});
export type HeldPackage = z.output<typeof HeldPackage>;

export const State = z.object({
  version: z.literal(1),
  /** Start of the last run. */
  ranAt: z.number().optional(),
  /** The last time at which all archives were read. */
  lookedAt: z.number().optional(),
  /** The step that runs, or at which the last run was killed. */
  step: z.enum(STEPS).optional(),
  stops: z.partialRecord(z.enum(STEPS), z.string().optional()).default({}),
  /** What only a newer Keelson can fix, as of the last run. */
  notices: z.array(z.string()).optional(),
  attempt: Attempt.optional(),
  /** Updates without security fixes that wait for the next version, and the latest time at which it is built. */
  batch: z.object({ updates: z.array(z.string()), dueAt: z.number() }).optional(),
  /** CVE ids that the last build closes, until it is published. */
  pending: z.array(z.string()).readonly().default([]),
  /** Names of the packages that the operator holds back. */
  holds: z.array(z.string()).default([]),
  /** These packages and the others of their sources, as of the last run. */
  held: z.array(HeldPackage).default([]),
  /** Reasons by version. */
  withdrawn: z.record(z.string(), z.string()).default({}),
  /** By version: how long the canaries were healthy on it or on a successor, and when they were seen so unless that has ended. */
  soak: z.record(z.string(), z.object({ seconds: z.number(), seenAt: z.number().optional() })).default({}),
  /** The stream that each machine has named last; empty for one that takes no updates. */
  streams: z.record(z.string(), z.string()).default({}),
});
export type State = z.output<typeof State>;

export function withStop(state: State, step: Step, reason: string | undefined): State {
  return { ...state, stops: { ...state.stops, [step]: reason } };
}

/** Replaces the held packages. The CVE ids of a package that is no longer held stay open until a version has its update. */
export function recordHeld(state: State, held: readonly HeldPackage[]): State {
  const released = state.held.filter(({ name }) => !held.some((each) => each.name === name));
  return {
    ...state,
    // Flavors share most of their packages.
    held: [...new Map(held.map((each) => [`${each.name} ${each.version}`, each])).values()],
    pending: [...new Set([...state.pending, ...released.flatMap(({ openCves }) => openCves)])],
  };
}

/** Returns the steps that have stopped, with their reasons. */
export function stopsOf({ stops }: Pick<State, "stops">): (readonly [Step, string])[] {
  return STEPS.flatMap((step) => (stops[step] === undefined ? [] : [[step, stops[step]] as const]));
}
