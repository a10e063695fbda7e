import { SystemRandom } from "@keelson/log/system";
import type { TlsPolicy, TlsSettings } from "@keelson/tls";
import { type Clock, type Logger, type Random, sleep } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";
import { Agent, type LeaveOptions, type MachineIdentity } from "./agent/agent.ts";
import { LagClock } from "./agent/lag-clock.ts";
import { DEFAULT_TTL_MS, Leases } from "./agent/leases.ts";
import type { AgentMemoryStore } from "./agent/record.ts";
import type { ApiAccess } from "./api/context.ts";
import { ApiServer } from "./api/server.ts";
import { type ApiTls, apiTls } from "./api/tls.ts";
import { ConditionMonitor, type ConditionSources } from "./conditions/monitor.ts";
import { Engine } from "./engine/engine.ts";
import { EventRecorder } from "./events/recorder.ts";
import { LastStateFiles } from "./last-state/files.ts";
import { resumeUntilLoaded } from "./last-state/resume.ts";
import { Loops } from "./loops.ts";
import { Metrics, meterStore } from "./metrics.ts";
import { Registry } from "./registry/registry.ts";
import { RegistryWriter } from "./registry/writer.ts";
import { LazyServices, type OpenServices } from "./services-port.ts";
import type { FleetStore } from "./store.ts";

/** Options of {@link Fleetd.start}. */
export interface FleetdOptions {
  readonly store: FleetStore;
  readonly manager: UnitManager;
  readonly memory: AgentMemoryStore;
  readonly clock: Clock;
  /** Default: the kernel's generator. */
  readonly random?: Random;
  readonly logger: Logger;
  readonly machine: MachineIdentity;
  /** Addresses of the API: `unix:///path`, `http://host:port`, `https://host:port` (port 0 picks a free one) or `fd:N`. */
  readonly listen: readonly string[];
  /** For `https://` addresses, and to reach those of other machines. With `trustedCaFile` clients must present a certificate. */
  readonly tls?: TlsSettings;
  readonly tlsPolicy?: TlsPolicy;
  /** Instead of `tls`, for certificates that are not files. */
  readonly apiTls?: ApiTls;
  /** Decides who may make which call. Default: every client may make all. */
  readonly access?: ApiAccess | undefined;
  /** Time to live of the machine's lease. Default 4 s. A slow machine extends it. */
  readonly ttlMs?: number;
  /** The time that this process took to load. If a lease of `ttlMs` would not have outlasted that, the machine is slow and begins with an extended lease. */
  readonly loadMs?: number;
  readonly keyPrefix?: string;
  /** Whether this machine may become the leader. Default true. */
  readonly hasEngine?: boolean;
  /** Why this machine must not take part. With it only the API is served: neither agent nor engine runs, and units stay as they are. */
  readonly standby?: string | undefined;
  /** Maximum number of items in a page of the API. Default 100. */
  readonly tokenLimit?: number;
  /** Returns further metrics of this machine, in the text format of Prometheus. */
  readonly extraMetrics?: () => string;
  readonly launchProof?: "memory" | "invocation";
  /** Called once the cluster has services. Default: this fleetd runs none. */
  readonly openServices?: OpenServices;
  /** Gets the last known state of the services. Default: the machine starts nothing while etcd cannot be reached. */
  readonly stateDirectory?: string;
  /** Whether the engine stores the events of the cluster while it leads. Default false. */
  readonly recordsEvents?: boolean;
  /** Default: the conditions follow from the registry alone. */
  readonly conditionSources?: ConditionSources;
}

/** Options that {@link Fleetd.reconfigure} can change. */
export type Reconfiguration = Pick<FleetdOptions, "machine" | "ttlMs" | "hasEngine" | "standby">;

/** The options with their defaults. */
type Settings = FleetdOptions & { readonly random: Random };

/** The parts that `reconfigure` restarts: engine and agent. */
interface Daemons {
  readonly agent: Agent;
  readonly engine: Engine;
  readonly leases: Leases;
  readonly services: LazyServices | undefined;
  readonly conditions: ConditionMonitor;
  readonly stop: AbortController;
  readonly runs: Promise<unknown>;
  readonly standby: string | undefined;
}

/** fleetd on one machine: registry, engine, agent and API on one store and one unit manager. */
export class Fleetd {
  readonly registry: Registry;
  /** Addresses on which the API listens. */
  readonly urls: readonly string[];
  /** Rejects when a part fails unexpectedly; the process should then exit. */
  readonly failed: Promise<never>;
  readonly #options: Settings;
  readonly #api: ApiServer;
  readonly #metrics: Metrics;
  readonly #following: Promise<void>;
  readonly #stop = new AbortController();
  readonly #fail: (error: unknown) => void;
  #daemons: Daemons;
  /** Ends when engine and agent are no longer being replaced. */
  #restarting: Promise<unknown> = Promise.resolve();

  private constructor(options: Settings, registry: Registry, api: ApiServer, metrics: Metrics, urls: string[]) {
    this.#options = options;
    this.registry = registry;
    this.urls = urls;
    this.#api = api;
    this.#metrics = metrics;
    const failure = Promise.withResolvers<never>();
    this.failed = failure.promise;
    this.failed.catch(() => {});
    this.#fail = failure.reject;
    this.#following = registry.run(this.#stop.signal);
    this.#following.catch(this.#fail);
    this.#daemons = this.#startDaemons(options, (options.loadMs ?? 0) >= (options.ttlMs ?? DEFAULT_TTL_MS));
  }

  /**
   * Opens the API's sockets and starts everything else in the background, so the store may become reachable later.
   * @throws ConfigError
   */
  static async start(given: FleetdOptions): Promise<Fleetd> {
    const metrics = new Metrics();
    const { random = new SystemRandom() } = given;
    const tls = given.apiTls ?? (given.tls && apiTls(given.tls, given.tlsPolicy ?? {}, given.logger));
    const options = { ...given, random, apiTls: tls, store: meterStore(given.store, metrics, given.clock) };
    const { store, manager, clock, logger, machine, keyPrefix } = options;
    const registry = new Registry({ store, clock, random, logger, keyPrefix });
    const late: { fleetd?: Fleetd } = {};
    const api = new ApiServer({
      registry,
      writer: new RegistryWriter(registry),
      manager,
      machineId: machine.id,
      metrics,
      clock,
      logger,
      tls,
      access: options.access,
      tokenLimit: options.tokenLimit ?? 100,
      extraMetrics: options.extraMetrics,
      problem: () =>
        late.fleetd === undefined ? "starting" : (late.fleetd.#daemons.standby ?? late.fleetd.agent.problem),
      refusal: () => late.fleetd?.agent.storeRefusal,
      wasRegistered: () => late.fleetd?.agent.wasRegistered === true,
      standby: () => late.fleetd && late.fleetd.#daemons.standby,
      conditions: () => late.fleetd?.conditions,
      services: () => late.fleetd && late.fleetd.#daemons.services,
    });
    const urls = await listenAll(api, options.listen);
    late.fleetd = new Fleetd(options, registry, api, metrics, urls);
    return late.fleetd;
  }

  get agent(): Agent {
    return this.#daemons.agent;
  }

  get conditions(): ConditionMonitor {
    return this.#daemons.conditions;
  }

  get engine(): Engine {
    return this.#daemons.engine;
  }

  /**
   * Restarts engine and agent with other settings. Sockets stay open, units keep running, and the machine keeps its
   * id.
   */
  async reconfigure(changes: Reconfiguration): Promise<void> {
    // Sequentially: of two engines that are started at once, only one would be stopped later.
    const restarted = this.#restarting.then(() => this.#restart(changes));
    this.#restarting = restarted;
    const old = await restarted;
    if (old === undefined) return;
    if (old.agent.problem !== undefined) return await old.leases.close({ revoke: true });
    if (changes.standby !== undefined) return await old.leases.close({ revoke: false });
    // Revoke the old lease only when all keys are attached to the new one: other machines would otherwise take this
    // one for dead.
    const { clock } = this.#options;
    const isMoved = () => this.agent.problem === undefined && this.agent.isReady;
    while (!this.#stop.signal.aborted && !isMoved()) await sleep(clock, 100, this.#stop.signal);
    // The proxy and the other parts of the machine report their states shortly after the agent.
    await sleep(clock, 1_000, this.#stop.signal);
    await this.agent.untilPublished(this.#daemons.stop.signal);
    await old.leases.close({ revoke: true });
  }

  /** Stops everything. Units keep running unless `drain` is set; see {@link Agent.leave}. The store stays open. */
  async stop(options: LeaveOptions = {}): Promise<void> {
    await this.#api[Symbol.asyncDispose]();
    this.#stop.abort();
    this.#daemons.stop.abort();
    await Promise.all([this.#following.catch(() => {}), this.#daemons.runs.catch(() => {}), this.#restarting]);
    await this.agent.leave(options);
  }

  /** Replaces engine and agent, unless fleetd is stopping. Returns the old ones. */
  async #restart(changes: Reconfiguration): Promise<Daemons | undefined> {
    const old = this.#daemons;
    old.stop.abort();
    await old.runs.catch(() => {});
    if (this.#stop.signal.aborted) return undefined;
    const machine = { ...changes.machine, id: this.#options.machine.id };
    this.#daemons = this.#startDaemons({ ...this.#options, ...changes, machine }, old.leases.isExtended);
    return old;
  }

  #startDaemons(options: Settings, isSlow: boolean): Daemons {
    const { store, manager, memory, random, logger, machine, ttlMs = DEFAULT_TTL_MS, launchProof } = options;
    const leases = new Leases(options.clock, ttlMs);
    if (isSlow) leases.noteSlowness();
    const clock = new LagClock(options.clock, ttlMs, () => leases.noteSlowness());
    const { registry } = this;
    // A socket is a valid address for other fleetds on the same host, as in tests and demonstrations.
    const ownUrl = this.urls.find((url) => /^https?:/.test(url)) ?? this.urls.find((url) => url.startsWith("unix:"));
    const identity = {
      ...(ownUrl === undefined ? {} : { apiUrl: reachableUrl(ownUrl, machine.publicIp) }),
      ...machine,
    };
    const proof = launchProof === undefined ? {} : { launchProof };
    const shared = { store, registry, clock, random, logger, ttlMs, leases, loops: new Loops(clock, logger) };
    const { standby, hasEngine = true, openServices } = options;
    const stop = new AbortController();
    const lastState =
      options.stateDirectory === undefined ? undefined : new LastStateFiles(options.stateDirectory, machine.id);
    const context = {
      lastState,
      ...shared,
      signal: stop.signal,
      manager,
      machineId: machine.id,
      hasEngine,
      listConditions: () => conditions.list(),
      isRegistered: () => agent.problem === undefined,
      connectTls: options.apiTls?.connect,
    };
    const resumed =
      lastState !== undefined && openServices !== undefined && standby === undefined
        ? resumeUntilLoaded({ ...context, ...proof, memory, machine: identity, lastState, openServices })
        : Promise.resolve();
    const services = openServices && new LazyServices(registry, () => openServices({ ...context, agent }), resumed);
    const agent: Agent = new Agent({ ...shared, manager, memory, machine: identity, ...proof, hooks: services });
    const engine = new Engine({
      ...shared,
      machineId: machine.id,
      metrics: this.#metrics,
    });
    const conditions: ConditionMonitor = new ConditionMonitor({
      ...shared,
      ...options.conditionSources,
      agent,
      services,
      machine,
      standby,
      hasEngine,
    });
    const parts = standby === undefined ? [agent.run(stop.signal), resumed] : [];
    parts.push(conditions.run(stop.signal));
    if (hasEngine && standby === undefined) parts.push(engine.run(stop.signal));
    if (services !== undefined && standby === undefined) parts.push(services.run(stop.signal));
    if (hasEngine && standby === undefined && options.recordsEvents === true)
      parts.push(new EventRecorder({ ...shared, engine, services, conditions }).run(stop.signal));
    const runs = Promise.all(parts);
    runs.catch(this.#fail);
    return { agent, engine, leases, services, conditions, stop, runs, standby };
  }
}

/** Returns the URL for other machines: one that listens on all addresses is reached at the machine's own. */
export function reachableUrl(url: string, publicIp = ""): string {
  if (publicIp === "") return url;
  const host = publicIp.includes(":") ? `[${publicIp}]` : publicIp;
  return url.replace(/^(https?):\/\/(?:0\.0\.0\.0|\[::\]):/, `$1://${host}:`);
}

async function listenAll(api: ApiServer, listen: readonly string[]): Promise<string[]> {
  try {
    return await api.listen(listen);
  } catch (error) {
    await api[Symbol.asyncDispose]();
    throw error;
  }
}
