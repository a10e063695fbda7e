import type { Clock, LeaseId } from "@keelson/types";
import { LeaseGoneError } from "../errors.ts";
import type { CoordinationStore, Session } from "../port.ts";

/** A lease that is renewed three times in its time to live, as etcd's client does. */
export class MemorySession implements Session {
  readonly lease: LeaseId;
  readonly #store: Pick<CoordinationStore, "keepAlive" | "revoke">;
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #lost = new AbortController();
  readonly #renewals: Disposable;
  #renewedAtMs: number;

  constructor(store: Pick<CoordinationStore, "keepAlive" | "revoke">, clock: Clock, lease: LeaseId, ttlMs: number) {
    this.lease = lease;
    this.#store = store;
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#renewedAtMs = clock.monotonicMs();
    this.#renewals = clock.every(ttlMs / 3, () => void this.#renew());
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  async close({ revoke }: { readonly revoke: boolean }): Promise<void> {
    this.#renewals[Symbol.dispose]();
    if (!revoke) return;
    await this.#store.revoke(this.lease).catch(() => {});
    this.#end();
  }

  async #renew(): Promise<void> {
    const sentAtMs = this.#clock.monotonicMs();
    try {
      if ((await this.#store.keepAlive(this.lease)) > 0) this.#renewedAtMs = sentAtMs;
      else this.#end();
    } catch {
      if (this.#clock.monotonicMs() - this.#renewedAtMs >= this.#ttlMs) this.#end();
    }
  }

  #end(): void {
    this.#renewals[Symbol.dispose]();
    this.#lost.abort(new LeaseGoneError("lease has ended"));
  }
}
