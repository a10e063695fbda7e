import type { ServicesContext } from "@keelson/fleet/internal";
import type { OutcomesBySlot, Proxy } from "@keelson/proxy";
import { isHttp, NO_OUTCOMES, type RouteId } from "@keelson/proxy/core";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { ResponseReport } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit, SURGE } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { routesOf } from "../core/names.ts";
import { instancesOf } from "../core/units.ts";
import { isEjected } from "../replicas/core/error-rates/ejections.ts";
import { ReportThrottle, readReports } from "../replicas/core/error-rates/reports.ts";
import { OutcomeLog, type Reading } from "../replicas/core/health/outcomes.ts";
import { canFailOpen } from "../replicas/core/health/readiness.ts";
import { type Evidence, failsToRespond, isPiledUp, judgeSilence } from "../replicas/core/health/suspicion.ts";
import { hasData } from "../replicas/core/repair/policy.ts";
import { conditionOf, readCurrentState } from "../replicas/core/rollout/observe.ts";
import type { Installed, ReplicaHost } from "./host.ts";

interface Options extends ServicesContext {
  readonly view: ServiceView;
  readonly host: Pick<ReplicaHost, "state">;
  readonly proxy: Proxy;
  /** See `ProxySync.publishResponses`. */
  readonly publishResponses: (reports: ResponseReport[]) => void;
}

/** A replica on this machine. */
interface Watched {
  readonly unit: UnitName;
  readonly service: string;
  readonly index: number;
  readonly replica: Installed;
  readonly isUnresponsive: boolean;
  /** The routes whose traffic counts. */
  readonly routes: readonly RouteId[];
}

/** The interval of the samples, and the shorter one during a deploy, an alarm or a suspicion. */
const [CALM_MS, ALERT_MS] = [5_000, 1_000];
/** The interval of the rounds while a replica is being stopped. */
const STOPPING_MS = 100;
const EARLY_MS = 10;

/** Keeps the record of outcomes of this machine's replicas, and publishes what follows from it. It restarts a suspect when the controller allows that. */
export class HealthWatch {
  readonly #options: Options;
  readonly #log = new OutcomeLog();
  readonly #throttle: ReportThrottle;
  readonly #stopping = new Set<UnitName>();
  #reports: ResponseReport[] = [];
  #sampledMs = Number.NEGATIVE_INFINITY;

  constructor(options: Options) {
    this.#options = options;
    this.#throttle = new ReportThrottle(options.machineId);
  }

  /** The agent stops a paused unit, and starts it when the pause ends. If fleetd crashes in between, the next one starts it. */
  isPaused(name: UnitName): boolean {
    return this.#stopping.has(name);
  }

  /** Returns the replicas at which requests have piled up without an answer. */
  listPiledUp(): UnitName[] {
    return Object.entries(this.#options.host.state.replicas).flatMap(([unit, { hash }]) =>
      isPiledUp(this.#log.readActivity(unit, hash)) ? unit : [],
    );
  }

  run(signal: AbortSignal): Promise<void> {
    return reconcileLoop(this.#options, "watch of the replicas' health", signal, () => this.#round());
  }

  async #round(): Promise<number> {
    const { view, host, clock, publishResponses } = this.#options;
    this.#resumeStopped();
    const isAlert =
      readReports(view).size > 0 ||
      Object.entries(host.state.replicas).some(
        ([unit, { readiness }]) =>
          readiness.isUnresponsive === true ||
          view.get("service", parseReplicaUnit(unit)?.service ?? "")?.phase === "deploying",
      );
    const intervalMs = isAlert ? ALERT_MS : CALM_MS;
    // The loop ends a pause at a multiple of its length, or a moment earlier.
    const countIntervals = (atMs: number) => Math.floor((atMs + EARLY_MS) / intervalMs);
    const nowMs = clock.monotonicMs();
    // More than the interval does not count, so that a stall of the whole machine is not blamed on a replica.
    if (countIntervals(nowMs) > countIntervals(this.#sampledMs))
      await this.#sample(Math.min(intervalMs, nowMs - this.#sampledMs));
    publishResponses(this.#throttle.select(this.#reports, readReports(view), this.#sampledMs));
    return this.#stopping.size > 0 ? STOPPING_MS : intervalMs;
  }

  async #sample(elapsedMs: number): Promise<void> {
    const { proxy, clock } = this.#options;
    this.#sampledMs = clock.monotonicMs();
    const watched = this.#listWatched();
    const routes = new Map<string, RouteId[]>();
    for (const one of watched.filter(({ routes: own }) => own.length > 0))
      routes.set(one.service, [...new Set([...(routes.get(one.service) ?? []), ...one.routes])]);
    // The loop of the proxy reports why it does not answer.
    const counts = routes.size === 0 ? undefined : await proxy.countOutcomes?.(routes).catch(() => undefined);
    const readings = await Promise.all(
      watched.map(async (one) => ({ ...(await this.#read(one, counts)), routes: routes.get(one.service)?.join() })),
    );
    this.#reports = this.#log.add(readings, this.#sampledMs, elapsedMs);
    // Without the proxy, nobody knows whether a replica has clients.
    for (const [i, one] of watched.entries()) if (readings[i]?.totals !== undefined) this.#judge(one);
  }

  #listWatched(): Watched[] {
    const { view, host } = this.#options;
    return Object.entries(host.state.replicas).map(([unit, replica]) => {
      const { service = "", index = 0 } = parseReplicaUnit(unit) ?? {};
      const [record, activity] = [view.get("service", service), this.#log.readActivity(unit, replica.hash)];
      const isUnresponsive = record !== undefined && failsToRespond({ record, activity, ...replica });
      // Other ports cost further queries, and matter only for a suspect.
      const routes = routesOf(replica.runtime).flatMap(({ id }) => (isHttp(id) || isUnresponsive ? id : []));
      return { unit, service, index, replica, isUnresponsive, routes };
    });
  }

  async #read(watched: Watched, counts: OutcomesBySlot | undefined): Promise<Reading> {
    const { view, proxy } = this.#options;
    const { unit, service, index, replica, isUnresponsive, routes } = watched;
    let totals = routes.length === 0 ? NO_OUTCOMES : counts && (counts.get(service)?.get(index) ?? NO_OUTCOMES);
    if (isUnresponsive && routes.length > 0) {
      // A long request may be in a worker from before a reload, whose counters are gone.
      const open = await proxy.sessions(service, index, routes).catch(() => undefined);
      totals = totals && open !== undefined ? { ...totals, open } : undefined;
    }
    const stored = view.fleet.unit(unit);
    return {
      unit,
      hash: replica.hash,
      revision: stored?.hash === replica.hash ? replicaInfo(stored.options)?.revision : undefined,
      invocationId: replica.readiness.invocationId,
      isEjected: isEjected(view, unit),
      isUnresponsive,
      totals,
    };
  }

  #judge({ unit: name, service, index, replica, isUnresponsive }: Watched): void {
    const { view, agent, logger } = this.#options;
    const [record, unit, { readiness }] = [view.get("service", service), view.fleet.unit(name), replica];
    if (index === SURGE && [...instancesOf(view, service)].some((one) => readCurrentState(view, one)?.needsCopy))
      replica.isCopy = true;
    const activity = this.#log.readActivity(name, replica.hash);
    const suspicion =
      isUnresponsive && record !== undefined && unit !== undefined
        ? judgeSilence({
            record,
            readiness,
            activity,
            hasData: hasData(unit),
            isSurge: index === SURGE,
            copy: readCopy(view, service),
          })
        : undefined;
    if (JSON.stringify(suspicion) !== JSON.stringify(replica.suspicion)) {
      replica.suspicion = suspicion;
      agent.republish(name);
    }
    const last = view.get("repair", service)?.restarts.at(-1);
    if (last?.unit !== name || last.hungId !== suspicion?.hungId || this.#stopping.has(name)) return;
    logger.warn("restarting a replica that does not respond", { unit: name, reason: readiness.healthReason });
    replica.readiness = { ...readiness, keepsFailingOpen: canFailOpen(readiness) };
    this.#stopping.add(name);
    agent.refresh();
  }

  #resumeStopped(): void {
    const { agent, view, machineId } = this.#options;
    for (const name of this.#stopping) {
      const isStopping = agent.listUnits().some((unit) => unit.name === name && !unit.isAtRest);
      if (isStopping && view.fleet.unit(name)?.target === machineId) continue;
      this.#stopping.delete(name);
      agent.refresh();
    }
  }
}

function readCopy(view: ServiceView, service: string): Evidence["copy"] {
  const unit = view.fleet.unit(replicaUnit(service, SURGE));
  const state = readCurrentState(view, unit);
  const condition = unit && conditionOf(unit, state);
  if (condition === "unschedulable") return condition;
  return condition === "ready" && state?.lastExit === undefined ? condition : "pending";
}
