import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Prng, SimClock } from "@keelson/testkit";
import { type Logger, type Random, silentLogger, sleep, type UnitName } from "@keelson/types";
import { parseOptions } from "@keelson/unit";
import { Agent, type LeaveOptions } from "../agent/agent.ts";
import { Leases } from "../agent/leases.ts";
import { MemoryAgentMemory } from "../agent/record.ts";
import type { DesiredState } from "../core/model.ts";
import { Engine } from "../engine/engine.ts";
import { Loops } from "../loops.ts";
import type { Metrics } from "../metrics.ts";
import { Registry } from "../registry/registry.ts";
import { RegistryWriter } from "../registry/writer.ts";
import { LazyServices, type OpenServices } from "../services-port.ts";
import { BusyClock } from "./busy-clock.ts";
import { FakeUnitManager } from "./fake-unit-manager.ts";
import { StallingClock } from "./stalling-clock.ts";

export interface SimMachineOptions {
  readonly metadata?: Record<string, string>;
  readonly hasEngine?: boolean;
  /** The address of the API that the machine registers. Nothing answers there. */
  readonly apiUrl?: string;
  readonly logger?: Logger;
  readonly instance?: string;
  /** Time that the engine takes for each step of a plan. Default 0. */
  readonly planStepMs?: number;
  readonly metrics?: Metrics;
  /** See {@link EngineOptions.unitsPerCommit}. */
  readonly unitsPerCommit?: number;
  /** One-way delay to the store; each call returns another one. Default 1 ms. */
  readonly latencyMs?: () => number;
  readonly openServices?: OpenServices;
}

/** fleetd on a simulated machine: engine and agent on one registry. The unit manager outlives it. */
export class SimMachine {
  readonly id: string;
  manager: FakeUnitManager;
  store: MemoryStore;
  registry: Registry;
  agent: Agent;
  engine: Engine;
  readonly #fleet: SimFleet;
  readonly #clock: StallingClock;
  readonly #options: SimMachineOptions;
  readonly #memory: MemoryAgentMemory;
  #stop = new AbortController();
  #isUp = true;
  #services: LazyServices | undefined;
  #runs: Promise<unknown> = Promise.resolve();

  constructor(fleet: SimFleet, id: string, options: SimMachineOptions) {
    this.#fleet = fleet;
    this.#clock = new StallingClock(fleet.clock);
    this.#options = options;
    this.id = id;
    this.manager = new FakeUnitManager(fleet.clock);
    this.#memory = new MemoryAgentMemory(options.instance ?? `instance-${id}-${fleet.machines.length}`);
    ({ store: this.store, registry: this.registry, agent: this.agent, engine: this.engine } = this.#make());
    this.#start();
  }

  /** Whether fleetd runs. */
  get isUp(): boolean {
    return this.#isUp;
  }

  /** Cuts the machine's power: its requests no longer arrive, and its units are gone. */
  kill(): void {
    this.store.setConnected(false);
    this.#stop.abort();
    this.#isUp = false;
    this.manager = new FakeUnitManager(this.#fleet.clock);
  }

  /** Stops fleetd for a while, as SIGSTOP does. */
  stallFleetd(forMs: number): void {
    this.#clock.stall(forMs);
  }

  /** Kills fleetd alone, as SIGKILL does. */
  killFleetd(): void {
    this.store.setConnected(false);
    this.#stop.abort();
    this.#isUp = false;
  }

  /** Reboots the machine in order: its units end, and everything in /run is lost. */
  async reboot(forMs: number): Promise<void> {
    await this.stopFleetd();
    this.manager = new FakeUnitManager(this.#fleet.clock);
    this.#memory.memory = { instance: `${this.#memory.memory.instance}'`, launched: new Map() };
    await sleep(this.#fleet.clock, forMs);
    this.startFleetd();
  }

  /** Stops fleetd, as SIGTERM does. */
  async stopFleetd(options: LeaveOptions = {}): Promise<void> {
    this.#stop.abort();
    this.#isUp = false;
    await this.#runs;
    await this.agent.leave(options);
  }

  /** Starts fleetd. */
  startFleetd(): void {
    this.#stop = new AbortController();
    this.#isUp = true;
    ({ store: this.store, registry: this.registry, agent: this.agent, engine: this.engine } = this.#make());
    this.#start();
  }

  #make() {
    const { random, etcd } = this.#fleet;
    const clock = this.#clock;
    const {
      logger = silentLogger,
      metadata = {},
      metrics,
      latencyMs = 1,
      unitsPerCommit,
      planStepMs = 0,
    } = this.#options;
    const store = new MemoryStore(etcd, { latencyMs, clock });
    const registry = new Registry({ store, clock, random, logger });
    const { id, manager } = this;
    const machine = {
      id,
      publicIp: `10.0.0.${this.#fleet.machines.length + 1}`,
      metadata,
      apiUrl: this.#options.apiUrl,
      capacity: { memoryBytes: 2 ** 32, cpuMillis: 4_000 },
    };
    const { openServices, hasEngine = true } = this.#options;
    const context = {
      registry,
      manager,
      clock,
      random,
      logger,
      machineId: id,
      hasEngine,
      leases: new Leases(clock),
      loops: new Loops(clock, logger),
      signal: this.#stop.signal,
    };
    this.#services = openServices && new LazyServices(registry, () => openServices({ ...context, agent }));
    const agent: Agent = new Agent({ ...context, store, memory: this.#memory, machine, hooks: this.#services });
    const engine = new Engine({
      store,
      registry,
      clock: planStepMs === 0 ? clock : new BusyClock(clock, planStepMs),
      random,
      logger,
      machineId: id,
      leases: context.leases,
      ...(unitsPerCommit === undefined ? {} : { unitsPerCommit }),
      ...(metrics === undefined ? {} : { metrics }),
    });
    return { store, registry, agent, engine };
  }

  #start(): void {
    const { signal } = this.#stop;
    const parts = [this.registry.run(signal), this.agent.run(signal)];
    if (this.#options.hasEngine ?? true) parts.push(this.engine.run(signal));
    if (this.#services !== undefined) parts.push(this.#services.run(signal));
    this.#runs = Promise.all(parts);
    this.#runs.catch((error: unknown) => this.#fleet.failures.push(error));
  }
}

/** A fleet of machines in one process, on one simulated clock and store. */
export class SimFleet implements AsyncDisposable {
  readonly clock = new SimClock();
  readonly random: Random;
  readonly etcd = new MemoryEtcd(this.clock);
  readonly machines: SimMachine[] = [];
  /** Errors that a part of fleet has thrown. There must not be any. */
  readonly failures: unknown[] = [];
  readonly registry: Registry;
  readonly writer: RegistryWriter;
  readonly #stop = new AbortController();

  constructor(random: Random = new Prng(1)) {
    this.random = random;
    const store = new MemoryStore(this.etcd, { latencyMs: 1 });
    this.registry = new Registry({ store, clock: this.clock, random, logger: silentLogger });
    this.writer = new RegistryWriter(this.registry);
    this.registry.run(this.#stop.signal).catch((error: unknown) => this.failures.push(error));
  }

  /** Adds a machine and starts it. */
  add(id: string, options: SimMachineOptions = {}): SimMachine {
    const machine = new SimMachine(this, id, options);
    this.machines.push(machine);
    return machine;
  }

  /** Submits a unit, as `fleetctl start`, `load` or `submit` do. */
  async submit(name: UnitName, text = "", desired: DesiredState = "launched"): Promise<void> {
    const options = parseOptions(`[Service]\nExecStart=run\n${text}\n`);
    await this.drive(this.writer.putUnit(name, options, desired));
  }

  setDesired(name: UnitName, desired: DesiredState): Promise<boolean> {
    return this.drive(this.writer.setDesired(name, desired));
  }

  destroy(name: UnitName): Promise<boolean> {
    return this.drive(this.writer.destroyUnit(name));
  }

  /** Lets simulated time pass until the promise settles. */
  async drive<T>(promise: Promise<T>): Promise<T> {
    let isDone = false;
    const end = () => void (isDone = true);
    promise.then(end, end);
    for (let i = 0; !isDone && i < 100_000; i++) {
      await this.clock.settle();
      if (!isDone) this.clock.step();
    }
    return await promise;
  }

  /** Lets `ms` of simulated time pass. */
  async run(ms: number): Promise<void> {
    await this.clock.runAsync(this.clock.monotonicMs() + ms);
    if (this.failures.length > 0) throw this.failures[0];
  }

  /** Lets simulated time pass until `check` returns true. Returns the elapsed milliseconds. */
  async until(what: string, check: () => boolean, maxMs = 60_000): Promise<number> {
    const startMs = this.clock.monotonicMs();
    for (;;) {
      await this.clock.settle();
      if (this.failures.length > 0) throw this.failures[0];
      if (check()) return this.clock.monotonicMs() - startMs;
      if (this.clock.monotonicMs() - startMs > maxMs || !this.clock.step()) {
        throw new Error(`not within ${maxMs} ms: ${what}; units are at ${JSON.stringify(this.where())}`);
      }
    }
  }

  /** Returns the running units of each machine. */
  where(): Record<string, string[]> {
    return Object.fromEntries(this.machines.map((machine) => [machine.id, machine.manager.running()]));
  }

  /** Returns the machines on which a unit runs. */
  hosts(name: UnitName): string[] {
    return this.machines.filter((machine) => machine.manager.running().includes(name)).map((machine) => machine.id);
  }

  /** Returns all keys of the store. */
  keys(): string[] {
    return this.etcd.read([{ prefix: "" }]).entries.map((entry) => entry.key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const machine of this.machines) machine.kill();
    this.#stop.abort();
    await this.run(10_000);
  }
}
