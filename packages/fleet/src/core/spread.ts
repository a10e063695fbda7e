import type { MachineId, UnitName } from "@keelson/types";
import { globMatches, type Requirements } from "@keelson/unit";
import { Board } from "./board.ts";
import { reservedBy } from "./capacity.ts";
import { isMovableReplica } from "./drain.ts";
import { keepOrEvict } from "./evict.ts";
import type { ClusterView, Job } from "./model.ts";
import { Relations } from "./relations.ts";
import type { Slot } from "./slot.ts";
import { finish } from "./steps.ts";

/** More than a machine has replicas of one service. */
const ZONE_WEIGHT = 2 ** 16;
/** More than the score of any zone. */
const AVOIDED_WEIGHT = 2 ** 32;

/**
 * Returns the score of machines for a further replica; lower is better. First count the replicas in the machine's zone, which is its value of the
 * metadata in `Spread=`, then those on the machine. Machines without that key are one zone. A machine on which the service has recently
 * failed comes after all others.
 */
export function spreadScore(
  board: Board,
  { service, spread }: Pick<Requirements, "service" | "spread"> = {},
): (slot: Slot) => number {
  const count = countNeighbours(board, service, spread);
  const avoided = board.avoided?.get(service ?? "");
  if (avoided === undefined) return count;
  return (slot) => count(slot) + (avoided.lastIndexOf(slot.machine.id) + 1) * AVOIDED_WEIGHT;
}

function countNeighbours(
  board: Board,
  service: string | undefined,
  spread: string | undefined,
): (slot: Slot) => number {
  const counts = board.replicasOf(service);
  if (counts === undefined) return () => 0;
  if (spread === undefined) return (slot) => counts.get(slot) ?? 0;
  const zones = new Map<string | undefined, number>();
  const inZone = (slot: Slot) => zones.get(slot.machine.metadata[spread]) ?? 0;
  for (const [slot, count] of counts) zones.set(slot.machine.metadata[spread], inZone(slot) + count);
  return (slot) => inZone(slot) * ZONE_WEIGHT + (counts.get(slot) ?? 0);
}

/** A replica that the scheduler would now give a machine with a better score. */
export interface Misplaced {
  readonly unit: UnitName;
  /** False if a surge replica might take the place that it needs. */
  readonly hasRoomForSurge: boolean;
}

/** A replica that does not run now, and can only return to the machine with its volumes. */
export interface Absent {
  readonly name: UnitName;
  readonly machineId: MachineId;
  readonly reserve: Requirements["reserve"];
}

/** Reports whether a unit would keep an absent replica off a machine. */
function takesPlace(job: Job, slot: Slot, absent: readonly Absent[]): boolean {
  const own = absent.filter(({ machineId }) => machineId === slot.machine.id);
  if (own.length === 0) return false;
  if (own.some(({ name }) => job.requirements.conflicts.some((glob) => globMatches(glob, name)))) return true;
  const returning = own.map(({ reserve }) => ({ requirements: { ...job.requirements, reserve } }));
  return slot.lacks(reservedBy([job, ...returning])) !== undefined;
}

/** Returns, by service, the replica whose move restores the spread most. No move takes the place of an `absent` one. */
export function misplacedReplicas(cluster: ClusterView, absent: readonly Absent[] = []): Map<string, Misplaced> {
  const view = {
    ...cluster,
    jobs: cluster.jobs.filter(({ name, requirements }) => name !== `${requirements.service}@0.service`),
  };
  const board = new Board(finish(Relations.of(view.jobs)), view);
  finish(keepOrEvict(view, board));
  const movable = [...board.relations.singles.values()].filter(
    ({ name, requirements }) => isMovableReplica(requirements) && board.relations.peers.component(name).length === 1,
  );
  const found = new Map<string, Misplaced>();
  for (const [service, jobs] of Map.groupBy(movable, ({ requirements }) => requirements.service ?? "")) {
    // While replicas fail on some machines, those that work stay where they are.
    const misplaced = jobs.length > 1 && !cluster.avoided?.has(service) ? misplacedOf(board, jobs, absent) : undefined;
    if (misplaced !== undefined) found.set(service, misplaced);
  }
  return found;
}

function misplacedOf(board: Board, jobs: readonly Job[], absent: readonly Absent[]): Misplaced | undefined {
  const before = spreadScore(board, jobs[0]?.requirements);
  const placed = jobs.toReversed().flatMap((job) => {
    const slot = board.slotOf(job.name);
    return slot === undefined ? [] : { job, slot };
  });
  const zones = new Set<string | undefined>();
  for (const { job, slot } of placed.sort((a, b) => before(b.slot) - before(a.slot))) {
    const { spread = "", conflicts } = job.requirements;
    // If the worst replica of a zone cannot improve, no other one there can.
    if (zones.has(slot.machine.metadata[spread])) continue;
    zones.add(slot.machine.metadata[spread]);
    board.remove(job.name);
    const score = spreadScore(board, job.requirements);
    const better = [...board.slots.values()].filter(
      (other) =>
        !other.machine.isUnderPressure && score(other) < score(slot) && board.refusal(job, other) === undefined,
    );
    board.place(job.name, slot);
    // The scheduler may choose any of them.
    if (better.length === 0 || better.some((other) => takesPlace(job, other, absent))) continue;
    return {
      unit: job.name,
      hasRoomForSurge:
        better.length > 1 || (conflicts.length === 0 && better[0]?.lacks(reservedBy([job, job])) === undefined),
    };
  }
  return undefined;
}
