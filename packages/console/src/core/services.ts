import type { ConditionState } from "./conditions.ts";
import { type DaySummary, presentDay } from "./history.ts";
import type { Label, Tone } from "./page.ts";

/** A service, as fleet's API describes it. */
export interface ServiceState {
  readonly name: string;
  readonly project: string;
  /** Such as `deploying` or `deployed`. A later release may add phases. */
  readonly phase: string;
  /** The revisions that the last deploy asked for, that the replicas are to have, and that was last deployed completely. */
  readonly requested: number;
  readonly revision: number;
  readonly goodRevision?: number;
  readonly image?: string;
  readonly isGlobal: boolean;
  readonly isInMaintenance?: boolean;
  /** Set after `fleetctl stop`, with the number of replicas that a start brings back. */
  readonly stopped?: { readonly replicas: number };
  readonly wanted: number;
  readonly ready: number;
  /** Replica 0 is the surge replica. */
  readonly replicas: readonly {
    readonly index: number;
    readonly revision: number;
    readonly condition: string;
    /** Set for a further surge replica. */
    readonly isSpare?: boolean;
    readonly isCompleted?: boolean;
    readonly machine?: string;
    readonly reason?: string;
  }[];
  readonly waitsFor?: string;
  readonly failure?: { readonly reason: string; readonly unit?: string; readonly machine?: string };
  readonly endpoints: readonly string[];
  readonly certificates: readonly { readonly host: string; readonly error?: string }[];
  readonly history: readonly {
    readonly revision: number;
    readonly createdMs: number;
    readonly cause: string;
    readonly outcome?: string;
  }[];
  readonly job?: {
    readonly schedule?: string;
    readonly runs: readonly {
      readonly number: number;
      readonly createdMs: number;
      readonly machine?: string;
      readonly end?: { readonly failure?: string };
    }[];
  };
  /** The oldest first. Requests and errors are per second. Undefined without any. */
  readonly traffic?: {
    readonly stepMs: number;
    readonly requests: readonly number[];
    readonly errors: readonly number[];
    readonly latencyMs: readonly (number | null)[];
  };
  readonly day?: DaySummary;
}

export type ServiceAction = "scale" | "rollback" | "run";

/** A replica, a run or a revision. */
export interface PageRow {
  readonly name: string;
  readonly detail: string;
  readonly status: Label;
  readonly atMs?: number;
  /** The revision to which its button rolls back. */
  readonly rollback?: number;
}

export interface PageService extends Pick<ServiceState, "name" | "project" | "wanted"> {
  readonly status: Label;
  /** The requests per second of the last minutes. Undefined without any. */
  readonly requests: readonly number[] | undefined;
  /** What has happened in the last 24 hours. */
  readonly day: string;
  /** Such as `2 of 3 ready`. */
  readonly count: string;
  readonly version: string;
  /** URLs first. */
  readonly endpoints: readonly string[];
  /** What is wrong, or under way. */
  readonly note: string;
  /** Of a deploy, from 0 to 1. */
  readonly progress: number | undefined;
  readonly isJob: boolean;
  /** The replicas, or the runs of a job. */
  readonly rows: readonly PageRow[];
  readonly history: readonly PageRow[];
  readonly action: "scale" | "run" | undefined;
}

/** In the order of the list. */
const STATUSES = {
  down: "bad",
  errors: "bad",
  "not ready": "bad",
  "deploy failed": "bad",
  "run failed": "bad",
  "has a problem": "bad",
  "no certificate": "bad",
  degraded: "busy",
  reverting: "busy",
  deploying: "busy",
  destroying: "busy",
  maintenance: "busy",
  warning: "busy",
  healthy: "good",
  running: "good",
  succeeded: "good",
  scheduled: "good",
  completed: "off",
  stopped: "off",
} as const satisfies Record<string, Tone>;

type Status = keyof typeof STATUSES;

/** The number of steps of the traffic that show whether a service answers now. */
const RECENT_STEPS = 6;
const byName = new Intl.Collator("en", { numeric: true });

/** Returns the services with problems first, and a label for each kind of problem. */
export function pageServices(
  states: readonly ServiceState[],
  canChange: boolean,
  conditions: readonly ConditionState[] = [],
): { services: PageService[]; labels: Label[] } {
  const order = Object.keys(STATUSES);
  const rank = ({ status }: PageService) => Math.min(order.indexOf(status.text), order.indexOf("healthy"));
  const byService = Map.groupBy(
    conditions.filter(({ kind }) => kind === "service"),
    ({ name }) => name,
  );
  const services = states
    .map((state) => pageService(state, canChange, byService.get(state.name) ?? []))
    .sort((a, b) => rank(a) - rank(b) || byName.compare(a.name, b.name));
  const kinds = Map.groupBy(
    services.filter(({ status }) => status.tone === "bad" || status.tone === "busy"),
    ({ status }) => status.text,
  );
  const labels = [...kinds].map(
    ([text, same]): Label => ({
      text: `${same.length === 1 ? same[0]?.name : `${same.length} services`}: ${text}`,
      tone: same[0]?.status.tone ?? "bad",
    }),
  );
  return { services, labels };
}

function pageService(state: ServiceState, canChange: boolean, conditions: readonly ConditionState[]): PageService {
  const { name, project, wanted, ready, revision, goodRevision, image, job, phase, traffic, day, stopped } = state;
  const momentary = statusOf(state);
  const text = judge(momentary, conditions);
  const reasons = text === momentary ? [] : conditions.map(({ message }) => `${capitalize(message)}.`);
  const isUrl = (endpoint: string) => Number(endpoint.includes("://"));
  return {
    name,
    project,
    wanted,
    requests: traffic?.requests,
    day: day === undefined ? "" : presentDay(day),
    status: { text, tone: STATUSES[text] },
    count: job === undefined ? `${ready} of ${stopped?.replicas ?? wanted} ready` : "job",
    version: `revision ${revision}${image === undefined ? "" : ` · ${image.replace(/(@sha256:\w{8})\w+/, "$1")}`}`,
    endpoints:
      job === undefined
        ? state.endpoints.toSorted((a, b) => isUrl(b) - isUrl(a))
        : [job.schedule ?? "once for each revision"],
    note: [...reasons, noteOf(state)].join(" ").trim(),
    progress: phase === "deploying" && wanted > 0 ? updatedOf(state) / wanted : undefined,
    isJob: job !== undefined,
    rows: rowsOf(state),
    history: state.history.toReversed().map((entry) => {
      const outcome =
        entry.revision === goodRevision
          ? "current"
          : (entry.outcome ?? (entry.revision === state.requested ? phase : "superseded"));
      const tone =
        outcome === "current" ? "good" : outcome === "failed" ? "bad" : outcome === "deploying" ? "busy" : "off";
      const rollback =
        canChange && entry.outcome === "deployed" && entry.revision !== revision ? entry.revision : undefined;
      return {
        name: `revision ${entry.revision}`,
        detail: entry.cause,
        status: { text: outcome, tone },
        atMs: entry.createdMs,
        rollback,
      };
    }),
    action: !canChange || state.isGlobal || stopped !== undefined ? undefined : job === undefined ? "scale" : "run",
  };
}

const updatedOf = ({ replicas, revision, wanted }: ServiceState): number =>
  Math.min(
    wanted,
    replicas.filter((one) => one.index > 0 && !one.isSpare && one.revision === revision && one.condition === "ready")
      .length,
  );
const lastEnded = ({ job }: ServiceState) => job?.runs.findLast(({ end }) => end !== undefined);

const capitalize = (text: string) =>
  text.replace(/^\p{Ll}+(?= )/u, (word) => word.charAt(0).toUpperCase() + word.slice(1));

/** Only the cluster's conditions judge a service's errors and crashes, so that the page agrees with `fleetctl status` and the notifications. */
function judge(momentary: Status, conditions: readonly ConditionState[]): Status {
  const problems = conditions.filter(({ severity }) => severity === "problem");
  const tone = STATUSES[momentary];
  if (momentary !== "down" && problems.some(({ type }) => type === "ServiceErrors")) return "errors";
  if (tone === "bad" || tone === "busy") return momentary;
  if (problems.length > 0) return "has a problem";
  return conditions.length > 0 && tone === "good" ? "warning" : momentary;
}

/** Returns what the record and the replicas of a service show at this moment. */
function statusOf(state: ServiceState): Status {
  const { phase, wanted, ready, replicas, failure, job, traffic, certificates } = state;
  const recent = (values: readonly number[] = []) => values.slice(-RECENT_STEPS).reduce((sum, value) => sum + value, 0);
  if (phase === "destroying" || (phase === "deploying" && state.goodRevision === undefined)) return phase;
  if (state.stopped !== undefined) return "stopped";
  // The last replica keeps its traffic when it fails its check, and may well answer it.
  if (wanted > 0 && !replicas.some(({ condition }) => condition === "ready"))
    return recent(traffic?.requests) > 2 * recent(traffic?.errors) && !state.isInMaintenance ? "not ready" : "down";
  if (phase === "deploying" || phase === "reverting") return phase;
  if (ready < wanted) return "degraded";
  if (failure !== undefined) return "deploy failed";
  if (lastEnded(state)?.end?.failure !== undefined) return "run failed";
  if (job !== undefined)
    return job.runs.length === 0 ? "scheduled" : job.runs.at(-1)?.end === undefined ? "running" : "succeeded";
  if (certificates.some(({ error }) => error !== undefined)) return "no certificate";
  if (state.isInMaintenance === true) return "maintenance";
  if (replicas.some(({ isCompleted }) => isCompleted)) return "completed";
  return wanted === 0 ? "stopped" : "healthy";
}

function noteOf(state: ServiceState): string {
  const { name, phase, failure, requested, goodRevision, waitsFor, replicas, wanted, job, certificates } = state;
  const on = (machine: string | undefined) => (machine === undefined ? "" : ` on ${machine}`);
  if (phase === "deploying" && waitsFor !== undefined) return `Revision ${requested} waits for ${waitsFor}.`;
  const late =
    job === undefined ? replicas.find(({ condition, isSpare }) => condition !== "ready" && !isSpare) : undefined;
  const run = failure === undefined ? lastEnded(state) : undefined;
  const culprit = failure?.unit === undefined ? "" : `${failure.unit.replace(/\.service$/, "")}${on(failure.machine)} `;
  const sentences = [
    phase === "deploying" && wanted > 0 && `${updatedOf(state)} of ${wanted} replicas have revision ${requested}`,
    late &&
      `${name}@${late.index}${on(late.machine)} is not ready${late.reason === undefined ? "" : `: ${late.reason.slice(0, 200)}`}`,
    failure && `Revision ${requested} failed: ${culprit}${failure.reason}`,
    phase === "reverted" && goodRevision !== undefined && `It was reverted to revision ${goodRevision}`,
    run?.end?.failure && `Run ${run.number}${on(run.machine)} ${run.end.failure}`,
    ...certificates.map(({ host, error }) => error && `${host} got no certificate: ${error}`),
  ];
  return sentences.flatMap((sentence) => (sentence ? `${sentence}.` : [])).join(" ");
}

function rowsOf({ name, replicas, job }: ServiceState): PageRow[] {
  const detail = (...parts: (string | undefined)[]) => parts.filter(Boolean).join(" · ");
  if (job === undefined)
    return replicas.map(({ index, machine, revision, condition, reason, isSpare }) => ({
      name: `${name}@${index}`,
      detail: detail(index === 0 || isSpare ? "surge replica" : "", machine, `revision ${revision}`, reason),
      status: condition === "ready" ? { text: "ready", tone: "good" } : { text: "not ready", tone: "busy" },
    }));
  return job.runs.toReversed().map(({ number, machine, createdMs, end }) => ({
    name: `run ${number}`,
    detail: detail(machine, end?.failure),
    atMs: createdMs,
    status:
      end === undefined
        ? { text: "running", tone: "busy" }
        : end.failure === undefined
          ? { text: "succeeded", tone: "good" }
          : { text: "failed", tone: "bad" },
  }));
}
