import type { Prng, SeedRun, Trace } from "@keelson/testkit";
import { expect } from "vitest";
import { globalsOn, reconcile } from "../core/reconcile.ts";
import { Keys } from "../registry/keys.ts";
import { RegistryView } from "../registry/view.ts";
import { SimFleet } from "./sim-fleet.ts";

const NAMES = Array.from({ length: 8 }, (_, i) => `u${i}.service`);
const IDS = ["m1", "m2", "m3", "m4"];

const FLEET_LINES = [
  () => "",
  () => "",
  (rng: Prng) => `Conflicts=u${rng.below(8)}.service`,
  () => "Conflicts=u*.service",
  (rng: Prng) => `MachineOf=u${rng.below(8)}.service`,
  (rng: Prng) => `MachineID=m${1 + rng.below(5)}`,
  (rng: Prng) => `MachineMetadata=rack=${rng.below(3)}`,
  (rng: Prng) => `Replaces=u${rng.below(8)}.service`,
  () => "Global=true",
  () => "Global=true\nConflicts=u1.service",
];

class Chaos {
  /** Number of faults that occurred while an engine was making or writing a plan. */
  cutPlans = 0;
  readonly fleet: SimFleet;
  readonly #rng: Prng;
  readonly #trace: Trace;
  /** Percentage of the requests to the store that arrive after their client's timeout. */
  #latePercent: number;
  /** Maximum one-way delay to the store in milliseconds. */
  #farMs: number;

  constructor(rng: Prng, trace: Trace) {
    this.#rng = rng;
    this.fleet = new SimFleet(rng.fork("retries"));
    this.#trace = trace;
    // Most runs have slow engines and a distant store, so that faults hit plans and their transactions half-way.
    const planStepMs = [0, 5, 30, 100][rng.below(4)] ?? 0;
    this.#farMs = [1, 50, 400][rng.below(3)] ?? 1;
    const unitsPerCommit = 1 + rng.below(3);
    this.#latePercent = [0, 0, 1, 5][rng.below(4)] ?? 0;
    const latencyMs = () =>
      rng.below(100) < this.#latePercent ? 5_001 + rng.below(5_000) : 1 + rng.below(this.#farMs);
    for (const [i, id] of IDS.entries()) {
      const metadata = { rack: String(i % 3) };
      const { manager } = this.fleet.add(id, { metadata, planStepMs, unitsPerCommit, latencyMs });
      // One machine is slow, so that decisions change while it works.
      if (i === 0) manager.loadMs = 3_000;
    }
  }

  /** Runs random actions and faults. */
  async anything(steps: number): Promise<void> {
    for (let i = 0; i < steps; i++) {
      await this.#act(this.#rng.below(13));
      await this.fleet.run(this.#rng.below(3_000));
    }
  }

  /**
   * Runs faults of the store and of fleetd that must not move any unit: no machine is away for long, and no desired
   * state changes.
   */
  async harmless(steps: number): Promise<void> {
    const { fleet } = this;
    for (let i = 0; i < steps; i++) {
      const machine = this.#machine();
      switch (this.#rng.below(4)) {
        case 0:
          this.#note("the store is away");
          fleet.etcd.down();
          await fleet.run(this.#rng.below(30_000));
          fleet.etcd.up();
          break;
        case 1:
          this.#note("fleetd is killed", machine.id);
          machine.killFleetd();
          await fleet.run(this.#rng.below(1_500));
          machine.startFleetd();
          break;
        case 2:
          this.#note("fleetd is restarted", machine.id);
          await fleet.drive(machine.stopFleetd());
          await fleet.run(this.#rng.below(20_000));
          machine.startFleetd();
          break;
        default:
          fleet.etcd.compact();
      }
      await fleet.until("all are registered", () => fleet.machines.every((m) => m.agent.problem === undefined));
      await fleet.run(5_000);
    }
  }

  /** Ends all faults. */
  async heal(): Promise<void> {
    const { fleet } = this;
    this.#note("heal");
    this.#latePercent = 0;
    // With a long delay, a killed fleetd might not return before its lease expires.
    this.#farMs = 1;
    fleet.etcd.up();
    for (const machine of fleet.machines) {
      machine.store.setConnected(true);
      if (!machine.isUp) machine.startFleetd();
    }
    await fleet.run(60_000);
    // Machines that were lost repeatedly must return to their usual leases, on which the later checks rely.
    const hasExtended = () =>
      fleet.etcd.read([{ prefix: "" }]).entries.some(({ value }) => value.includes('"ExtendedTtlMs"'));
    if (hasExtended()) await fleet.run(600_000);
    expect(hasExtended(), "a lease is still extended").toBe(false);
  }

  async #act(what: number): Promise<void> {
    const { fleet } = this;
    const machine = this.#machine();
    const name = NAMES[this.#rng.below(NAMES.length)] ?? "";
    const isUp = fleet.etcd.isUp;
    if (what < 3 && isUp) {
      const line = FLEET_LINES[this.#rng.below(FLEET_LINES.length)]?.(this.#rng) ?? "";
      const text = `[Unit]\nDescription=${this.#rng.below(3)}\n[X-Fleet]\n${line}`;
      this.#note("submit", `${name}: ${line}`);
      return await fleet.submit(name, text);
    }
    if (what < 5 && isUp) {
      const desired = (["inactive", "loaded", "launched"] as const)[this.#rng.below(3)] ?? "inactive";
      this.#note(desired, name);
      await fleet.setDesired(name, desired);
      return;
    }
    if (what === 5 && isUp) {
      this.#note("destroy", name);
      await fleet.destroy(name);
      return;
    }
    if (what === 6 && machine.isUp) {
      this.#noteFault("power cut", machine.id);
      return machine.kill();
    }
    if (what === 7 && machine.isUp) {
      this.#noteFault("fleetd is killed", machine.id);
      return machine.killFleetd();
    }
    if (what === 8 && machine.isUp) {
      this.#note("fleetd is stopped", machine.id);
      return await fleet.drive(machine.stopFleetd({ drain: this.#rng.below(2) === 0 }));
    }
    if (what <= 10 && !machine.isUp) {
      this.#note("fleetd is started", machine.id);
      return machine.startFleetd();
    }
    if (what === 11 && machine.isUp) {
      this.#noteFault("network of", machine.id);
      return machine.store.setConnected(!machine.store.isConnected);
    }
    this.#noteFault(isUp ? "the store goes away" : "the store comes back");
    if (isUp) fleet.etcd.down();
    else fleet.etcd.up();
  }

  #machine() {
    const machine = this.fleet.machines[this.#rng.below(this.fleet.machines.length)];
    if (machine === undefined) throw new Error("no machine");
    return machine;
  }

  /** Notes a fault that may interrupt a plan. */
  #noteFault(type: string, about = ""): void {
    if (this.fleet.machines.some((machine) => machine.engine.isPlanning)) this.cutPlans++;
    this.#note(type, about);
  }

  #note(type: string, about = ""): void {
    this.#trace.add({ t: this.fleet.clock.monotonicMs(), type, about });
  }
}

/** Checks the store and all machines for the state that the scheduler's rules require. */
function checkAtRest(fleet: SimFleet): void {
  const view = new RegistryView(new Keys());
  for (const entry of fleet.etcd.read([{ prefix: "" }]).entries) view.apply(entry.key, entry);
  const cluster = view.cluster();
  const plan = reconcile(cluster);
  expect(plan.decisions, "the engine has nothing left to do").toEqual([]);
  expect(view.unusedBlobs(), "no text without a unit").toEqual([]);
  expect(
    fleet.machines.filter((machine) => machine.engine.isLeader),
    "leaders",
  ).toHaveLength(1);
  for (const machine of fleet.machines) {
    expect(machine.agent.problem).toBeUndefined();
    const globals = globalsOn(cluster, machine.id);
    const here = view
      .units()
      .filter((unit) => unit.desired !== "inactive")
      .filter((unit) => (unit.requirements.global ? globals.has(unit.name) : unit.target === machine.id));
    const names = (units: typeof here) => units.map((unit) => unit.name);
    expect(machine.manager.loaded(), `loaded on ${machine.id}`).toEqual(names(here));
    const launched = here.filter((unit) => unit.desired === "launched");
    expect(machine.manager.running(), `running on ${machine.id}`).toEqual(names(launched));
    const states = view.allStates().filter(({ state }) => state.machineId === machine.id);
    const shown = states.map(({ name, state }) => [name, state.activeState, state.hash, state.isLaunched]);
    const want = here.map(({ name, desired, hash }) => {
      const isLaunched = desired === "launched";
      return [name, isLaunched ? "active" : "inactive", hash, isLaunched];
    });
    expect(shown, `states of ${machine.id}`).toEqual(want);
  }
  const waiting = Object.fromEntries(view.units().flatMap(({ name, why }) => (why === undefined ? [] : [[name, why]])));
  expect(waiting, "reasons").toEqual(Object.fromEntries(plan.waiting));
}

/**
 * Runs one simulation: random actions and faults, then none, after which the fleet must recover, then faults that
 * must not affect any unit. Returns the number of faults that interrupted a plan. @throws when a check fails
 */
export async function chaosRun({ rng, trace }: Pick<SeedRun, "rng" | "trace">): Promise<number> {
  const chaos = new Chaos(rng, trace);
  await using fleet = chaos.fleet;
  await chaos.anything(40);
  await chaos.heal();
  checkAtRest(fleet);
  const { writes } = fleet.etcd;
  const calls = fleet.machines.map((machine) => machine.manager.calls.length);
  await fleet.run(60_000);
  expect(fleet.etcd.writes, "writes at rest").toBe(writes);
  await chaos.harmless(5);
  checkAtRest(fleet);
  expect(
    fleet.machines.map((machine) => machine.manager.calls.length),
    "units touched",
  ).toEqual(calls);
  return chaos.cutPlans;
}
