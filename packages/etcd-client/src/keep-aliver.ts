import type { BidiCall, Metadata } from "@keelson/grpc";
import { Status } from "@keelson/grpc";
import { holdProcess } from "@keelson/log/system";
import {
  type LeaseKeepAliveRequestSchema,
  type LeaseKeepAliveResponse,
  type LeaseKeepAliveResponseSchema,
  Lease as LeaseService,
} from "@keelson/proto";
import type { Backoff, Clock, LeaseId, Logger } from "@keelson/types";
import type { Caller } from "./caller.ts";
import type { Endpoint } from "./endpoint.ts";
import { EtcdError } from "./errors.ts";
import type { HeldLease } from "./held-lease.ts";
import { toEtcdError } from "./to-etcd-error.ts";
import type { CallLimits } from "./types.ts";

type Call = BidiCall<typeof LeaseKeepAliveRequestSchema, typeof LeaseKeepAliveResponseSchema>;

interface Entry {
  readonly lease: HeldLease;
  /** Send times of the unanswered requests on the current stream, oldest first. */
  sentMs: number[];
  nextMs: number;
}

/** The least time between two rounds of renewals, which limits the work of a client with many leases. */
const TICK_MS = 100;
/** Delay of the timer from which this process counts as having been paused. */
const PAUSE_MS = 250;
/** Time for which a server may leave renewals unanswered. It doubles while no server answers in time. */
const PATIENCE_MIN_MS = 2_000;

/**
 * Renews all leases of a client on one stream, each after a third of its TTL. If a server does not answer, the client
 * switches to another one early enough for two more attempts before the lease expires.
 */
export class KeepAliver {
  readonly #caller: Caller;
  readonly #backoff: Backoff;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #entries = new Map<LeaseId, Entry>();
  readonly #abort = new AbortController();
  #call: Call | undefined;
  #timer: Disposable | undefined;
  /** The time at which `#timer` fires. */
  #wakeMs = Number.POSITIVE_INFINITY;
  #patienceMs = PATIENCE_MIN_MS;
  #running = false;
  /** Keeps the process alive as long as the client holds leases. */
  #hold: Disposable | undefined;

  constructor(caller: Caller, backoff: Backoff, clock: Clock, logger: Logger) {
    this.#caller = caller;
    this.#backoff = backoff;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Renews the lease until it is removed or lost. */
  add(lease: HeldLease): void {
    if (this.#abort.signal.aborted) lease.lose("closed");
    if (lease.lost.aborted) return;
    // The server granted this id again, so the lease that had it is gone.
    this.#entries.get(lease.id)?.lease.lose("gone");
    const nextMs = this.#clock.monotonicMs() + periodMs(lease);
    this.#entries.set(lease.id, { lease, sentMs: [], nextMs });
    lease.lost.addEventListener("abort", () => this.remove(lease), { once: true });
    this.#hold ??= holdProcess();
    this.#wakeAt(nextMs);
    if (!this.#running) void this.#run();
  }

  remove(lease: HeldLease): void {
    this.#entries.delete(lease.id);
    if (this.#entries.size > 0) return;
    this.#stopTimer();
    this.#hold?.[Symbol.dispose]();
    this.#hold = undefined;
    this.#call?.cancel();
  }

  /**
   * Renews any lease once, on a stream of its own. Resolves with the new TTL in seconds; 0 if the lease does not exist.
   */
  once(id: LeaseId, limits: CallLimits): Promise<number> {
    return this.#caller.at(undefined, limits, async (endpoint, options) => {
      const call = endpoint.channel.bidi(LeaseService.method.leaseKeepAlive, options);
      try {
        await call.send({ ID: id });
        const step = await call.next();
        if (step.done === true) {
          throw new EtcdError("ERR_UNAVAILABLE", "the server ended the keep-alive stream", {
            status: Status.UNAVAILABLE,
          });
        }
        return Number(step.value.TTL);
      } catch (error) {
        throw toEtcdError(error, { write: true, endpoint: endpoint.url });
      } finally {
        call.cancel();
      }
    });
  }

  close(): void {
    this.#abort.abort();
    this.#stopTimer();
    for (const { lease } of this.#entries.values()) lease.lose("closed");
    this.#call?.cancel();
  }

  async #run(): Promise<void> {
    this.#running = true;
    while (this.#entries.size > 0 && !this.#abort.signal.aborted) {
      let endpoint: Endpoint | undefined;
      let metadata: Metadata | undefined;
      try {
        endpoint = await this.#caller.pool.pick(new Set(), this.#abort.signal);
        metadata = await this.#caller.metadata(endpoint, {}, { hasleader: "true" });
        await this.#serve(endpoint, metadata);
      } catch (error) {
        this.#onStreamError(error, endpoint, metadata?.get("token"));
      }
      this.#call = undefined;
      for (const entry of this.#entries.values()) {
        // Renewals that were sent may be lost: renew as soon as there is a new stream.
        if (entry.sentMs.length > 0) entry.nextMs = this.#clock.monotonicMs();
        entry.sentMs = [];
      }
      if (this.#entries.size > 0) await this.#backoff.wait(this.#abort.signal);
    }
    this.#running = false;
  }

  async #serve(endpoint: Endpoint, metadata: Metadata): Promise<void> {
    const call = endpoint.channel.bidi(LeaseService.method.leaseKeepAlive, { metadata });
    this.#call = call;
    this.#tick();
    for await (const response of call) {
      this.#onResponse(response);
      this.#backoff.reset();
      this.#caller.pool.worked(endpoint);
    }
    if (this.#entries.size > 0) this.#caller.pool.failed(endpoint);
  }

  /** Sends the renewals that are due, and sets the timer for the next one. Without a stream, `#serve` calls it when there is a new one. */
  #tick(): void {
    const wasPaused = this.#clock.monotonicMs() - this.#wakeMs > PAUSE_MS;
    this.#stopTimer();
    const call = this.#call;
    if (call === undefined) return;
    const now = this.#clock.monotonicMs();
    let wakeMs = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries.values()) {
      // After a pause of this process, the timer runs before the answers that are waiting have been read.
      if (now >= this.#giveUpMs(entry) && !wasPaused) {
        this.#logger.debug("lease renewal not answered", { lease: entry.lease.id });
        this.#patienceMs = Math.max(this.#patienceMs, Math.min(2 * this.#patienceMs, periodMs(entry.lease)));
        call.cancel(); // `#run` continues on another endpoint
        return;
      }
      if (now >= entry.nextMs) {
        entry.nextMs = now + periodMs(entry.lease);
        entry.sentMs.push(now);
        void call.send({ ID: entry.lease.id });
      }
      wakeMs = Math.min(wakeMs, entry.nextMs, this.#giveUpMs(entry));
    }
    this.#wakeAt(Math.max(wakeMs, now + TICK_MS));
  }

  /** Returns the time at which the stream is given up unless the oldest renewal of a lease has been answered. */
  #giveUpMs({ lease, sentMs: [oldest = Number.POSITIVE_INFINITY] }: Entry): number {
    // A new stream to the only server would wait just as long, and the answers on the old stream would be lost.
    if (this.#caller.pool.size === 1) return Number.POSITIVE_INFINITY;
    return oldest + Math.min(this.#patienceMs, periodMs(lease));
  }

  #wakeAt(atMs: number): void {
    if (atMs >= this.#wakeMs) return;
    this.#stopTimer();
    this.#wakeMs = atMs;
    this.#timer = this.#clock.after(Math.ceil(atMs - this.#clock.monotonicMs()), () => this.#tick());
  }

  #stopTimer(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#wakeMs = Number.POSITIVE_INFINITY;
  }

  #onResponse(response: LeaseKeepAliveResponse): void {
    const entry = this.#entries.get(response.ID);
    const sentMs = entry?.sentMs.shift();
    if (entry === undefined || sentMs === undefined) return;
    if (this.#clock.monotonicMs() - sentMs < PATIENCE_MIN_MS / 4) this.#patienceMs = PATIENCE_MIN_MS;
    if (response.TTL <= 0n) entry.lease.lose("gone");
    else entry.lease.renewed(sentMs, Number(response.TTL));
  }

  #onStreamError(raw: unknown, endpoint: Endpoint | undefined, token: string | undefined): void {
    if (this.#entries.size === 0 || this.#abort.signal.aborted) return;
    const error = toEtcdError(raw);
    this.#logger.debug("lease keep-alive stream lost", { endpoint: endpoint?.url, leases: this.#entries.size, error });
    const renewed = this.#caller.login.renews(error, token);
    if (!renewed && endpoint !== undefined) this.#caller.pool.failed(endpoint);
  }
}

function periodMs(lease: HeldLease): number {
  return (lease.ttl * 1_000) / 3;
}
