import { isCutOff } from "./sides.ts";
import type { ClusterState, MachineState } from "./state.ts";
import { type UnitsSeen, unitChanges } from "./unit-changes.ts";

/** State that {@link changesOf} keeps between two calls. */
export interface Seen {
  readonly state: ClusterState;
  /** Machine on which each unit last ran. Units that run on several machines are missing. */
  readonly homes: ReadonlyMap<string, string>;
  /** The last leader of etcd. */
  readonly leader: string | undefined;
  /** Machines that were away and do not serve etcd yet. */
  readonly returning: ReadonlySet<string>;
  readonly units: UnitsSeen;
}

/** Describes what has changed since `before`, one sentence a change. The first state is no change. Of replicas it describes only moves, since deploys replace them all the time. */
export function changesOf(
  before: Seen | undefined,
  state: ClusterState,
  isReplica: (unit: string) => boolean = () => false,
): { seen: Seen; lines: string[] } {
  const homes = homesOf(state);
  const leader = leaderOf(state) ?? before?.leader;
  const known = new Set(before?.state.units.flatMap(({ unit }) => (isReplica(unit) ? [] : unit)));
  const units = unitChanges(before?.units, known, {
    ...state,
    units: state.units.filter(({ unit }) => !isReplica(unit)),
  });
  if (before === undefined)
    return { seen: { state, homes, leader, returning: new Set(), units: units.seen }, lines: [] };
  const returning = returningMachines(before, state);
  const lines = [
    ...machineLines(before, state, returning),
    ...clusterLines(before.state, state),
    // The first known leader may have led for long.
    ...(before.leader === undefined || leader === before.leader ? [] : [`${leader} leads etcd`]),
    ...unitLines(before.homes, new Map(homes.entries().filter(([unit]) => !isReplica(unit) || before.homes.has(unit)))),
    ...units.lines,
  ];
  const names = new Set(state.units.map(({ unit }) => unit));
  // A unit that is between two machines keeps its last one.
  const kept = [...before.homes].filter(([unit]) => names.has(unit));
  return { seen: { state, homes: new Map([...kept, ...homes]), leader, returning, units: units.seen }, lines };
}

function homesOf({ machines, units }: ClusterState): Map<string, string> {
  const running = new Set(machines.filter(({ state }) => state === "running").map(({ name }) => name));
  const places = Map.groupBy(
    units.filter(({ active, machine }) => active === "active" && running.has(machine ?? "")),
    ({ unit }) => unit,
  );
  return new Map(
    [...places].flatMap(([unit, [first, second]]) =>
      first?.machine === undefined || second !== undefined ? [] : [[unit, first.machine]],
    ),
  );
}

function unitLines(before: ReadonlyMap<string, string>, now: ReadonlyMap<string, string>): string[] {
  return [...now].flatMap(([unit, machine]) => {
    const last = before.get(unit);
    if (last === machine) return [];
    return [last === undefined ? `${unit} runs on ${machine}` : `${unit} moved from ${last} to ${machine}`];
  });
}

const ENTERED: Readonly<Record<MachineState["state"], string>> = {
  running: "runs again",
  paused: "is frozen",
  stopped: "lost its power",
  lost: "was lost: it vanished without leaving the cluster",
};

/** Returns the machines that have started again, and whose etcd does not answer yet: they do not count for its quorum. */
function returningMachines(before: Seen, { machines }: ClusterState): ReadonlySet<string> {
  const away = new Set(before.state.machines.filter(({ state }) => state !== "running").map(({ name }) => name));
  const isReturning = ({ name, state, etcd }: MachineState) =>
    state === "running" && etcd === "down" && (away.has(name) || before.returning.has(name));
  return new Set(machines.filter(isReturning).map(({ name }) => name));
}

function machineLines(
  { state: before, returning: returned }: Seen,
  now: ClusterState,
  returning: ReadonlySet<string>,
): string[] {
  const known = new Map(before.machines.map((machine) => [machine.name, machine]));
  const lines = now.machines.flatMap(({ name, state }) => {
    const old = known.get(name);
    known.delete(name);
    if (old === undefined) return [`${name} joined the cluster`];
    const isBack = state === "running" && (old.state !== state || returned.has(name)) && !returning.has(name);
    const texts = isBack || (old.state !== state && state !== "running") ? [`${name} ${ENTERED[state]}`] : [];
    const [wasApart, isApart] = [isCutOff(before.sides, name), isCutOff(now.sides, name)];
    if (wasApart !== isApart) texts.push(`${name} is ${isApart ? "cut off from the others" : "connected again"}`);
    return texts;
  });
  return [...lines, ...[...known.keys()].map((name) => `${name} left the cluster`)];
}

function clusterLines(before: ClusterState, now: ClusterState): string[] {
  const lines: string[] = [];
  if (before.hasQuorum !== now.hasQuorum)
    lines.push(now.hasQuorum ? "etcd has a quorum again" : "etcd lost its quorum");
  for (const name of now.lockHolders ?? []) {
    if (before.lockHolders?.includes(name) === false) lines.push(`${name} took the reboot lock`);
  }
  for (const name of before.lockHolders ?? []) {
    if (now.lockHolders?.includes(name) === false) lines.push(`${name} released the reboot lock`);
  }
  return lines;
}

/** Returns the leader. A member that has been cut off reports its old role for a moment, which does not count. */
function leaderOf({ machines, sides }: ClusterState): string | undefined {
  return machines.find(({ name, etcd }) => etcd === "leader" && !isCutOff(sides, name))?.name;
}
