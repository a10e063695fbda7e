import type { Clock, Logger, MachineId, Random, UnitName } from "@keelson/types";
import type { UnitFile, UnitManager, UnitStatus } from "@keelson/unit";
import type { Agent } from "./agent/agent.ts";
import type { UnitHooks } from "./agent/hooks.ts";
import type { Leases } from "./agent/leases.ts";
import type { ApiRequest } from "./api/http.ts";
import type { ApiTls } from "./api/tls.ts";
import type { WantedUnit } from "./core/agent/model.ts";
import type { Finding, HealthCondition, MachineFinding } from "./core/conditions.ts";
import type { Leaver } from "./core/drain.ts";
import type { Fact } from "./core/events.ts";
import type { LastStateFiles } from "./last-state/files.ts";
import type { Loops } from "./loops.ts";
import type { HealthReport } from "./registry/records.ts";
import type { Registry } from "./registry/registry.ts";
import type { ServiceCall } from "./service-calls.ts";
import { aborted } from "./time.ts";

/** What services need of the fleetd that runs them. */
export interface ServicesContext {
  readonly registry: Registry;
  readonly manager: UnitManager;
  readonly agent: Pick<Agent, "republish" | "publishProxyState" | "publishState" | "refresh" | "listUnits" | "isReady">;
  readonly machineId: MachineId;
  readonly hasEngine: boolean;
  /** The lease of this machine, for elections. */
  readonly leases: Leases;
  readonly loops: Loops;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Returns all conditions of the cluster, as far as this machine knows them. */
  readonly listConditions?: () => readonly HealthCondition[];
  /** Reports whether this machine is registered in etcd at the moment. */
  readonly isRegistered?: () => boolean;
  /** Opens a connection to the fleetd of another machine. */
  readonly connectTls?: ApiTls["connect"];
  /** Where this machine saves what it needs to boot without a quorum. */
  readonly lastState?: LastStateFiles;
  /** Set if `registry` is that saved state. Only the replicas and the proxy may run then. */
  readonly isDetached?: boolean;
  /** Aborts when this fleetd stops. */
  readonly signal: AbortSignal;
}

/** The part of fleetd that `@keelson/services` implements. */
export interface Services {
  readonly hooks: Omit<UnitHooks, "loaded" | "isPaused">;
  readonly isPaused?: UnitHooks["isPaused"];
  run(signal: AbortSignal): Promise<void>;
  /** Returns the body of the response. @throws ApiError */
  call(call: ServiceCall, request: ApiRequest, name: string): Promise<unknown>;
  /** Returns the keys of secrets for a recovery file, encrypted to its CA; undefined if this machine cannot open them. */
  sealKeys?(caKey: string): Promise<string | undefined>;
  /** Answers a request for `/fleet/v1/volume-data/<path>`, which carries the contents of volumes. @throws ApiError */
  serveData?(request: ApiRequest, path: string): Promise<void>;
  /** Answers a request for `/v2/…`, the OCI distribution API of the cluster's image store. @throws ApiError */
  serveImages?(request: ApiRequest): Promise<void>;
  facts(): Iterable<Fact>;
  /** Returns the conditions that follow from the records of services, volumes and certificates. */
  listClusterConditions?(): Iterable<Finding>;
  /** Returns the conditions that only this machine can see, such as those of its network. */
  listMachineConditions?(): Iterable<MachineFinding>;
  /** Returns the metrics of this machine's proxy, and with `hasCluster` those of all services. */
  metrics(hasCluster: boolean): string;
  /** Adds what the drain of a machine waits for, as far as services are concerned. */
  explainDrain(machineId: MachineId, leavers: readonly Leaver[]): Leaver[];
}

export type OpenServices = (context: ServicesContext) => Promise<Services>;

/** Opens the services when the cluster gets its first one, so that other clusters do not spend memory on their code. */
export class LazyServices implements UnitHooks {
  readonly #registry: Registry;
  readonly #open: () => Promise<Services>;
  readonly #turn: Promise<void>;
  readonly #requested = Promise.withResolvers<void>();
  #opening: Promise<Services> | undefined;
  #services: Services | undefined;

  /** Neither the services nor the agent begin before `turn` resolves. */
  constructor(registry: Registry, open: () => Promise<Services>, turn = Promise.resolve()) {
    this.#turn = turn;
    this.#registry = registry;
    this.#open = open;
  }

  /** Undefined while the cluster has no services. */
  get opened(): Services | undefined {
    return this.#services;
  }

  open(): Promise<Services> {
    this.#requested.resolve();
    this.#opening ??= this.#turn.then(this.#open).then((services) => (this.#services = services));
    return this.#opening;
  }

  async run(signal: AbortSignal): Promise<void> {
    const look = () => this.#registry.view.hasServices && this.#requested.resolve();
    using _ = this.#registry.subscribe(look);
    look();
    await Promise.race([this.#requested.promise, aborted(signal)]);
    if (signal.aborted) return;
    const services = await this.open().catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    await services?.run(signal);
  }

  async loaded(): Promise<void> {
    await this.#turn;
    // `run` reports a failure.
    if (this.#registry.view.hasServices) await this.open().catch(() => {});
  }

  async prepare(unit: UnitFile, signal: AbortSignal): Promise<void> {
    await this.loaded();
    await this.#services?.hooks.prepare(unit, signal);
  }

  async install(unit: UnitFile, signal: AbortSignal): Promise<void> {
    await this.#services?.hooks.install(unit, signal);
  }

  async drainAnd(name: UnitName, stop: () => Promise<unknown>, signal?: AbortSignal): Promise<void> {
    await (this.#services === undefined ? stop() : this.#services.hooks.drainAnd(name, stop, signal));
  }

  onStatus(name: UnitName, status: UnitStatus | undefined): void {
    this.#services?.hooks.onStatus(name, status);
  }

  isPaused(name: UnitName): boolean {
    return this.#services?.isPaused?.(name) === true;
  }

  listExtraUnits(): Iterable<readonly [UnitName, WantedUnit]> {
    return this.#services?.hooks.listExtraUnits?.() ?? [];
  }

  healthOf(name: UnitName): HealthReport | undefined {
    return this.#services?.hooks.healthOf(name);
  }
}
