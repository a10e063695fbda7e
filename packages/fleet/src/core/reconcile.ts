import type { MachineId, UnitName } from "@keelson/types";
import { Board } from "./board.ts";
import { keepOrEvict } from "./evict.ts";
import {
  type Cause,
  type ClusterView,
  compareText,
  type Decision,
  type Job,
  type Machine,
  type Pin,
  type Plan,
} from "./model.ts";
import { describeHome } from "./pins.ts";
import { Placer } from "./place.ts";
import { Relations } from "./relations.ts";
import { finish, type Steps } from "./steps.ts";

/** Maximum number of machines in a reason, which keeps it readable and stable in a large cluster. */
const REASON_MACHINES_MAX = 5;

/**
 * Compares the cluster with its desired state, and returns the necessary changes with their reasons. Equal views give
 * equal plans. Units that may stay where they are stay, so a plan that has been carried out is followed by an empty
 * one.
 */
export function reconcile(view: ClusterView): Plan {
  return finish(reconcileSteps(view));
}

/** Calculates {@link reconcile} in steps, so that a long plan does not block the process. */
export function* reconcileSteps(view: ClusterView): Steps<Plan> {
  const board = new Board(yield* Relations.of(view.jobs), view);
  const evictions = yield* keepOrEvict(view, board);
  const held = new Set<UnitName>();
  for (const job of view.jobs) {
    if (job.target !== undefined && !evictions.has(job.name) && board.slotOf(job.name) === undefined)
      held.add(job.name);
  }
  const placer = new Placer(board);
  yield* placer.run(held);

  const decisions: Decision[] = [];
  const waiting = new Map<UnitName, string>();
  const pins = new Map<UnitName, Pin | null>();
  for (const job of view.jobs.toSorted((a, b) => compareText(a.name, b.name))) {
    const to = board.slotOf(job.name)?.machine.id;
    const lastMachine = to ?? job.target;
    const pin = lastMachine === undefined ? undefined : board.homes.nextPin(job, lastMachine);
    if (pin !== undefined) pins.set(job.name, pin);
    if (held.has(job.name)) {
      if (view.isSettled !== false) waiting.set(job.name, waitingReason(job, board));
      continue;
    }
    const cause = evictions.get(job.name) ?? placer.driven.get(job.name);
    const decision = decisionOf(job, to, cause);
    if (decision !== undefined) decisions.push(decision);
    if (to !== undefined || !board.relations.singles.has(job.name)) continue;
    waiting.set(job.name, waitingReason(job, board));
    yield job.name;
  }
  return { decisions, waiting, ...(pins.size === 0 ? {} : { pins }) };
}

function decisionOf(job: Job, to: MachineId | undefined, cause: Cause | undefined): Decision | undefined {
  if (job.target === to) return undefined;
  return {
    unit: job.name,
    from: job.target,
    to,
    ...(cause ?? { cause: "unscheduled", reason: `target state ${job.desired} and unit not scheduled` }),
  };
}

/** Returns why each machine refuses a unit. */
function waitingReason(job: Job, board: Board): string {
  if (board.slots.size === 0) return "zero agents available";
  const home = board.homes.of(job);
  if (home !== undefined) {
    const slot = board.slots.get(home.machineId);
    const refusal = slot === undefined ? "machine is away" : (board.refusal(job, slot) ?? "about to be tried again");
    return `${describeHome(home)}: ${refusal}. To run the unit elsewhere, see fleetctl move --help`;
  }
  const refusals: string[] = [];
  for (const slot of board.slots.values()) {
    if (refusals.length === REASON_MACHINES_MAX) break;
    refusals.push(`${slot.machine.id}: ${board.refusal(job, slot) ?? "about to be tried again"}`);
  }
  const more = board.slots.size - refusals.length;
  return `no agents able to run job: ${refusals.join("; ")}${more > 0 ? `; and ${more} more machines` : ""}`;
}

/** Whether a unit is on a machine, and if not, why. Without `refusal` the machine has the unit or could take it. */
export interface MachineAnswer {
  readonly machineId: MachineId;
  readonly isHere: boolean;
  readonly refusal?: string;
  /** Whether only the place of volumes excludes the machine. */
  readonly lacksVolumes?: true;
}

/**
 * Explains for each machine whether it has or could take a unit, also a global one. Returns undefined for a unit that
 * does not exist or is inactive.
 */
export function explain(view: ClusterView, unit: UnitName): readonly MachineAnswer[] | undefined {
  const relations = finish(Relations.of(view.jobs));
  const job = relations.singles.get(unit) ?? relations.globals.find((one) => one.name === unit);
  if (job === undefined) return undefined;
  const board = new Board(relations, view);
  finish(keepOrEvict(view, board));
  return [...board.slots.values()].map((slot) => {
    const machineId = slot.machine.id;
    if (slot.has(unit)) return { machineId, isHere: true };
    const refusal = board.ruleRefusal(job, slot);
    if (refusal !== undefined) return { machineId, isHere: false, refusal };
    const away = board.homeRefusal(job, slot);
    return { machineId, isHere: false, ...(away === undefined ? {} : { refusal: away, lacksVolumes: true as const }) };
  });
}

/** A machine with its units, for {@link decide}. */
export interface LoadedMachine extends Machine {
  readonly units: readonly Job[];
}

/** Decision on one new unit. */
export type Choice =
  { readonly action: "schedule"; readonly machineId: MachineId } | { readonly action: "wait"; readonly reason: string };

/** Chooses a machine for a new unit without moving other units. */
export function decide(job: Job, machines: readonly LoadedMachine[]): Choice {
  const settled = machines.flatMap((machine) => machine.units.map((unit) => ({ ...unit, target: machine.id })));
  const plan = reconcile({ jobs: [...settled, job], machines });
  const found = plan.decisions.find((decision) => decision.unit === job.name);
  if (found?.to !== undefined) return { action: "schedule", machineId: found.to };
  return { action: "wait", reason: plan.waiting.get(job.name) ?? `desired state is ${job.desired}` };
}

/**
 * Returns the global units that run on a machine, given the ordinary units that are scheduled to it. The agent runs
 * these.
 */
export function globalsOn(view: ClusterView, machineId: MachineId): ReadonlySet<UnitName> {
  const machine = view.machines.find(({ id }) => id === machineId);
  const jobs = view.jobs.filter((job) => job.requirements.global || job.target === machineId);
  if (machine === undefined || !jobs.some((job) => job.requirements.global)) return new Set();
  const board = new Board(finish(Relations.of(jobs)), { jobs: [], machines: [machine] });
  const slot = board.slots.get(machineId);
  // Only the engine, which knows all units, can decide which of these have to leave.
  if (slot !== undefined) for (const name of board.relations.singles.keys()) board.place(name, slot);
  finish(board.settleGlobals());
  return slot?.globals ?? new Set();
}
