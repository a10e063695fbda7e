import { type Clock, type Logger, sleep } from "@keelson/types";
import type { Drainer, DrainStore, Workload } from "../ports.ts";

export const POLL_MS = 2_000;
/** Default of {@link DrainOptions.blockedMs}. A machine that is not drained takes work again within a minute. */
const BLOCKED_MS = 45_000;
const NAMES_MAX = 3;

/** Options of {@link Drain}. */
export interface DrainOptions {
  readonly drainers: readonly Drainer[];
  readonly store: DrainStore;
  /** Limit for the drain, and for the wait for what it has evicted. */
  readonly timeoutMs: number;
  /** Time for which budgets may hold back all that is left. */
  readonly blockedMs?: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The wish to reboot. */
export interface DrainRequest {
  readonly signal: AbortSignal;
  /** Whether an operator asked for it. A scheduler that does not answer is then left out: a rollback may be what repairs it. */
  readonly isForced: boolean;
}

/** Reports what a step waits for. */
export type Report = (note: string) => void;

/** The steps of a drain. Its record is saved before the first cordon and deleted last, so each step can be repeated after a crash. */
export class Drain {
  readonly #options: DrainOptions;

  constructor(options: DrainOptions) {
    this.#options = options;
  }

  /** Reports whether a drain has begun and not been ended. */
  async isOpen(): Promise<boolean> {
    return (await this.#options.store.load()) !== undefined;
  }

  /** Returns what would keep a drain from beginning. */
  async blocker(request: DrainRequest): Promise<string | undefined> {
    return blockerOf([...(await this.#inspect(request)).values()].flat());
  }

  /** Empties the machine. Returns why it gave up; the caller then has to {@link undo} it. */
  async run(report: Report, request: DrainRequest): Promise<string | undefined> {
    const { store, clock, timeoutMs, blockedMs = BLOCKED_MS } = this.#options;
    const { signal } = request;
    const found = await this.#inspect(request);
    const blocker = blockerOf([...found.values()].flat());
    if (found.size === 0 || blocker !== undefined) return blocker;
    const claims = [...found].map(([{ name }, all]) => [name, [...new Set(all.flatMap(({ claim }) => claim ?? []))]]);
    await store.save({ ...(await store.load()), ...Object.fromEntries(claims) });
    const startMs = clock.monotonicMs();
    const leftOf = new Map<Drainer, readonly Workload[]>();
    for (let movedMs = startMs; ; await this.#pause(signal)) {
      for (const drainer of found.keys()) leftOf.set(drainer, await drainer.evict(signal, leftOf.get(drainer)));
      const left = [...leftOf.values()].flat();
      if (left.length === 0) return undefined;
      const nowMs = clock.monotonicMs();
      const leaving = left.filter((one) => one.blocker === undefined).map(({ name }) => name);
      if (leaving.length > 0) movedMs = nowMs;
      const note = leaving.length > 0 ? `${listOf(leaving)} not stopped yet` : blockerOf(left);
      if (nowMs - movedMs >= blockedMs || nowMs - startMs >= timeoutMs) return note;
      report(`draining: ${note}`);
    }
  }

  /** Ends a drain that no reboot has followed. */
  async undo(signal: AbortSignal): Promise<void> {
    const parts = await this.#parts();
    if (parts === undefined) return;
    // One scheduler that is away must not keep the cordon of the other.
    const results = await Promise.allSettled(parts.map(({ drainer }) => drainer.uncordon(signal)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    await this.#options.store.save(undefined);
  }

  /** Ends a drain after the boot: waits for the machine without a limit, uncordons it, and waits for what was evicted. */
  async finish(report: Report, signal: AbortSignal): Promise<void> {
    const { store, clock, logger, timeoutMs } = this.#options;
    const parts = await this.#parts();
    if (parts === undefined) return;
    for (const { drainer } of parts) {
      for (let why = await drainer.whyNotReady(signal); why !== undefined; why = await drainer.whyNotReady(signal)) {
        report(why);
        await this.#pause(signal);
      }
      // Before the wait, since this may be the only machine that fits what was evicted.
      await drainer.uncordon(signal);
    }
    const endMs = clock.monotonicMs() + timeoutMs;
    for (; ; await this.#pause(signal)) {
      const missing = (await Promise.all(parts.map(({ drainer, claims }) => drainer.missing(claims, signal)))).flat();
      if (missing.length === 0) break;
      if (clock.monotonicMs() >= endMs) {
        logger.warn("evicted work does not run again; the next machine may update", { missing: listOf(missing) });
        break;
      }
      report(`${listOf(missing)} not running again yet`);
    }
    await store.save(undefined);
  }

  async #inspect({ signal, isForced }: DrainRequest): Promise<Map<Drainer, readonly Workload[]>> {
    const found = new Map<Drainer, readonly Workload[]>();
    for (const drainer of this.#options.drainers) {
      const workloads = await drainer.inspect(signal).catch((error: unknown) => {
        if (!isForced || signal.aborted) throw error;
        this.#options.logger.warn("going on without a drain, as an operator has asked for the reboot", { error });
      });
      if (workloads !== undefined) found.set(drainer, workloads);
    }
    return found;
  }

  /** Returns the drainers of the open drain. */
  async #parts(): Promise<{ readonly drainer: Drainer; readonly claims: readonly string[] }[] | undefined> {
    const record = await this.#options.store.load();
    if (record === undefined) return undefined;
    return this.#options.drainers.flatMap((drainer) => {
      const claims = record[drainer.name];
      return claims === undefined ? [] : { drainer, claims };
    });
  }

  async #pause(signal: AbortSignal): Promise<void> {
    await sleep(this.#options.clock, POLL_MS, signal);
    signal.throwIfAborted();
  }
}

function blockerOf(workloads: readonly Workload[]): string | undefined {
  const found = workloads.find(({ blocker }) => blocker !== undefined);
  return found && `${found.name} cannot leave: ${found.blocker}`;
}

function listOf(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
  return `${names.slice(0, NAMES_MAX).join(", ")}${more}`;
}
