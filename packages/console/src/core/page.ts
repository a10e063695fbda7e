import { areConnected, isCutOff } from "./sides.ts";
import type { Action, ClusterState, MachineState, UnitState } from "./state.ts";

/** How a text is coloured. The text has the same meaning, so that colours are not needed to understand it. */
export type Tone = "good" | "busy" | "bad" | "off";

export interface Label {
  readonly text: string;
  readonly tone: Tone;
}

/** Content of the page, which its scripts only draw. */
export interface Page {
  readonly name: string;
  readonly labels: readonly Label[];
  readonly machines: readonly PageMachine[];
  /** Set if there are too many machines for cards: their names in the order of a table, those with problems first. */
  readonly table?: readonly string[];
  /** Between the machines with an etcd member. */
  readonly links: readonly PageLink[];
  /** Units in all places: first those that are down, then the others, both by name. */
  readonly units: readonly PageUnit[];
}

export interface PageMachine {
  readonly name: string;
  readonly status: Label;
  /** Time since when the machine has this status, in milliseconds since 1970; undefined unless it was lost. */
  readonly sinceMs?: number | undefined;
  readonly isLeader: boolean;
  readonly facts: readonly string[];
  readonly actions: readonly Action[];
  readonly logs: readonly string[];
}

export interface PageLink {
  readonly from: string;
  readonly to: string;
  readonly state: "up" | "cut" | "off";
}

export interface PageUnit {
  /** Identifies the unit in this place. A unit in one place keeps it when it moves. */
  readonly key: string;
  readonly name: string;
  readonly status: Label;
  /** Undefined while the unit waits for a machine. */
  readonly machine: string | undefined;
  /** The machine whose log of the unit to read; undefined to follow the unit. */
  readonly logFrom: string | undefined;
}

/** Sorts `web@10` after `web@9`. */
const byName = new Intl.Collator("en", { numeric: true });

/** Maximum number of machines whose links are drawn. The lines of more would cover each other. */
const LINKED_MACHINES_MAX = 6;
/** Maximum number of machines that are shown as cards. */
const CARDS_MAX = 12;

/** Turns the state of a cluster into the content of the page. */
export function pageOf(state: ClusterState, canAct: boolean): Page {
  const units = pageUnits(state);
  const machines = state.machines.map((machine) => pageMachine(state, machine, canAct));
  return {
    name: state.name,
    labels: [
      quorumLabel(state),
      lockLabel(state),
      ...labelProblems(state),
      ...waitingLabels(units),
      ...failureLabels(units),
    ],
    machines,
    ...(machines.length > CARDS_MAX ? { table: problemsFirst(machines, units) } : {}),
    links: linksOf(state),
    units,
  };
}

function problemsFirst(machines: readonly PageMachine[], units: readonly PageUnit[]): string[] {
  const failing = new Set(units.filter(isBad).map(({ machine }) => machine));
  const rank = ({ name, status: { tone } }: PageMachine) =>
    tone === "bad" ? 0 : failing.has(name) ? 1 : tone === "good" ? 3 : 2;
  return machines.toSorted((a, b) => rank(a) - rank(b)).map(({ name }) => name);
}

function labelProblems({ machines }: ClusterState): Label[] {
  const count = machines.filter(({ state, problem }) => state === "running" && problem !== undefined).length;
  return count === 0
    ? []
    : [{ text: count === 1 ? "1 machine has a problem" : `${count} machines have problems`, tone: "bad" }];
}

function failureLabels(units: readonly PageUnit[]): Label[] {
  const count = units.filter(isBad).length;
  return count === 0 ? [] : [{ text: count === 1 ? "1 unit is down" : `${count} units are down`, tone: "bad" }];
}

function waitingLabels(units: readonly PageUnit[]): Label[] {
  const count = units.filter(({ status }) => status === WAITING).length;
  return count === 0 ? [] : [{ text: count === 1 ? "1 unit waits" : `${count} units wait`, tone: "busy" }];
}

const isBad = ({ status }: PageUnit) => status.tone === "bad";

function quorumLabel({ hasQuorum }: ClusterState): Label {
  return hasQuorum
    ? { text: "etcd has a quorum", tone: "good" }
    : { text: "etcd has no quorum: nothing can be written", tone: "bad" };
}

function lockLabel({ lockHolders }: ClusterState): Label {
  if (lockHolders === undefined) return { text: "reboot lock: unknown", tone: "off" };
  if (lockHolders.length === 0) return { text: "reboot lock: free", tone: "off" };
  return { text: `reboot lock: held by ${lockHolders.join(", ")}`, tone: "busy" };
}

function pageMachine({ sides }: ClusterState, machine: MachineState, canAct: boolean): PageMachine {
  const isApart = isCutOff(sides, machine.name);
  const isRunning = machine.state === "running";
  const { sinceMs } = machine;
  const actions: Action[] = [];
  if (isRunning) actions.push("kill");
  if (isRunning && !isApart) actions.push("cut-off");
  if (!isRunning || isApart) actions.push("restore");
  return {
    name: machine.name,
    status: machineStatus(machine, isApart),
    sinceMs,
    isLeader: machine.etcd === "leader",
    facts: [
      ...(machine.etcd === undefined || !isRunning ? [] : [`etcd: ${machine.etcd}`]),
      ...machine.facts,
      ...(machine.problem === undefined ? [] : [machine.problem]),
    ],
    actions: canAct ? actions : [],
    logs: machine.logs,
  };
}

function machineStatus({ state, etcd, cordon, problem }: MachineState, isApart: boolean): Label {
  if (state === "lost") return { text: "lost", tone: "bad" };
  if (state === "stopped") return { text: "no power", tone: "off" };
  if (state === "paused") return { text: "frozen", tone: "busy" };
  if (isApart) return { text: "cut off", tone: "bad" };
  if (etcd === "down")
    return problem === undefined ? { text: "starting", tone: "busy" } : { text: "etcd is down", tone: "bad" };
  if (cordon !== undefined)
    return { text: cordon === "drain" ? "drained" : "cordoned", tone: problem === undefined ? "busy" : "bad" };
  return problem === undefined ? { text: "running", tone: "good" } : { text: "degraded", tone: "bad" };
}

function linksOf({ machines: all, sides }: ClusterState): PageLink[] {
  const hasRoles = all.some(({ etcd }) => etcd !== undefined);
  const machines = all.filter(
    ({ isWorker, state, etcd }) => !(isWorker ?? (hasRoles && state === "running" && etcd === undefined)),
  );
  if (machines.length > LINKED_MACHINES_MAX) return [];
  return machines.flatMap((a, i) =>
    machines.slice(i + 1).map((b): PageLink => {
      const isUp = [a, b].every((one) => one.state === "running" && (one.etcd !== "down" || one.problem === undefined));
      const state = !isUp ? "off" : areConnected(sides, a.name, b.name) ? "up" : "cut";
      return { from: a.name, to: b.name, state };
    }),
  );
}

function pageUnits({ machines, units }: ClusterState): PageUnit[] {
  const states = new Map(machines.map((machine) => [machine.name, machine.state]));
  const places = Map.groupBy(units, ({ unit }) => unit);
  return units
    .map((unit): PageUnit => {
      // A unit that starts elsewhere keeps its key, and glides away from the copy that may be left.
      const isAlone = unit.mayRun !== true && places.get(unit.unit)?.filter((one) => one.mayRun !== true).length === 1;
      return {
        key: isAlone ? unit.unit : `${unit.unit} on ${unit.machine ?? "no machine"}`,
        name: unit.unit,
        status: unitStatus(unit, unit.machine === undefined ? undefined : states.get(unit.machine)),
        machine: unit.machine,
        logFrom: isAlone ? undefined : unit.machine,
      };
    })
    .toSorted((a, b) => Number(isBad(b)) - Number(isBad(a)) || byName.compare(a.key, b.key));
}

const WAITING: Label = { text: "waits for a machine", tone: "busy" };

function unitStatus(
  { desired, machine, active, sub, mayRun, problem, health }: UnitState,
  home: MachineState["state"] | undefined,
): Label {
  if (machine === undefined) return desired === "inactive" ? { text: "not wanted", tone: "off" } : WAITING;
  if (home === "stopped") return { text: "lost with its machine", tone: "bad" };
  if (home === "paused") return { text: "frozen", tone: "busy" };
  if (mayRun === true) return { text: "may still run here", tone: "busy" };
  if (problem !== undefined) return { text: "refused by the machine", tone: "bad" };
  if (active === undefined) return { text: "starting", tone: "busy" };
  const text = sub === undefined || sub === active ? active : `${active} (${sub})`;
  if (active === "failed") return { text, tone: "bad" };
  if (active === "active" && health !== undefined && health !== "healthy")
    return { text: `active (${health})`, tone: health === "unhealthy" ? "bad" : "busy" };
  if (active === "active") return { text, tone: "good" };
  return { text, tone: active === "inactive" ? "off" : "busy" };
}
