import { ABANDONED_MS, generalizePath } from "./core/outcomes.ts";
import type { Failure } from "./port.ts";

const FAILURES_MAX = 40;

/** A request that has not ended well. */
export interface Incident extends Omit<Failure, "path"> {
  readonly service: string;
  /** Whether it entered the cluster through this proxy. */
  readonly isEntry: boolean;
  /** The replica on this machine that got it. */
  readonly slot?: number;
  readonly target?: string;
  /** Set if its client left before a response. */
  readonly waitedMs?: number;
  /** The part of its time that it spent in a queue of this proxy. */
  readonly queuedMs?: number;
}

interface Entry {
  abandoned: number;
  waitedMs: number;
  /** The oldest first. */
  readonly failures: Map<string, Failure>;
  readonly abandonedBySlot: Map<number, number>;
}

/** Keeps what the counters of a proxy cannot tell: which requests were abandoned, and which clients and paths have failed. */
export class FailureLog {
  readonly #services = new Map<string, Entry>();

  add({ service, isEntry, slot, target, waitedMs, queuedMs = 0, atMs, client }: Incident): void {
    if (waitedMs !== undefined && waitedMs < ABANDONED_MS) return;
    const create = () => ({ abandoned: 0, waitedMs: 0, failures: new Map(), abandonedBySlot: new Map() });
    const entry = this.#services.getOrInsertComputed(service, create);
    // A replica is not to blame for the time before it got the request.
    if (waitedMs !== undefined && slot !== undefined && waitedMs - queuedMs >= ABANDONED_MS)
      entry.abandonedBySlot.set(slot, this.countAbandoned(service, slot) + 1);
    if (!isEntry) return;
    entry.abandoned += Number(waitedMs !== undefined);
    entry.waitedMs += waitedMs ?? 0;
    const path = target && generalizePath(target);
    const key = `${client} ${path}`;
    entry.failures.delete(key);
    entry.failures.set(key, { atMs, client, path });
    if (entry.failures.size > FAILURES_MAX) entry.failures.delete(entry.failures.keys().next().value ?? "");
  }

  countAbandoned(service: string, slot: number): number {
    return this.#services.get(service)?.abandonedBySlot.get(slot) ?? 0;
  }

  /** Returns the part of a service's traffic that this log knows. */
  read(service: string): { abandoned: number; waitedMs: number; failures: Failure[] } {
    const { abandoned = 0, waitedMs = 0, failures } = this.#services.get(service) ?? {};
    return { abandoned, waitedMs, failures: [...(failures?.values() ?? [])] };
  }

  /** Forgets all other services. */
  keep(services: ReadonlySet<string>): void {
    for (const name of this.#services.keys()) if (!services.has(name)) this.#services.delete(name);
  }
}
