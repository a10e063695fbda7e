import type { UnitName } from "@keelson/types";
import type { Board } from "./board.ts";
import { cascade } from "./cascade.ts";
import { Group } from "./group.ts";
import { byAge, type Cause, type Job } from "./model.ts";
import type { Slot } from "./slot.ts";
import { spreadScore } from "./spread.ts";
import type { Steps } from "./steps.ts";

/** Number of comparisons of a unit with a machine after which the placer yields. */
const STEP_COMPARISONS = 256;
/** More than any `spreadScore`, so that a machine under pressure is the last resort. */
const PRESSURE_WEIGHT = 2 ** 32;

/**
 * Finds a machine for every unit that has none, oldest units first. Of the machines that fit it takes the one with
 * the best `spreadScore`, then the fewest units, then the one with the first id. Units that are tied by MachineOf= are placed together if one
 * machine takes them all; otherwise each is placed with the peers that it needs, the unit with the most peers first.
 */
export class Placer {
  readonly #board: Board;
  readonly #queue: Job[];
  readonly #driven = new Map<UnitName, number>();
  /**
   * Components of which no unit could be placed, with the value of `#removals` at that time. Placing other units only
   * takes space away, so they are retried only after a unit has left its machine.
   */
  readonly #refused = new Map<readonly Job[], number>();
  #removals = 0;
  #comparisons = 0;
  /** Units that were replaced in this plan, with the cause. */
  readonly driven = new Map<UnitName, Cause>();

  constructor(board: Board) {
    this.#board = board;
    const free = [...board.relations.singles.values()].filter((job) => board.slotOf(job.name) === undefined);
    // A replica whose machine has returned comes first, so that no other unit takes its place.
    const mayReturn = (job: Job) => job.displacedFrom?.some((id) => board.slots.has(id)) === true;
    this.#queue = [...free.filter(mayReturn), ...free.filter((job) => !mayReturn(job))];
  }

  /** Places all units but those in `held`, whose machine is absent but may be alive. */
  *run(held: ReadonlySet<UnitName>): Steps<void> {
    // Replaced units join the queue during the loop.
    for (const job of this.#queue) {
      if (held.has(job.name) || !this.#isFree(job)) continue;
      const component = this.#board.relations.peers.component(job.name);
      if (this.#refused.get(component) === this.#removals) continue;
      const isPlaced = yield* this.#placeComponent(component, held);
      if (!isPlaced) this.#refused.set(component, this.#removals);
      yield job.name;
    }
  }

  /** Reports whether a unit is to be placed: it has no machine, and was not replaced twice in this plan already. */
  #isFree(job: Job): boolean {
    return this.#board.slotOf(job.name) === undefined && (this.#driven.get(job.name) ?? 0) < 2;
  }

  /** Returns whether at least one unit was placed. */
  *#placeComponent(component: readonly Job[], held: ReadonlySet<UnitName>): Steps<boolean> {
    const { relations } = this.#board;
    const slots = [...this.#board.slots.values()];
    const anchors = new Set(component.flatMap((member) => this.#board.slotOf(member.name) ?? []));
    const free = this.#withoutHopeless(component.filter((member) => !held.has(member.name) && this.#isFree(member)));
    if (free.length === 0) return false;
    const candidates = anchors.size === 0 ? slots : anchors.size === 1 ? [...anchors] : [];
    if (yield* this.#placeTogether(free, candidates)) return true;
    if (free.length === 1 && anchors.size === 0) return false;
    const unfit = yield* this.#unfit(free, slots);
    const hopeful = new Map(free.filter((job) => !unfit.has(job)).map((job) => [job.name, job]));
    const needs = new Map<Job, number>();
    for (const job of hopeful.values()) {
      needs.set(job, relations.peers.needs(job.name));
      if (this.#isStepDone(1)) yield job.name;
    }
    const sorted = [...needs].sort(([a, m], [b, n]) => n - m || byAge(a, b));
    // Rings are tried once: what excludes one unit of a ring excludes all of them, until a unit leaves its machine.
    const refused = new Map<unknown, number>();
    let isPlaced = false;
    for (const [member, size] of sorted) {
      const ring = relations.peers.ringOf(member.name);
      if (!this.#isFree(member) || refused.get(ring) === this.#removals) continue;
      const needed = [...relations.peers.closure([member.name])].flatMap((name) => hopeful.get(name) ?? []);
      const group = needed.filter((other) => this.#isFree(other)).sort(byAge);
      if (this.#isStepDone(size)) yield member.name;
      if (yield* this.#placeTogether(group, slots)) isPlaced = true;
      else refused.set(ring, this.#removals);
    }
    return isPlaced;
  }

  /** Removes the units that need a peer which does not run anywhere, so that they do not block the others. */
  #withoutHopeless(free: readonly Job[]): readonly Job[] {
    const { relations } = this.#board;
    const names = new Set(free.map((job) => job.name));
    const isThere = (peer: UnitName) =>
      names.has(peer) || this.#board.slotOf(peer) !== undefined || relations.globalNames.has(peer);
    const hopeless = this.#withDependents(free.filter((job) => !job.requirements.machineOf.every(isThere)));
    return hopeless.size === 0 ? free : free.filter((job) => !hopeless.has(job));
  }

  /** Returns the units that no machine takes at the moment, alone or with others, and those that need them. */
  *#unfit(free: readonly Job[], slots: readonly Slot[]): Steps<ReadonlySet<Job>> {
    const { relations } = this.#board;
    // A unit that replaces others may make room for them.
    if (free.some(({ name }) => relations.replaces.declared(name).size > 0)) return new Set();
    const unfit: Job[] = [];
    for (const job of free) {
      if (slots.every((slot) => this.#board.isUnfit(job, slot))) unfit.push(job);
      if (this.#isStepDone(slots.length)) yield job.name;
    }
    return this.#withDependents(unfit);
  }

  #withDependents(jobs: readonly Job[]): ReadonlySet<Job> {
    const all = new Set(jobs);
    for (const { name } of all)
      for (const dependent of this.#board.relations.peers.dependents(name)) all.add(dependent);
    return all;
  }

  *#placeTogether(jobs: readonly Job[], slots: readonly Slot[]): Steps<boolean> {
    const group = new Group(jobs, this.#board.relations);
    const replica = jobs.find(({ requirements }) => requirements.service !== undefined);
    const avoided = this.#board.avoided?.get(replica?.requirements.service ?? "");
    const homes = replica?.displacedFrom?.filter((id) => !avoided?.includes(id));
    const spread = spreadScore(this.#board, replica?.requirements);
    const score = (slot: Slot) =>
      homes?.includes(slot.machine.id) ? -1 : spread(slot) + (slot.machine.isUnderPressure ? PRESSURE_WEIGHT : 0);
    let best: Slot | undefined;
    let bestScore = 0;
    for (const slot of group.isPeaceful ? slots : []) {
      // Machines are sorted by id, so only a smaller load is better.
      if (best !== undefined && (score(slot) - bestScore || slot.load - best.load) >= 0) continue;
      const refusedAt = this.#board.refusedAt(group, slot);
      if (refusedAt === -1) [best, bestScore] = [slot, score(slot)];
      if (this.#isStepDone(refusedAt === -1 ? jobs.length : refusedAt + 1)) yield jobs[0]?.name;
    }
    if (best === undefined) return false;
    for (const job of jobs) {
      this.#board.place(job.name, best);
      this.#board.homes.place(job, best.machine.id);
    }
    for (const job of jobs) this.#evictReplaced(job.name, best);
    return true;
  }

  /** Removes the units that `replacer` replaces from its machine, and with them the units that need them there. */
  #evictReplaced(replacer: UnitName, slot: Slot): void {
    const { relations } = this.#board;
    const dependentsOf = (name: UnitName) => relations.peers.dependents(name);
    for (const victim of slot.replaces.targetsOf(replacer)) {
      if (!slot.units.has(victim)) continue;
      this.#unplace(victim, `found replace with locally-scheduled Unit(${replacer})`);
      if (!dependentsOf(victim).some((job) => slot.units.has(job.name))) continue;
      cascade(relations.peers.component(victim), dependentsOf, (job) => {
        const lost = job.requirements.machineOf.find((peer) => !slot.has(peer));
        if (!slot.units.has(job.name) || lost === undefined) return false;
        this.#unplace(job.name, `required peer Unit(${lost}) is not scheduled locally`);
        return true;
      });
    }
  }

  #unplace(name: UnitName, reason: string): void {
    this.#board.remove(name);
    this.#removals++;
    this.#driven.set(name, (this.#driven.get(name) ?? 0) + 1);
    this.driven.set(name, { cause: "replaced", reason });
    const job = this.#board.relations.singles.get(name);
    if (job !== undefined) this.#queue.push(job);
  }

  /** Counts comparisons, and returns true when it is time to yield. */
  #isStepDone(comparisons: number): boolean {
    this.#comparisons += comparisons;
    if (this.#comparisons < STEP_COMPARISONS) return false;
    this.#comparisons = 0;
    return true;
  }
}
