import type { MachineId, UnitName } from "@keelson/types";
import { globMatches, type Requirements, unnamedVolumeTarget } from "@keelson/unit";
import { type ClusterView, compareText, type Job, type Pin } from "./model.ts";
import { Relations } from "./relations.ts";
import { finish } from "./steps.ts";

/** The machine that a unit must run on, and the volume that is the reason. */
export interface Home {
  readonly machineId: MachineId;
  readonly volume: string;
  /** Another volume of the unit, which that machine lacks. The unit then cannot run anywhere. */
  readonly missing?: Home;
}

/** Returns why a unit cannot run elsewhere. */
export const describeHome = ({ machineId, volume }: Home): string => `volume ${volume} is on Machine(${machineId})`;

/**
 * Knows the machines that have the local volumes of units. A unit with such volumes runs:
 *
 * 1. where it is scheduled, unless it is a replica with a pin: an engine of an earlier release may have moved it;
 * 2. else where its pin is, which is where it was scheduled last;
 * 3. else, unless it has `MachineID=`, where other units have its volumes. Units in `Conflicts=` have copies of their own.
 *
 * Units that are tied to it by `MachineOf=` run there, too.
 */
export class Homes {
  readonly #pins: ReadonlyMap<UnitName, Pin>;
  readonly #relations: Relations;
  /** Directories that are no local volumes, because a unit mounts other storage there. */
  readonly #mountPoints: ReadonlySet<string>;
  /** The machines of the units that have a volume, by its path. */
  readonly #users = new Map<string, Map<UnitName, MachineId>>();
  /** Whether any unit has volumes. Most plans ask for each unit and machine, and have none. */
  readonly #hasVolumes: boolean;
  readonly #ofTied = new Map<UnitName, Home>();

  constructor({ jobs, pins = new Map() }: Pick<ClusterView, "jobs" | "pins">, relations: Relations) {
    this.#pins = pins;
    this.#relations = relations;
    this.#hasVolumes = pins.size > 0 || jobs.some((job) => job.requirements.volumes !== undefined);
    this.#mountPoints = new Set(this.#hasVolumes ? jobs.flatMap((job) => job.requirements.mountPoints ?? []) : []);
    if (!this.#hasVolumes) return;
    for (const [name, pin] of [...pins].sort(([a], [b]) => compareText(a, b)))
      this.#note(name, pin.volumes, pin.machineId);
    for (const job of relations.singles.values()) if (job.target !== undefined) this.place(job, job.target);
    for (const job of relations.singles.values()) {
      const home = this.#ofTied.has(job.name) ? undefined : this.#own(job);
      const tied = home === undefined ? [] : relations.peers.component(job.name);
      if (home !== undefined && tied.length > 1) for (const { name } of tied) this.#ofTied.set(name, home);
    }
  }

  /** Returns the local volumes of a unit. */
  volumesOf({ requirements: { volumes = [] } }: Job): readonly string[] {
    return volumes.length === 0 ? volumes : volumes.filter((path) => !this.#mountPoints.has(path));
  }

  /** Returns where a unit must run; undefined if it can run anywhere. */
  of(job: Job): Home | undefined {
    return this.#hasVolumes ? (this.#own(job) ?? this.#ofTied.get(job.name)) : undefined;
  }

  /** Notes that a unit gets a machine, so that others with its volumes follow. */
  place(job: Job, machineId: MachineId): void {
    this.#note(job.name, this.volumesOf(job), machineId);
  }

  /** Returns the pin of a unit that is or was on a machine: null to delete the stored one, undefined to keep it. */
  nextPin(job: Job, machineId: MachineId): Pin | null | undefined {
    if (!this.#hasVolumes) return undefined;
    const stored = this.#pins.get(job.name);
    if (job.requirements.isPinned === false) return stored === undefined ? undefined : null;
    const volumes = this.volumesOf(job);
    if (volumes.length === 0) return undefined;
    if (job.requirements.service !== undefined && (this.#own(job)?.machineId ?? machineId) !== machineId)
      return undefined;
    // Volumes of earlier unit files stay on the machine.
    const old = stored?.machineId === machineId ? stored : { volumes: [], created: [] };
    const isUp = job.isUp === true && job.target === machineId;
    const pin = { machineId, volumes: union(old.volumes, volumes), created: union(old.created, isUp ? volumes : []) };
    return pin.volumes.length === old.volumes.length && pin.created.length === old.created.length ? undefined : pin;
  }

  #own(job: Job): Home | undefined {
    const volumes = this.volumesOf(job);
    const [first] = volumes;
    if (first === undefined) return undefined;
    const pin = this.#pins.get(job.name);
    const own = volumes.find((path) => pin?.volumes.includes(path));
    const hasPinFirst = own !== undefined && job.requirements.service !== undefined;
    if (job.target !== undefined && !hasPinFirst) return { machineId: job.target, volume: first };
    if (pin !== undefined && own !== undefined) return { machineId: pin.machineId, volume: own };
    if (job.requirements.machineId !== undefined) return undefined;
    return this.#follow(job, volumes);
  }

  /** Returns the machine on which other units have the volumes of a unit. */
  #follow(job: Job, volumes: readonly string[]): Home | undefined {
    const copies: Home[] = [];
    for (const volume of volumes) {
      for (const [other, machineId] of this.#users.get(volume) ?? [])
        if (other !== job.name && !this.#conflicts(job, other)) copies.push({ machineId, volume });
    }
    const findMissing = ({ machineId }: Home) =>
      copies.find(({ volume }) => !copies.some((copy) => copy.volume === volume && copy.machineId === machineId));
    const [first] = copies;
    if (first === undefined) return undefined;
    return copies.find((copy) => findMissing(copy) === undefined) ?? { ...first, missing: findMissing(first) };
  }

  #conflicts(job: Job, other: UnitName): boolean {
    const against = this.#relations.singles.get(other)?.requirements.conflicts ?? [];
    return (
      job.requirements.conflicts.some((glob) => globMatches(glob, other)) ||
      against.some((glob) => globMatches(glob, job.name))
    );
  }

  #note(name: UnitName, volumes: readonly string[], machineId: MachineId): void {
    for (const volume of volumes) this.#users.getOrInsertComputed(volume, () => new Map()).set(name, machineId);
  }
}

/** Adds the unnamed volumes in a replica's pin to its requirements. Only the image declares them, so the unit file does not mention them. */
export function withUnnamedVolumes(requirements: Requirements, pin: Pin | undefined): Requirements {
  const unnamed = pin?.volumes.filter((path) => unnamedVolumeTarget(path) !== undefined) ?? [];
  if (unnamed.length === 0 || requirements.service === undefined || requirements.isPinned === false)
    return requirements;
  return { ...requirements, volumes: union(requirements.volumes ?? [], unnamed) };
}

const union = (a: readonly string[], b: readonly string[]): string[] => [...new Set([...a, ...b])].sort(compareText);

/** The local volumes that keep a unit on a machine. */
export interface PinnedVolumes {
  /** The machine that has the volumes. */
  readonly machineId: MachineId;
  readonly volumes: readonly string[];
  /** The unit and those that are tied to it by `MachineOf=`. */
  readonly tied: readonly UnitName[];
  /** Other units that are scheduled to that machine and use one of the volumes. */
  readonly sharers: readonly UnitName[];
}

/** Returns the volumes that keep a unit on a machine, also while it is inactive; undefined if it can run anywhere. */
export function pinnedVolumes(view: ClusterView, name: UnitName): PinnedVolumes | undefined {
  const jobs = view.jobs.map((job): Job => (job.name === name ? { ...job, desired: "launched" } : job));
  const relations = finish(Relations.of(jobs));
  const homes = new Homes({ ...view, jobs }, relations);
  const job = relations.singles.get(name);
  const home = job === undefined ? undefined : homes.of(job);
  if (home === undefined) return undefined;
  const tied = relations.peers.component(name);
  const volumes = union(
    [],
    tied.flatMap((one) => homes.volumesOf(one)),
  );
  const sharers = jobs.filter(
    (one) =>
      one.target === home.machineId &&
      !tied.includes(one) &&
      homes.volumesOf(one).some((path) => volumes.includes(path)),
  );
  return {
    machineId: home.machineId,
    volumes,
    tied: tied.map((one) => one.name),
    sharers: sharers.map((one) => one.name),
  };
}

/** Returns the pins that change when volumes move to a machine. `isCopied`: they must exist there, else they may be created. */
export function movedPins(
  view: ClusterView,
  pinned: PinnedVolumes,
  machineId: MachineId,
  isCopied: boolean,
): Map<UnitName, Pin> {
  const moved = new Map<UnitName, Pin>();
  const isMoved = (path: string) => pinned.volumes.includes(path);
  for (const [name, pin] of view.pins ?? []) {
    if (pin.machineId !== pinned.machineId || pinned.sharers.includes(name)) continue;
    if (!pinned.tied.includes(name) && !pin.volumes.every(isMoved)) continue;
    moved.set(name, {
      machineId,
      volumes: pin.volumes.filter(isMoved),
      created: isCopied ? pin.created.filter(isMoved) : [],
    });
  }
  return moved;
}
