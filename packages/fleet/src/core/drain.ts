import type { MachineId, UnitName } from "@keelson/types";
import type { Requirements } from "@keelson/unit";
import type { Board } from "./board.ts";
import { byAge, type Cause, type ClusterView, type Job } from "./model.ts";
import { Homes } from "./pins.ts";
import { Relations } from "./relations.ts";
import { finish } from "./steps.ts";

/** The instances of one template, or a single unit. */
interface Service {
  readonly name: string;
  readonly jobs: Job[];
  up: number;
}

const isAvailable = (job: Job): boolean => job.isUp === true && job.isUnhealthy !== true;

/** Counts the units that are up against their MinAvailable=. */
class Budgets {
  readonly #services = new Map<string, Service>();

  constructor(jobs: Iterable<Job>, isUp: (job: Job) => boolean) {
    for (const job of jobs) {
      const service = this.#serviceOf(job);
      service.jobs.push(job);
      if (isUp(job)) service.up++;
    }
  }

  /** Returns the budget that these units would break if they stopped together. */
  blocker(leaving: readonly Job[]): string | undefined {
    const up = leaving.filter(isAvailable);
    for (const [service, { length }] of Map.groupBy(up, (job) => this.#serviceOf(job))) {
      const min = minimumOf(service);
      if (service.up - length < min)
        return `MinAvailable= of ${service.name} needs ${min} active and has ${service.up}`;
    }
    return undefined;
  }

  spend(leaving: readonly Job[]): void {
    for (const job of leaving) if (isAvailable(job)) this.#serviceOf(job).up--;
  }

  hasOne(job: Job): boolean {
    return this.#serviceOf(job).jobs.some(({ requirements }) => requirements.minAvailable !== undefined);
  }

  #serviceOf(job: Job): Service {
    return this.#services.getOrInsertComputed(job.name.replace(/@.*\./, "@."), (name) => ({ name, jobs: [], up: 0 }));
  }
}

/** While a template is being replaced its instances differ, and the highest value counts. */
function minimumOf({ jobs }: Service): number {
  const wanted = jobs.filter(({ desired }) => desired === "launched").length;
  return jobs.reduce((highest, { requirements: { minAvailable = { count: 0 } } }) => {
    const min = "count" in minAvailable ? minAvailable.count : Math.ceil((minAvailable.percent * wanted) / 100);
    return Math.max(highest, min);
  }, 0);
}

/** Returns the units of a machine in groups that are tied by MachineOf=, and so leave together. */
function groupsOf(here: readonly Job[], { peers }: Relations): Job[][] {
  return [...Map.groupBy(here.toSorted(byAge), ({ name }) => peers.component(name)).values()];
}

/** Reports whether a unit is tied to no machine. */
export const isMovable = ({ volumes, machineId }: Requirements): boolean =>
  volumes === undefined && machineId === undefined;

/** Reports whether a unit is a replica that can run on another machine. */
export function isMovableReplica(requirements: Requirements): boolean {
  return requirements.service !== undefined && isMovable(requirements);
}

/** The deployment controller evicts a replica once a surge replica is ready, and lets the run of a job end. */
const isLeftToController = ({ requirements }: Job): boolean =>
  requirements.isRun === true || isMovableReplica(requirements);

/** Takes units off machines that are being drained, as far as their budgets allow. Global units stay. */
export function dropDrained(board: Board, evictions: Map<UnitName, Cause>, migrating?: ReadonlySet<UnitName>): void {
  const { singles } = board.relations;
  const slots = [...board.slots.values()].filter(({ machine, units }) => machine.cordon === "drain" && units.size > 0);
  if (slots.length === 0) return;
  const budgets = new Budgets(singles.values(), (job) => isAvailable(job) && board.slotOf(job.name) !== undefined);
  for (const { machine, units } of slots) {
    const here = [...units].flatMap((name) => singles.get(name) ?? []);
    const hasReplicas = here.some(isLeftToController);
    for (const group of groupsOf(here, board.relations)) {
      if (group.some((job) => isLeftToController(job) || migrating?.has(job.name))) continue;
      // A surge replica may need the database of this machine to become ready.
      if (hasReplicas && group.some(({ requirements }) => !isMovable(requirements))) continue;
      if (budgets.blocker(group) !== undefined) continue;
      budgets.spend(group);
      for (const { name } of group) {
        board.remove(name);
        evictions.set(name, { cause: "drained", reason: `target Machine(${machine.id}) is being drained` });
      }
    }
  }
}

/** A unit that a drain takes off its machine. */
export interface Leaver {
  readonly name: UnitName;
  readonly isUp: boolean;
  readonly hasBudget: boolean;
  /** The budget that keeps it there at the moment. */
  readonly blocker?: string;
  /** Whether volumes pin it to the machine, so that it stays down until the drain ends. */
  readonly isPinned?: true;
}

/** Returns the units that are scheduled to a machine, and whether each could be the next to leave. */
export function leaversOf(view: ClusterView, machineId: MachineId): Leaver[] {
  const relations = finish(Relations.of(view.jobs));
  const jobs = [...relations.singles.values()];
  const budgets = new Budgets(jobs, isAvailable);
  const homes = new Homes(view, relations);
  const here = jobs.filter(({ target }) => target === machineId);
  return groupsOf(here, relations).flatMap((group) => {
    const blocker = budgets.blocker(group);
    return group.map((job) => ({
      name: job.name,
      isUp: job.isUp === true,
      hasBudget: job.requirements.service !== undefined || budgets.hasOne(job),
      ...(blocker === undefined ? {} : { blocker }),
      ...(homes.of(job) === undefined || view.migrating?.has(job.name) ? {} : { isPinned: true as const }),
    }));
  });
}
