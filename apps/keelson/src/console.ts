import { randomBytes } from "node:crypto";
import type { ClusterHost, ClusterInfo } from "@keelson/cluster";
import {
  type Action,
  type ClusterState,
  ConsoleServer,
  type ConsoleSource,
  cutOff,
  isCutOff,
  Latest,
  rejoin,
  type UnitState,
} from "@keelson/console";
import type { FleetClient } from "@keelson/fleet/client";
import { SystemClock } from "@keelson/log/system";
import { ServiceWatch } from "@keelson/services/watch";
import { probeRebootLock } from "./etcd-probe.ts";
import type { SystemWatch } from "./system-watch.ts";
import { type ClusterView, fleetOf, look, MAY_RUN, type MachineView } from "./view.ts";

/** Number of lines of a log that the page shows. */
const LOG_LINES = 200;
/** Interval between two looks at fast machines, and the longest one. */
const INTERVAL_MS = 500;
const INTERVAL_MS_MAX = 2_000;

/** Serves the web page of a cluster on loopback, and notes its URL in the host. The caller disposes the result. */
export async function openConsole(host: ClusterHost, watch: SystemWatch): Promise<ConsoleServer> {
  const server = await ConsoleServer.start({
    source: new HostSource(host, watch),
    token: randomBytes(16).toString("base64url"),
    clock: new SystemClock(),
    everyMs: Math.min(INTERVAL_MS * host.info().slowness, INTERVAL_MS_MAX),
  });
  host.page = server.url;
  return server;
}

/** The part of {@link ClusterHost} that the page needs. */
export type SteeredHost = Pick<ClusterHost, "info" | "sides" | "machine" | "partition" | "heal">;

/** Reads and controls the machines of a cluster that this process hosts. */
export class HostSource implements ConsoleSource {
  readonly #host: SteeredHost;
  readonly #watch: SystemWatch | undefined;
  /** Read beside the rest, because the answer takes seconds without a quorum. */
  readonly #lockHolders = new Latest(() => probeRebootLock(this.#host.info().machines));
  readonly services = new ServiceWatch(() => this.#fleet());
  #asked: string | undefined;
  #units: readonly UnitState[] = [];

  constructor(host: SteeredHost, watch?: SystemWatch) {
    this.#host = host;
    this.#watch = watch;
  }

  async look(): Promise<ClusterState> {
    const info = this.#host.info();
    const lockHolders = this.#lockHolders.next();
    const view = await look(this.#connectedFirst(info), this.#watch);
    const seen = new Map(view.machines.map((machine) => [machine.name, machine]));
    this.#units = [...unitsOf(view, this.#units), ...frozenUnits(info, view, this.#units)];
    return {
      name: `${info.name}: ${info.machines.length} machines (${info.kind})`,
      machines: info.machines.map((machine) => ({
        name: machine.name,
        state: machine.state,
        etcd: absent(seen.get(machine.name)?.etcd ?? "-"),
        facts: [
          ...Object.entries(machine.metadata).map((pair) => pair.join("=")),
          ...systemFacts(seen.get(machine.name)),
        ],
        // Machines made of processes have no journal of their own.
        logs: info.kind === "process" ? ["etcd", "fleetd"] : ["etcd", "fleetd", "system"],
      })),
      units: this.#units,
      hasQuorum: view.hasQuorum,
      sides: this.#host.sides,
      lockHolders:
        lockHolders &&
        [...lockHolders].map((id) => info.machines.find(({ machineId }) => machineId === id)?.name ?? id),
    };
  }

  async machineLog(name: string, log: string): Promise<string> {
    if (log !== "etcd" && log !== "fleetd" && log !== "system") throw new Error(`there is no log ${log}`);
    const text = await this.#host.machine(name).logs(log);
    return text
      .split("\n")
      .slice(-LOG_LINES - 1)
      .join("\n");
  }

  async unitLog(unit: string, machine: string | undefined): Promise<string> {
    const { machines } = this.#connectedFirst(this.#host.info());
    const home = machine ?? this.#units.find((known) => known.unit === unit)?.machine;
    if (machines.some(({ name, state }) => name === home && state !== "running"))
      throw new Error(`the log of ${unit} is on ${home}, which does not run`);

    const options = {
      lines: LOG_LINES,
      ...(machine === undefined ? {} : { machineID: this.#host.machine(machine).spec.machineId }),
    };
    return (await Array.fromAsync(this.#fleet().journal(unit, options))).join("\n");
  }

  async act(action: Action, name: string): Promise<void> {
    const host = this.#host;
    const machine = host.machine(name);
    if (action === "kill") return await machine.kill();
    if (action === "cut-off") {
      const names = host.info().machines.map((other) => other.name);
      return await host.partition(cutOff(names, host.sides, name));
    }
    if (machine.state === "stopped") await machine.restart();
    if (machine.state === "paused") await machine.resume();
    if (!isCutOff(host.sides, name)) return;
    const sides = rejoin(host.sides, name);
    await (sides.length === 0 ? host.heal() : host.partition(sides));
  }

  #fleet(): FleetClient {
    const running = this.#connectedFirst(this.#host.info()).machines.filter(({ state }) => state === "running");
    // Stays with one machine: that which has just started again does not answer yet.
    const asked = running.find(({ name }) => name === this.#asked && !isCutOff(this.#host.sides, name)) ?? running[0];
    if (asked === undefined) throw new Error("no machine runs");
    this.#asked = asked.name;
    return fleetOf(asked);
  }

  /** Sorts machines that are cut off to the end: their fleetd answers with an outdated state. */
  #connectedFirst(info: ClusterInfo): ClusterInfo {
    const rank = ({ name }: { readonly name: string }) => Number(isCutOff(this.#host.sides, name));
    return { ...info, machines: info.machines.toSorted((a, b) => rank(a) - rank(b)) };
  }
}

const absent = (text: string) => (text === "-" ? undefined : text);

/** Returns the units of a view. While no fleetd answers, they are where they were `before`, in an unknown state. */
export function unitsOf(view: Pick<ClusterView, "units" | "fleetError">, before: readonly UnitState[]): UnitState[] {
  if (view.fleetError !== undefined) return before.map(({ unit, desired, machine }) => ({ unit, desired, machine }));
  return view.units.map(({ machine, active, sub, ...unit }) => ({
    ...unit,
    machine: absent(machine),
    ...(active === MAY_RUN ? { mayRun: true } : { active: absent(active), sub: absent(sub) }),
  }));
}

/** Returns the units that were on frozen machines `before`. fleet forgets them, but they continue when their machine does. */
export function frozenUnits(
  { machines }: Pick<ClusterInfo, "machines">,
  { units: now, fleetError }: Pick<ClusterView, "units" | "fleetError">,
  before: readonly UnitState[],
): UnitState[] {
  if (fleetError !== undefined) return [];
  const frozen = new Set(machines.filter(({ state }) => state === "paused").map(({ name }) => name));
  return before
    .filter(({ unit, machine, active, mayRun }) => {
      const isKnown = now.some((row) => row.unit === unit && row.machine === machine);
      const ran = mayRun === true || ["active", "activating", "reloading", "lost"].includes(active ?? "");
      return frozen.has(machine ?? "") && !isKnown && ran;
    })
    .map(({ unit, desired, machine }) => ({ unit, desired, machine, mayRun: true }));
}

function systemFacts(machine: MachineView | undefined): string[] {
  const { version, update } = machine?.os ?? {};
  return [
    ...(version === undefined ? [] : [`version ${version}`]),
    ...(update === undefined ? [] : [`update: ${update}`]),
  ];
}
