import { assert, type Clock, type LeaseId, type Revision, sleep } from "@keelson/types";
import { LeaseGoneError, StoreCompactedError, StoreUnavailableError } from "../errors.ts";
import {
  type CommitResult,
  type Condition,
  type CoordinationStore,
  type KeyRange,
  type Leadership,
  type Session,
  type Snapshot,
  TXN_OPS_MAX,
  type WatchBatch,
  type Write,
} from "../port.ts";
import type { MemoryEtcd } from "./memory-etcd.ts";
import { MemorySession } from "./memory-session.ts";

/** Options of {@link MemoryStore}. */
export interface MemoryStoreOptions {
  /** One-way delay of the network; a function returns another one for each message. Default 0. */
  readonly latencyMs?: number | (() => number);
  /**
   * Maximum one-way delay that the client waits for. The outcome of a slower request is unknown: it is applied when it
   * arrives, perhaps after later ones. Default 5 s.
   */
  readonly timeoutMs?: number;
  /** The clock of the client. Default: the clock of the store. */
  readonly clock?: Clock;
}

/** A client of a {@link MemoryEtcd} with a simulated connection, which tests can slow down and cut. */
export class MemoryStore implements CoordinationStore {
  readonly #etcd: MemoryEtcd;
  readonly #clock: Clock;
  readonly #latencyMs: () => number;
  readonly #timeoutMs: number;
  readonly #wakers = new Set<() => void>();
  #isConnected = true;

  constructor(etcd: MemoryEtcd, { latencyMs = 0, timeoutMs = 5_000, clock = etcd.clock }: MemoryStoreOptions = {}) {
    this.#etcd = etcd;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#latencyMs = typeof latencyMs === "number" ? () => latencyMs : latencyMs;
  }

  /** False while nothing gets through in either direction. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** Cuts or restores the connection. */
  setConnected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    for (const wake of this.#wakers) wake();
  }

  /** Runs `fn` on the server as one request, with the delays and losses of the connection. */
  async call<T>(fn: (etcd: MemoryEtcd) => T, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    const latencyMs = this.#latencyMs();
    if (latencyMs > this.#timeoutMs) return await this.#timeOut(fn, latencyMs);
    await this.#travel(latencyMs);
    if (!this.#isReachable()) throw new StoreUnavailableError("store cannot be reached");
    const result = fn(this.#etcd);
    const backMs = this.#latencyMs();
    await this.#travel(Math.min(backMs, this.#timeoutMs));
    if (backMs <= this.#timeoutMs && this.#isReachable()) return result;
    throw new StoreUnavailableError("store did not answer", true);
  }

  read(ranges: readonly KeyRange[], signal?: AbortSignal): Promise<Snapshot> {
    return this.call((etcd) => etcd.read(ranges), signal);
  }

  async *watch(prefix: string, afterRevision: Revision, signal: AbortSignal): AsyncIterable<WatchBatch> {
    for (let after = afterRevision; !signal.aborted; ) {
      const batch = this.#isReachable() ? this.#etcd.since(prefix, after) : undefined;
      if (batch === undefined) {
        await this.#nextChange(signal);
        if (!signal.aborted) await this.#travel(this.#latencyMs());
        continue;
      }
      after = batch.revision;
      if (batch.events.length > 0) yield batch;
    }
  }

  async changed(prefix: string, afterRevision: Revision, signal: AbortSignal): Promise<void> {
    try {
      for await (const _ of this.watch(prefix, afterRevision, signal)) return;
    } catch (error) {
      if (!(error instanceof StoreCompactedError)) throw error;
    }
  }

  async commit(
    conditions: readonly Condition[],
    writes: readonly Write[],
    signal?: AbortSignal,
  ): Promise<CommitResult> {
    assert(conditions.length <= TXN_OPS_MAX && writes.length <= TXN_OPS_MAX, "a transaction is not too large");
    return await this.call((etcd) => etcd.commit(conditions, writes), signal);
  }

  grant(ttlS: number, signal?: AbortSignal): Promise<{ id: LeaseId; ttlS: number }> {
    return this.call((etcd) => etcd.grant(ttlS), signal);
  }

  keepAlive(id: LeaseId, signal?: AbortSignal): Promise<number> {
    return this.call((etcd) => etcd.keepAlive(id), signal);
  }

  revoke(id: LeaseId, signal?: AbortSignal): Promise<void> {
    return this.call((etcd) => etcd.revoke(id), signal);
  }

  async openSession(ttlMs: number): Promise<Session> {
    const { id } = await this.grant(ttlMs / 1_000);
    return new MemorySession(this, this.#clock, id, ttlMs);
  }

  async campaign(session: Session, name: string, value: string, signal: AbortSignal): Promise<Leadership> {
    const { lease, lost } = session;
    const key = `${name}/${lease.toString(16)}`;
    const ended = AbortSignal.any([signal, lost]);
    await this.commit([{ key, createRevision: 0 }], [{ type: "put", key, value, lease }]);
    for (;;) {
      const { entries, revision } = await this.read([{ prefix: `${name}/` }]);
      const first = entries.toSorted((a, b) => a.createRevision - b.createRevision)[0];
      if (first?.key === key) return { key, createRevision: first.createRevision };
      await this.changed(`${name}/`, revision, ended);
      signal.throwIfAborted();
      if (lost.aborted) throw new LeaseGoneError("lease ended while waiting to become leader");
    }
  }

  #isReachable(): boolean {
    return this.#isConnected && this.#etcd.isUp;
  }

  async #travel(ms: number): Promise<void> {
    if (ms > 0) await sleep(this.#clock, ms);
  }

  async #timeOut(fn: (etcd: MemoryEtcd) => unknown, latencyMs: number): Promise<never> {
    this.#clock.after(latencyMs, () => {
      try {
        if (this.#isReachable()) fn(this.#etcd);
      } catch {
        // Refused; the client no longer waits for the answer.
      }
    });
    await sleep(this.#clock, this.#timeoutMs);
    throw new StoreUnavailableError("store did not answer in time", true);
  }

  /** Resolves at the next change of the store or of the connection, or when the signal aborts. */
  #nextChange(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        observer[Symbol.dispose]();
        this.#wakers.delete(wake);
        signal.removeEventListener("abort", wake);
        resolve();
      };
      const observer = this.#etcd.onChange(wake);
      this.#wakers.add(wake);
      signal.addEventListener("abort", wake);
    });
  }
}
