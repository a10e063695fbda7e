// Decides whether a service fails its users. Anybody can ask for a broken page again and again, so the number of errors alone proves little.
import type { MachineFinding } from "@keelson/fleet/internal";
import type { Failure } from "@keelson/proxy";
import type { TrafficEntity } from "../../api/entities.ts";

/** A service is judged by its latest samples that contain this many requests. Fewer requests are no evidence. */
const REQUESTS_MIN = 10;
/** Older samples are ignored. */
export const ERROR_WINDOW_MS = 180_000;
/** The time that the errors must span: if several clients are affected, if the service answers nobody, and if one client gets them on several paths. */
const SPANS_MS = { clients: 15_000, total: 90_000, paths: 150_000 };
const SEVERAL = 3;
/** An overload is listed for this time after the last refusal. It is a problem if this many samples in that time have refusals. */
const OVERLOAD = { windowMs: 60_000, samples: 4 };

type Sample = TrafficEntity["samples"][number]["services"][string] & { readonly atMs: number };

/** Returns a finding for each service that fails most of the requests which enter through this machine. */
export function findFailingServices(
  { samples }: TrafficEntity,
  listFailures: (service: string) => readonly Failure[],
  isRelevant: (service: string, atMs: number) => boolean,
): MachineFinding[] {
  return [...groupSamples(samples)].flatMap(([name, all]) => {
    // The errors before and during an overload have their own condition.
    const overloadedMs = all.find(isOverloaded)?.atMs ?? Number.NEGATIVE_INFINITY;
    const own = all.filter(
      (sample) => hasOutcomes(sample) && sample.atMs > overloadedMs && isRelevant(name, sample.atMs),
    );
    const failures = listFailures(name).filter(({ atMs }) => isRelevant(name, atMs));
    // An answered probe counts here, or a crawler that is alone with a monitor at night would raise an alarm.
    const answersNobody = own.every(({ answered = 0 }) => answered === 0);
    const ofVisitors = own.map(omitProbes).filter(hasOutcomes);
    const severities = [own, ofVisitors].map((part) => rateErrors(part, failures, answersNobody));
    if (severities.every((severity) => severity === undefined)) return [];
    const paths = listPaths(failures).slice(0, SEVERAL);
    const places = paths.length === 0 ? "" : `, for example for ${paths.join(", ")}`;
    const problem = `most of its requests fail with a 5xx status or get no answer${places}`;
    return describeErrors(name, problem, severities.includes("problem") ? "problem" : "notice");
  });
}

/** Returns a finding for each service that has refused requests from this machine lately, because it could not answer them in time. */
export function findOverloadedServices({ samples }: TrafficEntity, nowMs: number): MachineFinding[] {
  return [...groupSamples(samples)].flatMap(([name, all]) => {
    const count = all.filter((sample) => nowMs - sample.atMs <= OVERLOAD.windowMs && isOverloaded(sample)).length;
    if (count === 0) return [];
    const remedy = `give it more replicas with fleetctl scale ${name}=N, or add a machine if the processors are fully used`;
    return {
      type: "ServiceOverloaded",
      detail: name,
      severity: count >= OVERLOAD.samples ? "problem" : "notice",
      message: `it gets more requests than it can answer, and the excess is refused; ${remedy}`,
    };
  });
}

/** Returns the samples of each service, the newest first. */
function groupSamples(samples: TrafficEntity["samples"]): Map<string, Sample[]> {
  const rows = samples
    .toReversed()
    .flatMap(({ atMs, services }) => Object.entries(services).map(([name, counts]) => ({ name, atMs, ...counts })));
  return Map.groupBy(rows, ({ name }) => name);
}

/** A service that hangs also has a full queue, but more replicas would not help it. */
const isOverloaded = ({ refused = 0, answered = 0 }: Sample): boolean => refused > 0 && answered > 0;

const hasOutcomes = ({ errors, answered = 0 }: Sample): boolean => errors + answered > 0;

/** Returns the paths that have failed, the latest first. */
const listPaths = (failures: readonly Failure[]): string[] => [
  ...new Set(failures.toReversed().flatMap(({ path }) => path ?? [])),
];

/** Returns a sample without the requests for a health path, whether they were answered or not. */
function omitProbes(sample: Sample): Sample {
  const { errors, answered = 0, probes } = sample;
  if (probes === undefined) return sample;
  // A probe may have begun in the previous sample.
  const unanswered = Math.max(0, probes.requests - probes.answered);
  return { ...sample, errors: Math.max(0, errors - unanswered), answered: Math.max(0, answered - probes.answered) };
}

/** Takes the samples of one service, the newest first. Returns undefined unless most of their requests have failed. */
function rateErrors(
  samples: readonly Sample[],
  failures: readonly Failure[],
  answersNobody: boolean,
): MachineFinding["severity"] | undefined {
  const sinceMs = findFailingSince(samples, SPANS_MS.clients);
  if (sinceMs === undefined) return undefined;
  const clients = new Set(failures.filter(({ atMs }) => atMs >= sinceMs).map(({ client }) => client));
  const hasLasted = (spanMs: number) => findFailingSince(samples, spanMs) !== undefined;
  const isOutage =
    clients.size >= SEVERAL ||
    (answersNobody && hasLasted(SPANS_MS.total)) ||
    (listPaths(failures).length >= SEVERAL && hasLasted(SPANS_MS.paths));
  return isOutage ? "problem" : "notice";
}

export const describeErrors = (
  service: string,
  problem: string,
  severity: MachineFinding["severity"] = "problem",
): MachineFinding => ({
  type: "ServiceErrors",
  detail: service,
  severity,
  message: `${problem}; read fleetctl journal ${service}, and check what it depends on`,
  afterMs: 10_000,
});

/** Takes the samples of one service, the newest first. If most requests have failed for some time, it returns the time of the first sample that it needed. */
function findFailingSince(samples: readonly Sample[], spanMs: number): number | undefined {
  const [newest] = samples;
  if (newest === undefined || newest.errors === 0) return undefined;
  let [requests, errors, failing] = [0, 0, 0];
  for (const [i, sample] of samples.entries()) {
    requests += sample.errors + (sample.answered ?? 0);
    errors += sample.errors;
    failing += Number(sample.errors > 0);
    if (requests >= REQUESTS_MIN && newest.atMs - sample.atMs >= spanMs)
      return 2 * errors > requests && 2 * failing > i + 1 ? sample.atMs : undefined;
  }
  return undefined;
}
