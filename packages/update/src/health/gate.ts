import { type Clock, formatErrorChain, type Logger, sleep } from "@keelson/types";
import type { CheckResult, GateReport, HealthGate } from "../ports.ts";

const AGAIN_MIN_MS = 500;
const AGAIN_MAX_MS = 10_000;
const DETAIL_MAX = 1_000;

/** Result of one run of a check. */
export interface Verdict {
  readonly outcome: "passed" | "failed" | "skipped";
  readonly detail: string;
  /** What has failed, if the check has parts that fail independently, such as units. */
  readonly parts?: readonly string[];
}

/** A health check. */
export interface Check {
  readonly name: string;
  /** Whether the gate fails with this check. Other checks run once and are only reported. */
  readonly isRequired: boolean;
  /** Name of a check without which this one cannot pass. If that check is excused, so is this one. */
  readonly needs?: string;
  /** Runs the check once. A rejection counts as failed. */
  look(signal: AbortSignal): Promise<Verdict>;
}

/** Returns the current checks, which may come from files. */
export type CheckSource = (run?: { readonly isTrial: boolean }) => Promise<readonly Check[]>;

/**
 * Runs all checks concurrently. A required check is repeated until it passes, since services need time to start, or until the deadline, when
 * the gate fails. Excused failures are only reported. The gate ends at the deadline even if a check ignores its signal.
 */
export class LocalHealthGate implements HealthGate {
  readonly #sources: readonly CheckSource[];
  readonly #clock: Clock;
  readonly #logger: Logger;

  constructor(sources: readonly CheckSource[], clock: Clock, logger: Logger) {
    this.#sources = sources;
    this.#clock = clock;
    this.#logger = logger;
  }

  async run(options: Parameters<HealthGate["run"]>[0]): Promise<GateReport> {
    const { deadlineMs, excused = [], signal } = options;
    const late = new AbortController();
    using _deadline = this.#clock.after(deadlineMs, () => late.abort());
    const until = AbortSignal.any([late.signal, signal]);
    const checks = (await Promise.all(this.#sources.map((source) => source(options)))).flat();
    const runs = await Promise.all(checks.map((check) => this.#run(check, excused, until)));
    signal.throwIfAborted();
    const results = runs.map(({ result }) => result);
    const red = runs.filter(({ isRed }) => isRed).map(({ result }) => result);
    for (const { name, outcome, detail } of results) {
      if (outcome !== "passed" && outcome !== "skipped")
        this.#logger.warn("health check failed", { name, outcome, detail });
    }
    const reason = red.map((r) => `${r.name}: ${r.detail}`).join("; ");
    const failures = runs.flatMap((run) => run.failures);
    return { isGreen: red.length === 0, reason, results, ...(failures.length === 0 ? {} : { failures }) };
  }

  async #run(check: Check, excused: readonly string[], until: AbortSignal) {
    const isExcused = excused.some((name) => name === check.name || name === check.needs);
    const isRed = (verdict: Verdict) =>
      !isExcused && failuresOf(check, verdict).some((name) => !excused.includes(name));
    const startMs = this.#clock.monotonicMs();
    let verdict: Verdict = { outcome: "failed", detail: "no result before the deadline" };
    let hasAnswered = false;
    for (let waitMs = AGAIN_MIN_MS; !until.aborted; waitMs = Math.min(2 * waitMs, AGAIN_MAX_MS)) {
      const looked = await this.#look(check, until);
      // A run that the deadline interrupted is less informative than the previous one.
      if (looked !== undefined || !hasAnswered) verdict = looked ?? verdict;
      hasAnswered ||= looked !== undefined;
      if (!isRed(verdict)) break;
      await sleep(this.#clock, waitMs, until);
    }
    const isLate = verdict.outcome === "failed" && !hasAnswered;
    const result: CheckResult = {
      name: check.name,
      isRequired: check.isRequired,
      outcome: isLate ? "timed-out" : verdict.outcome,
      tookMs: Math.round(this.#clock.monotonicMs() - startMs),
      detail: verdict.detail.slice(-DETAIL_MAX),
    };
    return { result, failures: failuresOf(check, verdict), isRed: isRed(verdict) };
  }

  /** Runs a check once. Returns undefined at the deadline, even if the check ignores its signal. */
  async #look(check: Check, until: AbortSignal): Promise<Verdict | undefined> {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    const onLate = () => resolve(undefined);
    until.addEventListener("abort", onLate, { once: true });
    try {
      return await Promise.race([check.look(until), promise]);
    } catch (error) {
      return until.aborted ? undefined : { outcome: "failed", detail: formatErrorChain(error) };
    } finally {
      until.removeEventListener("abort", onLate);
    }
  }
}

function failuresOf({ name, isRequired }: Check, { outcome, parts }: Verdict): string[] {
  if (!isRequired || outcome !== "failed") return [];
  return parts === undefined ? [name] : parts.map((part) => `${name}/${part}`);
}
