import type { Label } from "./page.ts";

/** The oldest value first. `null` stands for a time at which nothing was measured. */
export type Series = readonly (number | null)[];

/** The figures of a service over some period. Requests and errors are per second. */
export interface Timeline {
  readonly startMs: number;
  readonly stepMs: number;
  readonly requests: Series;
  readonly errors: Series;
  readonly latencyMs: Series;
  /** Of all replicas together, in percent of one core. */
  readonly cpuPercent: Series;
  /** The peak of the largest replica, and the limit of a replica. */
  readonly memoryBytes: Series;
  readonly limitBytes?: number;
  /** For each step, the machines that have a part in the service but recorded nothing. */
  readonly silent: readonly (readonly string[])[];
}

/** Something that has happened to a service. A restart stands for `count` of them within a few minutes, and describes the last one. */
export type Mark = { readonly atMs: number } & (
  | { readonly kind: "deploy"; readonly revision: number }
  | { readonly kind: "boot"; readonly machine: string }
  | {
      readonly kind: "restart";
      readonly machine: string;
      readonly unit: string;
      readonly count: number;
      readonly reason?: string;
    }
);

/** The past of a service, over all machines. */
export interface ServiceHistory {
  readonly day: Timeline;
  readonly recent: Timeline;
  /** The oldest first. */
  readonly marks: readonly Mark[];
  readonly revisions: readonly { readonly revision: number; readonly cause: string }[];
}

/** What has happened to a service in the last 24 hours. */
export interface DaySummary {
  readonly errors: number;
  readonly marks: readonly Mark[];
}

/** A machine whose history cannot be read. */
export interface Absence {
  readonly machine: string;
  readonly cause: "outdated" | "unreachable";
}

export interface PageMark extends Pick<Mark, "kind" | "atMs"> {
  /** Set if it stands for a run of restarts. */
  readonly untilMs?: number;
  readonly text: string;
}

export interface PageHistory extends Pick<ServiceHistory, "day" | "recent"> {
  /** For the graphs. */
  readonly marks: readonly PageMark[];
  /** For the list below them, the newest first. A crash loop is one entry. */
  readonly events: readonly PageMark[];
}

/** Restarts for the same reason belong to one entry while they are at most this far apart. */
const RUN_GAP_MS = 900_000;
const NAMES_MAX = 5;

const countOf = (count: number, noun: string) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

export function presentHistory({ day, recent, marks, revisions }: ServiceHistory): PageHistory {
  const present = (mark: Mark): PageMark => ({ kind: mark.kind, atMs: mark.atMs, text: describeMark(mark, revisions) });
  const runs: { firstMs: number; last: Mark }[] = [];
  for (const mark of marks) {
    const run = runs.at(-1);
    const last = run?.last;
    const isSame = last?.kind === "restart" && mark.kind === "restart" && last.reason === mark.reason;
    if (run !== undefined && isSame && mark.atMs - last.atMs <= RUN_GAP_MS)
      run.last = { ...mark, count: last.count + mark.count };
    else runs.push({ firstMs: mark.atMs, last: mark });
  }
  const events = runs.map(({ firstMs, last }) =>
    firstMs === last.atMs ? present(last) : { ...present(last), atMs: firstMs, untilMs: last.atMs },
  );
  return { day, recent, marks: marks.map(present), events: events.toReversed() };
}

function describeMark(mark: Mark, revisions: ServiceHistory["revisions"]): string {
  if (mark.kind === "boot") return `${mark.machine} booted`;
  if (mark.kind === "deploy") {
    const cause = revisions.find(({ revision }) => revision === mark.revision)?.cause;
    return `Deploy of revision ${mark.revision}${cause === undefined ? "" : `: ${cause}`}`;
  }
  const last = `${mark.unit.replace(/\.service$/, "")} on ${mark.machine} ${mark.reason ?? "was restarted"}`;
  return mark.count === 1 ? `Restart: ${last}` : `${mark.count} restarts. The last time, ${last}`;
}

/** Returns the line under a service's name that tells whether its graphs are worth a look. It is empty after a calm day. */
export function presentDay({ errors, marks }: DaySummary): string {
  const counts = {
    restart: marks.reduce((sum, mark) => sum + (mark.kind === "restart" ? mark.count : 0), 0),
    "failed request": errors,
    deploy: marks.filter(({ kind }) => kind === "deploy").length,
    reboot: marks.filter(({ kind }) => kind === "boot").length,
  };
  const parts = Object.entries(counts).flatMap(([noun, count]) => (count === 0 ? [] : countOf(count, noun)));
  return parts.length === 0 ? "" : `In 24 hours: ${parts.join(", ")}`;
}

/** Returns the warnings that say whose figures the graphs lack. */
export function presentAbsences(absences: readonly Absence[]): Label[] {
  const explanations = {
    unreachable: (names: string) => `There is no answer from ${names}, so the graphs may lack what was recorded there.`,
    outdated: (names: string) => `No history is available from ${names}. It needs Keelson 0.6.0 or later.`,
  };
  return [...Map.groupBy(absences, ({ cause }) => cause)].map(([cause, same]) => {
    const names = same.map(({ machine }) => machine).sort();
    const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
    return { text: explanations[cause](names.slice(0, NAMES_MAX).join(", ") + more), tone: "busy" };
  });
}
