import type { UnitName } from "@keelson/types";
import type { Board } from "./board.ts";
import { reservedBy, shortage } from "./capacity.ts";
import { cascade } from "./cascade.ts";
import { dropDrained } from "./drain.ts";
import { byAge, type Cause, type ClusterView, type Job } from "./model.ts";
import type { Slot } from "./slot.ts";
import type { Steps } from "./steps.ts";

/** The units that lose their machine, with the cause. */
export type Evictions = Map<UnitName, Cause>;

/** The units that keep their machine so far, oldest first. */
type Staying = Map<UnitName, { readonly job: Job; readonly slot: Slot }>;

/**
 * Places every scheduled unit that may stay on the board, and returns the causes for the others. Units are only moved
 * for a cause in the view, never to balance the load.
 */
export function* keepOrEvict(view: ClusterView, board: Board): Steps<Evictions> {
  const evictions: Evictions = new Map();
  const stay: Staying = new Map();
  for (const job of view.jobs.filter((one) => one.target !== undefined).toSorted(byAge)) {
    const slot = board.slots.get(job.target ?? "");
    // A unit whose volumes are on an absent machine waits for it, and runs on there if the machine is only cut off.
    const cause = ownCause(job, slot, (view.isSettled ?? true) && board.homes.of(job)?.machineId !== job.target);
    if (cause !== undefined) evictions.set(job.name, cause);
    else if (slot !== undefined) stay.set(job.name, { job, slot });
  }
  yield;
  dropWithoutPeers(stay, board, evictions);
  yield;
  yield* dropEnemies(stay, board, evictions);
  dropReplaced(board, evictions);
  dropExcess(board, evictions);
  dropDrained(board, evictions, view.migrating);
  yield* board.settleGlobals();
  dropOrphans(stay, board, evictions);
  return evictions;
}

/** Returns the cause that follows from the unit and its machine alone. */
function ownCause(job: Job, slot: Slot | undefined, mayLeave: boolean): Cause | undefined {
  if (job.desired === "inactive") return { cause: "unwanted", reason: "target state inactive" };
  if (job.requirements.global) return { cause: "unwanted", reason: "unit is global" };
  if (slot !== undefined || !mayLeave) return undefined;
  return { cause: "machine-gone", reason: `target Machine(${job.target}) went away` };
}

/** Evicts the units whose peer is not on the same machine, and then the units that need those. */
function dropWithoutPeers(stay: Staying, { relations }: Board, evictions: Evictions): void {
  const dependentsOf = (name: UnitName) => relations.peers.dependents(name);
  cascade(
    Array.from(stay.values(), ({ job }) => job),
    dependentsOf,
    ({ name, requirements }) => {
      const slot = stay.get(name)?.slot;
      if (slot === undefined) return false;
      const lost = requirements.machineOf.find((p) => stay.get(p)?.slot !== slot && !relations.globalNames.has(p));
      if (lost === undefined) return false;
      evictions.set(name, unable(slot, `required peer Unit(${lost}) is not scheduled locally`));
      return stay.delete(name);
    },
  );
}

/** A replica gets new files in place, so it is only as old as its last change. */
const findSeniority = ({ order, changedAt = order, requirements }: Job): number =>
  requirements.service === undefined ? order : changedAt;

/** Evicts the younger of two units that exclude each other, and units that their machine no longer fits. */
function* dropEnemies(stay: Staying, board: Board, evictions: Evictions): Steps<void> {
  const oldestFirst = [...stay.values()].sort((a, b) => findSeniority(a.job) - findSeniority(b.job));
  for (const { job, slot } of oldestFirst) {
    yield job.name;
    const enemy = board.conflictOn(job.name, slot);
    const reason =
      board.machineRefusal(job, slot) ??
      board.homeRefusal(job, slot) ??
      (enemy && `found conflict with locally-scheduled Unit(${enemy})`);
    if (reason === undefined) board.place(job.name, slot);
    else evictions.set(job.name, unable(slot, reason));
  }
}

function dropReplaced(board: Board, evictions: Evictions): void {
  const replaced: (readonly [UnitName, Slot, string])[] = [];
  for (const slot of board.slots.values()) {
    for (const name of slot.units) {
      const replacer = board.replacerOn(name, slot);
      if (replacer !== undefined) replaced.push([name, slot, replacer]);
    }
  }
  for (const [name, slot, replacer] of replaced) {
    board.remove(name);
    evictions.set(name, unable(slot, `found replace with locally-scheduled Unit(${replacer})`));
  }
}

/** Evicts what exceeds a machine's capacity, after a unit has grown or the machine has shrunk. The unit that changed last leaves first. */
function dropExcess(board: Board, evictions: Evictions): void {
  for (const slot of board.slots.values()) {
    if (shortage(slot.reserved, reservedBy([]), slot.machine.capacity) === undefined) continue;
    const jobs = [...slot.units].flatMap((name) => board.relations.singles.get(name) ?? []);
    for (const { name } of jobs) board.remove(name);
    for (const { name, requirements } of jobs.sort(
      (a, b) => (a.changedAt ?? a.order) - (b.changedAt ?? b.order) || byAge(a, b),
    )) {
      const lack = slot.lacks(requirements.reserve);
      if (lack === undefined) board.place(name, slot);
      else evictions.set(name, unable(slot, lack));
    }
  }
}

/** Repeats {@link dropWithoutPeers} after the evictions by conflicts, replacements and global units. */
function dropOrphans(stay: Staying, board: Board, evictions: Evictions): void {
  const dependentsOf = (name: UnitName) => board.relations.peers.dependents(name);
  cascade(
    Array.from(stay.values(), ({ job }) => job),
    dependentsOf,
    ({ name, requirements }) => {
      const slot = board.slotOf(name);
      const lost = slot === undefined ? undefined : requirements.machineOf.find((peer) => !slot.has(peer));
      if (slot === undefined || lost === undefined) return false;
      board.remove(name);
      evictions.set(name, unable(slot, `required peer Unit(${lost}) is not scheduled locally`));
      return true;
    },
  );
}

function unable(slot: Slot, reason: string): Cause {
  return { cause: "machine-unfit", reason: `target Machine(${slot.machine.id}) unable to run unit: ${reason}` };
}
