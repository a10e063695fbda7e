import { Trigger } from "@keelson/fleet/internal";
import type { FailedCheck, FailedChecks, ProxyChecks } from "@keelson/proxy";

/** The health checks of a proxy, whose results a test decides. Like HAProxy, it announces failures, but not recoveries. */
export class SimProxyChecks implements ProxyChecks {
  readonly #alerts = new Trigger();
  readonly #stop = new AbortController();
  #failed: FailedChecks = new Map();

  async watch(fn: () => void, signal: AbortSignal): Promise<void> {
    const ended = AbortSignal.any([signal, this.#stop.signal]);
    if (ended.aborted) return;
    using _ = this.#alerts.subscribe(fn);
    fn();
    await new Promise((resolve) => ended.addEventListener("abort", resolve));
  }

  async readFailed(): Promise<FailedChecks> {
    return this.#failed;
  }

  fail(service: string, slot: number, kind: FailedCheck): void {
    this.#failed = new Map([[service, new Map([[slot, kind]])]]);
    this.#alerts.raise();
  }

  recover(): void {
    this.#failed = new Map();
  }

  stop(): void {
    this.#stop.abort();
  }
}
