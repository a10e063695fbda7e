import { spacedTable } from "@keelson/cli";
import type { ClusterInfo, MachineInfo } from "@keelson/cluster";
import { FleetClient, type UnitEntity, type UnitStateEntity } from "@keelson/fleet/client";
import { inQuorum, membersOf, probeEtcd, probeRebootLock } from "./etcd-probe.ts";
import type { SystemView, SystemWatch } from "./system-watch.ts";

/** Timeout of a request to one fleetd, after which the next one is used. */
const FLEET_TIMEOUT_MS = 3_000;

export interface MachineView {
  readonly name: string;
  readonly state: string;
  /** `leader`, `follower`, `learner`, or the reason why etcd does not answer. */
  readonly etcd: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /** The machine is registered in fleet; undefined when fleet does not answer. */
  readonly inFleet: boolean | undefined;
  /** Version and update state, for machines with an update server. */
  readonly os?: OsView;
}

export interface OsView extends Partial<SystemView> {
  /** The machine holds the reboot lock; undefined when etcd does not answer. */
  readonly holdsLock: boolean | undefined;
}

export interface UnitView {
  readonly unit: string;
  readonly desired: string;
  readonly machine: string;
  /** State in the unit manager, `lost` if the machine does not run, or {@link MAY_RUN}. */
  readonly active: string;
  readonly sub: string;
  /** Why the machine refuses the unit. */
  readonly problem?: string;
  readonly health?: string;
}

/** State of a copy on a machine that is cut off. fleet does not know it, and may have started the unit on another machine. */
export const MAY_RUN = "may-run";

/** A snapshot of the cluster's state, as seen from the host. */
export interface ClusterView {
  readonly name: string;
  readonly kind: string;
  readonly machines: readonly MachineView[];
  readonly units: readonly UnitView[];
  /** etcd has a leader, and a quorum of members answers. */
  readonly hasQuorum: boolean;
  readonly fleetError?: string;
}

/** Clients by their URL and timeout, kept until the program exits. */
const clients = new Map<string, FleetClient>();

/** Returns a client of a machine's fleetd. With TLS it keeps its connections: handshakes for each look would use up an emulated CPU. */
export function fleetOf({ fleetUrl, tls }: Pick<MachineInfo, "fleetUrl" | "tls">, timeoutMs = 10_000): FleetClient {
  const create = () => new FleetClient({ endpoint: fleetUrl, tls, timeoutMs, keepAlive: tls !== undefined });
  const key = `${fleetUrl} ${timeoutMs}`;
  const client = clients.get(key) ?? create();
  clients.set(key, client);
  return client;
}

/** Queries all machines concurrently. `watch` adds the state of machines that update themselves. */
export async function look(info: ClusterInfo, watch?: SystemWatch): Promise<ClusterView> {
  const probes = Promise.all(info.machines.map((m) => probeEtcd(m)));
  const [etcds, fleet, copies, systems] = await Promise.all([
    probes,
    probes.then((found) => lookAtFleet(inQuorum(info.machines, found))),
    probes.then((found) => lookAtCutOff(info.machines, inQuorum(info.machines, found))),
    watch === undefined || info.services["updates"] === undefined ? undefined : lookAtSystems(info.machines, watch),
  ]);
  const machines = info.machines.map((m, i): MachineView => {
    const etcd = etcds[i];
    return {
      name: m.name,
      state: m.state,
      etcd: etcd?.role ?? "-",
      raftTerm: etcd?.raftTerm ?? 0,
      raftIndex: etcd?.raftIndex ?? 0,
      inFleet: fleet === undefined ? undefined : fleet.machineIds.has(m.machineId),
      ...(systems?.[i] === undefined ? {} : { os: systems[i] }),
    };
  });
  const answering = etcds.filter((etcd) => etcd.answers && etcd.hasLeader).length;
  const view = {
    name: info.name,
    kind: info.kind,
    machines,
    units: unitRows(info, fleet, copies),
    hasQuorum: answering * 2 > membersOf(info.machines).length,
  };
  return fleet === undefined ? { ...view, fleetError: "no fleetd answers" } : view;
}

async function lookAtSystems(machines: readonly MachineInfo[], watch: SystemWatch): Promise<OsView[]> {
  const [holders, ...systems] = await Promise.all([
    probeRebootLock(machines),
    ...machines.map((machine) => watch.look(machine)),
  ]);
  return systems.map((system, i) => ({ ...system, holdsLock: holders?.has(machines[i]?.machineId ?? "") }));
}

interface FleetAnswer {
  readonly machineIds: ReadonlySet<string>;
  readonly units: readonly UnitEntity[];
  readonly states: readonly UnitStateEntity[];
}

/** Returns machines and units from the first fleetd that answers. */
async function lookAtFleet(machines: readonly MachineInfo[]): Promise<FleetAnswer | undefined> {
  for (const machine of machines) {
    const api = fleetOf(machine, FLEET_TIMEOUT_MS);
    try {
      const [ids, units, states] = await Promise.all([api.machines(), api.units(), api.states()]);
      return { machineIds: new Set(ids.map((m) => m.id)), units, states };
    } catch {
      // Try the next one. The caller reports when none answers.
    }
  }
  return undefined;
}

/** Returns the units that run on machines outside of the quorum, as their own fleetd knows them. */
async function lookAtCutOff(
  machines: readonly MachineInfo[],
  connected: readonly MachineInfo[],
): Promise<UnitStateEntity[]> {
  const others = machines.filter((machine) => machine.state === "running" && !connected.includes(machine));
  const found = await Promise.all(
    others.map(async (machine) => {
      const api = fleetOf(machine, FLEET_TIMEOUT_MS);
      // A machine that boots does not answer, and runs no unit yet.
      return await api.states({ machineID: machine.machineId }).catch(() => []);
    }),
  );
  return found.flat().filter(({ systemdActiveState }) => /^(?:active|activating|reloading)$/.test(systemdActiveState));
}

/** Returns a row for each unit on each machine. Fleet knows the units of a dead machine as running until its lease expires. */
export function unitRows(
  info: Pick<ClusterInfo, "machines">,
  fleet: Omit<FleetAnswer, "machineIds"> | undefined,
  copies: readonly UnitStateEntity[] = [],
): UnitView[] {
  const rows = knownRows(info, fleet);
  const strays = copies.flatMap(({ name: unit, machineID }): UnitView[] => {
    const machine = info.machines.find((m) => m.machineId === machineID)?.name ?? machineID;
    // fleet knows it until the lease of the machine has expired.
    if (rows.some((row) => row.unit === unit && row.machine === machine && row.active !== "-")) return [];
    // A unit that was destroyed meanwhile runs on, too.
    const desired = fleet?.units.find(({ name }) => name === unit)?.desiredState ?? "-";
    return [{ unit, desired, machine, active: MAY_RUN, sub: "cut-off" }];
  });
  const isStray = (row: UnitView) => strays.some(({ unit, machine }) => unit === row.unit && machine === row.machine);
  return fleet === undefined ? [] : [...rows.filter((row) => !isStray(row)), ...strays];
}

function knownRows(
  info: Pick<ClusterInfo, "machines">,
  fleet: Omit<FleetAnswer, "machineIds"> | undefined,
): UnitView[] {
  const machineOf = (id: string | undefined) => info.machines.find((m) => m.machineId === id);
  return (fleet?.units ?? []).flatMap(({ name: unit, desiredState: desired, machineID }) => {
    const states = fleet?.states.filter((state) => state.name === unit) ?? [];
    if (states.length === 0) {
      const machine = machineOf(machineID)?.name ?? (machineID || "-");
      return [{ unit, desired, machine, active: "-", sub: "-" }];
    }
    return states.map((state): UnitView => {
      const home = machineOf(state.machineID);
      const row = { unit, desired, machine: home?.name ?? state.machineID };
      if (home !== undefined && home.state !== "running") return { ...row, active: "lost", sub: "-" };
      const { problem } = state;
      const why = problem === undefined ? {} : { problem };
      return { ...row, active: state.systemdActiveState, sub: state.systemdSubState, health: state.health, ...why };
    });
  });
}

/** Formats the view as two tables. */
export function render(view: ClusterView): string {
  const isUpdated = view.machines.some((m) => m.os !== undefined);
  const machines = spacedTable([
    ["MACHINE", "STATE", "ETCD", "TERM", "INDEX", "FLEET", ...(isUpdated ? ["OS", "UPDATE", "REBOOT LOCK"] : [])],
    ...view.machines.map((m) => [
      m.name,
      m.state,
      m.etcd,
      String(m.raftTerm),
      String(m.raftIndex),
      m.inFleet === undefined ? "-" : m.inFleet ? "present" : "absent",
      ...(isUpdated ? osCells(m.os) : []),
    ]),
  ]);
  const units =
    view.units.length === 0
      ? `${view.fleetError === undefined ? "no units" : `units unknown: ${view.fleetError}`}\n`
      : spacedTable([
          ["UNIT", "DESIRED", "MACHINE", "ACTIVE", "SUB"],
          ...view.units.map((u) => [u.unit, u.desired, u.machine, u.active, u.sub]),
        ]);
  const quorum = view.hasQuorum ? "quorum" : "NO QUORUM";
  return `cluster ${view.name}: ${view.machines.length} machines (${view.kind}), ${quorum}\n\n${machines}\n${units}`;
}

function osCells(os: OsView | undefined): string[] {
  const lock = os?.holdsLock === undefined ? "?" : os.holdsLock ? "holds it" : "-";
  return [os?.version ?? "-", os?.update ?? "-", lock];
}
