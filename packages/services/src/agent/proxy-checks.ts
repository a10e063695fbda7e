import { type ServicesContext, Trigger } from "@keelson/fleet/internal";
import type { FailedChecks, Proxy } from "@keelson/proxy";
import type { HealthCheck } from "@keelson/proxy/core";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { judgeByProxy, type ProxyVerdict } from "../replicas/core/health-check.ts";
import type { Installed, ReplicaHost } from "./host.ts";

interface Options extends Pick<ServicesContext, "loops"> {
  readonly host: Pick<ReplicaHost, "state">;
  readonly proxy: Proxy;
}

/** The proxy announces only failures, so its results are read at this interval until all replicas pass again. */
const RECOVERY_MS = 2_000;
/** The pause before fleetd subscribes again, for example after a reload. */
const RESUBSCRIBE_MS = 2_000;

/** Follows the proxy's health checks of the replicas on this machine, so that fleetd need not repeat them. */
export class ProxyChecks {
  /** Announces new results. */
  readonly changes = new Trigger();
  readonly #options: Options;
  readonly #alerts = new Trigger();
  #isSubscribed = false;
  /** Undefined while the results are not known. */
  #failed: FailedChecks | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { loops, proxy } = this.#options;
    if (proxy.checks === undefined) return;
    const subscribing = { round: () => this.#subscribe(signal), restMs: 100, hangMs: Number.POSITIVE_INFINITY };
    const reading = { round: () => this.#read(), restMs: 100, wakeOn: [this.#alerts] };
    await Promise.all([
      loops.run({ name: "subscription to the proxy's checks", ...subscribing }, signal),
      loops.run({ name: "reading of the proxy's checks", ...reading }, signal),
    ]);
  }

  /** Returns what the proxy finds. It is undefined unless the proxy makes the same check that fleetd would. */
  judge(name: UnitName, replica: Installed, check: HealthCheck): ProxyVerdict | undefined {
    const { service = "", index = 0 } = parseReplicaUnit(name) ?? {};
    const proxied = this.#options.host.state.table?.services.find((one) => one.name === service);
    if (this.#failed === undefined || proxied === undefined) return undefined;
    const own = { index, address: replica.address, healthPath: replica.runtime.healthPath, check };
    return judgeByProxy(proxied, own, this.#failed.get(service)?.get(index));
  }

  async #subscribe(signal: AbortSignal): Promise<number> {
    const { host, proxy } = this.#options;
    if (host.state.table === undefined) return RESUBSCRIBE_MS;
    await proxy.checks?.watch(() => {
      this.#isSubscribed = true;
      this.#alerts.raise();
    }, signal);
    this.#isSubscribed = false;
    this.#set(undefined);
    return RESUBSCRIBE_MS;
  }

  async #read(): Promise<number> {
    if (!this.#isSubscribed) return Number.POSITIVE_INFINITY;
    // The loop of the proxy reports why it does not answer.
    const failed = await this.#options.proxy.checks?.readFailed().catch(() => undefined);
    this.#set(this.#isSubscribed ? failed : undefined);
    return failed?.size === 0 ? Number.POSITIVE_INFINITY : RECOVERY_MS;
  }

  #set(failed: FailedChecks | undefined): void {
    this.#failed = failed;
    this.changes.raise();
  }
}
