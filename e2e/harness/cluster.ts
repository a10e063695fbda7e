import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Machine, type MachineProvider, makeSpecs } from "@keelson/cluster";
import { FleetClient } from "@keelson/fleet/client";
import { ClusterFixture } from "./fixture.ts";
import { type Kind, makeProvider } from "./kinds.ts";
import { ROOT, runProgram } from "./tools.ts";
import { waitFor } from "./wait.ts";

export interface UnitRow {
  readonly unit: string;
  /** Name of the machine, such as m1. */
  readonly machine: string;
  readonly active: string;
  readonly sub: string;
}

/** A cluster under test, controlled by `fleetctl` and the HTTP API. */
export class TestCluster extends ClusterFixture {
  readonly kind: Kind;
  readonly provider: MachineProvider;
  readonly #units: string;

  private constructor(kind: Kind, provider: MachineProvider, machines: readonly Machine[], units: string) {
    const parts = new AsyncDisposableStack();
    super({ parts });
    this.kind = kind;
    this.provider = parts.use(provider);
    for (const machine of machines) this.byName.set(machine.spec.name, machine);
    this.#units = units;
  }

  /** Starts machines, waits until every fleetd lists all of them, and prints how long that took. */
  static async start(kind: Kind, count = 3): Promise<TestCluster> {
    const provider = await makeProvider(kind);
    const startedMs = performance.now();
    try {
      const machines = await provider.start(makeSpecs(`e2e-${kind}`, count));
      const cluster = await TestCluster.of(kind, provider, machines);
      process.stdout.write(
        `${kind}: ${count} machines formed a cluster in ${((performance.now() - startedMs) / 1000).toFixed(1)} s\n`,
      );
      return cluster;
    } catch (error) {
      await provider.collect(join(ROOT, "out/e2e", `${kind}-start`)).catch(() => {});
      await provider[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Returns a cluster of running machines. Waits as {@link start} does. */
  static async of(kind: Kind, provider: MachineProvider, machines: readonly Machine[]): Promise<TestCluster> {
    const cluster = new TestCluster(kind, provider, machines, await mkdtemp(join(tmpdir(), "keelson-e2e-")));
    await cluster.waitForMachines(machines.map((m) => m.spec.name));
    return cluster;
  }

  get #pollMs(): number {
    return Math.min(100 * this.provider.slowness, 500);
  }

  get running(): Machine[] {
    return this.machines.filter((m) => m.state === "running");
  }

  /** Runs fleetctl with the API of `via`, by default the first running machine. */
  async fleetctl(args: readonly string[], via: Machine | undefined = this.running[0]): Promise<string> {
    // An emulated machine on a busy host may need more than the default of 10 s.
    const flags = ["--endpoint", via?.fleetUrl ?? "", "--request-timeout", "45"];
    return (await runProgram("fleetctl", [...flags, ...args])).stdout;
  }

  /** Writes a unit file, and returns its path for `fleetctl start`. */
  async unitFile(name: string, text: string): Promise<string> {
    const path = join(this.#units, name);
    await writeFile(path, text);
    return path;
  }

  /** Returns the state of each unit from the API of `via`, by default the first running machine. */
  async units(via: Machine | undefined = this.running[0]): Promise<UnitRow[]> {
    // Not fleetctl: a program started ten times a second would take the CPU from the machines under test.
    const states = await new FleetClient({ endpoint: via?.fleetUrl ?? "" }).states();
    return states.map((state) => ({
      unit: state.name,
      machine: this.#nameOf(state.machineID),
      active: state.systemdActiveState,
      sub: state.systemdSubState,
    }));
  }

  /** Repeats an action until it succeeds, and returns its result. */
  async eventually<T>(what: string, action: () => Promise<T>): Promise<T> {
    const options = { timeoutMs: 60_000 * this.provider.slowness, everyMs: 1_000 };
    return (await waitFor(what, async () => ({ result: await action() }), options)).result;
  }

  /** Waits until `want` accepts the states of the units. */
  waitForUnits(what: string, want: (rows: readonly UnitRow[]) => boolean, timeoutMs = 60_000): Promise<UnitRow[]> {
    return waitFor(
      what,
      async () => {
        const rows = await this.units();
        return want(rows) ? rows : undefined;
      },
      { timeoutMs: timeoutMs * this.provider.slowness, everyMs: this.#pollMs },
    );
  }

  /** Waits until every running machine's fleetd lists exactly these machines. */
  async waitForMachines(names: readonly string[], timeoutMs = 90_000): Promise<void> {
    const want = [...names].sort().join(",");
    const seenBy = async (machine: Machine) => {
      const machines = await new FleetClient({ endpoint: machine.fleetUrl }).machines();
      return machines
        .map(({ id }) => this.#nameOf(id))
        .sort()
        .join(",");
    };
    await waitFor(
      `every fleetd lists ${want}`,
      async () => (await Promise.all(this.running.map(seenBy))).every((seen) => seen === want),
      { timeoutMs: timeoutMs * this.provider.slowness, everyMs: this.#pollMs },
    );
  }

  /** Returns the reason why a unit waits, from `fleetctl why`, or an empty text if it does not. */
  async why(unit: string): Promise<string> {
    // Exit code 4: the unit waits.
    const args = ["--endpoint", this.running[0]?.fleetUrl ?? "", "why", unit];
    const { exitCode, stdout } = await runProgram("fleetctl", args, { check: false });
    return exitCode === 4 ? stdout : "";
  }

  /** Returns the lines a unit has written, from `fleetctl journal`. */
  async journal(unit: string): Promise<string[]> {
    return (await this.fleetctl(["journal", "--lines", "1000", "--output", "cat", unit])).split("\n");
  }

  protected override async collect(directory: string): Promise<void> {
    await this.provider.collect(join(directory, this.kind));
  }

  #nameOf(text: string): string {
    const id = text.split("/")[0] ?? "";
    return this.machines.find((m) => m.spec.machineId === id)?.spec.name ?? text;
  }
}
