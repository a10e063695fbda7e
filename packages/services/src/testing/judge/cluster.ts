// The simulated cluster of a script: its machines, the faults that it can have, and the ways to look at it.
import type { SimMachine } from "@keelson/fleet/sim";
import type { Table } from "@keelson/proxy/core";
import { Prng } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { PROJECT, SimOperator } from "../sim-operator.ts";
import { SimServices } from "../sim-services.ts";
import { OFF_SITE, SimVolumes } from "../sim-volumes.ts";
import { SECRET, unqualify } from "./file.ts";
import { type Observation, parseUnit, type Status, type Unit } from "./observation.ts";
import { type Command, hasFlag, readFlag } from "./script.ts";

export const FIRST_SECRET = "0";
const RESTART_MS = 2_000;
const SLOW_BACKUP_MS = 200_000;

export class Cluster {
  readonly sim: SimServices;
  readonly user: SimOperator;
  /** The content of each directory, by `MACHINE PATH`. */
  readonly directories: Map<string, number>;
  readonly lost = new Set<string>();
  readonly drained = new Set<string>();
  /** The number of times that a fleetd or a machine has failed. */
  crashes = 0;
  /** Whether the backups of whole volumes take minutes. */
  hasSlowDisks = false;
  /** The times that the user has noted, the oldest first. */
  readonly marks: number[] = [];
  onStart: (unit: Unit) => void = () => {};
  onTable: (machineId: string, table: Table) => void = () => {};
  /** The last process of each unit, by `MACHINE UNIT`. */
  readonly #started = new Map<string, Unit>();
  /** The controllers crash at the commit that finds this at 0. */
  #commitsLeft = -1;

  private constructor(sim: SimServices, user: SimOperator) {
    this.sim = sim;
    this.user = user;
    this.directories = sim.disks?.directories ?? new Map();
    sim.onStart = ({ id }, name, content) => {
      const unit = parseUnit(id, name, content);
      this.#started.set(`${id} ${name}`, unit);
      this.onStart(unit);
    };
    sim.onTable = ({ id }, _before, table) => this.onTable(id, table);
    sim.onEffect = (machine, effect) => {
      if (effect !== "commit" || this.#commitsLeft-- !== 0) return false;
      this.#reviveLater(machine, RESTART_MS);
      return true;
    };
    if (sim.disks === undefined) return;
    sim.disks.onTask = ({ task }) => {
      const isSlow = this.hasSlowDisks && task.type === "backup" && task.log === undefined;
      return isSlow ? SLOW_BACKUP_MS : 100;
    };
  }

  /** Starts the cluster of a line such as `cluster --machines=2 --backups --seed=7`. */
  static async start(command: Command): Promise<Cluster> {
    assert(command.verb === "cluster", "a script begins with its cluster");
    const machines = Number(readFlag(command, "machines") ?? 1);
    const rng = new Prng(readFlag(command, "seed") ?? 1);
    const sim = hasFlag(command, "backups") ? new SimVolumes(machines, rng) : new SimServices(machines, rng);
    if (sim instanceof SimVolumes) await sim.configure(OFF_SITE);
    const user = await SimOperator.open(sim);
    await user.setSecret(SECRET, FIRST_SECRET);
    return new Cluster(sim, user);
  }

  /** Whether a machine that is not lost has yet to come back from a crash. */
  get isRecovering(): boolean {
    return this.sim.fleet.machines.some(({ id, isUp }) => !isUp && !this.lost.has(id));
  }

  /** Whether a replica may find no machine. */
  get lacksMachines(): boolean {
    return this.lost.size > 0 || this.drained.size > 0;
  }

  /** The time on the operator's clock. */
  get nowMs(): number {
    return this.sim.fleet.clock.wallMs() + Math.max(0, ...this.sim.skewsMs.values());
  }

  get isOffSiteDown(): boolean {
    return this.sim.disks?.isOffSiteDown === true;
  }

  get hasFullDisks(): boolean {
    return this.sim.disks !== undefined && this.sim.disks.capacities.size > 0;
  }

  findMachine(id: string): SimMachine {
    const machine = this.sim.fleet.machines.find((one) => one.id === id);
    assert(machine !== undefined, `the cluster has a machine ${id}`);
    return machine;
  }

  /** Kills the fleetd of a machine or cuts its power, and starts it again later. */
  crash(machine: SimMachine | undefined, what: "fleetd" | "power", forMs = RESTART_MS): void {
    if (machine === undefined || !machine.isUp) return;
    if (what === "power") machine.kill();
    else machine.killFleetd();
    this.#reviveLater(machine, forMs);
  }

  crashAfterCommits(count: number): void {
    this.#commitsLeft = count;
  }

  /** Destroys a machine with its disks, and removes it from the cluster. */
  lose(machine: SimMachine): void {
    if (this.lost.has(machine.id)) return;
    machine.kill();
    this.crashes++;
    this.sim.removed.push(machine.id);
    this.lost.add(machine.id);
    for (const stored of [this.directories, this.sim.disks?.repositories ?? new Map()])
      for (const key of stored.keys()) if (key.startsWith(`${machine.id} `)) stored.delete(key);
  }

  /** Sets the wall clocks ahead, and waits for the backups that have become due. */
  async skip(ms: number): Promise<void> {
    const { sim } = this;
    if (sim instanceof SimVolumes) return await sim.skip(ms);
    for (const machine of sim.fleet.machines) sim.skewsMs.set(machine, (sim.skewsMs.get(machine) ?? 0) + ms);
  }

  listUnits(): Unit[] {
    const units: Unit[] = [];
    for (const { id, manager } of this.sim.fleet.machines) {
      for (const name of manager.running()) {
        const unit = this.#started.get(`${id} ${name}`);
        assert(unit !== undefined, "a unit that runs has started", { id, name });
        units.push(unit);
      }
    }
    return units;
  }

  async readStatus(): Promise<Status> {
    const { services: all } = await this.user.call("listServices", {});
    const own = all.filter(({ project }) => project === PROJECT);
    const members = own.filter(({ isOneOff }) => isOneOff !== true);
    const { releases } = await this.user.call("listReleases", {}, PROJECT);
    const operations = this.sim.disks === undefined ? [] : (await this.user.call("listOperations", {})).operations;
    const services = new Map(members.map((status) => [unqualify(status.name), status]));
    return { services, oneOffs: own.filter(({ isOneOff }) => isOneOff === true), releases, operations };
  }

  async observe(): Promise<Observation> {
    const status = await this.readStatus();
    const { secrets } = await this.user.call("listSecrets", {});
    const tables = this.sim.fleet.machines.map((machine) => this.sim.tableOf(machine));
    const table = tables.find((one) => one?.ingress !== undefined);
    const seen = { ...status, secrets, table, units: this.listUnits() };
    if (this.sim.disks === undefined) return { ...seen, backups: [], points: [] };
    const { backups } = await this.user.call("listBackups", {});
    if (backups.length === 0 || status.services.size === 0) return { ...seen, backups, points: [] };
    const { points = [] } = await this.user.call("listBackups", { volume: PROJECT });
    return { ...seen, backups, points };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.onStart = () => {};
    this.onTable = () => {};
    // The first failure has already been reported.
    this.sim.fleet.failures.length = 0;
    await this.sim[Symbol.asyncDispose]();
  }

  #reviveLater(machine: SimMachine, afterMs: number): void {
    this.crashes++;
    this.sim.fleet.clock.after(afterMs, () => {
      if (!machine.isUp && !this.lost.has(machine.id)) machine.startFleetd();
    });
  }
}
