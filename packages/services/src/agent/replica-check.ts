import type { ServicesContext } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { formatErrorChain, type UnitName } from "@keelson/types";
import { routesOf } from "../core/names.ts";
import { isInService, noteCheck, type Readiness } from "../replicas/core/health/readiness.ts";
import { isReady } from "../replicas/core/health/report.ts";
import {
  calculateCheckDelayMs,
  findHealthSettings,
  PASSING,
  resolveHealthCheck,
} from "../replicas/core/health-check.ts";
import { explainWaitingSpare } from "../replicas/core/rollout/spares.ts";
import type { Installed, ReplicaHost } from "./host.ts";
import type { PortWatch } from "./port-watch.ts";
import { checkAwaitedPorts, probeReplica } from "./probes.ts";
import type { ProxyChecks } from "./proxy-checks.ts";

export interface ReplicaCheckOptions extends Pick<ServicesContext, "agent" | "clock" | "manager" | "signal"> {
  readonly view: ServiceView;
  readonly host: ReplicaHost;
  readonly ports: Pick<PortWatch, "look">;
  readonly proxyChecks: Pick<ProxyChecks, "judge">;
  /** See `ProxySync.sync`. */
  readonly sync: () => Promise<void>;
  readonly setReadiness: (readiness: Readiness) => void;
}

/** The longest time without a look at the replica and its settings. */
const LOOK_MS = 2_000;

/** The health check of one replica. While the replica is healthy, it leaves the checking to the proxy. */
export class ReplicaCheck {
  readonly #options: ReplicaCheckOptions;
  readonly #name: UnitName;
  readonly #replica: Installed;
  readonly #port: number | undefined;
  #count = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #isLeftToProxy = false;
  /** Whether the replica is a spare that has passed its last check, but may not become ready yet. */
  #isWaiting = false;

  constructor(options: ReplicaCheckOptions, name: UnitName, replica: Installed) {
    this.#options = options;
    this.#name = name;
    this.#replica = replica;
    this.#port = routesOf(replica.runtime, replica.autoPort).find(({ id }) =>
      replica.runtime.healthPath === undefined ? id !== "all" : id === "h0",
    )?.port;
  }

  /** Whether the replica is up, and therefore needs its check. */
  get isNeeded(): boolean {
    const { host, signal } = this.#options;
    return host.state.replicas[this.#name] === this.#replica && this.#replica.readiness.isUp && !signal.aborted;
  }

  /** Checks the replica if that is due, and returns the time until the next call. */
  async round(): Promise<number> {
    const { view, clock, proxyChecks, setReadiness } = this.#options;
    const replica = this.#replica;
    const readSettings = () => findHealthSettings(view, this.#name, replica.hash);
    const check = resolveHealthCheck(readSettings());
    const { readiness } = replica;
    // A replica without a port has nothing left to check once it is ready.
    const verdict =
      this.#port === undefined || readiness.end === "completed"
        ? PASSING
        : proxyChecks.judge(this.#name, replica, check);
    const isWell = isReady(readiness) && readiness.failures === 0 && replica.unrouted === undefined;
    if (this.#isLeftToProxy && isWell && verdict?.isPassing === false) {
      // The check of fleetd continues where the proxy's has failed, and finds the reason.
      setReadiness({ ...readiness, failures: verdict.failures });
      this.#checkedMs = Number.NEGATIVE_INFINITY;
    }
    this.#isLeftToProxy = isWell && verdict?.isPassing === true;
    if (this.#isLeftToProxy) {
      setReadiness(noteCheck(readiness, undefined, clock.wallMs(), check.retries));
      this.#checkedMs = clock.monotonicMs();
      return LOOK_MS;
    }
    if (this.#isWaiting && explainWaitingSpare(view, this.#name) === undefined)
      this.#checkedMs = Number.NEGATIVE_INFINITY;
    // A restart or a changed setting shortens a long interval.
    const calculateLeftMs = () => {
      const progress = { count: this.#count - 1, hasPath: replica.runtime.healthPath !== undefined };
      return this.#checkedMs + calculateCheckDelayMs(readSettings(), replica.readiness, progress) - clock.monotonicMs();
    };
    if (calculateLeftMs() <= 0) await this.#check(check);
    return Math.max(0, Math.min(LOOK_MS, calculateLeftMs()));
  }

  async #check({ timeoutMs, retries }: { timeoutMs: number; retries: number }): Promise<void> {
    const { view, clock, ports, setReadiness } = this.#options;
    const [name, replica] = [this.#name, this.#replica];
    const { invocationId } = replica.readiness;
    const found =
      this.#port === undefined
        ? await checkAwaitedPorts(this.#options, name, replica)
        : await probeReplica(this.#options, name, replica, this.#port, timeoutMs);
    const problem = replica.readiness.end === "completed" ? undefined : found;
    this.#count++;
    const isFirstPass = problem === undefined && !isInService(replica.readiness);
    const healthReason = isFirstPass ? explainWaitingSpare(view, name) : undefined;
    // Services that wait for this one connect as soon as it is ready.
    if (problem === undefined && healthReason === undefined && !isReady(replica.readiness))
      await ports.look(name, replica);
    if (!this.isNeeded || invocationId !== replica.readiness.invocationId) return;
    this.#isWaiting = healthReason !== undefined;
    if (healthReason !== undefined) setReadiness({ ...replica.readiness, healthReason, isUnresponsive: false });
    else setReadiness(noteCheck(replica.readiness, problem, clock.wallMs(), retries));
    if (replica.unrouted !== undefined) await this.#route();
    this.#checkedMs = clock.monotonicMs();
  }

  /** Adds a replica that has become healthy to the proxy, and then tells the other machines. */
  async #route(): Promise<void> {
    const { agent, sync } = this.#options;
    const replica = this.#replica;
    try {
      await sync();
      replica.unrouted = undefined;
      // Saves that, or the next fleetd would take the replica out of the other proxies.
      await sync();
    } catch (error) {
      replica.unrouted = { ...replica.unrouted, reason: formatErrorChain(error) };
    }
    agent.republish(this.#name);
  }
}
