import type { UnitName } from "@keelson/types";
import type { Resources } from "@keelson/unit";
import { reservedBy } from "./capacity.ts";
import type { Job } from "./model.ts";
import type { Relations } from "./relations.ts";

/** Units to place on one machine together. */
export class Group {
  readonly jobs: readonly Job[];
  readonly names: ReadonlySet<UnitName>;
  /** False when two of them exclude each other, so that no machine takes the group. */
  readonly isPeaceful: boolean;
  readonly reserve: Resources;
  readonly #relations: Relations;
  #needed: ReadonlySet<UnitName> | undefined;

  constructor(jobs: readonly Job[], relations: Relations) {
    this.jobs = jobs;
    this.names = new Set(jobs.map((job) => job.name));
    this.#relations = relations;
    this.reserve = reservedBy(jobs);
    this.isPeaceful = jobs.length < 2 || !hasEnemies(this.names, relations);
  }

  /** The members and all units that they need on the same machine. */
  get needed(): ReadonlySet<UnitName> {
    this.#needed ??= this.#relations.needed(this.names);
    return this.#needed;
  }
}

/** Reports whether one of the units conflicts with another one, or replaces it. */
function hasEnemies(names: ReadonlySet<UnitName>, { conflicts, replaces }: Relations): boolean {
  const declarers = new Map<string, number>();
  const replacing = new Set<string>();
  for (const name of names) {
    for (const key of conflicts.declared(name)) declarers.set(key, (declarers.get(key) ?? 0) + 1);
    for (const key of replaces.declared(name)) replacing.add(key);
  }
  if (declarers.size === 0 && replacing.size === 0) return false;
  for (const name of names) {
    const own = conflicts.declared(name);
    for (const key of conflicts.hitting(name)) if ((declarers.get(key) ?? 0) > (own.has(key) ? 1 : 0)) return true;
    for (const key of replaces.hitting(name)) if (replacing.has(key)) return true;
  }
  return false;
}
