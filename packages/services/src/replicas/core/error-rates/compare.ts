// Decides whether some replicas have a clearly higher error rate than others.
//
// The controller looks again every second, so an ordinary significance test would sooner or later raise a false alarm. The evidence here is an
// e-value: the likelihood of the responses under two independent rates with uniform priors, divided by their highest likelihood under a common rate.
// If the rates are equal, the chance that it ever reaches N, counted from a given start, is at most 1/N, however often one looks (Wasserman, Ramdas
// and Balakrishnan, "Universal inference", 2020). A sliding window has many starts and real errors come in bursts, so the difference must also be large.
import type { Counts, ResponseReport } from "@keelson/service-records/schemas";

const EVIDENCE_MIN = 10_000;
const ERRORS_MIN = 5;
/** The smallest difference of two rates that counts. The higher rate must also be twice the lower one. */
export const MARGIN = 0.2;
/** Time for which a difference must last. When a shared dependency fails, the reports of all machines arrive within it. */
export const CONFIRM_MS = 3_000;

export const calculateRate = ({ responses, errors }: Counts): number => errors / Math.max(1, responses);

export const sumCounts = (counts: readonly Counts[]): Counts => ({
  responses: counts.reduce((sum, { responses }) => sum + responses, 0),
  errors: counts.reduce((sum, { errors }) => sum + errors, 0),
});

/** Reports whether responses would be clearly worse than faultless ones, given enough of those. */
export const hasManyErrors = (counts: Counts): boolean =>
  counts.errors >= ERRORS_MIN && calculateRate(counts) >= MARGIN;

/** On a quiet site, this holds long before there is evidence. */
export const isMostlyFailing = (counts: Counts): boolean => calculateRate(counts) > 0.5;

/** Stirling's series, which is accurate to 0.003 even for 1. */
const logFactorial = (n: number): number =>
  n === 0 ? 0 : n * Math.log(n) - n + Math.log(2 * Math.PI * n) / 2 + 1 / (12 * n);

/** Returns the logarithm of the e-value. */
export function weighEvidence(a: Counts, b: Counts): number {
  const weighAlone = ({ responses, errors }: Counts) =>
    logFactorial(errors) + logFactorial(responses - errors) - logFactorial(responses + 1);
  const { responses, errors } = sumCounts([a, b]);
  const weighShare = (count: number) => (count === 0 ? 0 : count * Math.log(count / responses));
  return weighAlone(a) + weighAlone(b) - weighShare(errors) - weighShare(responses - errors);
}

/** A clearly higher error rate. */
export interface Excess {
  readonly own: Counts;
  readonly others: Counts;
  /** False if the latest responses were fine, as after a warm-up. */
  readonly isOngoing: boolean;
}

type Responses = Pick<ResponseReport, "responses" | "errors" | "latest">;

/** Compares suspects with their peers. `witnesses` are the peers that still run. If they have just begun to fail too, the cause lies elsewhere. */
export function findExcess(
  suspects: readonly Responses[],
  peers: readonly Responses[],
  witnesses = peers,
): Excess | undefined {
  const sumLatest = (some: readonly Responses[]) => sumCounts(some.map(({ latest }) => latest));
  const [own, others] = [sumCounts(suspects), sumCounts(peers)];
  const [rate, usual] = [calculateRate(own), calculateRate(others)];
  const isLarge = rate - usual >= MARGIN && rate >= 2 * Math.max(usual, calculateRate(sumLatest(witnesses)));
  const isClear = isLarge && hasManyErrors(own) && weighEvidence(own, others) >= Math.log(EVIDENCE_MIN);
  return isClear ? { own, others, isOngoing: sumLatest(suspects).errors > 0 } : undefined;
}

/** Returns the part of a sentence that follows the name of the suspect. */
export const describeExcess = ({ own, others }: Excess, peers: string): string =>
  `answered ${own.errors} of ${own.responses} requests with a 5xx status or not at all, compared with ${others.errors} of ${others.responses} for ${peers}`;
