import { type State, withStop } from "./state.ts";
import { DAY_S, offered, type Streams, unpromoted, versionsOf } from "./streams.ts";

/** Of a longer time between two runs only this much counts, since nobody has watched the canaries. */
const UNWATCHED_S_MAX = 2 * 3_600;

/** What a machine has answered, or why it has not. */
export type Report = { readonly name: string } & (Answer | { readonly error: string });

interface Answer {
  /** Empty if it takes no updates. */
  readonly stream: string;
  readonly version: string;
  /** The version that it ran before. */
  readonly previous?: string;
  /** Whether it is between the reboot lock and the end of the health checks. */
  readonly isUpdating: boolean;
  /** Whether it has downloaded an update and waits for its maintenance window, which can be a week away. */
  readonly isWaitingForWindow?: boolean;
  readonly problem?: string;
  /** Versions that have failed on it or on another machine, or that an operator has rolled back. */
  readonly denied: readonly { readonly version: string; readonly machine: string; readonly reason: string }[];
}

export interface Policy {
  /** Time for which the canaries must be healthy on a version. */
  readonly soakS: number;
  /** Whether that time alone is enough while there is no canary. */
  readonly withoutCanaries: boolean;
}

/** Withdraws the versions that a machine has denied. The step stays stopped until `testing` has a newer one. */
export function withdraw(state: State, { testing }: Streams, reports: readonly Report[]): State {
  const denials = reports.flatMap((report) => ("error" in report ? [] : report.denied));
  const reasons = new Map([
    ...denials.map(({ version, machine, reason }) => [version, `${machine}: ${reason}`] as const),
    ...Object.entries(state.withdrawn),
  ]);
  const withdrawn = Object.fromEntries(
    [...reasons].filter(([version]) => testing.releases.some((each) => each.version === version)),
  );
  const newest = versionsOf(testing).at(-1) ?? "";
  return withStop(
    { ...state, withdrawn },
    "withdraw",
    reasons.has(newest) ? `${newest} is withdrawn (${reasons.get(newest)})` : undefined,
  );
}

/** Advances the soak time of each version that waits for `stable`, and returns the newest one that has had enough. */
export function soak(
  before: State,
  streams: Streams,
  reports: readonly Report[],
  policy: Policy,
  nowS: number,
): { readonly state: State; readonly ready?: string } {
  const known = new Map(Object.entries(before.streams));
  // A machine that has never answered may be a canary.
  const streamOf = (report: Report) => ("error" in report ? (known.get(report.name) ?? "testing") : report.stream);
  const canaries = reports.filter((report) => streamOf(report) === "testing");
  const state = { ...before, streams: Object.fromEntries(reports.map((report) => [report.name, streamOf(report)])) };
  const open = new Set(offered(streams.testing));
  const waiting = unpromoted(streams).filter(
    (release) => open.has(release) && !Object.hasOwn(state.withdrawn, release.version),
  );

  if (waiting.length === 0) return { state: withStop({ ...state, soak: {} }, "promote", undefined) };
  if (canaries.length === 0) {
    const reason = policy.withoutCanaries
      ? undefined
      : "no machine follows the stream testing: make one a canary, or use --without-canaries";
    const ready = waiting.findLast(({ timestamp }) => policy.withoutCanaries && nowS - timestamp >= policy.soakS);
    return { state: withStop({ ...state, soak: {} }, "promote", reason), ready: ready?.version };
  }

  const answers = canaries.flatMap((report) => ("error" in report || report.isUpdating ? [] : report));
  const order = versionsOf(streams.testing);
  const isBehind = (answer: Answer, version: string) => order.indexOf(answer.version) < order.indexOf(version);
  const times: State["soak"] = {};
  for (const { version } of waiting) {
    const old = state.soak[version];
    // The time of a successor counts only for a version that the canaries have run themselves.
    if (
      old === undefined &&
      !(answers.length === canaries.length && answers.every((one) => [one.version, one.previous].includes(version)))
    )
      continue;
    const { seconds = 0, seenAt = nowS } = old ?? {};
    if (answers.some((one) => one.problem !== undefined || isBehind(one, version))) times[version] = { seconds: 0 };
    else if (answers.length < canaries.length) times[version] = { seconds };
    else times[version] = { seconds: seconds + Math.max(0, Math.min(nowS - seenAt, UNWATCHED_S_MAX)), seenAt: nowS };
  }

  const overdue = waiting.findLast(({ timestamp }) => nowS - timestamp > DAY_S)?.version;
  const reasons = canaries.flatMap((one) => {
    if ("error" in one) return `${one.name} does not answer: ${one.error}`;
    if (one.problem !== undefined && !one.isUpdating) return `${one.name} is unhealthy: ${one.problem}`;
    if (one.isWaitingForWindow === true) return [];
    return overdue !== undefined && (isBehind(one, overdue) || (times[overdue] === undefined && one.isUpdating))
      ? `${one.name} has not installed ${overdue} within a day`
      : [];
  });
  const ready = waiting.findLast(
    ({ version }) => times[version]?.seenAt !== undefined && times[version].seconds >= policy.soakS,
  );
  return {
    state: withStop(
      { ...state, soak: times },
      "promote",
      reasons.length === 0 ? undefined : `waits for the canaries: ${reasons.join("; ")}`,
    ),
    ready: ready?.version,
  };
}
